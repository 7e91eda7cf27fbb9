package camera

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math/rand/v2"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/tests/long"
)

// randomSettings sets a random subset of the parameters: mostly to mild values, and sometimes to a limit.
func randomSettings(random *rand.Rand) Settings {
	s := Settings{}
	share := random.Float64()
	for _, p := range space.CameraParameters {
		limit := []float64{p.Min, p.Max}[random.IntN(2)]
		if p.Min == p.Neutral {
			limit = p.Max
		}
		switch {
		case random.Float64() > share:
		case p.Switch || random.IntN(20) == 0:
			s[p.Name] = limit
		default:
			s[p.Name] = mulAdd(limit-p.Neutral, random.Float64()*random.Float64()*random.Float64(), p.Neutral)
		}
	}
	return s
}

func randomSize(random *rand.Rand) image.Point {
	longest := []int{4, 40, 40, 100}[random.IntN(4)]
	return image.Pt(1+random.IntN(longest), 1+random.IntN(longest))
}

// randomRaster returns noisy ramps with runs of black and white. Some 16-bit rasters use only 12 bits.
func randomRaster(random *rand.Rand, size image.Point, channels, depth int) *raster {
	white := 1<<min(depth, 12+4*random.IntN(2)) - 1
	noise := 1 + white>>random.IntN(8)
	r := &raster{size: size, channels: channels, depth: depth}
	r.values = lists.Tabulate(size.X*size.Y*channels, func(i int) uint16 {
		ramp := (i/channels%size.X+i/channels/size.X+9*(i%channels))%40 - 5
		return uint16(min(max(ramp*white/30+random.IntN(noise)-noise/2, 0), white))
	})
	return r
}

// randomImage returns a part of an image of any type that a decoder returns, with any chroma subsampling.
func randomImage(random *rand.Rand) image.Image {
	part := image.Rectangle{Max: randomSize(random)}.Add(image.Pt(random.IntN(2), random.IntN(2)))
	bounds := image.Rectangle{Max: part.Max.Add(image.Pt(random.IntN(2), 0))}
	if random.IntN(3) == 0 {
		img := image.NewYCbCr(bounds, image.YCbCrSubsampleRatio(random.IntN(6)))
		for _, plane := range [][]byte{img.Y, img.Cb, img.Cr} {
			for i := range plane {
				plane[i] = byte(random.Uint32())
			}
		}
		return img.SubImage(part)
	}

	palette := color.Palette{color.Black, color.White, color.NRGBA{R: 200}, color.NRGBA{G: 90, B: 200, A: 130}}
	img := []interface {
		draw.Image
		SubImage(image.Rectangle) image.Image
	}{
		image.NewGray(bounds), image.NewGray16(bounds), image.NewRGBA(bounds), image.NewRGBA64(bounds),
		image.NewNRGBA(bounds), image.NewNRGBA64(bounds), image.NewCMYK(bounds), image.NewPaletted(bounds, palette),
	}[random.IntN(8)]
	draw.Draw(img, bounds, randomRaster(random, bounds.Max, 3+random.IntN(2), 8).image(), image.Point{}, draw.Src)
	return img.SubImage(part)
}

// randomSample returns an image of any type, with a random subset of labels.
func randomSample(random *rand.Rand) []loop.Member {
	size := randomSize(random)
	kind := imageTypes[random.IntN(len(imageTypes))]
	main := loop.Member{Ext: "image.png", Bytes: randomRaster(random, size, kind.channels, kind.depth).png()}
	if random.IntN(3) == 0 {
		main = loop.Member{Ext: "image.jpg", Bytes: randomRaster(random, size, 1+2*random.IntN(2), 8).jpeg(90)}
	}

	box := image.Rectangle{Min: size.Div(2 + random.IntN(8)), Max: size.Mul(2).Div(3).Add(image.Pt(1, 1))}
	mask := &raster{size: size, channels: 1, depth: 1 << random.IntN(5)}
	mask.values = lists.Tabulate(size.X*size.Y, func(i int) uint16 {
		if image.Pt(i%size.X, i/size.X).In(box) {
			return 1
		}
		return 0
	})
	if mask.depth <= 8 && random.IntN(2) == 0 {
		mask.palette = color.Palette{color.Black, color.White}
	}

	array := fmt.Appendf(nil, "\x93NUMPY\x01\x00\x00\x00{'descr': '<u2', 'fortran_order': False, 'shape': (%d, %d), }\n",
		size.Y, size.X)
	array = append(array, bytes.Repeat([]byte("1234567"), size.X*size.Y)[:2*size.X*size.Y]...)
	boxes := fmt.Sprintf(`[{"class": "a", "box": [%d, %d, %d, %d]}]`, box.Min.X, box.Min.Y, box.Dx(), box.Dy())
	labels := []loop.Member{
		{Ext: "mask.png", Bytes: mask.png()},
		{Ext: "segmentation.png", Bytes: randomRaster(random, size, 1, 2).png()},
		{Ext: "depth.png", Bytes: randomRaster(random, size, 1+2*random.IntN(2), 16).png()},
		{Ext: "depth.npy", Bytes: array},
		{Ext: "right.png", Bytes: randomRaster(random, size, kind.channels, kind.depth).png()},
		textFile("boxes.json", boxes),
		textFile("cls", "3"),
	}
	return append(lists.Filter(labels, func(loop.Member) bool { return random.IntN(4) == 0 }), main)
}

// I4: as TestBytesAreTheSameOnEveryMachineI4, for the paths that depend on sizes, types and subsets of parameters.
func TestRandomSamplesAreTheSameOnEveryMachineI4(t *testing.T) {
	long.Medium(t)
	hash := sha256.New()
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))

		members, obstacle, err := applySettings(randomSample(random), randomSettings(random), seed)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(hash, obstacle == "")
		for _, m := range members {
			hash.Write(m.Bytes)
		}

		switch img := Transform(randomImage(random), randomSettings(random), seed%2 == 0, seed).(type) {
		case *image.Gray:
			hash.Write(img.Pix)
		case *image.RGBA:
			hash.Write(img.Pix)
		case *image.NRGBA:
			hash.Write(img.Pix)
		}
	}

	const want = "c3ceff5170ba98fb8ae6ea01cebdb261ce5ae032b362955c0e5b81f9556ae88f"
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the digest is %s, but was %s", got, want)
	}
}
