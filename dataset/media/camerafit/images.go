package camerafit

import (
	"image"
	"math"

	"golang.org/x/image/draw"

	"hone/dataset/media/quality/neighbours"
)

const (
	// side is the side, in pixels, of a square with the area of a thumbnail or a crop.
	side = 64
	// renderSide is the same for a crop with its margin, and for the largest image that is fitted whole.
	renderSide = 96
)

// stage holds the images on which some parameters are fitted.
type stage struct {
	renders     []image.Image
	photographs []*neighbours.Views
	// size is the size at which framing describes the images.
	size    image.Point
	framing neighbours.Framing
	// cropped is set if the images are crops at the renders' resolution, and not whole images.
	cropped bool
	// subsamples is that of the [effort].
	subsamples bool
}

// newStages returns the stages for renders of a size, without images.
func newStages(renderSize image.Point, subsamples bool) []*stage {
	newStage := func(size image.Point, cropped bool) *stage {
		return &stage{
			size:       size,
			framing:    neighbours.WholeFraming(size, size),
			cropped:    cropped,
			subsamples: subsamples,
		}
	}
	area := float64(renderSize.X * renderSize.Y)
	if area <= renderSide*renderSide {
		return []*stage{newStage(renderSize, false)}
	}

	scale := side / math.Sqrt(area)
	thumbnail := image.Pt(int(math.Ceil(scale*float64(renderSize.X))), int(math.Ceil(scale*float64(renderSize.Y))))
	return []*stage{newStage(thumbnail, false), newStage(atMost(renderSize, side), true)}
}

func atMost(size image.Point, side int) image.Point {
	return image.Pt(min(size.X, side), min(size.Y, side))
}

// addRender adds a render's thumbnail or crop.
func (s *stage) addRender(img image.Image) {
	region := img.Bounds()
	size := s.size
	if s.cropped {
		size = atMost(region.Size(), renderSide)
		region = neighbours.Framing{Tile: size}.Part(img, len(s.renders)).Bounds()
	}
	s.renders = append(s.renders, s.reduced(img, region, size))
}

// addPhotograph adds the thumbnail or crop of a photograph, as if that had the size of the renders.
func (s *stage) addPhotograph(img image.Image, renderSize image.Point) {
	region := img.Bounds()
	size := s.size
	if s.cropped {
		size = atMost(renderSize, renderSide)
		tile := image.Pt(max(1, region.Dx()*size.X/renderSize.X), max(1, region.Dy()*size.Y/renderSize.Y))
		region = neighbours.Framing{Tile: tile}.Part(img, len(s.photographs)).Bounds()
	}
	s.photographs = append(s.photographs, s.describe(s.reduced(img, region, size)))
}

// describe returns the views of a thumbnail, or of the centre of a crop, where zooming out shows no border.
func (s *stage) describe(img image.Image) *neighbours.Views {
	margin := img.Bounds().Size().Sub(s.size).Div(2)
	centre := image.Rectangle{Min: margin, Max: margin.Add(s.size)}.Intersect(img.Bounds())
	return s.framing.Describe(scaled(img, centre, centre.Size()))
}

// reduced is like scaled. With subsamples, it first samples a large region at a few times the size.
func (s *stage) reduced(img image.Image, region image.Rectangle, size image.Point) image.Image {
	const oversampling = 3
	sampled := image.Rectangle{Max: size.Mul(oversampling)}
	if !s.subsamples || region.Dx() <= sampled.Dx() || region.Dy() <= sampled.Dy() {
		return scaled(img, region, size)
	}

	samples := newLike(img, sampled.Size())
	draw.NearestNeighbor.Scale(samples, sampled, img, region, draw.Src, nil)
	return scaled(samples, sampled, size)
}

// newLike returns an image with 8 bits per value, which is grey if img is.
func newLike(img image.Image, size image.Point) draw.Image {
	if _, isGrey := img.(*image.Gray); isGrey {
		return image.NewGray(image.Rectangle{Max: size})
	}
	return image.NewRGBA(image.Rectangle{Max: size})
}

// scaled returns a region of an image at a size, with 8 bits per value.
func scaled(img image.Image, region image.Rectangle, size image.Point) image.Image {
	out := newLike(img, size)
	if region.Size() == size {
		draw.Draw(out, out.Bounds(), img, region.Min, draw.Src)
	} else {
		draw.BiLinear.Scale(out, out.Bounds(), img, region, draw.Src, nil)
	}
	return out
}
