package report

import (
	"bytes"
	"image"
	"image/png"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/api"
	"hone/api/spec"
	"hone/dataset/media/camera"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

func TestTheAnswerCreditsEveryDifference(t *testing.T) {
	steering := []api.Steering{{Sentence: "The photographs steered round 2."}}
	for _, c := range []struct {
		subject  string
		steering []api.Steering
		training api.ExperimentTraining
		own      armFacts
	}{
		{subject: "Hone's arm"},
		{subject: "Steering the generator", steering: steering},
		{subject: "The camera", own: armFacts{camera: []cameraEffect{{Parameter: "blur"}}}},
		{
			subject:  "Steering the generator, together with the choice of labels,",
			steering: steering,
			training: api.ExperimentTraining{ReadsArm: true, ChoosesLabels: true},
		},
		{
			subject:  "Steering the generator, together with other gates and the choice of labels,",
			steering: steering,
			own:      armFacts{gates: []string{"blank"}, Requested: "17"},
		},
	} {
		e := Experiment{
			Verdict: &api.Verdict{Arm: "hone", Conclusion: "better", Steering: c.steering},
			Summary: &api.ExperimentSummary{Training: c.training},
		}

		e.findDifferences(&c.own, &armFacts{})

		if want := c.subject + " made the model better."; e.Answer() != want {
			t.Errorf("got %q, want %q", e.Answer(), want)
		}
	}
}

func TestTheAnswerSaysThatSeedsAreMissing(t *testing.T) {
	const sentence = "undecided (the interval is wide because it has only 3 of the 5 planned seeds)"
	e := Experiment{
		Verdict: &api.Verdict{Arm: "hone", Conclusion: "undecided", Sentence: sentence},
		Summary: &api.ExperimentSummary{},
	}

	const want = "It is undecided whether Hone's arm helps. The interval is wide because planned seeds are missing."
	if got := e.Answer(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAChangeOfALossIsNamedByItsDirection(t *testing.T) {
	for gain, want := range map[float64]string{0.576: "Decrease in loss 0.576", -0.576: "Increase in loss 0.576"} {
		e := Experiment{Verdict: &api.Verdict{Metric: "loss", Direction: space.Lower, Control: 2, Gain: gain}}

		if got := e.GainName() + " " + e.GainText(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAMetricsValuesAndGainsHaveOnePrecision(t *testing.T) {
	for _, c := range []struct {
		metric         string
		control, value float64
		want           [3]string
	}{
		{"accuracy", 0.5, 0.6789, [3]string{"50.0 %", "67.9 %", "+17.9"}},
		{"map50", 0.807, 0.80124, [3]string{"0.8070", "0.8012", "-0.0058"}},
		{"map50", 56, 55.999, [3]string{"56.00", "56.00", "+0.00"}},
		{"reward", -12345.6, 7, [3]string{"-12346", "7", "+12353"}},
		{"loss", 0, 0, [3]string{"0.000", "0.000", "+0.000"}},
	} {
		format := precisionOf(c.metric, c.control, c.value)

		got := [3]string{format.Value(c.control), format.Value(c.value), format.Gain(c.value - c.control)}

		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// noiseImage returns a sample whose image has random pixels.
func noiseImage(t *testing.T, side int, seed byte) []loop.Member {
	t.Helper()
	img := image.NewGray(image.Rect(0, 0, side, side))
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(img.Pix)

	var file bytes.Buffer
	if err := png.Encode(&file, img); err != nil {
		t.Fatal(err)
	}
	return []loop.Member{{Ext: "image.png", Bytes: file.Bytes()}}
}

func TestAnImageThatCompressesBadlyIsReduced(t *testing.T) {
	img := newLabelledImage(noiseImage(t, 600, 1), 640)

	if !img.IsReduced || len(img.Source) > 640*bytesPerSide || img.Size.X != 600 {
		t.Errorf("the image of %v has %d bytes; reduced: %v", img.Size, len(img.Source), img.IsReduced)
	}
}

func TestUnreadableLabelsAreReported(t *testing.T) {
	files := append(noiseImage(t, 8, 1), loop.Member{Ext: "boxes.json", Bytes: []byte("[{")})

	img := newLabelledImage(files, 640)

	if img.Problem == "" || img.Overlay != nil {
		t.Errorf("got the problem %q and the overlay %v", img.Problem, img.Overlay)
	}
}

func TestARenderIsShownOnlyIfItReproducesTheSample(t *testing.T) {
	space, err := spec.ParseSpace([]byte(
		"{name: s, factors: [{name: part, levels: [nut]}, {name: blur, camera: blur, range: [1, 2]}]}"))
	if err != nil {
		t.Fatal(err)
	}
	scenarios, _ := space.Draw(nil, 1, 1)
	origin := &sampleOrigin{space: &space, scenario: scenarios[0], seed: 7}

	own := noiseImage(t, 16, 1)
	other := noiseImage(t, 16, 2)
	photographed, _, _ := camera.Apply(own, &space, origin.scenario, origin.seed)
	digest, _ := sample.SampleDigest(photographed)
	renderAmong := func(stored ...[]loop.Member) *labelledImage {
		source := ImageSource{Renders: func(uint64) iter.Seq[[]loop.Member] { return slices.Values(stored) }}
		return source.render(&api.Sample{Digest: digest}, 640, origin)
	}

	if got := renderAmong(other, own); got == nil || got.Source != newLabelledImage(own, 640).Source {
		t.Error("the sample's own render was not found")
	}
	if renderAmong(other) != nil {
		t.Error("another render with the same seed was shown")
	}
}

func TestEachValueOfAMaskKeepsItsOwnColour(t *testing.T) {
	objectsOf := func(values ...byte) []drawnObject {
		mask := image.NewGray(image.Rect(0, 0, 2, 2))
		copy(mask.Pix, values)
		var file bytes.Buffer
		_ = png.Encode(&file, mask)
		files := append(noiseImage(t, 2, 1), loop.Member{Ext: "mask.png", Bytes: file.Bytes()})
		return newLabelledImage(files, 640).Overlay.Objects
	}

	both := objectsOf(1, 3)
	alone := objectsOf(3)

	if both[0].Colour == both[1].Colour || alone[0].Colour != both[1].Colour || alone[0].Class != "mask 3" {
		t.Errorf("got %+v and %+v", both, alone)
	}
}
