package pngwrite

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/png"
	"math/rand/v2"
	"reflect"
	"slices"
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

		file := Pixels{Width: 640, Height: 480, Channels: 1, Bits: 8}.Encode(want.Pix)

		got, err := png.Decode(bytes.NewReader(file))
		if err != nil || !bytes.Equal(got.(*image.Gray).Pix, want.Pix) {
			t.Errorf("%s has other pixels; error %v", name, err)
		}
		if limit := standard.Len() * 5 / 4; len(file) > limit || len(file) > len(want.Pix)*4/5 {
			t.Errorf("%s has %d bytes, and %d with image/png", name, len(file), standard.Len())
		}
	}
}

func TestEveryLayoutKeepsItsValues(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for i := range 32 {
		p := Pixels{Width: 13, Height: 20, Channels: 1 + i%4, Bits: 8 + 8*(i/4%2), Planar: i/8%2 == 1}
		data := make([]byte, p.Height*p.rowSize())
		random.Read(data)
		if hasStripes := i >= 16; hasStripes { // which the left neighbour predicts better
			for at := range data {
				data[at] = 100 + byte(at/(p.rowSize()/map[bool]int{false: 1, true: p.Channels}[p.Planar])%2*40) + data[at]%4
			}
			if p.chooseFilter(data) != filterAverage {
				t.Errorf("%+v: stripes are filtered with Up", p)
			}
		}

		decoded, err := png.Decode(bytes.NewReader(p.Encode(data)))
		if err != nil {
			t.Fatalf("%+v: %v", p, err)
		}

		for pixel := range p.Width * p.Height {
			var want []uint32
			for channel := range p.Channels {
				at := pixel*p.Channels + channel
				if p.Planar {
					at = channel*p.Width*p.Height + pixel
				}
				if p.Bits == 8 {
					want = append(want, uint32(data[at]))
				} else {
					want = append(want, uint32(binary.LittleEndian.Uint16(data[2*at:])))
				}
			}
			if got := values(decoded.At(pixel%p.Width, pixel/p.Width), p.Channels); !slices.Equal(got, want) {
				t.Fatalf("%+v: pixel %d is %v, want %v", p, pixel, got, want)
			}
		}
	}
}

// values returns the stored channels of a decoded colour.
func values(c color.Color, channels int) []uint32 {
	var all []uint32
	for _, field := range reflect.ValueOf(c).Fields() {
		all = append(all, uint32(field.Uint()))
	}
	if channels == 2 {
		return []uint32{all[0], all[3]}
	}
	return all[:channels]
}

func TestPixelsMustMatchTheirBytes(t *testing.T) {
	if err := (Pixels{Width: 2, Height: 3, Channels: 3, Bits: 16}).Validate(36); err != nil {
		t.Error(err)
	}
	for _, p := range []Pixels{
		{Width: 2, Height: 3, Channels: 3, Bits: 8},
		{Width: -2, Height: -3, Channels: 3, Bits: 16},
		{Width: 2, Height: 3, Channels: 6, Bits: 8},
		{Width: 3, Height: 3, Channels: 1, Bits: 32},
	} {
		if p.Validate(36) == nil {
			t.Errorf("%+v is valid for 36 bytes", p)
		}
	}
}
