package decide

import (
	"fmt"
	"testing"

	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// baseAndSliceParts returns the parts of a mixture: the base, and one for each slice.
func baseAndSliceParts(boosted ...space.Slice) []mixturePart {
	parts := []mixturePart{{over: space.OverBase}}
	for _, slice := range boosted {
		parts = append(parts, mixturePart{over: space.OverBase, cell: evidence.Cell{Slice: slice}})
	}
	return parts
}

func withCurriculumPart(parts []mixturePart) []mixturePart {
	return append(parts, mixturePart{over: space.OverCurriculum})
}

// overlappingParts returns four parts in looptest.Rig: the base, a slice, one inside it, and one that overlaps both.
func overlappingParts() []mixturePart {
	inside := levelSlice(1, 1).With(space.Predicate{Factor: 4, Level: 2})
	return baseAndSliceParts(levelSlice(1, 1), inside, levelSlice(3, 1))
}

func weightsOf(curriculum []space.Marginal, partShares ...float64) mixtureWeights {
	return mixtureWeights{shares: partShares, curriculum: curriculum}
}

// decisionWithBase returns a decision that has only what the computation of divergences needs.
func decisionWithBase(s *space.Space, base []space.Marginal, seed uint64) *decision {
	return &decision{
		space:       s,
		round:       &space.Round{Number: 1, Seed: seed, Base: base, Target: space.TargetMarginals(s)},
		feasibility: space.NewFeasibility(s),
	}
}

// divergenceFrom returns a function that computes KL(m || from) for mixtures m between from and to.
func divergenceFrom(
	t *testing.T, d *decision, parts []mixturePart, from, to mixtureWeights,
) func(m mixtureWeights) float64 {
	t.Helper()
	estimator, err := d.newDivergence(parts, from, to)
	if err != nil {
		t.Fatal(err)
	}
	return func(m mixtureWeights) float64 {
		kl, err := estimator.divergence(m)
		if err != nil {
			t.Fatal(err)
		}
		return kl
	}
}

// referenceDivergence computes KL(to || from) by enumerating all scenarios.
func referenceDivergence(t *testing.T, d *decision, parts []mixturePart, from, to mixtureWeights) float64 {
	t.Helper()
	roundOf := func(m mixtureWeights) *space.Round {
		r := *d.round
		r.Curriculum = m.curriculum
		thresholds := space.Quantise(m.shares)
		for i, part := range parts {
			if m.shares[i] > 0 {
				c := space.Component{Number: i, Over: part.over, Slice: part.cell.Slice}
				c.Share = space.LevelMass(thresholds, i)
				r.Components = append(r.Components, c)
			}
		}
		return &r
	}
	return enumeratedDivergence(t, d.space, roundOf(to), roundOf(from))
}

func TestTheDivergenceOfOverlappingPartsMatchesAnEnumeration(t *testing.T) {
	s := looptest.Rig()
	base := space.BaseMarginals(s, .2)
	light := space.ApplyTilt(s, base, [][]float64{{2, .5}, {.5, 1, 2}})
	dark := space.ApplyTilt(s, base, [][]float64{{.5, 2}, {2, 1, .5}, nil, {1, 3}})
	four := overlappingParts()
	five := withCurriculumPart(overlappingParts())

	for name, c := range map[string]struct {
		parts    []mixturePart
		from, to mixtureWeights
	}{
		"a new slice":        {four, weightsOf(nil, .6, .3, .1, 0), weightsOf(nil, .4, .1, .2, .3)},
		"a small step":       {four, weightsOf(nil, .6, .3, .1, 0), weightsOf(nil, .58, .3, .12, 0)},
		"a new curriculum":   {five, weightsOf(nil, .6, .3, .1, 0, 0), weightsOf(light, .3, .1, .1, .2, .3)},
		"another curriculum": {five, weightsOf(dark, .3, 0, .1, 0, .6), weightsOf(light, .3, 0, .1, 0, .6)},
		"a curriculum ends":  {five, weightsOf(dark, .3, .1, .1, .2, .3), weightsOf(nil, .6, .3, .1, 0, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			d := decisionWithBase(s, base, 3)
			want := referenceDivergence(t, d, c.parts, c.from, c.to)

			divergence := divergenceFrom(t, d, c.parts, c.from, c.to)

			checkNear(t, "divergence", divergence(c.to), want, .015*want)
			checkAtMost(t, "divergence of a mixture from itself", divergence(c.from), 1e-9)
		})
	}
}

// The constraint rejects half of the curriculum's draws, so the accepted points are no longer of low discrepancy. An
// estimate from points alone is off by up to 3%, and so would be the trust region (I9).
func TestTheDivergenceIsExactWhereConstraintsRejectManyDraws(t *testing.T) {
	s := &space.Space{Name: "rejecting", Version: 1, Factors: []space.Factor{
		looptest.Categorical("f", "l0", .5, "l1", 0., "l2", 0., "l3", .5),
		looptest.Categorical("g", "l0", 0., "l1", .5, "l2", 0., "l3", .5),
	}}
	s.Factors[0].Kind = space.Ordinal
	s.Factors[1].Kind = space.Ordinal
	s.Factors[1].When = new(levelSet(0, 0, 3))
	s.Constraints = []space.Constraint{forbid(levelSet(0, 1, 2))}
	mustBeValid(t, s)
	base := space.BaseMarginals(s, .01)
	uniform := space.ApplyTilt(s, base, space.RecoverTilt(s, base, space.BaseMarginals(s, 1)))
	two := baseAndSliceParts(levelSlice(1, 0))
	three := withCurriculumPart(baseAndSliceParts(levelSlice(1, 0)))

	for name, c := range map[string]struct {
		parts    []mixturePart
		from, to mixtureWeights
	}{
		"a curriculum": {three, weightsOf(nil, 1, 0, 0), weightsOf(uniform, .38, 0, .62)},
		"a slice":      {two, weightsOf(nil, 1, 0), weightsOf(nil, .7, .3)},
		"both":         {three, weightsOf(nil, 1, 0, 0), weightsOf(uniform, .5, .2, .3)},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(20) {
				d := decisionWithBase(s, base, seed)

				got := divergenceFrom(t, d, c.parts, c.from, c.to)(c.to)

				want := referenceDivergence(t, d, c.parts, c.from, c.to)
				checkNear(t, fmt.Sprint("divergence with seed ", seed), got, want, 1e-8)
			}
		})
	}
}

// If the estimate's points were sticky too, a whole block of them would count as one.
func TestTheDivergenceIgnoresStickiness(t *testing.T) {
	e := darkMetalFails(t, 6000)
	p := newPolicy()
	p.Shares.TrustRegion = .02
	thirdStep := func(sticky int) float64 {
		s := looptest.Shapes()
		for f := range s.Factors {
			s.Factors[f].Sticky = sticky
		}
		first := mustDecide(t, s, p, nil, nil, newBudget(1, 1500))
		second := mustDecide(t, s, p, first, e, newBudget(2, 1500))
		if second.Step == 1 {
			t.Fatal("the trust region does not limit the second round")
		}
		return mustDecide(t, s, p, second, e, newBudget(3, 1500)).Step
	}

	checkEqual(t, "step if all factors are sticky", thirdStep(space.MaxSticky), thirdStep(0))
}
