package description

import (
	"image"
	"slices"

	"hone/internal/lists"
)

// A camera that fails keeps delivering files: black ones, or the same frame again and again. This file recognises both
// in a grid of single pixels. A thumbnail would not do, because averaging also makes the images of a fine texture look
// blank and alike.

const (
	frameSide = 64
	// Differences of at most noiseLevels, of 255, are no content: a codec's rounding causes them.
	noiseLevels = 1
	// A dark frame has nearly all pixels below darkLevel. It is blank if most of its blocks are within blankSpread.
	darkLevel   = 24
	blankSpread = 3
	blockSide   = 8
	// A repeated frame differs in at most one of this many pixels, which allows for a printed time.
	pixelsPerDifference = 100
)

// frame holds the brightness of evenly spaced pixels of an image, row by row.
type frame [frameSide * frameSide]uint8

func frameOf(img image.Image) *frame {
	bounds := img.Bounds()
	f := new(frame)
	for i := range f {
		x := bounds.Min.X + (2*(i%frameSide)+1)*bounds.Dx()/(2*frameSide)
		y := bounds.Min.Y + (2*(i/frameSide)+1)*bounds.Dy()/(2*frameSide)
		f[i] = brightnessAt(img, x, y)
	}
	return f
}

// brightnessAt converts a pixel as Go's GrayModel does, which would allocate twice.
func brightnessAt(img image.Image, x, y int) uint8 {
	var r, g, b uint32
	if direct, ok := img.(image.RGBA64Image); ok {
		r, g, b, _ = direct.RGBA64At(x, y).RGBA()
	} else {
		r, g, b, _ = img.At(x, y).RGBA()
	}
	return uint8((19595*r + 38470*g + 7471*b + 1<<15) >> 24)
}

// isBlank reports whether the frame has one brightness, or is dark and has nothing but noise and a printed text.
func (f *frame) isBlank() bool {
	if slices.Max(f[:])-slices.Min(f[:]) <= noiseLevels {
		return true
	}
	darkPixels := lists.Count(f[:], func(level uint8) bool { return level <= darkLevel })
	if darkPixels <= len(f)*99/100 {
		return false
	}

	const blocksPerSide = frameSide / blockSide
	sums := make([]int, blocksPerSide*blocksPerSide)
	for i, level := range f {
		row := i / frameSide / blockSide
		column := i % frameSide / blockSide
		sums[row*blocksPerSide+column] += int(level)
	}
	slices.Sort(sums)
	spread := sums[len(sums)*9/10] - sums[len(sums)/10]
	return spread <= blankSpread*blockSide*blockSide
}

// repeats reports whether two frames have nearly the same pixels.
func (f *frame) repeats(other *frame) bool {
	allowed := len(f) / pixelsPerDifference
	for i, level := range f {
		if max(level, other[i])-min(level, other[i]) > noiseLevels {
			allowed--
		}
		if allowed < 0 {
			return false
		}
	}
	return true
}
