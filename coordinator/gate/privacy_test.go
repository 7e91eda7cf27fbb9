package gate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// blobs returns the brightness of a smooth random image of 12 x 12 pixels.
func blobs(random *rand.Rand) func(x, y int) float64 {
	var centres [8][2]float64
	for i := range centres {
		centres[i] = [2]float64{12 * random.Float64(), 12 * random.Float64()}
	}
	return func(x, y int) (sum float64) {
		for _, c := range centres {
			sum += 0.3 * math.Exp(-(math.Pow(float64(x)-c[0], 2)+math.Pow(float64(y)-c[1], 2))/3)
		}
		return sum
	}
}

// clinic has protected records and a holdout of one population.
type clinic struct {
	t        *testing.T
	random   *rand.Rand
	space    *loop.Space
	patients []func(x, y int) float64
	data     MemoryReferences
	buffer   *png.EncoderBuffer
}

// Get and Put reuse the PNG encoder's memory, which takes longer to allocate than a small image to encode.
func (c *clinic) Get() *png.EncoderBuffer  { return c.buffer }
func (c *clinic) Put(b *png.EncoderBuffer) { c.buffer = b }

func newClinic(t *testing.T) *clinic {
	c := &clinic{t: t, random: rand.New(rand.NewPCG(5, 5)), space: &world(t).Space, data: MemoryReferences{}}
	for range 400 {
		c.patients = append(c.patients, blobs(c.random))
		c.data["patients"] = append(c.data["patients"], c.sample(c.patients[len(c.patients)-1], 0))
		c.data["others"] = append(c.data["others"], c.sample(blobs(c.random), 0))
	}
	return c
}

// sample draws an image with noise.
func (c *clinic) sample(value func(x, y int) float64, noise float64) *Sample {
	img := image.NewGray(image.Rect(0, 0, 12, 12))
	for i := range img.Pix {
		img.Pix[i] = uint8(255 * min(1, max(0, 0.2+value(i%12, i/12)+noise*c.random.NormFloat64())))
	}

	var b bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.NoCompression, BufferPool: c}).Encode(&b, img); err != nil {
		c.t.Fatal(err)
	}
	s := picturesOf(b.Bytes())
	s.Space, s.Scenario = c.space, loop.Scenario{Codes: []loop.Code{day, 0}, Fractions: []uint32{0, 0}}
	return s
}

// pin sets a gate up as the server does. Only the dataset patients is protected.
func (c *clinic) pin(gate, parameters string) (*Stage, *loop.Gating, error) {
	stage := New(Options{References: c.data})
	c.t.Cleanup(stage.Close)
	setups, err := stage.Pin(c.t.Context(), c.space, []string{gate}, loop.GateSetups{gate: {Parameters: json.RawMessage(parameters)}},
		func(name string, _ int) (loop.Reference, error) {
			return loop.Reference{Dataset: name, Version: 1, Samples: uint64(len(c.data[name])), Protected: name == "patients"}, nil
		})
	return stage, &loop.Gating{Setups: setups, FalseRejections: 0.01}, err
}

func (c *clinic) load(gate, parameters string) (*Stage, *loop.Gating, Gate) {
	c.t.Helper()
	stage, gating, err := c.pin(gate, parameters)
	if err != nil {
		c.t.Fatal(err)
	}
	loaded, err := stage.Load(c.t.Context(), c.space, []string{gate}, gating)
	if err != nil {
		c.t.Fatal(err)
	}
	return stage, gating, loaded.Gates[0]
}

const bothDatasets = `{"protected":"patients","holdout":"others"`

func TestPrivacyRejectsCopiesAndRevealsNothingC31(t *testing.T) {
	long.Medium(t)
	c := newClinic(t)

	// Records that are also in the holdout must not raise the threshold.
	c.data["others"] = append(c.data["others"], c.data["patients"][:20]...)
	_, _, g := c.load("privacy", bothDatasets+"}")
	for i, patient := range c.patients[:30] {
		for name, s := range map[string]*Sample{
			"exact":   c.data["patients"][i],
			"noisy":   c.sample(patient, 0.02),
			"flipped": c.sample(func(x, y int) float64 { return patient(11-x, y) / 2 }, 0),
			"shifted": c.sample(func(x, y int) float64 { return patient(x, y-1) }, 0),
		} {
			if ok, reason, scores := judge(t, g, s); ok || reason != "the image is too similar to a protected record" || scores != nil {
				t.Errorf("%s copy of record %d: %v, %q, %v", name, i, ok, reason, scores)
			}
		}
	}

	rejected := 0
	for range 300 {
		ok, _, scores := judge(t, g, c.sample(blobs(c.random), 0))
		if scores != nil {
			t.Fatalf("scores %v", scores)
		} else if !ok {
			rejected++
		}
	}

	if rejected > 9 {
		t.Errorf("%d of 300 independent images were rejected", rejected)
	}
}

func TestPrivacyRefusesUnsafeSetupsC31(t *testing.T) {
	c := newClinic(t)
	c.data["few"] = c.data["others"][:120]
	for _, bad := range []struct{ gate, parameters, want string }{
		{"privacy", `{"protected":"others","holdout":"few"}`, "privacy.protected: others@1 was not imported as protected"},
		{"privacy", `{"protected":"patients","holdout":"patients"}`, "the holdout is the protected dataset"},
		{"privacy", `{"protected":"patients","holdout":"few","max_tpr":0.1}`, "400 protected and 120 holdout records cannot show a rate of at most 0.1"},
		{"privacy", bothDatasets + `,"max_tpr":5}`, "write 0.05 for 5%"},
		{"privacy", bothDatasets + `,"audit_samples":0}`, "less than 1"},
		{"alignment", `{"reference":"patients"}`, "patients@1 is protected"},
		{"alignment", `{"reference":"others","class":"ligth"}`, `alignment.class: space "s" has no factor "ligth"`},
	} {
		if _, _, err := c.pin(bad.gate, bad.parameters); err == nil || !strings.Contains(err.Error(), bad.want) {
			t.Errorf("%s: %v", bad.parameters, err)
		}
	}

	c.data["patients"] = append(c.data["patients"], picturesOf([]byte("broken")))
	stage, gating, _ := c.pin("privacy", bothDatasets+"}")
	if _, err := stage.Load(t.Context(), c.space, []string{"privacy"}, gating); err == nil || !strings.Contains(err.Error(), "1 records of patients@1 cannot be read") {
		t.Errorf("an unreadable record: %v", err)
	}
}

func TestAuditFindsWhatTheFilterPassesC31(t *testing.T) {
	long.Medium(t)
	c := newClinic(t)
	stage, gating, filter := c.load("privacy", bothDatasets+`,"max_tpr":0.15}`)
	audit := func(samples []*Sample) loop.Audit {
		a, err := stage.NewAudit(t.Context(), c.space, []string{"format", "privacy"}, gating)
		if err != nil {
			t.Fatal(err)
		}

		err = a.Add(t.Context(), func(yield func([]byte, error) bool) {
			for _, s := range samples {
				if b, _, err := sample.AppendSample(nil, "r1-t0-i0-a0", s.Members); !yield(b, err) {
					return
				}
			}
		})
		if err != nil || a.Limit() != math.MaxUint64 {
			t.Fatalf("%v; limit %d", err, a.Limit())
		}
		return a.Result()
	}

	var harmless, leaking []*Sample
	for i := range 200 {
		if s := c.sample(blobs(c.random), 0); passes(t, filter, s) {
			harmless = append(harmless, s)
		}
		// The generator adds noise to a record until the filter passes it.
		for noise := 0.04; len(leaking) == i; noise *= 1.1 {
			if s := c.sample(c.patients[i], noise); passes(t, filter, s) {
				leaking = append(leaking, s)
			}
		}
	}

	if a := audit(harmless); a.Exceeded() || a.Lower > 0.01 || a.Members != 400 || a.NonMembers != 400 || a.Samples != uint64(len(harmless)) {
		t.Errorf("independent samples: %+v", a)
	}
	a := audit(leaking)
	if slices.Reverse(leaking); !a.Exceeded() || a.Lower < 0.15 || audit(leaking) != a {
		t.Errorf("noisy copies of half of the records: %+v", a)
	}

	// Heavy noise takes a copy as far from its record as independent samples are from theirs.
	for i := range leaking {
		leaking[i] = c.sample(c.patients[i], 0.25)
	}

	if a := audit(leaking); a.Attack != "margin" || !a.Exceeded() {
		t.Errorf("copies with heavy noise: %+v", a)
	}
	if none, err := stage.NewAudit(t.Context(), c.space, []string{"format"}, nil); none != nil || err != nil {
		t.Errorf("without the gate: %v, %v", none, err)
	}
}

func passes(t *testing.T, g Gate, s *Sample) bool {
	ok, _, _ := judge(t, g, s)
	return ok
}

func TestAHoldoutThatIsTooSmallForAThresholdIsRejectedAtOnce(t *testing.T) {
	c := newClinic(t)
	for _, test := range []struct {
		parameters      string
		falseRejections float64
		want            string
	}{
		{bothDatasets + "}", 0, "others@1 has 400 samples, but a threshold needs 999"},
		{bothDatasets + "}", 0.01, "<nil>"},
		{bothDatasets + `,"thresholds":{"copy":0.5}}`, 0, "<nil>"},
	} {
		stage, gating, err := c.pin("privacy", test.parameters)
		gating.FalseRejections = test.falseRejections
		if err == nil {
			err = stage.CheckReferenceSizes(c.space, []string{"privacy"}, gating)
		}
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
