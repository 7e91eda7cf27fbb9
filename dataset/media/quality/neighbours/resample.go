package neighbours

import (
	"image"
	"slices"

	"hone/dataset/media/imagefile"
)

// This file averages images and planes by area. Pixel values are whole numbers, and so are their weighted sums, which
// a float64 holds exactly: a flat image stays flat, whatever its size.

// fullScale is the greatest value that readRow returns.
const fullScale = 0xffff

// backdrop is the 16-bit grey behind transparent pixels, as in package fingerprint. Black and white drawings both show
// on it, and no 8-bit grey equals it.
const backdrop = 0x7000

// widen converts an 8-bit value to 16 bits.
func widen(v uint8) float64 { return widened[v] }

var widened = func() (table [256]float64) {
	for v := range table {
		table[v] = float64(v * 0x101)
	}
	return table
}()

// readRow fills row with the 16-bit values of an image's row y: its greys if it is an image.Gray or image.Gray16, and
// otherwise its reds, then its greens, then its blues.
func readRow(img image.Image, y int, row []float64) {
	left := img.Bounds().Min.X
	width := img.Bounds().Dx()
	// flatten stores a pixel as it looks over the backdrop. Its 16-bit channels are premultiplied by alpha.
	flatten := func(x int, r, g, b, alpha uint32) {
		behind := (fullScale - alpha) * backdrop >> 16
		row[x] = float64(r + behind)
		row[width+x] = float64(g + behind)
		row[2*width+x] = float64(b + behind)
	}

	switch img := img.(type) {
	case *image.Gray:
		for x, v := range img.Pix[img.PixOffset(left, y):][:width] {
			row[x] = widen(v)
		}
	case *image.Gray16:
		pix := img.Pix[img.PixOffset(left, y):]
		for x := range width {
			row[x] = float64(uint16(pix[2*x])<<8 | uint16(pix[2*x+1]))
		}
	case *image.RGBA:
		pix := img.Pix[img.PixOffset(left, y):]
		for x := range width {
			p := pix[4*x : 4*x+4]
			row[x] = widen(p[0])
			row[width+x] = widen(p[1])
			row[2*width+x] = widen(p[2])
			if p[3] != 0xff { // not opaque
				flatten(x, 0x101*uint32(p[0]), 0x101*uint32(p[1]), 0x101*uint32(p[2]), 0x101*uint32(p[3]))
			}
		}
	case image.RGBA64Image:
		for x := range width {
			c := img.RGBA64At(left+x, y)
			flatten(x, uint32(c.R), uint32(c.G), uint32(c.B), uint32(c.A))
		}
	default:
		for x := range width {
			r, g, b, alpha := img.At(left+x, y).RGBA()
			flatten(x, r, g, b, alpha)
		}
	}
}

// rowSummer sets sums to a weighted sum of the rows from top on, one channel after the other.
type rowSummer func(top int, weights []int, sums []float64)

// summing returns the summer of the rows of length values that read supplies. Only one row is held at a time.
func summing(length int, read func(y int, row []float64)) rowSummer {
	row := make([]float64, length)
	lastRead := -1
	return func(top int, weights []int, sums []float64) {
		clear(sums)
		for i, weight := range weights {
			if top+i != lastRead {
				lastRead = top + i
				read(lastRead, row)
			}
			blas.Daxpy(length, float64(weight), row, 1, sums, 1)
		}
	}
}

// summerOf returns the summer of an image's rows, as readRow gives them.
func summerOf(img image.Image, channels int) rowSummer {
	bounds := img.Bounds()
	planar, isPlanar := img.(*image.YCbCr)
	if !isPlanar {
		return summing(channels*bounds.Dx(), func(y int, row []float64) { readRow(img, bounds.Min.Y+y, row) })
	}

	row := imagefile.NewColourRow(bounds.Dx())
	return func(top int, weights []int, sums []float64) {
		row.Clear()
		for i, weight := range weights {
			row.Add(planar, bounds.Min.Y+top+i, uint32(weight))
		}
		for c, channel := range row {
			columns := sums[c*len(channel):][:len(channel)]
			for x, sum := range channel {
				columns[x] = float64(sum)
			}
		}
	}
}

// resample averages an image by area to one plane of side x side cells per channel: each source pixel counts towards a
// cell by how much of the cell it covers. The result is in units of unit.
func resample(size image.Point, channels, side int, unit float64, sumRows rowSummer) [][]float32 {
	planes := make([][]float32, channels)
	for c := range planes {
		planes[c] = make([]float32, side*side)
	}

	// In units of 1/side of a pixel, source column x spans [x·side, (x+1)·side) and output column i ends at
	// (i+1)·width. That is after ends[i].whole source columns, and ends[i].part units of the next one.
	type end struct {
		whole int
		part  float64
	}
	ends := make([]end, side)
	for i := range ends {
		whole := ((i+1)*size.X - 1) / side
		ends[i] = end{whole, float64((i+1)*size.X - whole*side)}
	}

	sums := make([]float64, channels*size.X)
	before := make([]float64, size.X) // the total of the columns before each
	scale := 1 / (unit * float64(size.X) * float64(size.Y))
	var overlaps []int
	for j := range side {
		// Add the source rows that output row j overlaps. That comes first, because it is vectorised.
		top := j * size.Y / side
		overlaps = overlaps[:0]
		for y := top; y*side < (j+1)*size.Y; y++ {
			overlaps = append(overlaps, min((j+1)*size.Y, (y+1)*side)-max(j*size.Y, y*side))
		}
		sumRows(top, overlaps, sums)

		// A cell is the difference between the running totals at its two ends.
		for c, plane := range planes {
			columns := sums[c*size.X:][:size.X]
			total := 0.0
			for x, v := range columns {
				before[x] = total
				total += v
			}

			previous := 0.0
			for i, end := range ends {
				upToEnd := before[end.whole]*float64(side) + columns[end.whole]*end.part
				plane[j*side+i] = float32((upToEnd - previous) * scale)
				previous = upToEnd
			}
		}
	}
	return planes
}

// shrink averages a square plane to another side.
func shrink(plane []float32, from, to int) []float32 {
	switch {
	case from == to:
		return slices.Clone(plane)
	case from == 2*to:
		return halve(plane, to)
	case from == 4*to, from == 8*to:
		return shrink(halve(plane, from/2), from/2, to)
	}

	return resample(image.Pt(from, from), 1, to, 1, summing(from, func(y int, row []float64) {
		for x, v := range plane[y*from:][:from] {
			row[x] = float64(v)
		}
	}))[0]
}

// halve averages blocks of 2 x 2 values, which gives a plane of that side.
func halve(plane []float32, side int) []float32 {
	out := make([]float32, side*side)
	for y := range side {
		upper := plane[4*y*side:][:2*side]
		lower := plane[(4*y+2)*side:][:2*side]
		for x := range side {
			out[y*side+x] = ((upper[2*x] + upper[2*x+1]) + (lower[2*x] + lower[2*x+1])) / 4
		}
	}
	return out
}
