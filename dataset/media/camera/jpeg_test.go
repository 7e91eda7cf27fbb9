package camera

import (
	"bytes"
	"image"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

func TestJPEGFilesAndCompressionEqualThoseOfPackageJPEG(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for i := range 4 * 99 {
		quality := 1 + i%99
		r := randomRaster(random, randomSize(random), 1+2*random.IntN(2), 8)
		if i%2 == 0 { // pure colours give the largest coefficients
			r.values = lists.Map(r.values, func(v uint16) uint16 { return v / 128 * 0xff })
		}
		var want bytes.Buffer
		jpeg.Encode(&want, r.image(), &jpeg.Options{Quality: quality})

		file := r.jpeg(quality)
		p := newPicture(r)
		p.compress(float64(100 - quality))

		if !bytes.Equal(file, want.Bytes()) {
			t.Fatalf("%v, %d channels, quality %d: the files differ", r.size, r.channels, quality)
		}
		if !slices.Equal(p.raster().values, rasterOf(t, loop.Member{Bytes: file}).values) {
			t.Fatalf("%v, %d channels, quality %d: the pixels differ", r.size, r.channels, quality)
		}
	}
}

func TestDivisionRoundsEveryCoefficientExactly(t *testing.T) {
	coefficients := lists.Tabulate(2*8192+1, func(i int) int32 { return int32(i - 8192) })
	got := make([]int32, len(coefficients))
	for divisor := int32(blockSide); divisor <= blockSide*0xff; divisor += blockSide {
		sumRows(got, coefficients, coefficients, division(divisor))

		for i, c := range coefficients {
			if float64(got[i]) != math.Round(float64(c)/float64(divisor)) {
				t.Fatalf("%d / %d gives %d", c, divisor, got[i])
			}
		}
	}
}

func TestCompressionSkipsAnImageThatIsTooWideForJPEG(t *testing.T) {
	wide := randomRaster(rand.New(rand.NewPCG(1, 0)), image.Pt(maxJPEGSide+1, 1), 1, 8).png()

	out := applied(t, Settings{"compression": 50}, loop.Member{Ext: "image.png", Bytes: wide})

	if !bytes.Equal(out[0].Bytes, wide) {
		t.Error("the image has changed")
	}
}
