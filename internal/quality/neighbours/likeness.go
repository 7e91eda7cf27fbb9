package neighbours

import (
	"image"
	"math"
	"slices"
)

// This file compares samples with real images by one feature vector per image, its [Appearance]. [Real] scales the
// vector's dimensions by their spread among the real images, and finds nearest neighbours in that metric.
// comparison.go does the same with several vectors per image.

// Limits on the real images that samples are compared with.
const (
	MinReal = 20
	MaxReal = 3000
)

// HeldOut reports whether a real image is among the quarter that never influences sampling, so that it can measure the
// result. digest is the hash of the image, so the choice is arbitrary but always the same.
func HeldOut(digest [32]byte) bool { return digest[31]%4 == 0 }

const (
	// appearanceSide is the side, in pixels, of the thumbnail from which an [Appearance] is computed.
	appearanceSide = 64
	// layoutLength is the number of dimensions in an appearance's first part, the layout. The rest are its statistics.
	layoutLength = lumaSide * lumaSide
	// statisticsWeight is the variance of the statistics among real images, relative to that of the layout. More
	// helps little on photographs, and misleads where real images have a blur that the generator lacks.
	statisticsWeight = 0.1
)

// Appearance describes an image that is not empty. The layout comes first: 16 x 16 of luma, centred and scaled to
// length 1, which suits centred objects and fixed cameras. Statistics that do not depend on positions follow, for
// varied scenes: the mean and standard deviation of luma and chroma, and the strength of edges at five scales.
func Appearance(img image.Image) []float32 {
	t := NewThumbnail(img, appearanceSide)
	vector := shrink(t.luma, appearanceSide, lumaSide)
	centre(vector)
	if !scaleToUnit(vector) { // the zero vector would be nearer to every image than other images are
		vector = slices.Repeat([]float32{1.0 / lumaSide}, layoutLength)
	}

	for _, plane := range [][]float32{t.luma, t.blue, t.red} {
		mean, variance := moments(plane)
		vector = append(vector, float32(mean), float32(math.Sqrt(variance)))
	}

	const lumaDeviationIndex = layoutLength + 1 // after the layout and the luma's mean
	contrast := float64(vector[lumaDeviationIndex])

	// The strength of edges is the root mean square difference of adjacent pixels, relative to the contrast.
	plane := t.luma
	for side := appearanceSide; side >= 4; side /= 2 {
		var sum float32
		for i := range side {
			for j := range side - 1 { // step j along row i, and along column i
				across := plane[i*side+j+1] - plane[i*side+j]
				down := plane[(j+1)*side+i] - plane[j*side+i]
				sum += across*across + down*down
			}
		}

		// The small offsets keep the ratio stable for a nearly flat image.
		strength := math.Sqrt(float64(sum) / float64(side*(side-1)))
		vector = append(vector, float32((strength+0.001)/(contrast+0.01)))
		plane = shrink(plane, side, side/2)
	}
	return vector
}

func moments(values []float32) (mean, variance float64) {
	for _, v := range values {
		mean += float64(v) / float64(len(values))
	}
	for _, v := range values {
		variance += (float64(v) - mean) * (float64(v) - mean) / float64(len(values))
	}
	return mean, variance
}

// Real holds the appearances of real images, and measures distances in units of their spread. It is safe for concurrent
// use.
type Real struct {
	appearances  [][]float32
	means, scale []float32 // by dimension: a vector is compared as (value - mean) × scale
}

// NewReal retains the results of [Appearance], of which there must be at least one.
func NewReal(appearances [][]float32) *Real {
	// The layout's dimensions share one scale, which makes their total variance about 1. Each statistic has its own, so
	// that together they have a variance of about statisticsWeight.
	n := len(appearances[0])
	r := &Real{appearances, make([]float32, n), make([]float32, n)}
	column := make([]float32, len(appearances))
	layoutVariance := 0.01 // a floor, in case all layouts are equal
	for i := range n {
		for j, a := range appearances {
			column[j] = a[i]
		}
		mean, variance := moments(column)
		r.means[i] = float32(mean)
		if i < layoutLength {
			layoutVariance += variance
		} else { // the floor keeps a statistic that is constant in the real images from outweighing all others
			r.scale[i] = float32(math.Sqrt(statisticsWeight / float64(n-layoutLength) / (variance + 0.02*0.02)))
		}
	}

	for i := range layoutLength {
		r.scale[i] = float32(1 / math.Sqrt(layoutVariance))
	}
	return r
}

// Likeness scores each of at least two samples by how much denser real images are around it than the other samples: its
// mean squared distance to the nearest samples, minus that to the nearest real images. The second term alone would
// favour the most typical images, and so lose the variety that real images have.
func (r *Real) Likeness(samples [][]float32) []float64 {
	scores := r.nearest(samples, samples, neighbourCount(len(samples)-1), true /* skipSelf */)
	for i, d := range r.nearest(samples, r.appearances, neighbourCount(len(r.appearances)), false /* skipSelf */) {
		scores[i] = roundScore(scores[i] - d) // so that equal images tie
	}
	return scores
}

// neighbourCount is the number of neighbours to average among n: 0.4 √n, and at least 2 if there are that many.
func neighbourCount(n int) int { return min(n, max(2, int(math.Round(0.4*math.Sqrt(float64(n)))))) }

// Distances returns the distance from each image to the nearest of others, which must not be empty.
func (r *Real) Distances(images, others [][]float32) []float64 {
	return squareRoots(r.nearest(images, others, 1, false /* skipSelf */))
}

// Spacings returns the distance from each real image to the nearest other one. It needs two.
func (r *Real) Spacings() []float64 {
	return squareRoots(r.nearest(r.appearances, r.appearances, 1, true /* skipSelf */))
}

func squareRoots(squares []float64) []float64 {
	for i, x := range squares {
		squares[i] = math.Sqrt(x)
	}
	return squares
}

// nearest returns each image's mean squared distance to the k nearest of others. If skipSelf is set, others starts with
// images, and an image is not its own neighbour.
func (r *Real) nearest(images, others [][]float32, k int, skipSelf bool) []float64 {
	vectors := make([][]float32, len(others))
	squaredNorms := make([]float32, len(others))
	for j, other := range others {
		vectors[j] = r.scaled(other)
		squaredNorms[j] = dot(vectors[j], vectors[j])
	}

	meanSquared := make([]float64, len(images))
	for i := range images {
		v := r.scaled(images[i])
		best := newShortlist(k) // keeps the k offers of the lowest cost
		squaredNorm := dot(v, v)
		for j, other := range vectors {
			if !skipSelf || i != j {
				// |a-b|² = |a|² + |b|² - 2 a·b. Rounding can make that slightly negative.
				best.offer(j, squaredNorm+squaredNorms[j]-2*dot(v, other))
			}
		}

		for _, neighbour := range best.entries {
			meanSquared[i] += float64(max(0, neighbour.cost)) / float64(k)
		}
	}
	return meanSquared
}

// scaled returns a copy of an appearance in the units in which distances are measured.
func (r *Real) scaled(appearance []float32) []float32 {
	v := slices.Clone(appearance)
	for i := range v {
		v[i] = (v[i] - r.means[i]) * r.scale[i]
	}
	return v
}
