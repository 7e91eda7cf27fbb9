package gate

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"math"
	"math/rand/v2"
	"testing"

	"hone/loop"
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
