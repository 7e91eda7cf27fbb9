package fingerprint

import (
	"bytes"
	"image"
	"math/rand/v2"
	"testing"
)

type cropper interface {
	SubImage(r image.Rectangle) image.Image
}

// planarImages returns an image of noise of each type that has planes, and those planes.
func planarImages(bounds image.Rectangle) map[cropper][][]byte {
	grey := image.NewGray(bounds)
	deep := image.NewGray16(bounds)
	images := map[cropper][][]byte{grey: {grey.Pix}, deep: {deep.Pix}}
	for ratio := range image.YCbCrSubsampleRatio410 + 1 {
		photo := image.NewYCbCr(bounds, ratio)
		images[photo] = [][]byte{photo.Y, photo.Cb, photo.Cr}
	}

	for _, planes := range images {
		for _, plane := range planes {
			_, _ = rand.NewChaCha8([32]byte{byte(len(plane))}).Read(plane) // it never fails
		}
	}
	return images
}

// Stored fingerprints stay valid only if the fast paths give exactly the same spectrum.
func TestTheSpectrumOfPlanesEqualsThatOfPixels(t *testing.T) {
	type plain struct{ image.Image } // hides the type, and so the fast path
	for whole := range planarImages(image.Rect(0, 0, 700, 150)) {
		for _, bounds := range []image.Rectangle{image.Rect(0, 0, 700, 150), image.Rect(3, 1, 40, 26)} {
			img := whole.SubImage(bounds)
			got, _ := SpectrumOf(img)
			want, _ := SpectrumOf(plain{img})
			if got.Coefficients != want.Coefficients || got.Mean != want.Mean {
				t.Errorf("%T, %v: the spectra differ", img, bounds)
			}
		}
	}
}

// A decoder pads its planes to whole blocks, and a lossless re-encoding may change that padding.
func TestWritePlanesWritesExactlyTheVisibleValues(t *testing.T) {
	for whole, planes := range planarImages(image.Rect(0, 0, 16, 8)) {
		img := whole.SubImage(image.Rect(0, 0, 9, 5))
		written := func(write func(*bytes.Buffer) error) string {
			var b bytes.Buffer
			if err := write(&b); err != nil {
				t.Fatal(err)
			}
			return b.String()
		}
		ofPlanes := func(b *bytes.Buffer) error { return WritePlanes(b, img) }
		ofPixels := func(b *bytes.Buffer) error { return WritePixels(b, img) }

		for _, plane := range planes {
			copy(plane, bytes.Repeat([]byte{128}, len(plane))) // no colour is clipped
		}
		planesBefore, pixelsBefore := written(ofPlanes), written(ofPixels)
		for p, plane := range planes {
			for i := range plane {
				plane[i]++
				if isVisible := written(ofPixels) != pixelsBefore; (written(ofPlanes) != planesBefore) != isVisible {
					t.Fatalf("%T: value %d of plane %d is visible: %t, and is not written accordingly", img, i, p, isVisible)
				}
				plane[i]--
			}
		}
	}
}
