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

func TestDistancesSeeColourAcrossSizes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	real := bars(random, 20, 200, 0, red)
	distances := NewReal(real).Distances(slices.Concat(bars(random, 10, 64, 0, red), bars(random, 10, 64, 0, white)), real)
	if slices.Max(distances[:10]) >= slices.Min(distances[10:]) {
		t.Errorf("red %v, white %v", distances[:10], distances[10:])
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
