package neighbours

import (
	"image"
	"math"
	"math/rand/v2"
	"testing"
)

// naiveLuma averages an opaque image by repeating each pixel side x side times.
func naiveLuma(img image.Image, side int) []float64 {
	bounds := img.Bounds()
	luma := make([]float64, side*side)
	for y := range bounds.Dy() * side {
		for x := range bounds.Dx() * side {
			r, g, b, _ := img.At(bounds.Min.X+x/side, bounds.Min.Y+y/side).RGBA()
			value := (0.299*float64(r) + 0.587*float64(g) + 0.114*float64(b)) / 0xffff
			luma[y/bounds.Dy()*side+x/bounds.Dx()] += value / float64(bounds.Dx()*bounds.Dy())
		}
	}
	return luma
}

func TestThumbnailsAreAveragesByArea(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	grey := image.NewGray(image.Rect(0, 0, 23, 5))
	deep := image.NewGray16(image.Rect(0, 0, 16, 32))
	fillRandomly(random, grey.Pix, deep.Pix)
	images := map[string]image.Image{"grey": grey, "16 bits": deep}
	for ratio := range image.YCbCrSubsampleRatio410 + 1 {
		photo := noisyJPEG(random, 29, 19, ratio)
		images[ratio.String()] = photo
		images["tile of "+ratio.String()] = photo.SubImage(image.Rect(3, 5, 26, 18))
	}

	for name, img := range images {
		for _, side := range []int{1, 7, 16} {
			thumbnail := NewThumbnail(img, side)
			for i, want := range naiveLuma(img, side) {
				if got := float64(thumbnail.luma[i]); math.Abs(got-want) > 1e-6 {
					t.Fatalf("%s, side %d: cell %d is %v, want %v", name, side, i, got, want)
				}
			}
		}
	}
}

func TestShrinkingAPlaneEqualsAveragingItsImage(t *testing.T) {
	img := image.NewGray(image.Rect(0, 0, 32, 32))
	fillRandomly(rand.New(rand.NewPCG(1, 2)), img.Pix)
	full := NewThumbnail(img, 32).luma

	for _, side := range []int{32, 16, 11, 8, 4, 2} {
		shrunk := shrink(full, 32, side)
		for i, want := range naiveLuma(img, side) {
			if got := float64(shrunk[i]); math.Abs(got-want) > 1e-6 {
				t.Fatalf("side %d: cell %d is %v, want %v", side, i, got, want)
			}
		}
	}
}
