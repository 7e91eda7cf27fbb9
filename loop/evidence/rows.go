package evidence

import (
	"math/bits"
	"slices"

	"hone/loop/space"
)

// EvidenceRows holds the rows that a store reads to build Evidence, unsorted and unmerged. There may be more
// than ten million, so their codes are bit-packed.
type EvidenceRows struct {
	// Codes[word][row] holds the factors' packed codes, laid out as in Places. A level is encoded as its index; Absent
	// and Unknown are the two numbers after the last level.
	Codes  [][]uint64
	Places []CodePlace
	// Kinds holds the kind of each row: its objective, age, source, origin and weight, packed by KindOf. Sources and
	// Origins are the sorted dictionaries that a kind refers to.
	Kinds   []uint64
	Sources []space.Source
	Origins []Origin
	// The remaining columns are as in Evidence. Group, Loss and Rows may be truncated: missing entries of
	// Group and Loss are 0, and those of Rows are 1.
	Group                []uint32
	Rows, Failures, Loss []int64
	Severity, Squares    []int64
}

// CodePlace locates a factor's packed code: the word, the offset from its lowest bit, and the width in bits.
type CodePlace struct{ Word, Shift, Bits int }

// PlaceCodes computes the bit layout for factors with numbers[f] distinct codes each. Earlier factors take
// the higher bits, so that words sort in the same order as their codes.
func PlaceCodes(numbers []int) (places []CodePlace, words int) {
	freeBits := 0
	for _, n := range numbers {
		width := bits.Len(uint(n - 1))
		if width > freeBits {
			words++
			freeBits = 64
		}
		freeBits -= width
		places = append(places, CodePlace{Word: words - 1, Shift: freeBits, Bits: width})
	}
	return places, words
}

// KindOf packs the key columns that precede a line's group and codes. source and origin are indices into
// EvidenceRows.Sources and EvidenceRows.Origins.
func KindOf(from, age, source, origin uint8, weight int64) uint64 {
	return uint64(from)<<kindFields[0].shift |
		uint64(age)<<kindFields[1].shift |
		uint64(source)<<kindFields[2].shift |
		uint64(origin)<<kindFields[3].shift |
		uint64(weight)
}

// kindFields is the bit layout of KindOf. A weight is at most MaxLineWeight.
var kindFields = [...]keyField{
	{shift: 51, mask: 1<<8 - 1}, // from
	{shift: 43, mask: 1<<8 - 1}, // age
	{shift: 41, mask: 1<<2 - 1}, // source
	{shift: 40, mask: 1},        // origin
	{mask: 1<<40 - 1},           // weight
}

// Evidence aggregates the rows for a space in which factor f has levels[f] levels. It reuses the rows' memory
// and leaves r empty.
func (r *EvidenceRows) Evidence(levels []int, executor Executor) Evidence {
	// Fill up the truncated columns.
	n := len(r.Kinds)
	r.Rows = slices.Grow(r.Rows, n-len(r.Rows))
	for len(r.Rows) < n {
		r.Rows = append(r.Rows, 1)
	}

	r.Loss = append(r.Loss, make([]int64, n-len(r.Loss))...)

	e := Evidence{
		Codes:    make([][]space.Code, len(levels)),
		Rows:     r.Rows,
		Failures: r.Failures,
		Loss:     r.Loss,
		Severity: r.Severity,
		Squares:  r.Squares,
	}

	// The rows' packed words serve as sort keys: first the kinds and the group, then the codes. Without groups, the
	// group's field is empty, and so reads as 0. keys.fields locates each column in keys.words, and pack appends a
	// column to both.
	keys := evidenceKeys{sources: r.Sources, origins: r.Origins}
	if len(r.Group) == 0 {
		keys.words = [][]uint64{r.Kinds}
		keys.fields = append(kindFields[:], keyField{})
	} else { // repack the kinds tightly, so that kind and group can share a word
		keys.words = [][]uint64{make([]uint64, n)}
		keys.freeBits = 64
		for _, f := range kindFields {
			pack(&keys, r.Kinds, func(kind uint64) uint64 { return kind >> f.shift & f.mask })
		}
		pack(&keys, r.Group, func(group uint32) uint64 { return uint64(group) })
	}

	for f, p := range r.Places {
		keys.fields = append(keys.fields, keyField{word: len(keys.words) + p.Word, shift: p.Shift, mask: 1<<p.Bits - 1})
		keys.levels = append(keys.levels, uint64(levels[f]))
	}
	keys.words = slices.Concat(keys.words, r.Codes)

	// Sorting by these keys merges the rows into lines, and fills in the key columns of e.
	*r = EvidenceRows{}
	keys.sortInto(&e, executor)
	return e
}
