package camera

import "hone/internal/lists"

// A kernel applies one formula to whole rows. Its inputs are at least as long as out, and may be out itself. Its loop
// defines the result, and starts where vectorise, which computes the same with AVX2, has stopped.

// operation names a kernel in kernels_amd64.s.
type operation int

const (
	opLinear operation = iota
	opAddScaled
	opMix
	opMultiply
	opDivide
	opMin
	opMax
	opClamp
	opRound
	opFraction
	opFixedSum
	opClampInts
)

// number is the type of a row's values.
type number interface{ float32 | int32 }

func newRows[T number](count, width int) [][]T {
	values := make([]T, count*width)
	return lists.Tabulate(count, func(i int) []T { return values[i*width:][:width:width] })
}

func linearRow(out, a []float32, factor, offset float32) {
	for i := vectorise(opLinear, out, a, a, [4]float32{factor, offset}); i < len(out); i++ {
		out[i] = mulAdd(factor, a[i], offset)
	}
}

func addScaledRow(out, a []float32, factor float32) {
	for i := vectorise(opAddScaled, out, a, out, [4]float32{factor}); i < len(out); i++ {
		out[i] = mulAdd(factor, a[i], out[i])
	}
}

func mixRows(out, a, b []float32, t float32) {
	for i := vectorise(opMix, out, a, b, [4]float32{t}); i < len(out); i++ {
		out[i] = mix(a[i], b[i], t)
	}
}

func multiplyRows(out, a, b []float32) {
	for i := vectorise(opMultiply, out, a, b, [4]float32{}); i < len(out); i++ {
		out[i] = a[i] * b[i]
	}
}

func divideRows(out, a, b []float32) {
	for i := vectorise(opDivide, out, a, b, [4]float32{}); i < len(out); i++ {
		out[i] = a[i] / b[i]
	}
}

func minRows(out, a, b []float32) {
	for i := vectorise(opMin, out, a, b, [4]float32{}); i < len(out); i++ {
		out[i] = min(a[i], b[i])
	}
}

func maxRows(out, a, b []float32) {
	for i := vectorise(opMax, out, a, b, [4]float32{}); i < len(out); i++ {
		out[i] = max(a[i], b[i])
	}
}

func clampRow(out, a []float32, low, high float32) {
	for i := vectorise(opClamp, out, a, a, [4]float32{low, high}); i < len(out); i++ {
		out[i] = clamp(a[i], low, high)
	}
}

// roundRow converts values from 0 to 1 to integers from 0 to white.
func roundRow(out []int32, a []float32, white float32) {
	for i := vectorise(opRound, out, a, a, [4]float32{0, 1, white, 0.5}); i < len(out); i++ {
		out[i] = int32(mulAdd(clamp(a[i], 0, 1), white, 0.5))
	}
}

func fractionRow(out []float32, a []int32, divisor float32) {
	for i := vectorise(opFraction, out, a, a, [4]float32{divisor}); i < len(out); i++ {
		out[i] = float32(a[i]) / divisor
	}
}

// fixedSum is a weighted sum in fixed-point arithmetic: the weights of two rows, an offset, and the bits to drop.
type fixedSum struct{ a, b, offset, shift int32 }

func sumRows(out, a, b []int32, s fixedSum) {
	for i := vectorise(opFixedSum, out, a, b, [4]int32{s.a, s.b, s.offset, s.shift}); i < len(out); i++ {
		out[i] = (s.a*a[i] + s.b*b[i] + s.offset) >> (s.shift & 31) // the mask saves a range check
	}
}

func clampInts(row []int32, low, high int32) {
	for i := vectorise(opClampInts, row, row, row, [4]int32{low, high}); i < len(row); i++ {
		row[i] = min(max(row[i], low), high)
	}
}

// splitRow splits positions, counted from an origin and limited to 0 to last, into whole pixels and fractions.
func splitRow(wholes []int32, fractions []float32, terms []float64, offset, origin, last float64) {
	for i := vectoriseSplit(wholes, fractions, terms, offset, origin, last); i < len(wholes); i++ {
		position := clamp(terms[i]+offset-origin, 0, last)
		wholes[i] = int32(position)
		fractions[i] = float32(position - float64(wholes[i]))
	}
}

// interpolateRow mixes squares of 2 x 2 pixels of a plane, which must not be out. corners has the index of each top
// left pixel. Every square must lie within the plane: the assembly does not check that.
func interpolateRow(out, plane []float32, width int, corners []int32, across, down []float32) {
	for i := vectoriseInterpolation(out, plane, width, corners, across, down); i < len(out); i++ {
		at := int(corners[i])
		upper := mix(plane[at], plane[at+1], across[i])
		lower := mix(plane[at+width], plane[at+width+1], across[i])
		out[i] = mix(upper, lower, down[i])
	}
}

// clamp is faster than min and max, which handle NaN and the sign of zero.
func clamp[T float32 | float64](value, low, high T) T {
	switch {
	case value < low:
		return low
	case value > high:
		return high
	}
	return value
}

// deinterleave fills out with every stride-th value. If it were inlined, its counters might not stay in registers.
//
//go:noinline
func deinterleave[Out, In uint8 | uint16 | int32](out []Out, values []In, stride int) {
	at := 0
	for i := range out {
		out[i] = Out(values[at])
		at += stride
	}
}

// interleave writes the values to every stride-th element of out.
//
//go:noinline
func interleave[Out, In uint8 | uint16 | int32](out []Out, values []In, stride int) {
	at := 0
	for _, value := range values {
		out[at] = Out(value)
		at += stride
	}
}

func fill[T number](out []T, value T) {
	for i := range out {
		out[i] = value
	}
}
