package stablepng

import (
	"bytes"
	"compress/zlib"
	"crypto/sha256"
	"fmt"
	"image"
	"image/color/palette"
	"image/png"
	"io"
	"math/rand/v2"
	"testing"
)

// fill writes stretches of noise, flat areas, slopes and repetitions, which lead to every kind of block.
func fill(random *rand.Rand, data []byte) {
	longest := 1 << random.IntN(19)
	for at := 0; at < len(data); {
		end := min(len(data), at+1+random.IntN(longest))
		kind, spread, period := random.IntN(4), 1<<random.IntN(9), 1+random.IntN(1<<random.IntN(17))
		for ; at < end; at++ {
			switch {
			case kind == 0:
				data[at] = byte(random.IntN(spread))
			case kind == 1:
				data[at] = byte(at/period + random.IntN(2))
			case kind == 2 && at >= period:
				data[at] = data[at-period]
			default:
				data[at] = byte(random.ExpFloat64() * float64(spread) / 4)
			}
		}
	}
}

func randomData(seed uint64) []byte {
	random := rand.New(rand.NewPCG(seed, 1))
	data := make([]byte, random.IntN(3)*65535+random.IntN(1<<random.IntN(17)))
	fill(random, data)
	return data
}

func randomImage(seed uint64) image.Image {
	random := rand.New(rand.NewPCG(seed, 2))
	bounds := image.Rect(0, 0, 1+random.IntN(300), 1+random.IntN(200))
	pixels := make([]byte, 8*bounds.Dx()*bounds.Dy())
	fill(random, pixels)
	switch seed % 6 {
	case 0:
		return &image.Gray{Pix: pixels, Stride: bounds.Dx(), Rect: bounds}
	case 1:
		return &image.Gray16{Pix: pixels, Stride: 2 * bounds.Dx(), Rect: bounds}
	case 2:
		return &image.NRGBA{Pix: pixels, Stride: 4 * bounds.Dx(), Rect: bounds}
	case 3:
		return &image.NRGBA64{Pix: pixels, Stride: 8 * bounds.Dx(), Rect: bounds}
	case 4:
		colours := 2 << random.IntN(8)
		for i := range pixels {
			pixels[i] &= byte(colours - 1)
		}
		return &image.Paletted{Pix: pixels, Stride: bounds.Dx(), Rect: bounds, Palette: palette.Plan9[:colours]}
	}
	for i := 3; i < len(pixels); i += 4 {
		pixels[i] = 0xff
	}
	return &image.RGBA{Pix: pixels, Stride: 4 * bounds.Dx(), Rect: bounds}
}

// The digest is that of compress/zlib at BestSpeed in Go 1.26.8.
func TestStreamsNeverChangeI4(t *testing.T) {
	t.Parallel()
	hash := sha256.New()
	for seed := range uint64(200) {
		data := randomData(seed)
		var stream []byte
		compress(data, func(piece []byte) { stream = append(stream, piece...) })
		hash.Write(stream)

		reader, err := zlib.NewReader(bytes.NewReader(stream))
		if err != nil {
			t.Fatal(seed, err)
		}
		if got, err := io.ReadAll(reader); err != nil || !bytes.Equal(got, data) {
			t.Errorf("seed %d: %d of %d bytes, %v", seed, len(got), len(data), err)
		}
	}

	const want = "fdf8042973ad9073f18d2f2952c706bf857b399cd86f215afaed981367d69782"
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the digest is %s, but was %s", got, want)
	}
}

// The digest is that of image/png at BestSpeed in Go 1.26.8.
func TestFilesNeverChangeC35(t *testing.T) {
	t.Parallel()
	hash := sha256.New()
	for seed := range uint64(120) {
		file, err := Encode(randomImage(seed))
		if err != nil {
			t.Fatal(seed, err)
		}
		hash.Write(file)
		if _, err := png.Decode(bytes.NewReader(file)); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}

	const want = "95d1688f5ff26e0510f119b34289111514f474043545204c13883f5e64eb9e26"
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the digest is %s, but was %s", got, want)
	}
}
