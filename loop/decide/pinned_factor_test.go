package decide

import (
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// All that is made has the pinned level, whatever floor, strategy, constraint or
// condition says; and the weights know it.
func TestPinHolds(t *testing.T) {
	for name, s := range map[string]*space.Space{
		"categorical": looptest.PinnedSpace(looptest.Rig(), "glove", "yes"),
		"parent":      looptest.PinnedSpace(looptest.Rig(), "glove", "no"), // so there is no colour, and no stripe
		"conditional": looptest.PinnedSpace(looptest.Rig(), "glove_colour", "red"),
		"numeric":     looptest.PinnedSpace(looptest.Rig(), "distance", "far"),
		"of no share": func() *space.Space {
			s := looptest.Rig()
			s.Factors[3].Levels[0].Target, s.Factors[3].Levels[1].Target = 1, 0
			return looptest.PinnedSpace(s, "stripe", "on")
		}(),
		"two at once":     looptest.PinnedSpace(looptest.PinnedSpace(looptest.Rig(), "glove", "yes"), "tilt", "level"),
		"many of a level": looptest.PinnedSpace(looptest.Rig(), "tool", "tA"),
	} {
		if err := s.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}

		for _, strategy := range []string{StrategyHone, StrategyUniform} {
			p := policy()
			p.Strategy = strategy
			r, err := Decide(s, p, nil, nil, space.Budget{Campaign: "c", Number: 1, Train: 300, Evaluation: space.EvaluationPlan{Target: 300, Mixture: 300}}, 1)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}

			sampler, err := space.NewSampler(s, &r)
			if err != nil {
				t.Fatal(err)
			}

			for _, c := range r.Components {
				for index := range c.Quota {
					x, err := sampler.Scenario(c.Domain, c.Number, index)
					if err != nil {
						t.Fatal(err)
					}
					for _, pin := range space.PinnedLevels(s) {
						if code := x.Codes[pin.Factor]; code.IsLevel() && int(code) != pin.Level {
							t.Fatalf("%s, %s: drew %s", name, strategy, s.Text(pin.Factor, code))
						}
					}
				}
			}
		}

		combinations := 0
		for _, x := range looptest.Enumerate(s, space.BaseMarginals(s, 1)) {
			if x.P > 0 {
				combinations++
			}
		}
		if got := s.Size(); got != float64(combinations) {
			t.Errorf("%s: size %v, want %d", name, got, combinations)
		}
	}
}

// Failures at another level of a pinned factor concern samples that cannot be generated, so they cause no boost.
// Failures at the pinned level do, and the boost does not mention the pin.
func TestPinnedEvidence(t *testing.T) {
	worse := map[string]float64{"background=metal light=low": .7, "occlusion=strong rotation=r225 light=day": .9}
	e := sized(t, looptest.Shapes(), 12_000, .04, worse)
	s := looptest.PinnedSpace(looptest.Shapes(), "light", "day")
	b := space.Budget{Campaign: "c", Number: 1, Train: 1500}
	r, err := Decide(s, policy(), nil, e, b, 1)
	if err != nil {
		t.Fatal(err)
	}

	found := false
	for _, c := range r.Components {
		found = found || c.Slice.Equal(looptest.Slice(t, s, "rotation", "r225", "occlusion", "strong"))
		if c.Slice.Level(s.Factor("light")) >= 0 || c.Slice.Level(s.Factor("background")) >= 0 {
			t.Errorf("boosts %s", s.Describe(c.Slice))
		}
	}

	if !found {
		t.Errorf("what fails at the pinned level is not boosted: %s", r.Canonical())
	}
	if r.EvidenceRows != e.TotalRows() || r.Evidence != e.Digest() {
		t.Error("the round does not name all of its evidence")
	}

	// It is the decision on the rows at the pinned level and no others.
	var kept evidence.Evidence
	for i := range e.Len() {
		if e.Codes[s.Factor("light")][i] == 3 {
			kept.Append(evidence.LineAt(e, i))
		}
	}

	alone, err := Decide(s, policy(), nil, &kept, b, 1)
	if err != nil {
		t.Fatal(err)
	}
	alone.Evidence, alone.EvidenceRows = r.Evidence, r.EvidenceRows
	if string(alone.Canonical()) != string(r.Canonical()) {
		t.Errorf("got  %s\nwant %s", r.Canonical(), alone.Canonical())
	}
}

// An earlier boost at another level goes when the factor is pinned; a quota by
// the pinned factor is the whole quota.
func TestPinAfterABoost(t *testing.T) {
	s := looptest.Shapes()
	e := sized(t, s, 6000, .04, map[string]float64{"background=metal light=low": .7})
	first, err := Decide(s, policy(), nil, e, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
	if err != nil || boostOf(&first, looptest.Slice(t, s, "background", "metal", "light", "low")) == nil {
		t.Fatalf("no boost to begin with (%v)", err)
	}

	s = looptest.PinnedSpace(looptest.Shapes(), "light", "glare")
	r, err := Decide(s, policy(), &first, e, space.Budget{Campaign: "c", Number: 2, Train: 1500, QuotaBy: "light"}, 1)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range r.Components {
		if c.Slice.Level(3) >= 0 || c.By == nil || c.By.Level != 4 {
			t.Errorf("component %+v", c)
		}
	}
	if r.Quota(sample.Train) != 1500 {
		t.Errorf("%d samples", r.Quota(sample.Train))
	}
}
