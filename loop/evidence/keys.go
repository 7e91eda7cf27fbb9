package evidence

import (
	"cmp"
	"math/bits"
	"slices"

	"hone/loop/space"
)

// evidenceKeys holds the sort keys of evidence lines: the columns that Evidence.compare uses, bit-packed into
// as few words as possible in an order-preserving way. Each column takes as many bits as its largest value needs, and
// earlier columns take the higher bits. Comparing the words of two lines therefore compares their columns in turn.
//
// A line is one entry of the evidence's columns. A value's number is the unsigned integer that stands for it in a key.
type evidenceKeys struct {
	// words[w][line] is the w-th word of the line's key.
	words [][]uint64
	// fields locates each column: from, age, source, origin, weight and group, then the factors' codes.
	fields   []keyField
	freeBits int // the unused bits of the last word
	// sources and origins are sorted dictionaries of the values that occur. levels[f] is factor f's number of
	// levels; the next two numbers encode Absent and Unknown.
	sources []space.Source
	origins []Origin
	levels  []uint64
}

// keyField locates a column's bits in the keys: its number is (words[word][line] >> shift) & mask.
type keyField struct {
	word, shift int
	mask        uint64
}

// keyColumns is the number of fields that precede the factors' fields.
const keyColumns = 6

// keys builds the sort keys of all lines. Evidence.Sort sorts them (radix_sort.go), and unpack writes them back to the
// columns.
func (e *Evidence) keys() evidenceKeys {
	k := evidenceKeys{
		words:    [][]uint64{make([]uint64, e.Len())},
		freeBits: 64,
		sources:  distinct(e.Source),
		origins:  distinct(e.Origin),
		levels:   make([]uint64, len(e.Codes)),
	}
	pack(&k, e.From, func(from uint8) uint64 { return uint64(from) })
	pack(&k, e.Age, func(age uint8) uint64 { return uint64(age) })
	pack(&k, e.Source, indexIn(k.sources))
	pack(&k, e.Origin, indexIn(k.origins))
	pack(&k, e.Weight, func(weight int64) uint64 { return uint64(weight) })
	pack(&k, e.Group, func(group uint32) uint64 { return uint64(group) })
	for f, codes := range e.Codes {
		k.levels[f] = k.packCodes(codes)
	}

	return k
}

// indexIn returns a function that maps a value to its index in values, which should be short.
func indexIn[T comparable](values []T) func(T) uint64 {
	last := 0 // the previous result, which saves the search while values repeat
	return func(v T) uint64 {
		if v != values[last] {
			last = slices.Index(values, v)
		}
		return uint64(last)
	}
}

// packCodes appends a factor's codes to the keys and returns how many numbers encode levels. It specialises
// pack to avoid a function call per value, because most key fields are codes.
func (k *evidenceKeys) packCodes(codes []space.Code) (levels uint64) {
	greatestLevel := space.Code(0)
	greatestSpecial := space.Code(0)
	for _, code := range codes {
		if code < space.Absent {
			greatestLevel = max(greatestLevel, code)
		} else {
			greatestSpecial = max(greatestSpecial, code)
		}
	}

	// Absent and Unknown are very large codes. Renumber them to follow the levels, so that the field stays narrow.
	levels = uint64(greatestLevel) + 1
	maxNumber := levels - 1
	if greatestSpecial != 0 {
		maxNumber = levels + uint64(greatestSpecial-space.Absent)
	}

	word, shift := k.addField(maxNumber, len(codes))
	for i, code := range codes {
		v := uint64(code)
		if code >= space.Absent {
			v = levels + uint64(code-space.Absent)
		}
		word[i] |= v << shift
	}
	return levels
}

// pack appends a column to the keys, using as many bits as its largest number needs. number must preserve the
// order of the values.
func pack[T any](k *evidenceKeys, column []T, number func(T) uint64) {
	greatest := uint64(0)
	for _, v := range column {
		greatest = max(greatest, number(v))
	}

	word, shift := k.addField(greatest, len(column))
	if greatest == 0 { // the field has no bits
		return
	}
	for i, v := range column {
		word[i] |= number(v) << shift
	}
}

// addField allocates bits in the keys for a column of numbers up to greatest. It returns the word of every line that
// has these bits, and their offset in it. A field never spans two words.
func (k *evidenceKeys) addField(greatest uint64, lines int) (word []uint64, shift int) {
	width := bits.Len64(greatest)
	if width > k.freeBits {
		k.words = append(k.words, make([]uint64, lines))
		k.freeBits = 64
	}
	k.freeBits -= width
	k.fields = append(k.fields, keyField{word: len(k.words) - 1, shift: k.freeBits, mask: 1<<width - 1})
	return k.words[len(k.words)-1], k.freeBits
}

// unpack decodes the keys of the given lines into e's columns.
func (k *evidenceKeys) unpack(e *Evidence, lines []keyedLine, executor Executor) {
	n := len(lines)
	e.From = resizeColumn(e.From, n)
	e.Age = resizeColumn(e.Age, n)
	e.Source = resizeColumn(e.Source, n)
	e.Origin = resizeColumn(e.Origin, n)
	e.Weight = resizeColumn(e.Weight, n)
	e.Group = resizeColumn(e.Group, n)
	for f := range e.Codes {
		e.Codes[f] = resizeColumn(e.Codes[f], n)
	}

	forEachChunk(n, executor, func(from, to int) {
		var keys [1 << 11]uint64 // one key word per line, for a block that fits the L1 cache
		for ; from < to; from += len(keys) {
			block := lines[from:min(to, from+len(keys))]
			for word := range k.words {
				k.word(keys[:len(block)], word, block)
				k.unpackWord(e, word, keys[:len(block)], from)
			}
		}
	})
}

// resizeColumn returns a column with the given number of lines, reusing column's storage if it is large enough.
func resizeColumn[T any](column []T, lines int) []T {
	if cap(column) >= lines {
		return column[:lines]
	}
	return make([]T, lines)
}

// word copies one word of each line's key into out. A keyedLine has its own copy of the first two words.
func (k *evidenceKeys) word(out []uint64, word int, lines []keyedLine) {
	switch word {
	case 0:
		for i := range out {
			out[i] = lines[i].first
		}
	case 1:
		for i := range out {
			out[i] = lines[i].second
		}
	default:
		for i := range out {
			out[i] = k.words[word][lines[i].line]
		}
	}
}

// unpackWord decodes the columns packed in one key word. keys has that word for the lines from firstLine on.
func (k *evidenceKeys) unpackWord(e *Evidence, word int, keys []uint64, firstLine int) {
	for i, f := range k.fields {
		if f.word != word {
			continue
		}

		// The fields are in the order in which Evidence.keys packs them.
		switch i {
		case 0:
			unpack(e.From[firstLine:], keys, f, func(v uint64) uint8 { return uint8(v) })
		case 1:
			unpack(e.Age[firstLine:], keys, f, func(v uint64) uint8 { return uint8(v) })
		case 2:
			unpack(e.Source[firstLine:], keys, f, func(v uint64) space.Source { return k.sources[v] })
		case 3:
			unpack(e.Origin[firstLine:], keys, f, func(v uint64) Origin { return k.origins[v] })
		case 4:
			unpack(e.Weight[firstLine:], keys, f, func(v uint64) int64 { return int64(v) })
		case 5:
			unpack(e.Group[firstLine:], keys, f, func(v uint64) uint32 { return uint32(v) })
		default:
			factor := i - keyColumns
			unpackCodes(e.Codes[factor][firstLine:], keys, f, k.levels[factor])
		}
	}
}

// unpack writes the numbers of a field into a column.
func unpack[T any](column []T, keys []uint64, f keyField, value func(uint64) T) {
	for i, key := range keys {
		column[i] = value((key >> f.shift) & f.mask)
	}
}

// unpackCodes specialises unpack for codes, which make up most of the keys.
func unpackCodes(column []space.Code, keys []uint64, f keyField, levels uint64) {
	column = column[:len(keys)] // lets the compiler drop a bounds check
	for i, key := range keys {
		// Masking the shift lets the compiler omit its check for shifts of 64 or more.
		v := (key >> (f.shift & 63)) & f.mask
		if v >= levels {
			v += uint64(space.Absent) - levels // undoes the renumbering in packCodes
		}
		column[i] = space.Code(v)
	}
}

// distinct lists the distinct values of a column, in order. There should be few.
func distinct[T cmp.Ordered](column []T) (values []T) {
	for i, v := range column {
		if i > 0 && v == column[i-1] {
			continue
		}
		if at, found := slices.BinarySearch(values, v); !found {
			values = slices.Insert(values, at, v)
		}
	}
	return values
}
