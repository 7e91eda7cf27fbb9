package neighbours

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// This file measures one overall distance between images, from their [Views]. [Real] scales its dimensions by their
// spread among the real images. comparison.go compares the images in each view separately.

// Limits on the real images that samples are compared with.
const (
	MinReal = 20
	MaxReal = 3000
)

// HeldOut reports whether a real image is among the quarter that never influences sampling, so that it can measure the
// result. digest is the hash of the image, so the choice is arbitrary but always the same.
func HeldOut(digest [32]byte) bool { return digest[31]%4 == 0 }

const (
	// layoutLength is the number of dimensions in the first part of a joined vector. The rest are statistics.
	layoutLength = lumaSide * lumaSide
	// statisticsWeight is the variance of the statistics among real images, relative to that of the layout. More
	// helps little on photographs, and misleads where real images have a blur that the generator lacks.
	statisticsWeight = 0.1
)

// joined returns one vector for each image. The layout comes first, which suits centred objects and fixed cameras. The
// statistics of tone, colour and texture follow, which do not depend on positions, for varied scenes.
func joined(images []*Views) [][]float32 {
	return lists.Map(images, func(v *Views) []float32 {
		layout := v[viewLayout]
		if dot(layout, layout) == 0 { // a flat image; the zero vector would be nearer to every image than others are
			layout = slices.Repeat([]float32{1.0 / lumaSide}, layoutLength)
		}
		return slices.Concat(layout, slices.Concat(v[MapViews:]...))
	})
}

// Real holds the views of real images, and measures distances in units of their spread. It is safe for concurrent
// use.
type Real struct {
	vectors      [][]float32
	means, scale []float32 // by dimension: a vector is compared as (value - mean) × scale
}

// NewReal needs at least one image. All images that it is used with must have been described with one framing.
func NewReal(images []*Views) *Real {
	vectors := joined(images)

	// The layout's dimensions share one scale, which makes their total variance about 1. Each statistic has its own, so
	// that together they have a variance of about statisticsWeight.
	n := len(vectors[0])
	r := &Real{vectors, make([]float32, n), make([]float32, n)}
	column := make([]float32, len(vectors))
	layoutVariance := 0.01 // a floor, in case all layouts are equal
	for i := range n {
		for j, vector := range vectors {
			column[j] = vector[i]
		}
		mean, variance := moments(column)
		r.means[i] = float32(mean)
		if i < layoutLength {
			layoutVariance += variance
		} else { // the floor keeps a statistic that is constant in the real images from outweighing all others
			r.scale[i] = float32(math.Sqrt(statisticsWeight / float64(n-layoutLength) / (variance + minVariance)))
		}
	}

	for i := range layoutLength {
		r.scale[i] = float32(1 / math.Sqrt(layoutVariance))
	}
	return r
}

// neighbourCount is the number of neighbours to average among n: 0.4 √n, and at least 2 if there are that many.
func neighbourCount(n int) int { return min(n, max(2, int(math.Round(0.4*math.Sqrt(float64(n)))))) }

// Distances returns the distance from each image to the nearest of others, which must not be empty.
func (r *Real) Distances(images, others []*Views) []float64 {
	return squareRoots(r.nearest(joined(images), joined(others), 1, false /* skipSelf */))
}

// Spacings returns the distance from each real image to the nearest other one. It needs two.
func (r *Real) Spacings() []float64 {
	return squareRoots(r.nearest(r.vectors, r.vectors, 1, true /* skipSelf */))
}

func squareRoots(squares []float64) []float64 {
	for i, x := range squares {
		squares[i] = math.Sqrt(x)
	}
	return squares
}
