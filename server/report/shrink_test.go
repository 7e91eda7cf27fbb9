package report

import (
	"image"
	"math"
	"testing"

	"golang.org/x/image/draw"
)

// waves fills a plane with a pattern that a thumbnail still shows.
func waves(pix []byte, stride, channels int, phase float64) {
	rows := len(pix) / stride
	for i := range pix {
		x := float64(i%stride) / float64(stride)
		y := float64(i/stride) / float64(rows)
		pix[i] = byte(128 + 50*math.Sin(9*x+5*y+phase+float64(i%channels)))
		if i%channels == 3 {
			pix[i] = 0xff
		}
	}
}

func wavyPhotograph(bounds image.Rectangle, ratio image.YCbCrSubsampleRatio) image.Image {
	img := image.NewYCbCr(bounds, ratio)
	waves(img.Y, img.YStride, 1, 0)
	waves(img.Cb, img.CStride, 1, 1)
	waves(img.Cr, img.CStride, 1, 2)
	return img
}

func TestALargeImageShrinksAsTheKernelAloneWouldHaveIt(t *testing.T) {
	bounds := image.Rect(0, 0, 601, 403)
	grey := image.NewGray(bounds)
	waves(grey.Pix, grey.Stride, 1, 0)
	colour := image.NewRGBA(bounds)
	waves(colour.Pix, colour.Stride, 4, 0)

	for i, img := range []image.Image{
		grey,
		colour,
		wavyPhotograph(bounds, image.YCbCrSubsampleRatio420),
		wavyPhotograph(bounds, image.YCbCrSubsampleRatio410),
		wavyPhotograph(bounds, image.YCbCrSubsampleRatio444),
	} {
		got := shrink(img, 140).(*image.RGBA)
		want := image.NewRGBA(got.Rect)
		draw.CatmullRom.Scale(want, want.Rect, img, img.Bounds(), draw.Src, nil)
		for at := range want.Pix {
			if difference := int(got.Pix[at]) - int(want.Pix[at]); max(difference, -difference) > 8 {
				t.Fatalf("image %d has %d at byte %d, want %d", i, got.Pix[at], at, want.Pix[at])
			}
		}
	}
}

func BenchmarkShrink(b *testing.B) {
	img := wavyPhotograph(image.Rect(0, 0, 4000, 3000), image.YCbCrSubsampleRatio420)
	for b.Loop() {
		shrink(img, 320)
	}
}
