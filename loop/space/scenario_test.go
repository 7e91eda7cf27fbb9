package space_test

import (
	"encoding/json"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

// vectorRound is a round of some space, put together without Decide, so that
// the vectors pin the sampler alone.
func vectorRound(s *space.Space, floor float64, components ...space.Component) *space.Round {
	r := &space.Round{Campaign: "vectors", Number: 3, Seed: 0x5eed, SpaceVersion: s.Version, PolicyVersion: 1,
		Strategy: "hone", Base: space.BaseMarginals(s, floor), Target: space.TargetMarginals(s), Components: components}
	number := map[sample.Domain]int{}
	for i := range r.Components {
		c := &r.Components[i]
		c.Number, c.Quota = number[c.Domain], 1000
		number[c.Domain]++
		if c.Over == "" {
			c.Over = space.OverBase
		}
	}
	return r
}

// I4, golden: the scenarios of a round are integers, identical on any machine
// and for ever. Conditions two deep, rejected draws, numeric bins, boosted
// slices, quota_by and every domain are in here.
func TestScenarioVectors(t *testing.T) {
	type vector struct {
		Domain    sample.Domain `json:"domain"`
		Component int           `json:"component"`
		Index     uint64        `json:"index"`
		Codes     []space.Code  `json:"codes"`
		Fractions []uint32      `json:"fractions"`
	}
	type world struct {
		Space   *space.Space `json:"space"`
		Round   *space.Round `json:"round"`
		Vectors []vector     `json:"vectors"`
	}

	s, r := looptest.Shapes(), looptest.Rig()
	worlds := []world{
		{Space: s, Round: vectorRound(s, .2,
			space.Component{Share: space.Whole / 2},
			space.Component{Share: space.Whole / 4, Slice: looptest.Slice(t, s, "background", "metal", "light", "low")},
			space.Component{Share: space.Whole / 4, Slice: looptest.Slice(t, s, "background", "checker", "light", "glare", "contrast", "infrared")},
			space.Component{Domain: sample.Probe, Slice: looptest.Slice(t, s, "occluder_side", "bottom")},
			space.Component{Domain: sample.Evaluation, Over: space.OverTarget, Source: space.SourceTarget, Share: space.Whole},
			space.Component{Domain: sample.Evaluation, Over: space.OverTarget, Source: space.SourcePinned, Slice: looptest.Slice(t, s, "occlusion", "strong", "rotation", "r225"), Share: space.Whole},
		)},
		{Space: r, Round: vectorRound(r, .5,
			space.Component{Share: space.Whole / 2},
			space.Component{Share: space.Whole / 4, Slice: looptest.Slice(t, r, "stripe", "on")},
			space.Component{Share: space.Whole / 4, Slice: looptest.Slice(t, r, "distance", "far"), By: &space.Predicate{Factor: 1, Level: 1}},
		)},
		{Space: r, Round: vectorRound(r, 1, space.Component{Share: space.Whole})},
	}

	for w := range worlds {
		sampler, err := space.NewSampler(worlds[w].Space, worlds[w].Round)
		if err != nil {
			t.Fatal(err)
		}

		for _, c := range worlds[w].Round.Components {
			for _, index := range []uint64{0, 1, 2, 3, 4, 5, 6, 7, 63, 64, 999, 65_536, 1_000_000, sample.MaxQuota - 1} {
				x, err := sampler.Scenario(c.Domain, c.Number, index)
				if err != nil {
					t.Fatal(err)
				}
				worlds[w].Vectors = append(worlds[w].Vectors, vector{c.Domain, c.Number, index, x.Codes, x.Fractions})
			}
		}
	}
	looptest.Golden(t, "scenarios.json", worlds)
}

// The value of a numeric factor lies in its bin, and derives from the fraction.
func TestValue(t *testing.T) {
	s := looptest.Rig()
	for _, test := range []struct {
		level    space.Code
		fraction uint32
		want     float64
		ok       bool
	}{
		{0, 0, .2, true}, {1, 0, 1, true}, {1, 1 << 31, 2.5, true}, {2, 1 << 30, 9.25, true},
		{space.Absent, 0, 0, false}, {space.Unknown, 0, 0, false},
	} {
		x := space.Scenario{Codes: []space.Code{test.level, 0, space.Absent, space.Absent, 0, 0}, Fractions: []uint32{test.fraction, 0, 0, 0, 0, 0}}
		if got, ok := s.Value(0, x); got != test.want || ok != test.ok {
			t.Errorf("level %d, fraction %d: %v %v, want %v %v", test.level, test.fraction, got, ok, test.want, test.ok)
		}
	}

	if v, ok := s.Value(0, space.Scenario{Codes: []space.Code{2}, Fractions: []uint32{1<<32 - 1}}); !ok || v >= 25 {
		t.Errorf("the last fraction gives %v, which is not below the upper edge", v)
	}
	if _, ok := s.Value(1, space.Scenario{Codes: []space.Code{0, 0}, Fractions: []uint32{0, 0}}); ok {
		t.Error("a categorical factor has a value")
	}
}

func TestText(t *testing.T) {
	s := looptest.Rig()
	for code, want := range map[space.Code]string{0: "near", 2: "far", space.Absent: "absent", space.Unknown: "unknown", 7: "unknown"} {
		if got := s.Text(0, code); got != want {
			t.Errorf("Text(%d) = %q, want %q", code, got, want)
		}
	}
}

// A round survives JSON: that is how it travels to workers and comes back from
// the lake.
func TestRoundSurvivesJSON(t *testing.T) {
	s := looptest.Rig()
	r := vectorRound(s, .5, space.Component{Share: space.Whole}, space.Component{Domain: sample.Evaluation, By: &space.Predicate{Factor: 1, Level: 1}, Share: space.Whole, Source: space.SourceTarget})
	r.Evidence[3] = 7
	var back space.Round
	if err := json.Unmarshal(r.Canonical(), &back); err != nil {
		t.Fatal(err)
	}
	if string(back.Canonical()) != string(r.Canonical()) || back.Digest() != r.Digest() {
		t.Errorf("%s\nbecame\n%s", r.Canonical(), back.Canonical())
	}
}
