package stablepng

import (
	"encoding/binary"
	"hash/adler32"
	"slices"
	"sync"
)

const (
	blockSize = 1<<16 - 1
	// A last block is stored up to the size maxTinyBlock, and is not searched for matches below minSearchedBlock.
	maxTinyBlock     = 16
	minSearchedBlock = 128
)

var matchers = sync.Pool{New: func() any { return new(matcher) }}

// compress passes the zlib stream of data to emit. Only the content of a stored block is a piece of over chunkSize.
func compress(data []byte, emit func(piece []byte)) {
	w := streamWriter{emit: emit, pending: []byte{0x78, 0x01}} // a window of 32 KiB, and the fastest level
	m, _ := matchers.Get().(*matcher)
	*m = matcher{data: data}
	defer matchers.Put(m)
	var matches []match
	for start := 0; start < len(data); start += blockSize {
		end := min(start+blockSize, len(data))
		matches = matches[:0]
		if end-start >= minSearchedBlock {
			matches = m.appendMatches(matches, start, end)
		}

		// Matches are used only if they save a sixteenth of the symbols.
		saved := 0
		for _, found := range matches {
			saved += found.length - 1
		}
		if saved < (end-start)/16 {
			matches = matches[:0]
		}

		b := newBlock(data, start, end, matches)
		if size := b.estimateBits(); end-start <= maxTinyBlock || 8*(end-start+5) < size+size/16 {
			w.writeStored(data[start:end], false)
		} else {
			w.writeCoded(b)
		}
	}

	w.writeStored(nil, true)
	emit(binary.BigEndian.AppendUint32(nil, adler32.Checksum(data)))
}

// block is data[start:end], with its matches and its codes.
type block struct {
	data       []byte
	start, end int
	matches    []match

	// The alphabet of the literals includes the lengths. widths is the code for the description of the other two.
	literalCounts               [286]int
	distanceCounts              [30]int
	widthCounts                 [19]int
	literals, distances, widths code
	description                 []symbol
}

func newBlock(data []byte, start, end int, matches []match) *block {
	b := &block{data: data, start: start, end: end, matches: matches}
	countLiterals := func(literals []byte) {
		for _, literal := range literals {
			b.literalCounts[literal]++
		}
	}
	for _, m := range matches {
		countLiterals(data[start:m.at])
		length, distance := m.symbols()
		b.literalCounts[length.number]++
		b.distanceCounts[distance.number]++
		start = m.at + m.length
	}
	countLiterals(data[start:end])
	b.literalCounts[endOfBlock] = 1
	if len(matches) == 0 {
		b.distanceCounts[0] = 1 // a code cannot be empty
	}

	b.literals = newCode(b.literalCounts[:], 15)
	b.distances = newCode(b.distanceCounts[:], 15)
	b.description = slices.Concat(b.literals.trimmed(), b.distances.trimmed()).describe()
	for _, s := range b.description {
		b.widthCounts[s.number]++
	}
	b.widths = newCode(b.widthCounts[:], 7)
	return b
}

// listedWidths returns the symbols of the code widths that the block's header lists, in the format's order.
func (b *block) listedWidths() []int {
	order := []int{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}
	for len(order) > 4 && b.widthCounts[order[len(order)-1]] == 0 {
		order = order[:len(order)-1]
	}
	return order
}

// estimateBits returns the size of the coded block, without the extra bits of its matches.
func (b *block) estimateBits() int {
	size := 3 + 5 + 5 + 4 + 3*len(b.listedWidths()) + b.widths.cost(b.widthCounts[:]) // the header
	for _, s := range b.description {
		size += int(s.extra.width)
	}
	return size + b.literals.cost(b.literalCounts[:]) + b.distances.cost(b.distanceCounts[:])
}

// streamWriter writes the blocks of a stream.
type streamWriter struct {
	emit    func(piece []byte)
	pending []byte
	// bits has the count bits that follow pending.
	bits  uint64
	count uint32
}

func (w *streamWriter) write(f field) {
	w.bits |= uint64(f.value) << w.count
	w.count += f.width
	if w.count >= 32 {
		w.pending = binary.LittleEndian.AppendUint32(w.pending, uint32(w.bits))
		w.bits >>= 32
		w.count -= 32
	}
}

func (w *streamWriter) writeSymbol(c code, s symbol) {
	w.write(c[s.number])
	w.write(s.extra)
}

func (w *streamWriter) writeCoded(b *block) {
	const dynamicCodes = 0b100
	listed := b.listedWidths()
	w.write(field{dynamicCodes, 3})
	w.write(field{uint32(len(b.literals.trimmed()) - 257), 5})
	w.write(field{uint32(len(b.distances.trimmed()) - 1), 5})
	w.write(field{uint32(len(listed) - 4), 4})
	for _, number := range listed {
		w.write(field{b.widths[number].width, 3})
	}
	for _, s := range b.description {
		w.writeSymbol(b.widths, s)
	}

	writeLiterals := func(literals []byte) {
		for _, literal := range literals {
			w.write(b.literals[literal])
		}
	}
	at := b.start
	for _, m := range b.matches {
		writeLiterals(b.data[at:m.at])
		length, distance := m.symbols()
		w.writeSymbol(b.literals, length)
		w.writeSymbol(b.distances, distance)
		at = m.at + m.length
	}
	writeLiterals(b.data[at:b.end])
	w.write(b.literals[endOfBlock])
	w.emitPending()
}

func (w *streamWriter) writeStored(content []byte, isLast bool) {
	header := field{width: 3}
	if isLast {
		header.value = 1
	}
	w.write(header)

	// The rest of the block begins at a whole byte.
	for range (w.count + 7) / 8 {
		w.pending = append(w.pending, byte(w.bits))
		w.bits >>= 8
	}
	w.count = 0
	w.pending = binary.LittleEndian.AppendUint16(w.pending, uint16(len(content)))
	w.pending = binary.LittleEndian.AppendUint16(w.pending, ^uint16(len(content)))
	w.emitPending()
	w.emit(content)
}

func (w *streamWriter) emitPending() {
	for piece := range slices.Chunk(w.pending, chunkSize) {
		w.emit(piece)
	}
	w.pending = w.pending[:0]
}
