package neighbours

import (
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop/evidence"
)

// drawn is a grey image whose brightness is a function of the pixel's position, plus noise.
func drawn(random *rand.Rand, side int, noise float64, brightness func(x, y float64) float64) image.Image {
	img := image.NewGray(image.Rect(0, 0, side, side))
	for i := range img.Pix {
		value := brightness(float64(i%side), float64(i/side)) + noise*random.NormFloat64()
		img.Pix[i] = uint8(255 * max(0, min(1, value)))
	}
	return img
}

// discs show one object near the centre, at any resolution.
func discs(random *rand.Rand, n, side int, noise float64) []image.Image {
	return lists.Tabulate(n, func(int) image.Image {
		radius := 0.2 + 0.15*random.Float64()
		middle := 0.45 + 0.1*random.Float64()
		return drawn(random, side, noise, func(x, y float64) float64 {
			return 0.5 + 0.25*math.Tanh(30*(radius-math.Hypot(x/float64(side)-middle, y/float64(side)-0.5)))
		})
	})
}

// fabrics show a pattern with a period in pixels, so a larger image shows more of it.
func fabrics(random *rand.Rand, n, side int, period float64) []image.Image {
	return lists.Tabulate(n, func(int) image.Image {
		frequency := 2 * math.Pi / period * (0.8 + 0.4*random.Float64())
		phase := 7 * random.Float64()
		return drawn(random, side, 0.01, func(x, y float64) float64 {
			return 0.5 + 0.15*math.Sin(frequency*x+phase) + 0.15*math.Sin(frequency*y+3*phase)
		})
	})
}

func compareImages(samples, real []image.Image) []Comparison {
	framing := framingOf(samples, real)
	return Compare(lists.Map(samples, framing.Describe), lists.Map(real, framing.Describe))
}

func TestMatchingSamplesShowNoGap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, reals := range []int{15, 100, 400} {
		for _, c := range compareImages(discs(random, 150, 24, 0.02), discs(random, reals, 24, 0.02)) {
			if c.Gap != 0 {
				t.Errorf("%d real images: the gap in %s is %.2f", reals, c.View, c.Gap)
			}
		}
	}
}

func TestABlackBorderDoesNotFavourDarkSamples(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const dark, bright = 0.2, 0.8
	flat := func(brightness, border float64) []image.Image {
		return lists.Tabulate(30, func(int) image.Image {
			return drawn(random, 32, 0.05, func(_, y float64) float64 {
				if y < border {
					return -1
				}
				return brightness
			})
		})
	}

	tone := compareImages(slices.Concat(flat(dark, 0), flat(bright, 0)), flat(bright, 2))[viewTone]
	bestDark, worstBright := slices.Max(tone.Scores[:30]), slices.Min(tone.Scores[30:])
	if tone.Gap == 0 || bestDark >= worstBright {
		t.Errorf("the gap is %v; dark samples score up to %v, and bright ones from %v", tone.Gap, bestDark, worstBright)
	}
}

func TestScoresFavourTheRealAmountOfNoise(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const clean, noisy = 0.005, 0.1
	samples := slices.Concat(discs(random, 60, 32, clean), discs(random, 60, 32, noisy))
	for _, noise := range []float64{clean, noisy} {
		comparisons := compareImages(samples, discs(random, 100, 32, noise))
		if comparisons[viewTexture].Gap == 0 {
			t.Errorf("noise %v: the textures show no gap", noise)
		}

		for _, c := range comparisons {
			favoursNoise := lists.Sum(c.Scores[60:]) > lists.Sum(c.Scores[:60])
			decisive := c.View == "texture" || (c.Gap > 0 && noise == clean)
			if decisive && favoursNoise != (noise == noisy) {
				t.Errorf("noise %v: %s favours the other samples", noise, c.View)
			}
		}
	}
}

func TestLargePhotographsAreTiledOnlyIfSamplesShowTiles(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var anyScale []image.Image
	for _, period := range []float64{4, 6, 8, 12, 16, 24} {
		anyScale = append(anyScale, fabrics(random, 10, 32, period)...)
	}

	for name, c := range map[string]struct {
		samples, real []image.Image
		tile          int
	}{
		"objects":               {discs(random, 40, 32, 0.02), discs(random, 20, 192, 0.02), 0},
		"smaller photographs":   {discs(random, 40, 32, 0.02), discs(random, 20, 1, 0.02), 0},
		"a surface":             {fabrics(random, 40, 32, 12), fabrics(random, 20, 192, 12), 32},
		"samples of any scale":  {anyScale, fabrics(random, 20, 96, 18), 32},
		"a whole surface":       {fabrics(random, 40, 32, 6), fabrics(random, 20, 128, 24), 0},
		"a surface, seen close": {fabrics(random, 40, 32, 12), fabrics(random, 20, 192, 24), 64},
	} {
		framing := framingOf(c.samples, c.real)
		if framing.Tile != image.Pt(c.tile, c.tile) {
			t.Errorf("%s: tiles of %v, want %d", name, framing.Tile, c.tile)
		}
	}
}

func framingOf(samples, real []image.Image) Framing {
	medianSize := func(images []image.Image) image.Point {
		return MedianSize(lists.Map(images, func(img image.Image) image.Point { return img.Bounds().Size() }))
	}
	describe := func(whole Framing) []*Views { return lists.Map(samples, whole.Describe) }
	return ChooseFraming(medianSize(samples), medianSize(real), describe, slices.Values(real))
}

func TestTheTiltKnowsWhichViewsCompareShape(t *testing.T) {
	for view, name := range viewNames {
		if want := view < MapViews && view != viewColourLayout; evidence.IsViewOfShape(name) != want {
			t.Errorf("IsViewOfShape(%q) is not %v", name, want)
		}
	}
}
