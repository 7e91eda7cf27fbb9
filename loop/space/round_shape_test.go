package space_test

import (
	"math"
	"slices"
	"testing"

	"hone/loop/sample"
	"hone/loop/space"
)

// shapedRound has a class, and a size from 0 to 6 in two bins of three parts each. Class a favours the low end of the
// first bin, and class b its high end. The second bin is uniform.
func shapedRound() (*space.Space, *space.Round) {
	classes := []space.Level{{Name: "a", Target: .5}, {Name: "b", Target: .5}}
	bins := []space.Level{{Name: "small", Target: .5, High: 3}, {Name: "large", Target: .5, Low: 3, High: 6}}
	s := &space.Space{Name: "s", Factors: []space.Factor{
		{Name: "class", Kind: space.Categorical, Levels: classes},
		{Name: "size", Kind: space.Numeric, Levels: bins},
	}}

	size := space.TiltedFactor{
		Factor: 1,
		Odds:   [][]float64{{1, 1}, {1, 1}},
		Shape:  [][]float64{{6, 3, 1, 50, 50, 50}, {1, 3, 6, 2, 2, 2}},
	}
	return s, &space.Round{
		Number:     1,
		Base:       space.TargetMarginals(s),
		Target:     space.TargetMarginals(s),
		Tilt:       &space.Tilt{By: new(0), Factors: []space.TiltedFactor{size}},
		Components: []space.Component{{Over: space.OverBase, Share: space.Whole, Domain: sample.Train}},
	}
}

const shapeDraws = 8192

func drawShaped(t *testing.T, s *space.Space, r *space.Round, c *space.Component) (*space.Sampler, []space.Scenario) {
	t.Helper()
	sampler, err := space.NewSampler(s, r)
	if err != nil {
		t.Fatal(err)
	}

	scenarios := make([]space.Scenario, shapeDraws)
	for i := range scenarios {
		scenarios[i], err = sampler.Scenario(c.Domain, c.Number, uint64(i))
		if err != nil {
			t.Fatal(err)
		}
	}
	return sampler, scenarios
}

func wantSizeShares(t *testing.T, got, want []float64) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < .015 }) {
		t.Errorf("shares %.3f, want %.3f", got, want)
	}
}

func TestShapeDistributesValuesInsideBins(t *testing.T) {
	const sixth = 1. / 6
	low := []float64{.3, .15, .05, sixth, sixth, sixth}
	high := []float64{.05, .15, .3, sixth, sixth, sixth}
	uniform := slices.Repeat([]float64{sixth}, 6)
	classB := space.Slice{{Factor: 0, Level: 1}}
	small := space.Slice{{Factor: 1, Level: 0}}

	for name, c := range map[string]struct {
		component space.Component
		want      []float64
	}{
		"a stratum":         {space.Component{Over: space.OverBase, Slice: classB}, high},
		"a boosted bin":     {space.Component{Over: space.OverBase, Slice: small}, []float64{.35, .3, .35, 0, 0, 0}},
		"a replay":          {space.Component{Over: space.OverBase, Cover: []space.Slice{classB}, Replay: true}, high},
		"the canary's tilt": {space.Component{Over: space.OverBase, Canary: true}, low},
		"coverage":          {space.Component{Over: space.OverBase, Cover: []space.Slice{classB}}, uniform},
		"the target":        {space.Component{Over: space.OverTarget, Domain: sample.Evaluation}, uniform},
	} {
		t.Run(name, func(t *testing.T) {
			s, r := shapedRound()
			size := r.Tilt.Factors[0]
			unstratified := space.TiltedFactor{Factor: 1, Odds: size.Odds[:1], Shape: size.Shape[:1]}
			r.Canary = &space.CanaryArm{Tilt: &space.Tilt{Factors: []space.TiltedFactor{unstratified}}}
			r.Components[0] = c.component

			_, scenarios := drawShaped(t, s, r, &c.component)
			shares := make([]float64, 6)
			for _, x := range scenarios {
				value, _ := s.Value(1, x)
				shares[int(value)] += 1. / shapeDraws
			}
			wantSizeShares(t, shares, c.want)
		})
	}
}

func TestShapeIsUndoneByImportanceWeights(t *testing.T) {
	s, r := shapedRound()
	classB := []space.Slice{{{Factor: 0, Level: 1}}}
	r.Components = []space.Component{
		{Number: 0, Over: space.OverBase, Share: space.Whole / 2},
		{Number: 1, Over: space.OverBase, Share: space.Whole / 4, Cover: classB, Replay: true},
		{Number: 2, Over: space.OverTarget, Share: space.Whole / 4},
	}

	shares := make([]float64, 12) // by class and part
	var meanSquare, effective float64
	for _, c := range r.Components {
		sampler, scenarios := drawShaped(t, s, r, &c)
		effective, _ = sampler.Effective()
		mass := float64(c.Share) / space.Whole / shapeDraws
		for _, x := range scenarios {
			value, _ := s.Value(1, x)
			weight := sampler.ScenarioWeight(sample.Train, c.Number, x)
			shares[6*int(x.Codes[0])+int(value)] += mass * weight
			meanSquare += mass * weight * weight
		}
	}

	wantSizeShares(t, shares, slices.Repeat([]float64{1. / 12}, 12))
	if math.Abs(effective-1/meanSquare) > .02 {
		t.Errorf("Effective is %v, but the weights give %v", effective, 1/meanSquare)
	}
}

func TestShapeKeepsStickyAndAbsentValues(t *testing.T) {
	s, r := shapedRound()
	s.Factors[1].Sticky = shapeDraws
	s.Factors[1].When = &space.LevelSet{Factor: 0, Levels: []int{0}}

	sampler, scenarios := drawShaped(t, s, r, &r.Components[0])
	values := map[float64]bool{}
	for _, x := range scenarios {
		if value, present := s.Value(1, x); present {
			values[value] = true
		} else if weight := sampler.ScenarioWeight(sample.Train, 0, x); weight != 1 {
			t.Fatalf("a sample without the factor has the weight %v", weight)
		}
	}
	if len(values) != 1 {
		t.Errorf("one block has %d values", len(values))
	}
}

// Stored samples are expanded again from their names, so these positions must never change.
func TestShapeDrawsArePinned(t *testing.T) {
	s, r := shapedRound()
	_, scenarios := drawShaped(t, s, r, &r.Components[0])

	var digest uint64
	for _, x := range scenarios {
		digest = sample.Mix64(digest + uint64(x.Fractions[1]))
	}
	if digest != 0xe083b88831cc7259 {
		t.Errorf("the positions hash to %#x", digest)
	}
}

func TestShapeMustFitItsFactor(t *testing.T) {
	for name, change := range map[string]func(*space.TiltedFactor){
		"a categorical factor": func(f *space.TiltedFactor) { f.Factor = 0 },
		"a missing row":        func(f *space.TiltedFactor) { f.Shape = f.Shape[:1] },
		"an empty row":         func(f *space.TiltedFactor) { f.Shape[1] = nil },
		"unequal parts":        func(f *space.TiltedFactor) { f.Shape[1] = f.Shape[1][:5] },
		"a weight of 0":        func(f *space.TiltedFactor) { f.Shape[1][2] = 0 },
		"NaN":                  func(f *space.TiltedFactor) { f.Shape[1][2] = math.NaN() },
	} {
		s, r := shapedRound()
		change(&r.Tilt.Factors[0])
		if _, err := space.NewSampler(s, r); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
