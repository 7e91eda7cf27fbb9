package fastpng

import "math/bits"

// This file builds the lookup tables for the Huffman codes of DEFLATE (RFC 1951).

// entry says what the next bits of a stream mean. Bits 0 to 5 hold the length of the code, bits 8 to 11 the number of
// extra bits that follow it, bits 12 to 15 the flags below, and the upper half a value.
type entry uint32

const (
	isInvalid entry = 1 << (12 + iota)
	isEnd
	// isLink marks the prefix of longer codes. The value is the position of their subtable, which the extra bits index.
	isLink
	isLiteral
)

func newEntry(value, extraBits int) entry { return entry(value<<16 | extraBits<<8) }

func (e entry) codeBits() uint  { return uint(e & 63) }
func (e entry) extraBits() uint { return uint(e >> 8 & 15) }
func (e entry) value() int      { return int(e >> 16) }

// plusExtra returns the value plus the extra bits, which are the lowest of next.
func (e entry) plusExtra(next uint64) int { return e.value() + int(next&(1<<e.extraBits()-1)) }

// The number of bits that index each table, without its subtables.
const (
	literalBits  = 11
	distanceBits = 8
	headerBits   = 7
)

const (
	maxCodeBits = 15
	// tableSize has room for the subtables of any code: a literal code has at most 143 of 16 entries, and a distance
	// code at most 15 of 128.
	tableSize = 1 << 13
)

type table [tableSize]entry

// The meaning of each symbol of the three alphabets. The literals' alphabet also has the lengths of matches.
var literalSymbols, distanceSymbols, headerSymbols = alphabets()

func alphabets() (literals, distances, header []entry) {
	for value := range 256 {
		literals = append(literals, newEntry(value, 0)|isLiteral)
	}
	literals = append(literals, isEnd)

	length := 3
	for i := range 28 {
		extraBits := max(0, i/4-1)
		literals = append(literals, newEntry(length, extraBits))
		length += 1 << extraBits
	}
	literals = append(literals, newEntry(258, 0), isInvalid, isInvalid)

	distance := 1
	for i := range 30 {
		extraBits := max(0, i/2-1)
		distances = append(distances, newEntry(distance, extraBits))
		distance += 1 << extraBits
	}
	distances = append(distances, isInvalid, isInvalid)

	for value := range 19 {
		header = append(header, newEntry(value, 0))
	}
	return literals, distances, header
}

// build fills the table for the canonical code in which the symbols have those lengths; 0 means unused. It reports
// false unless the code is complete, is empty, or has a single code of one bit.
func (t *table) build(indexBits int, lengths []uint8, symbols []entry) bool {
	var counts [maxCodeBits + 1]int
	longest := 0
	for _, length := range lengths {
		counts[length]++
		longest = max(longest, int(length))
	}
	counts[0] = 0

	// nextCode has the first code of each length. In a complete code, the longest ones use up all that remain.
	var nextCode [maxCodeBits + 1]int
	for length := 1; length <= maxCodeBits; length++ {
		nextCode[length] = (nextCode[length-1] + counts[length-1]) << 1
	}
	isComplete := nextCode[maxCodeBits]+counts[maxCodeBits] == 1<<maxCodeBits
	isTrivial := longest <= 1 && counts[1] <= 1
	if !isComplete && !isTrivial {
		return false
	}

	for i := range t[:1<<indexBits] {
		t[i] = isInvalid
	}
	free := 1 << indexBits
	subtableBits := longest - indexBits
	for symbol, length := range lengths {
		if length == 0 {
			continue
		}
		// The stream has a code's first bit in its lowest position.
		code := int(bits.Reverse16(uint16(nextCode[length])) >> (16 - length))
		nextCode[length]++
		if int(length) <= indexBits {
			fill(t[:1<<indexBits], code, int(length), symbols[symbol])
			continue
		}

		link := &t[code&(1<<indexBits-1)]
		if *link&isLink == 0 {
			*link = newEntry(free, subtableBits) | isLink | entry(indexBits)
			free += 1 << subtableBits
		}
		fill(t[link.value():][:1<<subtableBits], code>>indexBits, int(length)-indexBits, symbols[symbol])
	}
	return true
}

// fill sets all entries whose index ends with a code.
func fill(entries []entry, code, length int, symbol entry) {
	for i := code; i < len(entries); i += 1 << length {
		entries[i] = symbol | entry(length)
	}
}
