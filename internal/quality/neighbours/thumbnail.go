package neighbours

import (
	"image"
	"math"

	"gonum.org/v1/gonum/blas/gonum"
)

var blas gonum.Implementation

// Thumbnail is an image averaged to a square, whatever its aspect ratio. Its planes are in row-major order, with luma
// from 0 to 1. Transparent pixels count as the backdrop.
type Thumbnail struct {
	side int
	luma []float32
	// blue and red are the differences of those channels from the luma.
	blue, red []float32
}

// NewThumbnail averages an image that is not empty to side x side pixels.
func NewThumbnail(img image.Image, side int) *Thumbnail {
	b := img.Bounds()
	_, grey8 := img.(*image.Gray)
	_, grey16 := img.(*image.Gray16)
	channels := 3
	if grey8 || grey16 {
		channels = 1
	}

	planes := resample(b.Dx(), b.Dy(), channels, side, func(y int, rows [][]float32) { readRow(img, b.Min.Y+y, rows) })
	t := &Thumbnail{side: side, luma: planes[0], blue: make([]float32, side*side), red: make([]float32, side*side)}
	if channels == 1 {
		return t
	}

	// Convert RGB to luma (ITU-R BT.601) and colour differences. The luma overwrites the red plane.
	for i := range t.luma {
		r := planes[0][i]
		g := planes[1][i]
		b := planes[2][i]
		y := g + 0.299*(r-g) + 0.114*(b-g)
		t.luma[i] = y
		t.blue[i] = b - y
		t.red[i] = r - y
	}
	return t
}

// backdrop is the 16-bit grey behind transparent pixels, as in package fingerprint. Black and white drawings both show
// on it, and no 8-bit grey equals it.
const backdrop = 0x7000

// readRow fills one slice per channel with a row's values, from 0 to 1.
func readRow(img image.Image, y int, rows [][]float32) {
	left := img.Bounds().Min.X
	// flatten stores a pixel as it looks over the backdrop. Its 16-bit channels are premultiplied by alpha.
	flatten := func(x int, r, g, b, alpha uint32) {
		behind := (0xffff - alpha) * backdrop >> 16
		rows[0][x] = float32(r+behind) * (1.0 / 65535)
		rows[1][x] = float32(g+behind) * (1.0 / 65535)
		rows[2][x] = float32(b+behind) * (1.0 / 65535)
	}

	switch img := img.(type) {
	case *image.Gray:
		for x, v := range img.Pix[img.PixOffset(left, y):][:len(rows[0])] {
			rows[0][x] = float32(v) * (1.0 / 255)
		}
	case *image.Gray16:
		pix := img.Pix[img.PixOffset(left, y):]
		for x := range rows[0] {
			rows[0][x] = float32(uint16(pix[2*x])<<8|uint16(pix[2*x+1])) * (1.0 / 65535)
		}
	case *image.RGBA:
		pix := img.Pix[img.PixOffset(left, y):]
		for x := range rows[0] {
			rows[0][x] = float32(pix[4*x]) * (1.0 / 255)
			rows[1][x] = float32(pix[4*x+1]) * (1.0 / 255)
			rows[2][x] = float32(pix[4*x+2]) * (1.0 / 255)
			if p := pix[4*x:]; p[3] != 0xff { // not opaque; 257 widens 8 bits to 16
				flatten(x, 257*uint32(p[0]), 257*uint32(p[1]), 257*uint32(p[2]), 257*uint32(p[3]))
			}
		}
	case image.RGBA64Image:
		for x := range rows[0] {
			c := img.RGBA64At(left+x, y)
			flatten(x, uint32(c.R), uint32(c.G), uint32(c.B), uint32(c.A))
		}
	default:
		for x := range rows[0] {
			r, g, b, alpha := img.At(left+x, y).RGBA()
			flatten(x, r, g, b, alpha)
		}
	}
}

// resample averages an image by area to one plane of side x side cells per channel: each source pixel counts towards a
// cell by how much of the cell it covers. read supplies row y, one slice per channel; only one row is held at a time.
func resample(width, height, channels, side int, read func(y int, rows [][]float32)) [][]float32 {
	rows := make([][]float32, channels)
	sums := make([]float64, channels*side*side)
	for c := range rows {
		rows[c] = make([]float32, width)
	}

	// In units of 1/side of a pixel, source pixel x spans [x·side, (x+1)·side) and cell i spans [i·width, (i+1)·width).
	cells := make([]float64, side)
	for y := range height {
		read(y, rows)
		for c, row := range rows {
			// Sum the row into cells, the output's columns. The first and last pixel of a cell count only in part.
			for i := range cells {
				from := i * width
				to := (i + 1) * width
				first := from / side
				last := (to - 1) / side
				sum := 0.0
				for _, v := range row[first : last+1] {
					sum += float64(v)
				}
				// Count all pixels in full, less the parts of the first and the last that lie outside the cell.
				cells[i] = sum*float64(side) - float64(row[first])*float64(from-first*side) -
					float64(row[last])*float64((last+1)*side-to)
			}

			// Add the cells to each output row j that the source row overlaps.
			for j := y * side / height; j*height < (y+1)*side; j++ {
				overlap := float64(min((j+1)*height, (y+1)*side) - max(j*height, y*side))
				for i, v := range cells {
					sums[(c*side+j)*side+i] += v * overlap
				}
			}
		}
	}

	// In those units, a cell's area is width x height.
	planes := make([][]float32, channels)
	for c := range planes {
		planes[c] = make([]float32, side*side)
		for i := range planes[c] {
			planes[c][i] = float32(sums[c*side*side+i] / float64(width) / float64(height))
		}
	}
	return planes
}

// shrink averages a square plane to another side.
func shrink(plane []float32, from, to int) []float32 {
	return resample(from, from, 1, to, func(y int, rows [][]float32) { copy(rows[0], plane[y*from:]) })[0]
}

// The sides of the planes of [Pixels].
const (
	lumaSide   = 16
	chromaSide = 4
)

// Pixels returns an image as a vector: 16 x 16 of luma, then 4 x 4 of each chroma plane.
func Pixels(img image.Image) []float32 {
	t := NewThumbnail(img, lumaSide)
	vector := append(make([]float32, 0, lumaSide*lumaSide+2*chromaSide*chromaSide), t.luma...)
	for _, plane := range [][]float32{t.blue, t.red} {
		for _, v := range shrink(plane, lumaSide, chromaSide) {
			// A chroma cell covers 4 x 4 luma cells, so times 4 it would count as much in a Euclidean distance. It
			// gets half of that factor.
			vector = append(vector, v*lumaSide/chromaSide/2)
		}
	}
	return vector
}

// Normalised returns [Pixels] with the luma centred, scaled to length 1, so that brightness and contrast do not count.
// A flat grey image gives the zero vector.
func Normalised(img image.Image) []float32 {
	vector := Pixels(img)
	centre(vector[:lumaSide*lumaSide])
	scaleToUnit(vector)
	return vector
}

// centre subtracts a vector's mean from it.
func centre(vector []float32) {
	sum := 0.0
	for _, v := range vector {
		sum += float64(v)
	}
	for i, v := range vector {
		vector[i] = float32(float64(v) - sum/float64(len(vector)))
	}
}

// minLength is the length below which a centred vector is only rounding error. One 16-bit level in one cell is longer.
const minLength = 1e-5

// scaleToUnit scales a vector to length 1. It clears a vector that is shorter than minLength, and then reports false.
func scaleToUnit(vector []float32) bool {
	sum := 0.0
	for _, v := range vector {
		sum += float64(v) * float64(v)
	}

	length := math.Sqrt(sum)
	if length < minLength {
		clear(vector)
		return false
	}
	for i, v := range vector {
		vector[i] = float32(float64(v) / length)
	}
	return true
}

func dot(a, b []float32) float32 { return blas.Sdot(len(a), a, 1, b, 1) }
