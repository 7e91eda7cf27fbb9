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

	planes := resample(b.Size(), channels, side, fullScale, summerOf(img, channels))
	if channels == 1 {
		return &Thumbnail{side: side, luma: planes[0], blue: make([]float32, side*side), red: make([]float32, side*side)}
	}

	// Convert RGB to luma (ITU-R BT.601) and colour differences, in place.
	t := &Thumbnail{side: side, luma: planes[0], blue: planes[1], red: planes[2]}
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
