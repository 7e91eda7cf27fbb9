package stablepng

import (
	"cmp"
	"math/bits"
	"slices"
)

// field is a value of width bits. The stream has its lowest bit first.
type field struct{ value, width uint32 }

// symbol is a member of an alphabet, with the extra bits that follow its code.
type symbol struct {
	number int
	extra  field
}

// code has the code word of each symbol. A symbol that does not occur has the width 0.
type code []field

// newCode returns the canonical Huffman code for the symbols' counts, with words of at most maxWidth bits.
func newCode(counts []int, maxWidth int) code {
	used := make([]int, 0, len(counts))
	for number, count := range counts {
		if count > 0 {
			used = append(used, number)
		}
	}
	slices.SortStableFunc(used, func(a, b int) int { return cmp.Compare(counts[a], counts[b]) })

	c := make(code, len(counts))
	weights := make([]int, len(used))
	for i, number := range used {
		weights[i] = counts[number]
	}
	for i, width := range wordWidths(weights, maxWidth) {
		c[used[i]].width = width
	}

	var next uint32
	for width := uint32(1); width <= uint32(maxWidth); width++ {
		for number := range c {
			if c[number].width == width {
				c[number].value = bits.Reverse32(next) >> (32 - width) // a code word begins with its highest bit
				next++
			}
		}
		next *= 2
	}
	return c
}

// wordWidths returns the optimal width for each of the ascending weights, by the package-merge algorithm.
func wordWidths(weights []int, maxWidth int) []uint32 {
	if len(weights) <= 2 {
		return slices.Repeat([]uint32{1}, len(weights))
	}

	// Each level merges the weights with packages, which are pairs of the previous level's items. A package wins a tie.
	isPackage := make([][]bool, min(maxWidth, len(weights)-1))
	items, spare := make([]int, 0, 2*len(weights)), make([]int, 0, 2*len(weights))
	for level := range isPackage {
		previous := items
		items, spare = spare[:0], items
		isPackage[level] = make([]bool, 0, cap(items))
		for rest := weights; len(rest) > 0 || len(previous) >= 2; {
			takesPackage := len(previous) >= 2 && (len(rest) == 0 || previous[0]+previous[1] <= rest[0])
			isPackage[level] = append(isPackage[level], takesPackage)
			if takesPackage {
				items = append(items, previous[0]+previous[1])
				previous = previous[2:]
			} else {
				items = append(items, rest[0])
				rest = rest[1:]
			}
		}
	}

	// The solution has the cheapest items of the last level. A weight costs one bit for each level that contributes it.
	widths := make([]uint32, len(weights))
	chosen := 2*len(weights) - 2
	for _, level := range slices.Backward(isPackage) {
		plain := 0
		for _, isPair := range level[:chosen] {
			if !isPair {
				widths[plain]++
				plain++
			}
		}
		chosen = 2 * (chosen - plain)
	}
	return widths
}

// cost returns the number of bits in the code words of all symbols.
func (c code) cost(counts []int) (total int) {
	for number, count := range counts {
		total += count * int(c[number].width)
	}
	return total
}

// trimmed returns the code without the unused symbols at its end.
func (c code) trimmed() code {
	for c[len(c)-1].width == 0 {
		c = c[:len(c)-1]
	}
	return c
}

// describe returns the symbols that give the widths of a code's words, with runs abbreviated (RFC 1951, 3.2.7).
func (c code) describe() (symbols []symbol) {
	const repeatPrevious, fewZeros, manyZeros = 16, 17, 18
	for at := 0; at < len(c); {
		width := c[at].width
		run := 1
		for at+run < len(c) && c[at+run].width == width {
			run++
		}

		next := symbol{number: int(width)}
		switch {
		case width == 0 && run >= 11:
			run = min(run, 138)
			next = symbol{manyZeros, field{uint32(run - 11), 7}}
		case width == 0 && run >= 3:
			next = symbol{fewZeros, field{uint32(run - 3), 3}}
		case run >= 3 && at > 0 && c[at-1].width == width:
			run = min(run, 6)
			next = symbol{repeatPrevious, field{uint32(run - 3), 2}}
		default:
			run = 1
		}
		symbols = append(symbols, next)
		at += run
	}
	return symbols
}

// endOfBlock is the symbol between the literal bytes and the lengths.
const endOfBlock = 256

// symbols returns the symbols of a match's length and distance (RFC 1951, 3.2.5).
func (m match) symbols() (length, distance symbol) {
	length = rangeSymbol(m.length-3, 2)
	if m.length == maxMatch {
		length = symbol{number: 28}
	}
	length.number += endOfBlock + 1
	return length, rangeSymbol(m.distance-1, 1)
}

// rangeSymbol encodes a value like a floating-point number: the symbol has its exponent, and the precision bits that
// follow its leading one. The lower bits are extra.
func rangeSymbol(value, precision int) symbol {
	shift := max(0, bits.Len(uint(value))-precision-1)
	return symbol{shift<<precision + value>>shift, field{uint32(value & (1<<shift - 1)), uint32(shift)}}
}
