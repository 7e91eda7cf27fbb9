package camera

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

// useAVX2 is a variable so that tests can run the plain loops.
var useAVX2 = cpu.X86.HasAVX2

// lanes is the number of values in a register.
const lanes = 8

// vectorise runs a kernel on the start of a row, and returns the number of values that it has written.
func vectorise[Out, In, Constant number](op operation, out []Out, a, b []In, constants [4]Constant) int {
	n := len(out) &^ (lanes - 1)
	if !useAVX2 || n == 0 {
		return 0
	}
	kernelAVX2(op, n,
		unsafe.Pointer(&out[0]), unsafe.Pointer(&a[:n][0]), unsafe.Pointer(&b[:n][0]), unsafe.Pointer(&constants))
	return n
}

// vectoriseInterpolation is vectorise for interpolateRow.
func vectoriseInterpolation(out, plane []float32, width int, corners []int32, across, down []float32) int {
	n := len(out) &^ (lanes - 1)
	if !useAVX2 || n == 0 {
		return 0
	}
	interpolateAVX2(n, &out[0], &plane[0], &plane[width], &corners[:n][0], &across[:n][0], &down[:n][0])
	return n
}

// vectoriseSplit is vectorise for splitRow.
func vectoriseSplit(wholes []int32, fractions []float32, terms []float64, offset, origin, last float64) int {
	n := len(wholes) &^ (lanes - 1)
	if !useAVX2 || n == 0 {
		return 0
	}
	splitAVX2(n, &wholes[0], &fractions[:n][0], &terms[:n][0], offset, origin, last)
	return n
}

//go:noescape
func splitAVX2(n int, wholes *int32, fractions *float32, terms *float64, offset, origin, last float64)

//go:noescape
func kernelAVX2(op operation, n int, out, a, b, constants unsafe.Pointer)

//go:noescape
func interpolateAVX2(n int, out, plane, below *float32, corners *int32, across, down *float32)
