package fingerprint

import (
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"io"
	"math"
	"slices"
)

// This file computes the perceptual hash of an image, in three steps:
//
//  1. The luma is averaged to a grid of at most 64 x 64 cells.
//  2. A discrete cosine transform (DCT) of the grid gives 16 x 16 low-frequency coefficients: the [Spectrum].
//  3. Each coefficient becomes one bit, which says whether it is above the median: [Spectrum.Hash].
//
// Compression, noise and resizing barely change low frequencies, so they flip few bits. All arithmetic is in fixed
// point, so that every machine computes the same hash.

const (
	// grid is the number of cells per side to which a larger image is averaged.
	grid = 64
	// frequencies is the number of frequencies per axis, and lowFrequencies the number in the hash's first word.
	frequencies    = 16
	lowFrequencies = 8
	lowCount       = lowFrequencies * lowFrequencies
	// MinSide is the least width and height of an image with a hash. A smaller image has too few frequencies.
	MinSide = 24

	// level is one 8-bit level, in 16-bit values: 255·257 is 65535.
	level = 257
	// basisOne is 1 in the fixed-point cosine basis, and fractionBits the number of fractional bits of a coefficient.
	basisOne     = 1 << 12
	fractionBits = 8
)

// The quality floor. A bit whose coefficient is within weakMargin of the median is decided by rounding or symmetry, not
// by content. With more than maxWeakBits such bits, as in a flat, dark, smooth or symmetric image, different images
// would have similar hashes.
const (
	weakMargin  = (level << fractionBits) / 128 // 1/128 of an 8-bit level, in the units of a coefficient
	maxWeakBits = 96                            // of 256
)

// Spectrum holds the 2-D DCT-II of an image's luma at the frequencies 1 to 16 of each axis, as in Meta's PDQ. It is
// linear in the pixels.
type Spectrum struct {
	// Coefficients begin with the 8 x 8 lowest frequencies. Each is the mean of luma times its basis function, in 1/256
	// of a 16-bit value.
	Coefficients [HashBits]int32
	// Mean holds the mean red, green and blue as 16-bit values.
	Mean [3]int32
	// Deep is set for 16-bit images. They often use only 12 bits, so their quality floor is 16 times lower.
	Deep bool
}

// SpectrumOf transforms an image. ok is false if a side is shorter than MinSide.
func SpectrumOf(img image.Image) (s Spectrum, ok bool) {
	size := img.Bounds().Size()
	if min(size.X, size.Y) < MinSide {
		return s, false
	}

	sums := sums{x: axisOf(size.X), y: axisOf(size.Y), pixels: int64(size.X) * int64(size.Y)}
	if grey := greyPlane(img); grey != nil {
		sums.addGrey(grey)
	} else if planar, ok := img.(*image.YCbCr); ok {
		sums.addYCbCr(planar)
	} else {
		sums.addPixels(img)
	}

	s = sums.transform()
	switch img.(type) {
	case *image.Gray16, *image.RGBA64, *image.NRGBA64:
		s.Deep = true
	}
	return s, true
}

// sums has what a spectrum needs of an image.
type sums struct {
	x, y   axis
	pixels int64
	// cells has the sum of each cell's luma, in 16-bit values times lumaScale, and colours the sums of red, green and
	// blue over the whole image.
	cells   [grid][grid]int64
	colours [3]int64
}

// addPixels fills the sums from an image of any type.
func (s *sums) addPixels(img image.Image) {
	row := make([][3]uint32, img.Bounds().Dx())
	for j := range s.y.cells {
		for y := s.y.edges[j]; y < s.y.edges[j+1]; y++ {
			readRow(img, img.Bounds().Min.Y+y, row)
			for i := range s.x.cells {
				var r, g, b int64
				for _, p := range row[s.x.edges[i]:s.x.edges[i+1]] {
					r += int64(p[0])
					g += int64(p[1])
					b += int64(p[2])
				}
				s.colours[0] += r
				s.colours[1] += g
				s.colours[2] += b
				s.cells[j][i] += luma(r, g, b)
			}
		}
	}
}

// transform returns the spectrum, and overwrites the cells.
func (s *sums) transform() (spectrum Spectrum) {
	for c, sum := range s.colours {
		spectrum.Mean[c] = int32(sum / s.pixels)
	}

	xAxis := &s.x
	yAxis := &s.y
	cells := &s.cells
	total := int64(0)
	for j := range yAxis.cells {
		for _, sum := range &cells[j] {
			total += sum
		}
	}

	// Average each cell, and transform the rows. The mean is subtracted, because it would otherwise leak into the
	// coefficients through rounding and unequal cells. The cells are then 16-bit values, and rowTransforms has sums of
	// those times basisOne.
	mean := total / s.pixels
	var rowTransforms [frequencies][grid]int64
	for j := range yAxis.cells {
		for i := range xAxis.cells {
			cells[j][i] = (cells[j][i]/int64(xAxis.width(i)*yAxis.width(j)) - mean) / lumaScale
		}
		for u := range frequencies {
			rowTransforms[u][j] = dot(&cells[j], &xAxis.basis[u])
		}
	}

	// Transform the columns. low and high are the next free positions for the 8 x 8 lowest frequencies and for the
	// rest. The divisor turns the sum into a mean, and removes the scale of both bases except for fractionBits.
	divisor := int64(xAxis.cells*yAxis.cells) * basisOne * basisOne >> fractionBits
	low := 0
	high := lowCount
	for v := range frequencies {
		for u := range frequencies {
			c := int32(dot(&rowTransforms[u], &yAxis.basis[v]) / divisor)
			if u < lowFrequencies && v < lowFrequencies {
				spectrum.Coefficients[low] = c
				low++
			} else {
				spectrum.Coefficients[high] = c
				high++
			}
		}
	}
	return spectrum
}

// luma returns lumaScale times the luma of ITU-R BT.601.
func luma(r, g, b int64) int64 { return 299*r + 587*g + 114*b }

const lumaScale = 1000

func dot(a, b *[grid]int64) (sum int64) {
	for i := range a {
		sum += a[i] * b[i]
	}
	return sum
}

// axis divides the pixels of one side into cells. Cells may differ in width by a pixel, so the basis is evaluated at
// their true centres and weighted by their widths.
type axis struct {
	cells int
	edges [grid + 1]int            // the first pixel of each cell, and the end of the last
	basis [frequencies][grid]int64 // the cosine of each frequency at each cell, in units of 1/basisOne
}

func (a *axis) width(cell int) int { return a.edges[cell+1] - a.edges[cell] }

// axisOf divides a side of the given length into cells, and computes their basis. basis[k] has the frequency k+1, so
// the constant term is left out.
func axisOf(pixels int) (a axis) {
	a.cells = min(pixels, grid)
	for i := range a.cells {
		a.edges[i+1] = (i + 1) * pixels / a.cells
		for k := range frequencies {
			// The DCT-II's cos(π (k+1) centre/pixels), where the cell's centre is half the sum of its edges. phase is
			// that angle as an index into cosines. The weight is the cell's width relative to the mean width.
			phase := (k + 1) * (a.edges[i] + a.edges[i+1]) * len(cosines) / (4 * pixels)
			a.basis[k][i] = int64(cosines[phase%len(cosines)]) * int64(a.width(i)*a.cells) / int64(pixels)
		}
	}
	return a
}

// cosines is one period of the cosine, in fixed point.
var cosines = func() (table [1 << 14]int16) {
	for i := range table {
		table[i] = int16(math.Round(basisOne * math.Cos(2*math.Pi*float64(i)/float64(len(table)))))
	}
	return table
}()

// backdrop is the 16-bit grey behind transparent pixels. Black and white drawings both show on it, and no 8-bit grey
// equals it.
const backdrop = 0x7000

// flatten lays a pixel, premultiplied by its alpha, over the backdrop.
func flatten(red, green, blue, alpha uint32) [3]uint32 {
	behind := ((0xffff - alpha) * backdrop) >> 16
	return [3]uint32{red + behind, green + behind, blue + behind}
}

// readRow reads a row as 16-bit red, green and blue, over the backdrop.
func readRow(img image.Image, y int, row [][3]uint32) {
	left := img.Bounds().Min.X
	switch img := img.(type) {
	case *image.RGBA:
		pix := img.Pix[img.PixOffset(left, y):]
		for x := range row {
			p := pix[4*x : 4*x+4]
			row[x] = [3]uint32{level * uint32(p[0]), level * uint32(p[1]), level * uint32(p[2])}
			if p[3] != 0xff {
				row[x] = flatten(row[x][0], row[x][1], row[x][2], level*uint32(p[3]))
			}
		}
	case *image.NRGBA:
		pix := img.Pix[img.PixOffset(left, y):]
		for x := range row {
			p := pix[4*x : 4*x+4]
			row[x] = flatten(color.NRGBA{R: p[0], G: p[1], B: p[2], A: p[3]}.RGBA())
		}
	case image.RGBA64Image: // does not allocate
		for x := range row {
			row[x] = flatten(img.RGBA64At(left+x, y).RGBA())
		}
	default:
		for x := range row {
			row[x] = flatten(img.At(left+x, y).RGBA())
		}
	}
}

// Hash compares each coefficient with a median. The 64 lowest frequencies have their own median, as in pHash, and form
// the first word. The tone is the image's mean red, green and blue, and its contrast, which the bits do not show. ok is
// false if the image is below the quality floor.
func (s *Spectrum) Hash() (h Hash, t Tone, ok bool) {
	floor := int32(weakMargin)
	weakBits := 0
	if s.Deep {
		floor /= 16
	}

	scratch := s.Coefficients // a copy, because median reorders its values
	medians := [2]int32{median(scratch[:lowCount]), median(scratch[lowCount:])}
	var lowMagnitude int64
	for i, c := range s.Coefficients {
		aboveMedian := c - medians[min(i/lowCount, 1)]
		if aboveMedian > 0 {
			h[i/64] |= 1 << (i % 64)
		}
		if max(aboveMedian, -aboveMedian) < floor {
			weakBits++
		}
		if i < lowCount {
			lowMagnitude += int64(max(c, -c))
		}
	}

	for c, mean := range s.Mean {
		t[c] = uint8((mean + level/2) / level)
	}
	const contrast = 3 // its index in a Tone
	t[contrast] = eighthOctaves(lowMagnitude)
	return h, t, weakBits <= maxWeakBits
}

// eighthOctaves approximates 8 log2(x/8) piecewise linearly. Equal ratios then give equal differences, and the result
// fits into a byte: 8 or less gives 0, 12 gives 4, 16 gives 8, 32 gives 16, and 1024 gives 56.
func eighthOctaves(x int64) uint8 {
	steps := int64(0)
	for ; x >= 16; x >>= 1 {
		steps += 8
	}
	return uint8(min(steps+max(x-8, 0), math.MaxUint8))
}

// median returns the lower median of an even number of values, which it reorders (quickselect).
func median(values []int32) int32 {
	k := len(values)/2 - 1
	for len(values) > 8 {
		// Move the values below the pivot to the front, and continue in the part that has position k.
		pivot := values[k]
		below := 0
		for i, v := range values {
			values[i] = values[below]
			values[below] = v
			below += int(uint64(int64(v)-int64(pivot)) >> 63) // 1 if v < pivot, without a branch
		}

		switch {
		case below == 0: // no progress
			slices.Sort(values)
			return values[k]
		case k < below:
			values = values[:below]
		default:
			values = values[below:]
			k -= below
		}
	}

	slices.Sort(values)
	return values[k]
}

// WritePixels writes an image's size and pixels to a digest, so that files that differ only in compression or metadata
// have the same digest. Assets and running campaigns have stored such digests, so the bytes must not change.
func WritePixels(digest io.Writer, img image.Image) error {
	r := img.Bounds()

	// For the common formats, the image's own bytes are hashed.
	var pix []byte
	var format string
	switch img := img.(type) {
	case *image.Gray:
		format = "gray"
		pix = exactPixels(img.Pix, r, 1)
	case *image.Gray16:
		format = "gray16"
		pix = exactPixels(img.Pix, r, 2)
	case *image.RGBA:
		format = "rgba"
		pix = exactPixels(img.Pix, r, 4)
	case *image.NRGBA:
		format = "nrgba"
		pix = exactPixels(img.Pix, r, 4)
	case *image.RGBA64: // the conversion below would give the same bytes
		pix = exactPixels(img.Pix, r, 8)
	}

	if _, err := fmt.Fprintf(digest, "%s %d %d\n", format, r.Dx(), r.Dy()); err != nil {
		return err
	}
	if pix != nil {
		_, err := digest.Write(pix)
		return err
	}

	// Any other image is converted to 16-bit RGBA, a row at a time.
	at := func(x, y int) (r, g, b, a uint32) { return img.At(x, y).RGBA() }
	if fast, ok := img.(image.RGBA64Image); ok {
		at = func(x, y int) (r, g, b, a uint32) { return fast.RGBA64At(x, y).RGBA() }
	}

	for y := r.Min.Y; y < r.Max.Y; y++ {
		pix = pix[:0]
		for x := r.Min.X; x < r.Max.X; x++ {
			red, green, blue, alpha := at(x, y)
			pix = binary.BigEndian.AppendUint64(pix, uint64(red)<<48|uint64(green)<<32|uint64(blue)<<16|uint64(alpha))
		}
		if _, err := digest.Write(pix); err != nil {
			return err
		}
	}
	return nil
}

// exactPixels returns pix if it holds only the pixels of r, and otherwise nil.
func exactPixels(pix []byte, r image.Rectangle, bytesPerPixel int) []byte {
	if len(pix) != r.Dx()*r.Dy()*bytesPerPixel {
		return nil
	}
	return pix
}
