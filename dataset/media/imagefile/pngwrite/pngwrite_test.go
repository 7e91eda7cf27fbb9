package pngwrite

import (
	"bytes"
	"image"
	"image/png"
	"math/rand/v2"
	"testing"
)

func TestFilesHaveTheirPixelsAndAreAboutAsSmallAsThoseOfImagePNG(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, pixel := range map[string]func(x, y int) int{
		"a flat mask":  func(x, y int) int { return x / 200 * (y / 200) },
		"slight noise": func(x, _ int) int { return x/4 + random.IntN(4) },
		"strong noise": func(x, _ int) int { return x/4 + random.IntN(32) },
	} {
		want := image.NewGray(image.Rect(0, 0, 640, 480))
		for i := range want.Pix {
			want.Pix[i] = byte(pixel(i%640, i/640))
		}
		var standard bytes.Buffer
		(&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&standard, want)

		file := Grey(want.Pix, want.Rect.Size())

		got, err := png.Decode(bytes.NewReader(file))
		if err != nil || !bytes.Equal(got.(*image.Gray).Pix, want.Pix) {
			t.Errorf("%s has other pixels; error %v", name, err)
		}
		if limit := standard.Len() * 5 / 4; len(file) > limit || len(file) > len(want.Pix)*4/5 {
			t.Errorf("%s has %d bytes, and %d with image/png", name, len(file), standard.Len())
		}
	}
}
