package neighbours

import (
	"image"
	"iter"
	"math"
	"slices"

	"hone/internal/lists"
)

// Real images are often much larger than generated samples. A sample may then show the whole scene at a lower
// resolution, or only a tile of it, as with patches of a surface under an inspection camera. This file decides which:
// it cuts the real images in each candidate way, and keeps the way that brings them nearest to the samples.

// FramingImages is the number of samples and of real images that suffice for [ChooseFraming].
const FramingImages = 100

const (
	// The least and the greatest resolution at which images are compared.
	minSide = 16
	maxSide = 128
	// Tiles are considered if a real image has room for this many.
	minTiles = 2
	// clearlyBetter is the fraction of the expected framing's mismatch that another framing must stay below to win.
	clearlyBetter = 0.75
	// maxUnevenness separates images of a surface, which are below it, from those of objects: see unevenness.
	maxUnevenness = 0.26
)

// Framing says which parts of real images correspond to samples, and at which resolution the two are compared.
type Framing struct {
	// Tile is the size of the parts, or zero if a sample corresponds to a whole image.
	Tile image.Point
	// Large reports that the real images have room for several samples, so that there was a choice.
	Large bool
	side  int // the resolution: images are compared at side x side pixels
}

// WholeFraming returns the framing that compares whole images, for samples and real images of those median sizes.
func WholeFraming(sampleSize, realSize image.Point) Framing {
	return Framing{side: max(minSide, min(maxSide, sampleSize.X, sampleSize.Y, realSize.X, realSize.Y))}
}

// ChooseFraming decides whether samples show what whole real images show, or only a tile of one, at its resolution or
// half or a quarter of it. Wide ranges often cover several of these, so it departs from the expected framing only on
// clear evidence. The sizes are the [MedianSize] of each set. Only if those leave a choice does it call
// describeSamples, and iterate over the real images, once each.
func ChooseFraming(
	sampleSize, realSize image.Point, describeSamples func(whole Framing) []*Views, real iter.Seq[image.Image],
) Framing {
	whole := WholeFraming(sampleSize, realSize)

	// The candidates are the whole image, and tiles of 1, 2 and 4 times the sample's size, where they fit.
	candidates := []Framing{whole}
	for _, zoom := range []int{1, 2, 4} {
		tile := sampleSize.Mul(zoom)
		fits := tile.X > 0 && tile.X <= realSize.X && tile.Y <= realSize.Y
		if fits && minTiles*tile.X*tile.Y <= realSize.X*realSize.Y {
			candidates = append(candidates, Framing{Tile: tile, side: whole.side})
		}
	}
	if len(candidates) == 1 {
		return whole
	}

	// Describe the samples, and one part of each real image for each candidate.
	sampleViews := describeSamples(whole)
	realViews := make([][]*Views, len(candidates))
	surfaces := 0 // real images that show an even surface
	for img := range real {
		if unevenness(img) < maxUnevenness {
			surfaces++
		}
		for i, f := range candidates {
			realViews[i] = append(realViews[i], f.Describe(f.Part(img, len(realViews[i]))))
		}
	}
	if len(sampleViews) < 2 || len(realViews[0]) < 2 {
		return whole
	}

	// Samples of a surface usually show tiles at the camera's resolution, unless they have the camera's format.
	aspect := func(size image.Point) float64 { return math.Log(float64(size.X) / float64(size.Y)) }
	sameFormat := sampleSize.X != sampleSize.Y && math.Abs(aspect(sampleSize)-aspect(realSize)) < 0.05
	expected := 0 // an index into candidates: the whole image
	if 2*surfaces > len(realViews[0]) && !sameFormat {
		expected = 1 // the smallest tile
	}

	// Choose the candidate with the least mismatch, after a discount for the expected one.
	mismatches := lists.Map(realViews, func(real []*Views) float64 { return mismatch(sampleViews, real) })
	mismatches[expected] *= clearlyBetter
	chosen := candidates[slices.Index(mismatches, slices.Min(mismatches))]
	chosen.Large = true
	return chosen
}

// unevenness is the coefficient of variation of the strength of edges among 4 x 4 regions. It is low for a surface, and
// high for an object or a scene.
func unevenness(img image.Image) float64 {
	const side = 64
	edgeStrength, _, _ := plane{side, NewThumbnail(img, side).luma}.edges()
	mean, variance := moments(edgeStrength.shrink(4).values)
	return math.Sqrt(variance) / mean
}

// MedianSize sorts sizes by area, and returns the median, or zero if there are none.
func MedianSize(sizes []image.Point) image.Point {
	if len(sizes) == 0 {
		return image.Point{}
	}
	slices.SortStableFunc(sizes, func(a, b image.Point) int { return a.X*a.Y - b.X*b.Y })
	return sizes[len(sizes)/2]
}

// mismatch is how far real images are from the nearest samples, as a geometric mean over the views. It is small if the
// samples cover the real images, however much else they cover.
//
// A view is a vector that describes one aspect of an image. The first MapViews are maps, such as where the edges
// are, and the others are statistics, such as percentiles of colour. Each of the two kinds has half of the weight.
func mismatch(samples, real []*Views) float64 {
	logMean := 0.0
	for view := range numViews {
		weight := 0.5 / MapViews
		if view >= MapViews {
			weight = 0.5 / (numViews - MapViews)
		}

		// measure takes its units from its second set. With the samples there, all candidates are measured in the same
		// units, and toReal holds the distances from the first set to the second.
		toSamples := measure(view, real, samples, false /* discount */).toReal
		logMean += weight * math.Log(lists.Sum(toSamples)/float64(len(toSamples))+0.01) // the offset keeps it finite
	}
	return math.Exp(logMean)
}

// Whole returns the framing without its tiles. Both give the same results from [Framing.Describe].
func (f Framing) Whole() Framing { return Framing{side: f.side} }

// Side returns the resolution: images are compared at that many pixels square.
func (f Framing) Side() int { return f.side }

// Parts returns the number of disjoint parts that an image has room for.
func (f Framing) Parts(img image.Image) int {
	if f.Tile.X == 0 {
		return 1
	}
	return max(1, img.Bounds().Dx()*img.Bounds().Dy()/(f.Tile.X*f.Tile.Y))
}

// Part returns the part of a real image that is compared with samples. The tiles of consecutive numbers are spread
// evenly over the image.
func (f Framing) Part(img image.Image, number int) image.Image {
	cropper, ok := img.(interface {
		SubImage(r image.Rectangle) image.Image
	})
	if f.Tile.X == 0 || !ok {
		return img
	}

	// These irrational steps form a low-discrepancy sequence in the plane.
	slack := img.Bounds().Size().Sub(f.Tile)
	_, x := math.Modf(0.5 + 0.7548776662*float64(number))
	_, y := math.Modf(0.5 + 0.5698402910*float64(number))
	corner := img.Bounds().Min.Add(image.Pt(int(x*float64(max(0, slack.X))), int(y*float64(max(0, slack.Y)))))
	return cropper.SubImage(image.Rectangle{Min: corner, Max: corner.Add(f.Tile)})
}
