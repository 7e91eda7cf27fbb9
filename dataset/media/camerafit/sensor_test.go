package camerafit

import (
	"image"
	"image/color"
	"image/draw"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/dataset/media/camera"
	"hone/dataset/media/description"
	"hone/internal/lists"
	"hone/loop"
	"hone/tests/long"
)

// surface is what some white cards lie on.
type surface struct {
	colour color.RGBA
	grain  int
}

var (
	table  = surface{colour: color.RGBA{R: 110, G: 110, B: 110}}
	carpet = surface{colour: color.RGBA{R: 130, G: 70, B: 20}, grain: 70}
	lawn   = surface{colour: color.RGBA{R: 5, G: 50, B: 5}, grain: 30}
)

// scenes returns images of cards with a red mark, which have boxes as labels.
func (s surface) scenes(t *testing.T, seed uint64, settings camera.Settings) description.Set {
	t.Helper()
	return s.scenesOfSide(t, minLargeSide, seed, settings)
}

func (s surface) scenesOfSide(t *testing.T, side int, seed uint64, settings camera.Settings) description.Set {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	return description.Listed(lists.Tabulate(20, func(int) description.Sample {
		img := image.NewRGBA(image.Rect(0, 0, side, side))
		for i := range side * side {
			grain := uint8(random.IntN(s.grain + 1))
			img.SetRGBA(i%side, i/side, color.RGBA{s.colour.R + grain, s.colour.G + grain, s.colour.B + grain, 0xff})
		}
		for range 2 * side * side / (minLargeSide * minLargeSide) {
			card := image.Rect(0, 0, 40, 56).Add(image.Pt(random.IntN(side-40), random.IntN(side-56)))
			draw.Draw(img, card, image.NewUniform(color.Gray{Y: 200}), image.Point{}, draw.Src)
			draw.Draw(img, card.Inset(15), image.NewUniform(color.RGBA{R: 200, A: 0xff}), image.Point{}, draw.Src)
		}

		photograph := camera.Transform(img, settings, true, random.Uint64())
		return sampleOf(t, photograph, loop.Member{Ext: "boxes.json", Bytes: []byte("[]")})
	}))
}

func TestTheContentOfScenesIsNotMistakenForACamera(t *testing.T) {
	long.Medium(t)
	for seed, s := range []surface{carpet, lawn} {
		renders := table.scenes(t, uint64(seed), nil)
		photographs := s.scenes(t, 7, nil)

		result, err := Fit(t.Context(), renders, photographs, 20, noLabels(), nil)

		if err != nil || len(result.Factors) > 0 {
			t.Errorf("%v: got %v, %v; want no camera", s, result, err)
		}
		if IsPromising(t.Context(), renders, photographs, 20, noLabels()) {
			t.Errorf("%v: a camera is suggested", s)
		}
	}
}

func TestScenesGetOnlyTheEffectThatThePhotographsHave(t *testing.T) {
	long.Medium(t)
	renders := table.scenes(t, 1, nil)
	for name, planted := range (camera.Settings{"noise": 0.04, "blur": 2, "exposure": 0.4, "warmth": 0.2, "saturation": 0.1}) {
		photographs := carpet.scenes(t, 2, camera.Settings{name: planted})

		result, err := Fit(t.Context(), renders, photographs, 20, noLabels(), nil)

		if err != nil || len(result.Factors) != 1 {
			t.Fatalf("%s: got %v, %v; want that effect alone", name, result, err)
		}
		requireNear(t, result, name, interval{planted, planted}, planted/2)
	}
}

// These images have more pixels, and the sets more images, than the hint measures.
func TestACameraIsSuggestedForLargeImagesOnlyIfTheyHaveAnEffect(t *testing.T) {
	long.Large(t)
	const side = mosaicSide + 40
	renders := table.scenesOfSide(t, side, 1, nil)
	for _, planted := range []camera.Settings{nil, {"noise": 0.04}, {"blur": 2}, {"exposure": 0.4}} {
		photographs := carpet.scenesOfSide(t, side, 2, planted)
		if got := IsPromising(t.Context(), renders, photographs, 20, noLabels()); got != (planted != nil) {
			t.Errorf("with %v, a camera is suggested: %t", planted, got)
		}
	}
}

func TestScenesGetARequestedEffectWithoutEvidence(t *testing.T) {
	options, _ := ParseOptions("--camera-set", []string{"noise=0.01..0.03"})

	result, err := Fit(t.Context(), table.scenes(t, 1, nil), table.scenes(t, 2, nil), 20, noLabels(), options)

	if err != nil || !slices.Equal(lists.Map(result.Factors, Factor.String), []string{"noise 0.01 to 0.03"}) {
		t.Errorf("got %v, %v", result, err)
	}
}
