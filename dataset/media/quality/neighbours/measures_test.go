package neighbours

import (
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// squares returns a chessboard. Its edges get softer as steepness falls.
func squares(exposure, steepness, noise float64) image.Image {
	rng := rand.New(rand.NewPCG(1, 2))
	img := image.NewGray(image.Rect(0, 0, 64, 64))
	wave := func(at int) float64 { return math.Tanh(steepness * math.Sin((float64(at)+.5)*math.Pi/16)) }
	for i := range img.Pix {
		level := exposure * (120 + 60*wave(i%64)*wave(i/64) + noise*rng.NormFloat64())
		img.Pix[i] = uint8(level)
	}
	return img
}

func TestMeasuresTellDarkerSofterAndNoisierImagesApart(t *testing.T) {
	usual := Measure(squares(1, 30, 1))
	for want, img := range map[string]image.Image{
		"darker":  squares(.5, 30, 1),
		"softer":  squares(1, 4, 1),
		"noisier": squares(1, 30, 6),
	} {
		var words []string
		for m, value := range Measure(img) {
			switch move := value - usual[m]; {
			case move < -.2:
				words = append(words, MeasureWords[m].Low)
			case move > .2:
				words = append(words, MeasureWords[m].High)
			}
		}

		words = slices.DeleteFunc(words, func(word string) bool { return slices.Contains(SideEffects[want], word) })
		if !slices.Equal(words, []string{want}) {
			t.Errorf("a %s image is %q", want, words)
		}
	}
}
