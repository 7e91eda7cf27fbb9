package neighbours

import (
	"fmt"
	"image"
	"math/rand/v2"
	"slices"
	"testing"
)

// noisyJPEG returns an image as a JPEG decoder would, with colours that lie outside the RGB range.
func noisyJPEG(random *rand.Rand, width, height int, ratio image.YCbCrSubsampleRatio) *image.YCbCr {
	img := image.NewYCbCr(image.Rect(0, 0, width, height), ratio)
	fillRandomly(random, img.Y, img.Cb, img.Cr)
	return img
}

func fillRandomly(random *rand.Rand, planes ...[]byte) {
	for _, plane := range planes {
		for i := range plane {
			plane[i] = byte(random.IntN(256))
		}
	}
}

func TestQuantilesAreThoseOfTheSortedValues(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	distributions := map[string]func() float64{
		"constant":     func() float64 { return 0.3 },
		"two values":   func() float64 { return float64(random.IntN(2)) },
		"normal":       random.NormFloat64,
		"heavy-tailed": func() float64 { return random.NormFloat64() / random.NormFloat64() },
		"subnormal":    func() float64 { return 1e-44 * random.Float64() },
	}
	for name, draw := range distributions {
		for _, side := range []int{3, 16, 32, 33, 128} {
			p := plane{side, make([]float32, side*side)}
			for i := range p.values {
				p.values[i] = float32(draw())
			}

			var sorted []float64
			for i := range min(1024, len(p.values)) {
				sorted = append(sorted, float64(p.values[i*7919%len(p.values)]))
			}
			slices.Sort(sorted)
			got := p.quantiles()
			for i, percent := range []int{1, 25, 50, 75, 99} {
				if want := sorted[percent*len(sorted)/100]; got[i] != want {
					t.Errorf("%s, side %d: percentile %d is %v, want %v", name, side, percent, got[i], want)
				}
			}
		}
	}
}

func TestFilterRepeatsTheBorder(t *testing.T) {
	weights := [3]float32{1, 10, 100}
	p := plane{3, []float32{1, 2, 3, 4, 5, 6, 7, 8, 9}}

	across := []float32{211, 321, 332, 544, 654, 665, 877, 987, 998}
	if got := p.filter(1, 0, weights).values; !slices.Equal(got, across) {
		t.Errorf("across: got %v, want %v", got, across)
	}
	down := []float32{411, 522, 633, 741, 852, 963, 774, 885, 996}
	if got := p.filter(0, 1, weights).values; !slices.Equal(got, down) {
		t.Errorf("down: got %v, want %v", got, down)
	}
}

func BenchmarkDescribe(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	small := image.NewRGBA(image.Rect(0, 0, 32, 32))
	fillRandomly(random, small.Pix)
	for i := 3; i < len(small.Pix); i += 4 {
		small.Pix[i] = 0xff
	}

	for _, img := range []image.Image{small, noisyJPEG(random, 640, 480, image.YCbCrSubsampleRatio420)} {
		framing := Framing{side: min(maxSide, img.Bounds().Dy())}
		b.Run(fmt.Sprint(img.Bounds().Size()), func(b *testing.B) {
			for b.Loop() {
				framing.Describe(img)
			}
		})
	}
}

func BenchmarkCompare(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 2))
	var views []*Views
	for range 1700 {
		views = append(views, Framing{side: 32}.Describe(noisyJPEG(random, 32, 32, image.YCbCrSubsampleRatio444)))
	}
	for b.Loop() {
		Compare(views[:1500], views[1500:])
	}
}
