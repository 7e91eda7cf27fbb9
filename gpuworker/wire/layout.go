package wire

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"hone/loop"
	"hone/loop/sample"
)

// layout holds the column offsets in an Arrow IPC stream of a delivery's rows, as writeRows encodes it. All such
// streams with the same number of rows have the same layout, and differ only in the values of their four columns. So
// rows can be encoded by patching a cached stream, and decoded at fixed offsets, without Arrow's much slower writer and
// reader.
type layout struct {
	stream []byte // a complete stream, which serves as the template
	count  int    // of rows
	// The byte offset of each column, and the end of the last. A digest has 32 bytes, and any other value 8.
	index, digest, offset, length, end int
}

// layouts caches layouts by number of rows.
var layouts [sample.MaxUnit + 1]atomic.Pointer[layout]

// layoutOf returns the layout for count rows, or nil if there is none.
func layoutOf(count int) *layout {
	if count < 1 || count >= len(layouts) {
		return nil
	}
	l := layouts[count].Load()
	if l == nil {
		l = findLayout(count)
		layouts[count].Store(l)
	}
	return l
}

// findLayout locates the columns by encoding marker values that occur nowhere else in a stream.
func findLayout(count int) *layout {
	marker := func(column uint64) uint64 { return 0xB5E2_9D46_1FC8_73A0 + column }
	row := loop.Staged{Index: marker(0), Offset: int64(marker(2)), Length: int64(marker(3))}
	binary.LittleEndian.PutUint64(row.Digest[:], marker(1))
	stream, err := writeRows(slices.Repeat([]loop.Staged{row}, count))
	if err != nil {
		return nil
	}

	l := &layout{stream: stream, count: count}
	for column, start := range []*int{&l.index, &l.digest, &l.offset, &l.length} {
		*start = bytes.Index(stream, binary.LittleEndian.AppendUint64(nil, marker(uint64(column))))
		if *start < 0 {
			return nil
		}
	}

	l.end = l.length + 8*count
	return l
}

// write returns the same bytes as writeRows for l.count samples, by overwriting the columns of the cached stream.
func (l *layout) write(samples []loop.Staged) []byte {
	b := bytes.Clone(l.stream)
	for i := range samples {
		s := &samples[i]
		binary.LittleEndian.PutUint64(b[l.index+8*i:], s.Index)
		copy(b[l.digest+len(s.Digest)*i:], s.Digest[:])
		binary.LittleEndian.PutUint64(b[l.offset+8*i:], uint64(s.Offset))
		binary.LittleEndian.PutUint64(b[l.length+8*i:], uint64(s.Length))
	}
	return b
}

// read decodes a stream; ok is false if the stream has another layout. The bytes between columns are padding.
func (l *layout) read(b []byte) (samples []loop.Staged, ok bool) {
	// Everything before and after the columns must equal the template.
	if len(b) != len(l.stream) || !bytes.Equal(b[:l.index], l.stream[:l.index]) ||
		!bytes.Equal(b[l.end:], l.stream[l.end:]) {
		return nil, false
	}

	word := func(at, i int) uint64 { return binary.LittleEndian.Uint64(b[at+8*i:]) }
	samples = make([]loop.Staged, l.count)
	for i := range samples {
		digestAt := l.digest + len(loop.Digest{})*i
		samples[i] = loop.Staged{
			Index:  word(l.index, i),
			Digest: loop.Digest(b[digestAt : digestAt+len(loop.Digest{})]),
			Offset: int64(word(l.offset, i)),
			Length: int64(word(l.length, i)),
		}
	}
	return samples, true
}
