package fingerprint

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"hone/loop/sample"
)

// A run is an immutable file of fingerprints that can be searched without loading it. It has a header, the entries,
// and the five tables of table.go. Each of these sections is a list of pages: a fixed number of records, or fewer in the
// last page, followed by their CRC-32C. Numbers are little-endian.
//
//	header   runMagic; then the numbers of entries, of those with a hash, and of those without a tone, in 4 bytes each
//	entry    see appendEntry
//	slot     the key in 8 bytes and, in a table of similarity hashes, the folded words in 8 more

// MaxRun is the largest number of entries in a run, and in a [Batch].
const MaxRun = 1 << positionBits

const (
	runMagic    = "hone run/1\n\x00"
	headerBytes = len(runMagic) + 12
	entryBytes  = 72

	entriesPerPage = 64
	slotsPerPage   = 256
)

// ErrDamagedRun means that a file is not an intact run.
var ErrDamagedRun = errors.New("the run of fingerprints is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Entry is the fingerprint of a named sample. A run does not store its Distance.
type Entry struct {
	Fingerprint
	Name sample.Name
	// Content is a prefix of the digest of the sample's bytes, or 0. It finds identical samples whose fingerprints differ,
	// because the gate's version or parameters changed. Two of 50 million samples share a prefix with a probability
	// below 1e-4, and one of them is then generated again.
	Content uint64
}

// IsOlderText reports whether the hash is that of [HashText]: no other fingerprint has a hash but no tone.
func (f *Fingerprint) IsOlderText() bool { return f.Near && f.Tone == Tone{} }

// WriteRun writes up to MaxRun entries as a run.
func WriteRun(w io.Writer, entries []Entry) error {
	if len(entries) > MaxRun {
		return fmt.Errorf("%d fingerprints do not fit into a run", len(entries))
	}

	var hashed, olderTexts uint32
	for i := range entries {
		if entries[i].Near {
			hashed++
		}
		if entries[i].IsOlderText() {
			olderTexts++
		}
	}

	out := bufio.NewWriterSize(w, 1<<16)
	writeSection(out, 1, 1, func(b []byte, _ int) []byte {
		b = append(b, runMagic...)
		b = binary.LittleEndian.AppendUint32(b, uint32(len(entries)))
		b = binary.LittleEndian.AppendUint32(b, hashed)
		return binary.LittleEndian.AppendUint32(b, olderTexts)
	})
	writeSection(out, len(entries), entriesPerPage, func(b []byte, i int) []byte { return appendEntry(b, &entries[i]) })

	for kind := range tableKinds {
		slots := kind.sortedSlots(entries)
		writeSection(out, len(slots), slotsPerPage, func(b []byte, i int) []byte {
			b = binary.LittleEndian.AppendUint64(b, slots[i].key)
			if kind.isNear() {
				b = binary.LittleEndian.AppendUint64(b, slots[i].folded)
			}
			return b
		})
	}
	return out.Flush()
}

// writeSection writes records in pages. A bufio.Writer keeps its first error for Flush.
func writeSection(out *bufio.Writer, records, perPage int, appendRecord func(b []byte, i int) []byte) {
	var page []byte
	for first := 0; first < records; first += perPage {
		page = page[:0]
		for i := first; i < min(records, first+perPage); i++ {
			page = appendRecord(page, i)
		}
		page = binary.LittleEndian.AppendUint32(page, crc32.Checksum(page, castagnoli))
		_, _ = out.Write(page)
	}
}

// appendEntry appends the digest, tone, hash, content and name. The last word has the attempt in its low 24 bits, then
// the domain, and Near in its top bit.
func appendEntry(b []byte, e *Entry) []byte {
	b = append(b, e.Digest[:]...)
	b = append(b, e.Tone[:]...)
	for _, word := range e.Hash {
		b = binary.LittleEndian.AppendUint64(b, word)
	}
	b = binary.LittleEndian.AppendUint64(b, e.Content)

	last := uint32(e.Name.Attempt) | uint32(e.Name.Domain)<<24
	if e.Near {
		last |= 1 << 31
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(e.Name.Round))
	b = binary.LittleEndian.AppendUint32(b, uint32(e.Name.Component))
	b = binary.LittleEndian.AppendUint32(b, uint32(e.Name.Index))
	return binary.LittleEndian.AppendUint32(b, last)
}

// decodeEntry is the inverse of appendEntry.
func decodeEntry(b []byte) (e Entry) {
	e.Digest = Digest(b)
	e.Tone = Tone(b[12:])
	for i := range e.Hash {
		e.Hash[i] = binary.LittleEndian.Uint64(b[16+8*i:])
	}
	e.Content = binary.LittleEndian.Uint64(b[48:])

	last := binary.LittleEndian.Uint32(b[68:])
	e.Near = last>>31 == 1
	e.Name = sample.Name{
		Domain:    sample.Domain(last >> 24 & 0x7f),
		Round:     int(binary.LittleEndian.Uint32(b[56:])),
		Component: int(binary.LittleEndian.Uint32(b[60:])),
		Index:     uint64(binary.LittleEndian.Uint32(b[64:])),
		Attempt:   int(last & 0xffffff),
	}
	return e
}

// Run reads a run. It is not safe for concurrent use.
type Run struct {
	// OlderTexts counts the entries for which [Fingerprint.IsOlderText] holds.
	OlderTexts int

	entries section
	tables  [tableKinds]section
	// entryPages caches the pages of entries that searches have read.
	entryPages map[int][]byte
}

// OpenRun reads the header of a run.
func OpenRun(file io.ReaderAt) (*Run, error) {
	last := section{file: file, records: 1, recordBytes: headerBytes, perPage: 1}
	header, err := last.read(nil, 0, 1)
	if err != nil {
		return nil, err
	}

	counts := header[len(runMagic):]
	entries := int(binary.LittleEndian.Uint32(counts))
	hashed := int(binary.LittleEndian.Uint32(counts[4:]))
	if string(header[:len(runMagic)]) != runMagic || entries > MaxRun || hashed > entries {
		return nil, ErrDamagedRun
	}

	r := &Run{OlderTexts: int(binary.LittleEndian.Uint32(counts[8:])), entryPages: map[int][]byte{}}
	r.entries = last.next(entries, entryBytes, entriesPerPage)
	last = r.entries
	for kind := range tableKinds {
		if kind.isNear() {
			last = last.next(hashed, 16, slotsPerPage)
		} else {
			last = last.next(entries, 8, slotsPerPage)
		}
		r.tables[kind] = last
	}
	return r, nil
}

// AppendEntries appends all entries of the run.
func (r *Run) AppendEntries(entries []Entry) ([]Entry, error) {
	entries = slices.Grow(entries, r.entries.records)
	err := r.entries.scan(func(records []byte) {
		for ; len(records) > 0; records = records[entryBytes:] {
			entries = append(entries, decodeEntry(records))
		}
	})
	return entries, err
}

// entry returns the entry at a position.
func (r *Run) entry(position int) (_ Entry, err error) {
	if position >= r.entries.records {
		return Entry{}, ErrDamagedRun
	}

	number := position / entriesPerPage
	page, isCached := r.entryPages[number]
	if !isCached {
		page, err = r.entries.read(nil, number, 1)
		if err != nil {
			return Entry{}, err
		}
		r.entryPages[number] = page
	}
	return decodeEntry(page[position%entriesPerPage*entryBytes:]), nil
}

// section locates a list of pages in a file.
type section struct {
	file                          io.ReaderAt
	offset                        int64
	records, recordBytes, perPage int
}

func (s *section) pages() int { return (s.records + s.perPage - 1) / s.perPage }

// start returns the offset of a page, or for pages() that of the section's end.
func (s *section) start(page int) int64 {
	return s.offset + int64(min(page*s.perPage, s.records)*s.recordBytes+page*crc32.Size)
}

// next returns the section that follows s.
func (s *section) next(records, recordBytes, perPage int) section {
	return section{file: s.file, offset: s.start(s.pages()), records: records, recordBytes: recordBytes, perPage: perPage}
}

// read verifies count pages, and returns their records without the checksums. It may use buffer.
func (s *section) read(buffer []byte, first, count int) ([]byte, error) {
	size := int(s.start(first+count) - s.start(first))
	stored := slices.Grow(buffer[:0], size)[:size]
	n, err := s.file.ReadAt(stored, s.start(first))
	if n < size && errors.Is(err, io.EOF) {
		return nil, ErrDamagedRun
	} else if n < size {
		return nil, err
	}

	// The records move towards the start of the buffer, over the checksums.
	records := stored[:0]
	for page := range slices.Chunk(stored, s.perPage*s.recordBytes+crc32.Size) {
		end := len(page) - crc32.Size
		if crc32.Checksum(page[:end], castagnoli) != binary.LittleEndian.Uint32(page[end:]) {
			return nil, ErrDamagedRun
		}
		records = append(records, page[:end]...)
	}
	return records, nil
}

// scan passes all records to visit, many pages at a time.
func (s *section) scan(visit func(records []byte)) (err error) {
	const pagesPerRead = 64
	var records []byte
	for first := 0; first < s.pages(); first += pagesPerRead {
		records, err = s.read(records, first, min(pagesPerRead, s.pages()-first))
		if err != nil {
			return err
		}
		visit(records)
	}
	return nil
}
