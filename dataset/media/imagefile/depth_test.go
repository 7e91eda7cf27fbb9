package imagefile

import (
	"image"
	"image/color"
	"slices"
	"testing"
)

func TestASetIsStretchedByItsBrightestImage(t *testing.T) {
	for name, c := range map[string]struct{ values, want []uint16 }{
		"10 bits":              {[]uint16{1023, 341}, []uint16{65535, 21845}},
		"12 bits, a dark one":  {[]uint16{273, 4095}, []uint16{4369, 65535}},
		"14 bits, none white":  {[]uint16{5461}, []uint16{21845}},
		"16 bits are retained": {[]uint16{273, 20000}, []uint16{273, 20000}},
	} {
		// An 8-bit image neither hides the others nor changes.
		images := []image.Image{&image.Gray{Pix: []byte{1}, Stride: 1, Rect: image.Rect(0, 0, 1, 1)}}
		for _, value := range c.values {
			img := image.NewNRGBA64(image.Rect(0, 0, 1, 1))
			img.SetNRGBA64(0, 0, color.NRGBA64{G: value, A: 0xffff})
			images = append(images, img)
		}

		var got []uint16
		white := WhiteLevel(slices.Values(images))
		for _, img := range images {
			Stretch(img, 0, white)
			_, green, _, _ := img.At(0, 0).RGBA()
			got = append(got, uint16(green))
		}
		if want := append([]uint16{257}, c.want...); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestValueRangeFindsTheExtremesOfGreyAtAnyPosition(t *testing.T) {
	const width = 7
	for darkest := range width {
		img := image.NewGray16(image.Rect(0, 0, width, 1))
		for x := range width {
			img.SetGray16((darkest+x)%width, 0, color.Gray16{Y: uint16(300 + 250*x)})
		}
		if low, high, is16Bit := ValueRange(img); low != 300 || high != 1800 || !is16Bit {
			t.Errorf("with the darkest at %d: %d to %d, %t", darkest, low, high, is16Bit)
		}
	}
}
