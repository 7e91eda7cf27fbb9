package fastjpeg

import (
	"math"

	"golang.org/x/sys/cpu"
)

var hasTransform = cpu.X86.HasAVX2

// inverseTransform writes the 8 x 8 pixels of a block, and clears the block.
func inverseTransform(b *block, pixels *byte, stride int) { inverseDCT(b, pixels, stride, &constants) }

//go:noescape
func inverseDCT(b *block, pixels *byte, stride int, constants *transformConstants)

// lanes has the same number in each lane of a vector.
type lanes [8]int32

// rotation has the factors cos, sin - cos and cos + sin, with which a pair is rotated in three multiplications.
type rotation [3]lanes

// transformConstants is read by the assembly code.
type transformConstants struct {
	evenOfRows, evenOfColumns, byThree, byOne rotation
	rootOfRows, rootOfColumns                 lanes
	rounding, signBits                        lanes
}

var constants = transformConstants{
	evenOfRows:    newRotation(6, 1<<18/math.Sqrt2),
	evenOfColumns: newRotation(6, 1<<12/math.Sqrt2),
	byThree:       newRotation(3, 1<<12),
	byOne:         newRotation(1, 1<<12),
	rootOfRows:    repeated(math.Round(1 << 8 / math.Sqrt2)),
	rootOfColumns: repeated(math.Round(1 << 14 / math.Sqrt2)),
	rounding:      repeated(1 << 19),
	signBits:      repeated(-0x7f7f7f80), // 0x80 in each byte
}

// newRotation returns the rotation by minus that many sixteenths of π, times scale.
func newRotation(sixteenths, scale float64) rotation {
	sin := math.Round(scale * math.Sin(-sixteenths*math.Pi/16))
	cos := math.Round(scale * math.Cos(sixteenths*math.Pi/16))
	return rotation{repeated(cos), repeated(sin - cos), repeated(cos + sin)}
}

func repeated(value float64) (l lanes) {
	for i := range l {
		l[i] = int32(value)
	}
	return l
}
