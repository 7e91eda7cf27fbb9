package gate

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"hone/loop"
	"hone/tests/long"
)

// meter is a calibrated gate whose two checks read their scores from the member "scores".
type meter struct {
	Unconfigured
	adjust func(*Plan)
}

func (meter) Name() string    { return "meter" }
func (meter) Version() string { return "1" }

func (meter) Parameters() []loop.GateParameter {
	return append(CalibrationParameters(), loop.GateParameter{Name: "reference", Type: loop.ParameterDataset})
}

func (m meter) Configure(*loop.Space, json.RawMessage) (Plan, error) {
	plan := Plan{Checks: []Check{{Name: "noise", Problem: "the image is noisy"}, {Name: "blur"}}}
	plan.Fit = func(context.Context, *Data) (Scorer, error) {
		return func(_ context.Context, s *Sample) (Scored, error) {
			b, ok := s.Member("scores")
			if !ok {
				return Scored{Reject: "there are no scores"}, nil
			}
			values := make([]float64, 2)
			_, err := binary.Decode(b, binary.BigEndian, values)
			return Scored{Values: values}, err
		}, nil
	}

	if m.adjust != nil {
		m.adjust(&plan)
	}
	return plan, nil
}

// Levels of the factor light of world.
const (
	low loop.Code = iota
	day
)

func metered(space *loop.Space, light loop.Code, noise, blur float64) *Sample {
	b, _ := binary.Append(nil, binary.BigEndian, []float64{noise, blur})
	return &Sample{Space: space, Scenario: loop.Scenario{Codes: []loop.Code{light, 0}, Fractions: []uint32{0, 0}}, Members: []loop.Member{{Ext: "scores", Bytes: b}}}
}

// meterGating configures meter with the parameters, and pins the reference to the dataset "real".
func meterGating(parameters string, budget float64) *loop.Gating {
	setup := loop.GateSetup{Parameters: json.RawMessage(parameters), References: map[string]loop.Reference{"reference": {Dataset: "real", Version: 1}}}
	return &loop.Gating{Setups: loop.GateSetups{"meter": setup}, FalseRejections: budget}
}

func loadMeter(t *testing.T, m meter, space *loop.Space, reference []*Sample, gating *loop.Gating) *Calibrated {
	t.Helper()
	stage := New(Options{Gates: []Gate{m}, References: MemoryReferences{"real": reference}})
	defer stage.Close()
	loaded, err := stage.Load(t.Context(), space, []string{"meter"}, gating)
	if err != nil {
		t.Fatal(err)
	}
	return loaded.Gates[0].(*Calibrated)
}

// C30: averaged over references, the checks together reject at most the budget of each stratum's valid samples. That
// includes a rare stratum whose valid scores are far higher, which a single threshold would reject.
func TestFalseRejectionsStayWithinBudgetC30(t *testing.T) {
	long.Medium(t)
	const budget, references, heldOut = 0.04, 100, 200
	space := &world(t).Space
	rate := func(by string) (rates [2]float64) {
		for seed := range uint64(references) {
			rng := rand.New(rand.NewPCG(seed, 30))
			valid := func(light loop.Code) *Sample {
				if light == low {
					return metered(space, low, 5+math.Exp(rng.NormFloat64()), 3*rng.ExpFloat64())
				}
				return metered(space, day, rng.NormFloat64(), rng.Float64())
			}

			var reference []*Sample
			for light, n := range []int{low: 49, day: 499} {
				for range n {
					reference = append(reference, valid(loop.Code(light)))
				}
			}

			g := loadMeter(t, meter{}, space, reference, meterGating(`{"by":`+by+`,"reference":"real"}`, budget))
			for light := range rates {
				for range heldOut {
					if ok, _, _, err := g.Judge(t.Context(), valid(loop.Code(light))); err != nil {
						t.Fatal(err)
					} else if !ok {
						rates[light] += 1.0 / (references * heldOut)
					}
				}
			}
		}

		return rates
	}

	// The expected rate is 1 - 0.98² = 0.0396, with a standard error of 0.003 in the rare stratum.
	for light, got := range rate(`["light"]`) {
		if math.Abs(got-budget) > 0.009 {
			t.Errorf("light level %d: %.4f of valid samples are rejected; the budget is %v", light, got, budget)
		}
	}
	if got := rate(`[]`)[low]; got < 5*budget {
		t.Errorf("without strata only %.4f of the hard stratum is rejected, so the test shows nothing", got)
	}
}

// ladder returns n samples of a light level whose noise scores are 1 to n, and whose blur scores are 0.
func ladder(space *loop.Space, light loop.Code, n int) (samples []*Sample) {
	for i := range n {
		samples = append(samples, metered(space, light, float64(i+1), 0))
	}
	return samples
}

// told formats a verdict.
func told(t *testing.T, g Gate, s *Sample) string {
	t.Helper()
	ok, reason, scores, err := g.Judge(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	if ok {
		reason = "accepted"
	}
	return fmt.Sprint(reason, " ", scores)
}

func TestConformalRank(t *testing.T) {
	for _, checks := range []int{1, 2, 3, 7, 11} {
		for _, inverse := range []int{2, 100, 1000, 1_000_000} {
			alpha, n := 1/float64(inverse)/float64(checks), inverse*checks-1
			if referencesNeeded(alpha) != n || conformalRank(n, alpha) != n || conformalRank(n-1, alpha) != n || conformalRank(2*n+1, alpha) != 2*n {
				t.Errorf("α = 1/%d: %d references are said to be needed, and the rank among %d is %d", n+1, referencesNeeded(alpha), n, conformalRank(n, alpha))
			}
		}
	}
}

// C30: with a budget of 0.1 for two checks, the threshold is the 38th of 39 scores, and 18 scores are too few.
func TestVerdictsOfCalibratedGateC30(t *testing.T) {
	space := &world(t).Space
	reference := append(ladder(space, day, 39), ladder(space, low, 18)...)
	const byLight = `{"by":["light"],"reference":"real"}`
	for name, c := range map[string]struct {
		parameters string
		adjust     func(*Plan)
		sample     *Sample
		want       string
	}{
		"at the threshold": {byLight, nil, metered(space, day, 38, 0), "accepted [{noise 38} {blur 0}]"},
		"above it": {byLight, nil, metered(space, day, 38.5, 0),
			"the image is noisy: noise is above 38, the threshold for light=day [{noise 38.5} {blur 0}]"},
		"too few references": {byLight, nil, metered(space, low, 99, 9), "accepted [{noise 99} {blur 9} {review 1}]"},
		"not applicable":     {byLight, nil, metered(space, day, math.NaN(), 0), "accepted [{blur 0}]"},
		"not scored":         {byLight, nil, &Sample{Space: space}, "there are no scores []"},
		"below the floor":    {byLight, func(p *Plan) { p.Checks[0].Floor = new(50.0) }, metered(space, day, 49, 0), "accepted [{noise 49} {blur 0}]"},
		"an explicit threshold leaves its budget to the other check": {`{"by":["light"],"reference":"real","thresholds":{"blur":5}}`, nil, metered(space, low, 19, 0),
			"the image is noisy: noise is above 18, the threshold for light=low [{noise 19} {blur 0}]"},
		"a default applies only without a reference": {byLight, func(p *Plan) { p.Checks[0].Default = new(2.0) }, metered(space, day, 3, 0), "accepted [{noise 3} {blur 0}]"},
		"a default": {`{}`, func(p *Plan) { p.Checks[0].Default = new(2.0) }, metered(space, day, 3, 0), "the image is noisy: noise is above 2 [{noise 3} {blur 0}]"},
		"review only": {`{"reference":"real","thresholds":{"blur":1}}`, func(p *Plan) { p.Checks[1].Flag = ScoreSuspectedLabel }, metered(space, day, 1, 2),
			"accepted [{noise 1} {blur 2} {suspected_label 1}]"},
		"private": {`{"reference":"real"}`, func(p *Plan) { p.Private = true }, metered(space, low, 99, 0), "the image is noisy []"},
	} {
		if got := told(t, loadMeter(t, meter{adjust: c.adjust}, space, reference, meterGating(c.parameters, 0.1)), c.sample); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// C30: no sample is used both for fitting and for calibration.
func TestFitAndCalibrationAreDisjointC30(t *testing.T) {
	space := &world(t).Space
	fitted := map[loop.Digest]bool{}
	g := loadMeter(t, meter{adjust: func(p *Plan) {
		p.FitShare = 0.5
		p.Fit = func(ctx context.Context, data *Data) (Scorer, error) {
			for s, err := range data.Samples(ctx, "reference") {
				if err != nil {
					return nil, err
				}
				fitted[s.Digest] = true
			}

			return func(_ context.Context, s *Sample) (Scored, error) {
				if fitted[s.Digest] {
					t.Error("a sample that the gate was fitted on is scored")
				}
				return Scored{Values: []float64{0, 0}}, nil
			}, nil
		}
	}}, space, ladder(space, day, 200), meterGating(`{"reference":"real"}`, 0.1))
	if scored := g.Thresholds("")[0].References; scored+len(fitted) != 200 || scored < 80 || scored > 120 {
		t.Errorf("%d samples fitted, %d scored", len(fitted), scored)
	}
}

// C30: reviewed samples calibrate a stratum, unless a threshold selected them or another setup scored them.
func TestReviewedSamplesCalibrateC30(t *testing.T) {
	space := &world(t).Space
	const parameters = `{"by":["light"],"reference":"real"}`
	label := "format@1,meter@1+" + meterGating(parameters, 0).Setups["meter"].ID()
	scores := []loop.Score{{Name: "meter.noise", Value: 50}, {Name: "meter.blur", Value: 0}}
	marked := append([]loop.Score{{Name: "meter.review", Value: 1}}, scores...)
	for name, c := range map[string]struct {
		reviewed loop.Reviewed
		counts   bool
	}{
		"marked for review":        {loop.Reviewed{Scores: marked, Gates: label}, true},
		"rejected by the gate":     {loop.Reviewed{Scores: scores, RejectedBy: "meter"}, false},
		"passed by a threshold":    {loop.Reviewed{Scores: scores, Gates: label}, false},
		"rejected by another gate": {loop.Reviewed{Scores: scores, RejectedBy: "blank"}, false},
		"scored by another setup":  {loop.Reviewed{Scores: marked, Gates: "format@1,meter@1+00000000"}, false},
	} {
		gating := meterGating(parameters, 0.1)
		c.reviewed.Levels = map[string]string{"light": "low"}
		gating.Reviewed = []loop.Reviewed{c.reviewed}
		g := loadMeter(t, meter{}, space, ladder(space, low, 18), gating)
		if got := g.Thresholds("light=low")[0]; got.Set != c.counts || got.Set && got.Value != 50 || g.Thresholds("light=day")[0].References != 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
