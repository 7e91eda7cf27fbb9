package camerafit

import (
	"bytes"
	"crypto/sha256"
	"image"
	"image/color"
	"image/png"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/dataset/media/camera"
	"hone/dataset/media/description"
	"hone/internal/lists"
	"hone/loop"
	"hone/tests/long"
)

// scene is a generator of grey images: a dark disc and a bar on a light ground.
type scene struct{ side int }

func (s scene) render(random *rand.Rand) image.Image {
	img := image.NewGray(image.Rect(0, 0, s.side, s.side))
	ground := 170 + random.IntN(30)
	bar := 0.4 + 0.2*random.Float64()
	for y := range s.side {
		for x := range s.side {
			u := (float64(x) + 0.5) / float64(s.side)
			v := (float64(y) + 0.5) / float64(s.side)
			grey := ground
			if math.Hypot(u-0.5, v-0.5) < 0.25 && math.Abs(v-bar) > 0.04 {
				grey = 60
			}
			img.SetGray(x, y, color.Gray{Y: uint8(grey)})
		}
	}
	return img
}

// images returns count images of the scene, after a camera whose settings are uniform in the planted ranges.
func (s scene) images(t *testing.T, count int, seed uint64, planted map[string]interval) description.Set {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	return description.Listed(lists.Tabulate(count, func(int) description.Sample {
		settings := camera.Settings{}
		for _, name := range lists.SortedKeys(planted) {
			settings[name] = planted[name].low + random.Float64()*(planted[name].high-planted[name].low)
		}

		return sampleOf(t, camera.Transform(s.render(random), settings, false, random.Uint64()))
	}))
}

func sampleOf(t *testing.T, img image.Image, labels ...loop.Member) description.Sample {
	t.Helper()
	var content bytes.Buffer
	if err := png.Encode(&content, img); err != nil {
		t.Fatal(err)
	}
	members := append([]loop.Member{{Ext: "image.png", Bytes: content.Bytes()}}, labels...)
	return description.InMemory(sha256.Sum256(content.Bytes()), members)
}

// fit fits a camera on 50 renders of the scene, to 100 photographs that a planted camera has made of other renders.
func (s scene) fit(t *testing.T, planted map[string]interval, options ...string) *Result {
	t.Helper()
	parsed, err := ParseOptions("--camera-set", options)
	if err != nil {
		t.Fatal(err)
	}
	result, err := Fit(t.Context(), s.images(t, 50, 1, nil), s.images(t, 100, 2, planted), 100, noLabels(), parsed)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func noLabels() *camera.Labels { return camera.NewLabels(&loop.Space{}, "") }

func factorOf(r *Result, parameter string) *Factor {
	return lists.Find(r.Factors, func(f *Factor) bool { return f.Parameter == parameter })
}

// requireNear fails the test unless both ends of a fitted range are within a tolerance of the planted ones.
func requireNear(t *testing.T, r *Result, parameter string, planted interval, tolerance float64) {
	t.Helper()
	f := factorOf(r, parameter)
	if f == nil || math.Abs(f.Low-planted.low) > tolerance || math.Abs(f.High-planted.high) > tolerance {
		t.Errorf("the fit has %v, but %v to %v was planted", f, planted.low, planted.high)
	}
}

func TestTheFitRecoversAPlantedCameraAndItsVariety(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	planted := map[string]interval{"zoom": {1.2, 1.7}, "shift_x": {0.02, 0.12}, "exposure": {0.2, 0.45}}

	result := scene{side: 24}.fit(t, planted)

	requireNear(t, result, "zoom", planted["zoom"], 0.17)
	requireNear(t, result, "shift_x", planted["shift_x"], 0.03)
	requireNear(t, result, "exposure", planted["exposure"], 0.1)
}

func TestTheBlurAndNoiseOfLargeImagesAreFittedAtFullResolution(t *testing.T) {
	long.Large(t)
	t.Parallel()
	planted := map[string]interval{"blur": {2, 3.5}, "noise": {0.02, 0.04}}

	result := scene{side: 160}.fit(t, planted)

	requireNear(t, result, "blur", planted["blur"], 1)
	requireNear(t, result, "noise", planted["noise"], 0.015)
}

func TestAGeneratorThatIsRightGetsNoCamera(t *testing.T) {
	long.Medium(t)
	for _, side := range []int{24, 128} {
		result := scene{side: side}.fit(t, nil)

		if len(result.Factors) > 0 || len(result.Notes) != 1 {
			t.Errorf("%d pixels: factors %v, notes %q", side, result.Factors, result.Notes)
		}
	}
}

// The photographs are a part of what the generator renders, so the tilt can match them alone.
func TestAGeneratorThatIsOnlyTooWideGetsNoCamera(t *testing.T) {
	s := scene{side: 24}
	wide := s.images(t, 200, 1, map[string]interval{"zoom": {0.7, 1.6}, "shift_x": {-0.2, 0.2}, "exposure": {0.3, 1.2}})
	narrow := s.images(t, 100, 2, map[string]interval{"zoom": {1, 1.3}, "shift_x": {-0.05, 0.08}, "exposure": {0.5, 0.8}})

	result, err := Fit(t.Context(), wide, narrow, 100, noLabels(), nil)

	if err != nil || len(result.Factors) > 0 {
		t.Errorf("result %v, error %v", result, err)
	}
}

// Objects lie anywhere in a scene, and the photographed ones have a texture that the generator lacks.
func TestOtherContentIsNotMistakenForAnotherFraming(t *testing.T) {
	long.Large(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(3, 0))
	scenes := func(count, texture int) description.Set {
		return description.Listed(lists.Tabulate(count, func(int) description.Sample {
			img := image.NewGray(image.Rect(0, 0, 32, 32))
			for range 8 {
				x := random.IntN(26)
				y := random.IntN(26)
				for i := range 6 * 6 {
					img.SetGray(x+i%6, y+i/6, color.Gray{Y: uint8(200 - texture*((i%6/2+i/12)%2))})
				}
			}
			return sampleOf(t, img, loop.Member{Ext: "boxes.json", Bytes: []byte("[]")})
		}))
	}

	result, err := Fit(t.Context(), scenes(50, 0), scenes(100, 150), 100, noLabels(), nil)
	if err != nil {
		t.Fatal(err)
	}

	requireNear(t, result, "zoom", interval{0.87, 1.15}, 0.03)
	requireNear(t, result, "shift_x", interval{-0.07, 0.07}, 0.01)
}

func TestOptionsDropBoundAndAddParameters(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	planted := map[string]interval{"zoom": {1.5, 1.7}, "invert": {1, 1}}

	result := scene{side: 16}.fit(t, planted, "blur=off", "zoom=0.9..1.2", "invert=on")

	if blur := factorOf(result, "blur"); blur != nil {
		t.Errorf("blur is dropped, but the fit has %v", blur)
	}
	if zoom := factorOf(result, "zoom"); zoom.Low < 0.9 || zoom.High != 1.2 {
		t.Errorf("zoom should end at its upper limit, but the fit has %v", zoom)
	}
	if invert := factorOf(result, "invert"); invert.Share < 0.8 {
		t.Errorf("all photographs are inverted, but the fit has %v", invert)
	}
}

func TestLabelsAndGreyImagesLimitTheDefaultParameters(t *testing.T) {
	const framing = "shift_x shift_y mirror zoom aspect rotation invert"
	file := func(name, text string) []loop.Member { return []loop.Member{{Ext: name, Bytes: []byte(text)}} }
	text := file("text.txt", "HELLO")
	for _, c := range []struct {
		name                   string
		labels                 []loop.Member
		grey                   bool
		options, omitted, note string
	}{
		{name: "colour images", omitted: "mirror invert"},
		{name: "grey images", grey: true, omitted: "mirror invert saturation warmth tint shadow_cast"},
		{name: "boxes without a mask", labels: file("boxes.json", "[]"), omitted: "mirror rotation invert"},
		{name: "no framing", options: "framing=off", omitted: framing},
		{name: "a text", labels: text, omitted: framing, note: "only the appearance, because text.txt"},
		{name: "a text, on request", labels: text, options: "framing=on zoom=off", omitted: "mirror zoom invert"},
		{name: "positions", labels: file("a.xml", "1 2"), options: "framing=on", omitted: framing, note: "a.xml"},
	} {
		f := &fitter{labels: noLabels(), grey: c.grey}
		members, _ := sampleOf(t, image.NewGray(image.Rect(0, 0, 8, 8)), c.labels...).Read()
		if _, err := f.labels.Inspect(members); err != nil {
			t.Fatal(err)
		}
		options, _ := ParseOptions("--camera-set", strings.Fields(c.options))

		notes := f.chooseParameters(options)

		names := lists.Map(f.parameters, func(p *parameter) string { return p.Name })
		omitted := strings.Fields(c.omitted)
		isOmitted := func(name string) bool { return slices.Contains(omitted, name) }
		const all = 19
		if slices.ContainsFunc(names, isOmitted) || len(names)+len(omitted) != all {
			t.Errorf("%s: the parameters are %v", c.name, names)
		}
		if !strings.Contains(strings.Join(notes, " "), c.note) {
			t.Errorf("%s: the notes are %q", c.name, notes)
		}
	}
}

func TestInvalidOptionsNameTheRemedy(t *testing.T) {
	for option, want := range map[string]string{
		"focus=off":     "one of shift_x,",
		"zoom":          "write zoom=LOW..HIGH",
		"zoom=1.2":      "write zoom=LOW..HIGH",
		"zoom=1.2..0.9": "write zoom=LOW..HIGH",
		"zoom=1..9":     "0.25 ≤ LOW < HIGH ≤ 4",
		"blur=NaN..1":   "write blur=LOW..HIGH",
		"invert=0..1":   "write invert=on or invert=off",
	} {
		_, err := ParseOptions("--camera-set", []string{option})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, and should say %q", option, err, want)
		}
	}
}
