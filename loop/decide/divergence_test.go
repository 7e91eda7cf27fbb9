package decide

import (
	"math"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// The divergence is the exact one, whatever the seed, where constraints reject so many
// draws that points are no longer of low discrepancy: half of those of this curriculum
// are drawn again. By points alone it was off by up to 3 %, and I9's trust region with
// it.
func TestDivergenceUnderConstraintsIsExact(t *testing.T) {
	s := &space.Space{Name: "rejecting", Version: 1, Factors: []space.Factor{
		{Name: "f", Kind: space.Ordinal, Levels: []space.Level{{Name: "l0", Target: .5}, {Name: "l1"}, {Name: "l2"}, {Name: "l3", Target: .5}}},
		{Name: "g", Kind: space.Ordinal, Levels: []space.Level{{Name: "l0"}, {Name: "l1", Target: .5}, {Name: "l2"}, {Name: "l3", Target: .5}},
			When: &space.LevelSet{Factor: 0, Levels: []int{0, 3}}},
	}, Constraints: []space.Constraint{{When: []space.LevelSet{{Factor: 0, Levels: []int{1, 2}}}}}}
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}

	base := space.BaseMarginals(s, .01)
	even := space.ApplyTilt(s, base, space.RecoverTilt(s, base, space.BaseMarginals(s, 1)))
	slice := space.Slice{{Factor: 1, Level: 0}}

	parts := []mixturePart{{over: space.OverBase}, {over: space.OverBase, cell: evidence.Cell{Slice: slice}}, {over: space.OverCurriculum}}
	for name, to := range map[string]mixtureWeights{
		"a curriculum": {shares: []float64{.38, 0, .62}, curriculum: even},
		"a slice":      {shares: []float64{.7, .3, 0}},
		"both":         {shares: []float64{.5, .2, .3}, curriculum: even},
	} {
		for seed := range uint64(20) {
			r := &space.Round{Number: 1, Seed: seed, Base: base, Target: space.TargetMarginals(s)}
			d := decision{space: s, round: r, feasibility: space.NewFeasibility(s)}
			from := mixtureWeights{shares: []float64{1, 0, 0}}
			parts, to, from := parts, to, from
			if to.curriculum == nil {
				parts, to.shares, from.shares = parts[:2], to.shares[:2], from.shares[:2]
			}

			k, err := d.newDivergence(parts, from, to)
			if err != nil {
				t.Fatal(err)
			}

			previous, next := *r, *r
			previous.Components, next.Curriculum = []space.Component{{Share: space.Whole}}, to.curriculum
			thresholds := space.Quantise(to.shares)
			for i := range parts {
				if share := space.LevelMass(thresholds, i); share > 0 {
					next.Components = append(next.Components, space.Component{Number: i, Over: parts[i].over, Slice: parts[i].cell.Slice, Share: share})
				}
			}

			want := divergence(t, s, &next, &previous)
			if got, err := k.divergence(to); err != nil || math.Abs(got-want) > 1e-8 {
				t.Errorf("%s, seed %d: divergence %v (%v), by enumeration %v", name, seed, got, err, want)
			}
		}
	}
}

// The trust region is computed as if nothing were sticky: a block of points would
// stand for one.
func TestDivergenceOfStickySpaces(t *testing.T) {
	s := looptest.Shapes()
	e := sized(t, s, 6000, .04, map[string]float64{"background=metal light=low": .7})
	p := policy()
	p.Shares.TrustRegion = .02

	kl := map[int]float64{}
	for _, sticky := range []int{0, space.MaxSticky} {
		for f := range s.Factors {
			s.Factors[f].Sticky = sticky
		}

		first, err := Decide(s, p, nil, nil, space.Budget{Campaign: "c", Number: 1, Train: 1500}, 1)
		if err != nil {
			t.Fatal(err)
		}
		second, err := Decide(s, p, &first, e, space.Budget{Campaign: "c", Number: 2, Train: 1500}, 1)
		if err != nil || second.Step == 1 {
			t.Fatalf("step %v: %v", second.Step, err)
		}

		third, err := Decide(s, p, &second, e, space.Budget{Campaign: "c", Number: 3, Train: 1500}, 1)
		if err != nil {
			t.Fatal(err)
		}
		kl[sticky] = third.Step
	}

	if kl[0] != kl[space.MaxSticky] {
		t.Errorf("the third round's step is %v, and %v where all is sticky", kl[0], kl[space.MaxSticky])
	}
}
