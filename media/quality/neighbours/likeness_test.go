package neighbours

import (
	"image"
	"image/color"
	"math/rand/v2"
	"slices"
	"testing"
)

// bars describes n noisy images of a side, with a bright vertical bar that starts at x, from 0 to 1.
func bars(random *rand.Rand, n, side int, x float64, tint color.RGBA) (out []*Views) {
	for range n {
		img := image.NewRGBA(image.Rect(0, 0, side, side))
		for i := range side * side {
			level := 40 + random.IntN(40)
			if at := float64(i%side) / float64(side); at >= x && at < x+0.25 {
				level += 150
			}
			img.Set(i%side, i/side, color.RGBA{uint8(level * int(tint.R) / 255), uint8(level * int(tint.G) / 255), uint8(level * int(tint.B) / 255), 255})
		}
		out = append(out, Framing{side: 32}.Describe(img))
	}
	return out
}

var white, red = color.RGBA{255, 255, 255, 255}, color.RGBA{255, 90, 90, 255}

// A kind of image that is typical of the real ones, but already plentiful among the samples, scores below a kind that the
// samples lack. A kind that the real images lack scores lowest.
func TestLikenessFavoursWhatSamplesLack(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	real := NewReal(slices.Concat(bars(random, 40, 32, 0, white), bars(random, 10, 32, 0.25, white)))
	scores := real.Likeness(slices.Concat(bars(random, 2, 32, 0.25, white), bars(random, 60, 32, 0, white), bars(random, 20, 32, 0.75, white)))
	lacking, plentiful, unreal := scores[:2], scores[2:62], scores[62:]
	if slices.Min(lacking) <= slices.Max(plentiful) || slices.Min(plentiful) <= slices.Max(unreal) {
		t.Errorf("lacking %v, plentiful %v, unreal %v", lacking, plentiful, unreal)
	}
}

func TestLikenessSeesColourAcrossSizes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	scores := NewReal(bars(random, 20, 200, 0, red)).Likeness(slices.Concat(bars(random, 10, 64, 0, red), bars(random, 10, 64, 0, white)))
	if slices.Min(scores[:10]) <= slices.Max(scores[10:]) {
		t.Errorf("red %v, white %v", scores[:10], scores[10:])
	}
}

// Otherwise a generator of blank images would seem to close the gap to varied scenes.
func TestBlankImageIsNotNearerThanRealOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var scenes []*Views
	for range 30 {
		img := image.NewGray(image.Rect(0, 0, 16, 16))
		for i := range img.Pix {
			img.Pix[i] = uint8(127 + random.IntN(3))
		}
		scenes = append(scenes, Framing{side: 16}.Describe(img))
	}

	blank := image.NewGray(image.Rect(0, 0, 1, 1))
	blank.Pix[0] = 128
	real := NewReal(scenes)
	toBlank := real.Distances(scenes, []*Views{Framing{side: 16}.Describe(blank)})
	if spacings := real.Spacings(); slices.Min(toBlank) < slices.Max(spacings) {
		t.Errorf("to a blank image %v, to each other %v", toBlank, spacings)
	}
}
