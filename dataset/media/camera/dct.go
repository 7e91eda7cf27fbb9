package camera

import (
	"math"
	"math/bits"
)

// blockSide is the width and height of a JPEG block.
const blockSide = 8

// strip is a row of blocks of one component. Its DCT is the flow graph of Loeffler, Ligtenberg and Moschytz, with a
// whole row of values at each node. The precisions and truncations give the results of image/jpeg in Go 1.26, on which
// stored samples depend (I4).
type strip struct {
	// pixels has values from -128 to 127. columns[x] has column x of each block, row by row.
	pixels, columns nodes
	// steps has the quantisation step of each frequency, row by row.
	steps *[blockValues]int32
}

// nodeOf maps a frequency to the node at which the flow graph leaves it.
var nodeOf = [blockSide]int{0, 7, 2, 5, 1, 6, 3, 4}

func newStrip(width int, steps *[blockValues]int32) *strip {
	return &strip{pixels: newRows[int32](spare+1, width), columns: newRows[int32](spare+1, width), steps: steps}
}

// coefficients returns one frequency of all blocks.
func (s *strip) coefficients(frequency int) []int32 {
	blocks := len(s.columns[0]) / blockSide
	return s.columns[nodeOf[frequency%blockSide]][nodeOf[frequency/blockSide]*blocks:][:blocks]
}

// quantise turns the pixels into quantised coefficients.
func (s *strip) quantise() {
	s.pixels.forward(precision{rotation: 18, root: 12})
	s.pixels.scale(1<<18, 0, 1) // now all nodes have 18 fractional bits
	s.splitColumns()
	s.columns.forward(precision{dropped: 14, rotation: 14, root: 14})
	for _, row := range s.columns[:blockSide] {
		sumRows(row, row, row, fixedSum{a: 1, offset: 1 << 17, shift: 18})
	}

	for frequency, step := range s.steps {
		row := s.coefficients(frequency)
		sumRows(row, row, row, division(blockSide*step)) // the DCT has a gain of 8
	}
}

// division divides values from -8192 to 8192 by an even number. Its reciprocal is slightly too large, which
// rounds halves away from zero.
func division(divisor int32) fixedSum {
	shift := int32(14 + bits.Len32(uint32(divisor)))
	return fixedSum{a: 1<<shift/divisor + 1, offset: 1 << (shift - 1), shift: shift}
}

// restore turns quantised coefficients into pixels.
func (s *strip) restore() {
	for frequency, step := range s.steps {
		row := s.coefficients(frequency)
		sumRows(row, row, row, fixedSum{a: step})
	}

	// Before each pass, the nodes are scaled so that the terms of every sum have equally many fractional bits.
	s.columns.scale(1<<17, 0, 1)
	s.columns.scale(1<<7, 4, 7)
	s.columns.butterfly(0, 1)
	s.columns.inverse(precision{dropped: 2, rotation: 18, root: 8})
	s.joinColumns()

	s.pixels.butterfly(0, 1)
	s.pixels.truncate(2, 0, 1)
	s.pixels.truncate(13, 2, 3, 5, 6)
	s.pixels.inverse(precision{dropped: 14, rotation: 12, root: 14})
	for _, row := range s.pixels[:blockSide] {
		sumRows(row, row, row, fixedSum{a: 1, offset: 1 << 17, shift: 18})
		clampInts(row, -128, 127)
	}
}

func (s *strip) splitColumns() {
	blocks := len(s.pixels[0]) / blockSide
	for y, row := range s.pixels[:blockSide] {
		for x, column := range s.columns[:blockSide] {
			deinterleave(column[y*blocks:][:blocks], row[x:], blockSide)
		}
	}
}

func (s *strip) joinColumns() {
	blocks := len(s.pixels[0]) / blockSide
	for y, row := range s.pixels[:blockSide] {
		for x, column := range s.columns[:blockSide] {
			interleave(row[x:], column[y*blocks:][:blocks], blockSide)
		}
	}
}

// nodes holds the eight rows that the flow graph transforms in place, and a spare one.
type nodes [][]int32

const spare = blockSide

// precision gives the bits that a pass drops before rotations, and the fractional bits of its rotations and of √2.
type precision struct{ dropped, rotation, root int32 }

// The flow graph's rotations as complex numbers: by 1, 3 and 6 sixteenths of π, the last with a gain of √2.
const (
	turn1 = 0.9807852804 + 0.1950903220i
	turn3 = 0.8314696123 + 0.5555702330i
	turn6 = 0.5411961001 + 1.3065629649i
)

func (n nodes) forward(p precision) {
	n.fold(blockSide)
	n.fold(blockSide / 2)
	n.truncate(p.dropped, 2, 3, 4, 5, 6, 7)
	n.butterfly(0, 1)
	n.rotate(3, 2, turn6, p.rotation)

	n.rotate(7, 4, turn3, p.rotation)
	n.rotate(6, 5, turn1, p.rotation)
	n.butterfly(4, 6)
	n.butterfly(7, 5)
	n.butterfly(7, 4)
	n.truncate(p.root, 5, 6)
	n.scale(fixedPoint(math.Sqrt2, p.root), 5, 6)
}

// inverse undoes forward, except for the butterfly of the nodes 0 and 1.
func (n nodes) inverse(p precision) {
	const oddRotation = 12 // fractional bits, in both passes
	n.scale(fixedPoint(1/math.Sqrt2, p.root), 5, 6)
	n.butterfly(7, 4)
	n.butterfly(7, 5)
	n.butterfly(4, 6)
	n.truncate(p.dropped, 4, 5, 6, 7)
	n.rotate(5, 6, turn1, oddRotation)
	n.rotate(4, 7, turn3, oddRotation)

	n.rotate(2, 3, turn6/2, p.rotation)
	n.fold(blockSide / 2)
	n.fold(blockSide)
}

// fold splits the first nodes into their symmetric and antisymmetric parts.
func (n nodes) fold(count int) {
	for i := range count / 2 {
		n.butterfly(i, count-1-i)
	}
}

func (n nodes) butterfly(i, j int) { n.combine(i, j, fixedSum{a: 1, b: 1}, fixedSum{a: 1, b: -1}) }

func (n nodes) rotate(i, j int, turn complex128, fractionBits int32) {
	cos := fixedPoint(real(turn), fractionBits)
	sin := fixedPoint(imag(turn), fractionBits)
	n.combine(i, j, fixedSum{a: cos, b: -sin}, fixedSum{a: sin, b: cos})
}

// combine replaces two nodes with two sums of them.
func (n nodes) combine(i, j int, first, second fixedSum) {
	sumRows(n[spare], n[i], n[j], first)
	sumRows(n[j], n[i], n[j], second)
	n[i], n[spare] = n[spare], n[i]
}

func (n nodes) scale(factor int32, indices ...int) {
	for _, i := range indices {
		sumRows(n[i], n[i], n[i], fixedSum{a: factor})
	}
}

func (n nodes) truncate(shift int32, indices ...int) {
	if shift == 0 {
		return
	}
	for _, i := range indices {
		sumRows(n[i], n[i], n[i], fixedSum{a: 1, shift: shift})
	}
}

// fixedPoint rounds a positive number.
func fixedPoint(x float64, fractionBits int32) int32 {
	return int32(mulAdd(x, float64(int32(1)<<fractionBits), 0.5))
}
