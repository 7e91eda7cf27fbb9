package gate

import (
	"encoding/json"
	"errors"
	"image"
	"image/color"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/loop"
)

// loadBuiltIn configures a built-in gate. If there are references, they are the dataset of the parameter reference.
func loadBuiltIn(t *testing.T, space *loop.Space, name, parameters string, references ...*Sample) (Gate, error) {
	t.Helper()
	setup := loop.GateSetup{Parameters: json.RawMessage(parameters)}
	if len(references) > 0 {
		setup.References = map[string]loop.Reference{"reference": {Dataset: "real", Version: 1}}
	}

	stage := New(Options{Gates: BuiltIn(), References: MemoryReferences{"real": references}})
	defer stage.Close()

	loaded, err := stage.Load(t.Context(), space, []string{name}, &loop.Gating{Setups: loop.GateSetups{name: setup}, FalseRejections: 0.04})
	if err != nil {
		return nil, err
	}
	return loaded.Gates[0], nil
}

func TestArtifactsRejectsEachFaultAndAcceptsANoisySlice(t *testing.T) {
	space, rng := &world(t).Space, rand.New(rand.NewPCG(1, 2))

	// Valid images in low light have four times the noise.
	photo := func(light loop.Code, fault func(img *image.Gray, x, y int) int) *Sample {
		sigma := map[loop.Code]float64{low: 8, day: 2}[light]
		img := gray(40, func(x, y int) float64 { return (60 + 2*float64(x) + float64(y) + sigma*rng.NormFloat64()) / 255 })
		for i := 0; fault != nil && i < len(img.Pix); i++ {
			img.Pix[i] = uint8(fault(img, i%40, i/40))
		}
		s := picturesOf(encode(t, img))
		s.Space, s.Scenario = space, loop.Scenario{Codes: []loop.Code{light, 0}, Fractions: []uint32{0, 0}}
		return s
	}

	var references []*Sample
	for range 100 {
		references = append(references, photo(low, nil), photo(day, nil))
	}
	g, err := loadBuiltIn(t, space, "artifacts", `{"reference":"real","by":["light"],"checks":["noise","checkerboard","banding","repeats"]}`, references...)
	if err != nil {
		t.Fatal(err)
	}

	rejected := 0
	for range 50 {
		if ok, _, _ := judge(t, g, photo(low, nil)); !ok {
			rejected++
		}
	}

	if rejected > 4 {
		t.Errorf("%d of 50 valid images in low light are rejected", rejected)
	}

	at := func(img *image.Gray, x, y int) int { return int(img.GrayAt(x, y).Y) }
	for check, fault := range map[string]func(img *image.Gray, x, y int) int{
		"noise":        func(img *image.Gray, x, y int) int { return at(img, x, y) + rng.IntN(17) - 8 },
		"checkerboard": func(img *image.Gray, x, y int) int { return at(img, x, y) + 4*((x+y)%2) },
		"banding":      func(img *image.Gray, x, y int) int { return (60 + 2*x) / 16 * 16 },
		"repeats": func(img *image.Gray, x, y int) int {
			if x >= 24 && y >= 24 {
				return at(img, x-22, y-20)
			}
			return at(img, x, y)
		},
	} {
		if ok, reason, _ := judge(t, g, photo(day, fault)); ok || !strings.Contains(reason, check+" is above") {
			t.Errorf("%s: accepted %v, %q", check, ok, reason)
		}
	}
}

func TestBareArtifactsScoresForReviewWithoutRepeats(t *testing.T) {
	space, rng := &world(t).Space, rand.New(rand.NewPCG(3, 4))
	img := image.NewGray16(image.Rect(0, 0, 64, 64))
	for i := range 64 * 64 { // 12 bits, with noise of 5 levels
		img.SetGray16(i%64, i/64, color.Gray16{Y: uint16(2000 + 5*16*rng.NormFloat64())})
	}

	for parameters, noise := range map[string]float64{"": 5.0 / 16, `{"bits":12}`: 5} {
		g, err := loadBuiltIn(t, space, "artifacts", parameters)
		if err != nil {
			t.Fatal(err)
		}

		ok, _, scores := judge(t, g, picturesOf(encode(t, img)))
		var names []string
		for _, score := range scores {
			names = append(names, score.Name)
		}
		if !ok || !slices.Equal(names, []string{"checkerboard", "banding", "noise", ScoreReview}) || math.Abs(scores[2].Value/noise-0.85) > 0.15 {
			t.Errorf("%q: accepted %v with %v", parameters, ok, scores)
		}
	}
}

func TestParametersOfArtifactsAndLabelsAreValidated(t *testing.T) {
	space := &world(t).Space
	for _, c := range [][3]string{
		{"artifacts", `{"checks":["noise","bands"]}`, "checks[1]"},
		{"artifacts", `{"checks":[["noise"]]}`, "checks[0]"},
		{"artifacts", `{"checks":[]}`, "checks"},
		{"artifacts", `{"bits":7}`, "bits"},
		{"artifacts", `{"bits":1e30}`, "bits"},
		{"artifacts", `{"thresholds":{"repeats":12}}`, "thresholds.repeats"},
		{"labels", `{"geometry":"tight"}`, "geometry"},
		{"labels", `{"tolerance":0.2}`, "tolerance"},
		{"labels", `{"geometry":"modal","tolerance":5}`, "tolerance"},
	} {
		_, err := loadBuiltIn(t, space, c[0], c[1])
		if refused, ok := errors.AsType[*loop.Error](err); !ok || refused.Field != "gates[0]."+c[0]+"."+c[2] || refused.Remedy == "" {
			t.Errorf("%s %s: %v", c[0], c[1], err)
		}
	}
}
