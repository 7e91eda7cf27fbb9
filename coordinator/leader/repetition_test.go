package leader

import (
	"maps"
	"testing"

	"hone/api/spec"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

func TestARepetitionKeepsABoostThatHasEnded(t *testing.T) {
	s, err := spec.ParseSpace([]byte("{name: s, factors: [{name: light, levels: [day, night]}]}"))
	if err != nil {
		t.Fatal(err)
	}
	round := func(components ...space.Component) *loop.Round {
		return &loop.Round{Base: space.TargetMarginals(&s), Target: space.TargetMarginals(&s), Components: components}
	}
	night := loop.Slice{{Factor: 0, Level: 1}}
	rounds := Repetition{
		round(space.Component{Over: space.OverBase, Share: space.Whole / 2, Quota: 50},
			space.Component{Over: space.OverBase, Share: space.Whole / 2, Quota: 50, Slice: night}),
		round(space.Component{Over: space.OverBase, Share: space.Whole, Quota: 400},
			space.Component{Over: space.OverTarget, Share: space.Whole, Quota: 70, Domain: sample.Evaluation}),
	}

	r, err := rounds.Decide(&s, &decide.Policy{}, space.Budget{Campaign: "more", Number: 1, Train: 1_000_001}, &loop.Campaign{})

	quotas := map[string]uint64{}
	for _, c := range r.Components {
		quotas[s.Describe(c.Slice)] = c.Quota
	}
	want := map[string]uint64{s.Describe(nil): 900_001, "light=night": 100_000}
	if err != nil || !maps.Equal(quotas, want) {
		t.Errorf("got %v, %v; want %v", quotas, err, want)
	}
}

func TestOnlyARepetitionThatAdaptsDrawsEmptiedLevelsAgain(t *testing.T) {
	learned := &space.Tilt{Steps: 7, Factors: []space.TiltedFactor{{Odds: [][]float64{{2, 0.0001}}}}}

	adapting := restartedTilt(learned, true /* adapts */)
	kept := restartedTilt(learned, false /* adapts */)

	if adapting.Factors[0].Odds[0][1] != 0.2 || kept.Factors[0].Odds[0][1] != 0.0001 {
		t.Errorf("got %+v and %+v", adapting, kept)
	}
}
