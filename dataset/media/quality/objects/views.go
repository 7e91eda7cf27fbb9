package objects

import (
	"image"
	"math"
	"slices"

	"golang.org/x/image/draw"

	"hone/dataset/media/annotation"
)

// The views of an object.
const (
	viewSize = iota
	viewAspect
	viewTone
	viewSharpness
	viewEdges
	numViews
)

// Lengths in pixels.
const (
	minSide = 3
	// Tone and edges are measured on a square thumbnail, the edges in 3 x 3 cells.
	thumbnailSide = 24
	cellSide      = thumbnailSide / 3
	// maxSharpnessSide bounds the part of a large object in which sharpness is measured.
	maxSharpnessSide = 192
)

// Object is a labelled object, with a vector for each view.
type Object struct {
	Class string
	Views [numViews][]float64
}

// Describe describes an object within an upright image. Its size is relative to the image's. An image with more than
// maxPixels is treated as if it were scaled down to that many, so that sharpness is comparable across resolutions.
func Describe(img image.Image, o annotation.Object, maxPixels int) Object {
	region := Region(img, o.Box)
	width := float64(region.Dx())
	height := float64(region.Dy())
	pixels := float64(img.Bounds().Dx() * img.Bounds().Dy())

	scale := min(1, math.Sqrt(float64(maxPixels)/pixels))
	size := image.Pt(max(minSide, round(scale*width)), max(minSide, round(scale*height)))
	crop := resize(img, region, size, draw.CatmullRom)
	thumbnail := resize(crop, crop.Rect, image.Pt(thumbnailSide, thumbnailSide), draw.BiLinear)

	return Object{Class: o.Class, Views: [numViews][]float64{
		viewSize:      {math.Log(width * height / pixels)},
		viewAspect:    {math.Log(width / height)},
		viewTone:      tone(thumbnail),
		viewSharpness: sharpness(crop),
		viewEdges:     edges(thumbnail),
	}}
}

// Region returns the pixels of a box. It enlarges a tiny box, so the result is never empty.
func Region(img image.Image, box annotation.Box) image.Rectangle {
	bounds := img.Bounds()
	left := max(0, min(round(box.X), bounds.Dx()-minSide))
	top := max(0, min(round(box.Y), bounds.Dy()-minSide))
	right := max(round(box.X+box.Width), left+minSide)
	bottom := max(round(box.Y+box.Height), top+minSide)
	return image.Rect(left, top, right, bottom).Add(bounds.Min).Intersect(bounds)
}

func round(x float64) int { return int(math.Round(x)) }

func resize(img image.Image, region image.Rectangle, size image.Point, kernel *draw.Kernel) *image.RGBA {
	out := image.NewRGBA(image.Rectangle{Max: size})
	if size == region.Size() {
		draw.Draw(out, out.Rect, img, region.Min, draw.Src)
	} else {
		kernel.Scale(out, out.Rect, img, region, draw.Src, nil)
	}
	return out
}

// tone returns the 5th, 50th and 95th percentiles of the darkest channel, the brightest and their difference, and the
// ratio of black to white. It omits the margin of the box, which is often background.
func tone(thumbnail *image.RGBA) (view []float64) {
	var darkest, brightest, chroma []float64
	centre := thumbnail.Rect.Inset(thumbnailSide / 6)
	for y := centre.Min.Y; y < centre.Max.Y; y++ {
		for x := centre.Min.X; x < centre.Max.X; x++ {
			c := thumbnail.RGBAAt(x, y)
			low := float64(min(c.R, c.G, c.B)) / 255
			high := float64(max(c.R, c.G, c.B)) / 255
			darkest = append(darkest, low)
			brightest = append(brightest, high)
			chroma = append(chroma, high-low)
		}
	}

	n := len(darkest)
	for _, levels := range [][]float64{darkest, brightest, chroma} {
		slices.Sort(levels)
		view = append(view, levels[n/20], levels[n/2], levels[n*19/20])
	}

	const offset = 0.02 // keeps the ratio finite for a black object
	return append(view, (darkest[n/20]+offset)/(brightest[n*19/20]+offset))
}

// sharpness returns the log ratios between the contrasts of fine detail, of coarser detail and of the whole object.
func sharpness(crop *image.RGBA) []float64 {
	margin := image.Pt(max(0, crop.Rect.Dx()-maxSharpnessSide), max(0, crop.Rect.Dy()-maxSharpnessSide)).Div(2)
	grey := planeOf(crop, image.Rectangle{Min: margin, Max: crop.Rect.Max.Sub(margin)}, lumaWeights)
	soft := grey.blurred(0.8)
	softer := grey.blurred(1.6)

	const offset = 0.1 // keeps the ratios finite for a flat object
	fine := grey.minus(soft).centralDeviation() + offset
	coarse := soft.minus(softer).centralDeviation() + offset
	whole := grey.centralDeviation() + offset
	return []float64{math.Log(coarse / fine), math.Log(whole / coarse)}
}

// edges returns the second and fourth harmonics of the gradient's angle in each cell, weighted by its strength.
func edges(thumbnail *image.RGBA) (view []float64) {
	grey := planeOf(thumbnail, thumbnail.Rect, equalWeights)
	derivative := []float64{-1, 0, 1} // the two factors of Sobel's operator
	smoothing := []float64{1, 2, 1}
	dx := grey.filtered(derivative, smoothing)
	dy := grey.filtered(smoothing, derivative)

	var cells [9]struct {
		second, fourth complex128
		strength       float64
	}
	meanStrength := 0.0
	for i := range grey.values {
		strength := math.Hypot(dx.values[i], dy.values[i])
		if strength == 0 {
			continue
		}

		// Squaring a complex number of length 1 doubles its angle.
		direction := complex(dx.values[i]/strength, dy.values[i]/strength)
		doubled := direction * direction
		cell := &cells[i/thumbnailSide/cellSide*3+i%thumbnailSide/cellSide]
		cell.second += complex(strength, 0) * doubled
		cell.fourth += complex(strength, 0) * doubled * doubled
		cell.strength += strength
		meanStrength += strength / float64(len(cells))
	}

	for _, c := range cells {
		total := c.strength + 0.2*meanStrength + 1e-3 // the directions in a nearly flat cell are noise
		view = append(view, real(c.second)/total, imag(c.second)/total, real(c.fourth)/total, imag(c.fourth)/total)
	}
	return view
}
