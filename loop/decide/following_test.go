package decide

import (
	"encoding/json"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

func observedBudget(counts ...[]float64) space.Budget {
	b := newBudget(1, 1000)
	b.Observed = &space.RecentObservations{Counts: counts}
	return b
}

// decideObserved returns a first round, and the shares of its target.
func decideObserved(t *testing.T, s *space.Space, b space.Budget) (*space.Round, [][]float64) {
	t.Helper()
	mustBeValid(t, s)
	r, err := Decide(s, newPolicy(), nil, nil, b, 1)
	if err != nil {
		t.Fatal(err)
	}
	target, err := space.LevelShares(s, r.Target)
	if err != nil {
		t.Fatal(err)
	}
	return &r, target
}

func TestAFollowedTargetHasTheObservedCountsPlusTwentyDeclared(t *testing.T) {
	s := looptest.UniformSpace("a", 2, "b", 2)

	r, target := decideObserved(t, s, observedBudget([]float64{80, 0}, nil))

	checkNear(t, "the observed factor", target[0][0], .9, 1e-6)
	checkNear(t, "the unobserved factor", target[1][0], .5, 1e-6)
	floor := newPolicy().Floor
	checkNear(t, "the base", space.LevelShare(r.Base[0], 1), (1-floor)*.1+floor/2, 1e-6)
}

func TestAFollowedTargetFitsCoupledFactors(t *testing.T) {
	dependOn := func(f *space.Factor, parent int) {
		f.Given = &space.Given{Factor: parent, Of: []int{0, 1}, Rows: [][]float64{{.9, .1}, {.1, .9}}}
		f.Levels[0].Target = 0
		f.Levels[1].Target = 0
	}
	for name, couple := range map[string]func(s *space.Space){
		"dependent":   func(s *space.Space) { dependOn(&s.Factors[1], 0) },
		"conditional": func(s *space.Space) { s.Factors[1].When = new(levelSet(0, 1)) },
		"constrained": func(s *space.Space) { s.Constraints = append(s.Constraints, forbid(levelSet(0, 1), levelSet(1, 0))) },
		"hidden classes": func(s *space.Space) {
			s.Classes = []float64{.5, .5}
			dependOn(&s.Factors[0], space.Hidden)
			dependOn(&s.Factors[1], space.Hidden)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := looptest.UniformSpace("a", 2, "b", 2)
			couple(s)

			_, target := decideObserved(t, s, observedBudget([]float64{8e4, 2e4}, []float64{6e4, 4e4}))

			checkNear(t, "a", target[0][0], .8, .001)
			checkNear(t, "b", target[1][0], .6, .001)
		})
	}
}

func TestAFollowedTargetCompromisesIfObservationsContradictAConstraint(t *testing.T) {
	s := looptest.UniformSpace("a", 2, "b", 2)
	s.Constraints = []space.Constraint{implies(levelSet(0, 0), levelSet(1, 0))}

	_, target := decideObserved(t, s, observedBudget([]float64{9e4, 1e4}, []float64{7e4, 3e4}))

	checkBetween(t, "a", target[0][0], .65, .9)
}

func TestAFollowedTargetKeepsZeroSharesPinsHoldsAndProtections(t *testing.T) {
	s := looptest.UniformSpace("zero", 2, "pinned", 2, "held", 2, "protected", 2)
	s.Factors[0].Levels[0].Target = 0
	s.Factors[0].Levels[1].Target = 1
	s.Factors[1].Pin = new(1)
	s.Protected = []space.Protected{{Slice: levelSlice(3, 1), Share: .4}}
	onlyFirst := []float64{1e6, 0}
	b := observedBudget(onlyFirst, onlyFirst, onlyFirst, onlyFirst)
	b.Hold = levelSlice(2, 1)

	r, target := decideObserved(t, s, b)

	checkNear(t, "fixed levels", drawnShare(t, s, r, "zero", "1", "pinned", "1", "held", "1"), 1, 1e-9)
	checkBetween(t, "protected samples", drawnShare(t, s, r, "protected", "1"), .4, .5)
	checkNear(t, "target of the held factor", target[2][0], 1, .001)
	checkContains(t, strings.Join(r.Notes, " "), "Deployment shows zero=0, which the space excludes")
}

func TestNoTargetIsFollowedWithoutARequiredApproval(t *testing.T) {
	s := looptest.UniformSpace("a", 2)
	s.Approve = space.ApproveRequired
	b := observedBudget([]float64{80, 0})

	r, target := decideObserved(t, s, b)

	checkEqual(t, "target", target[0][0], .5)
	checkEqual(t, "followed observations", FollowedObservations(r, &b), nil)
	checkContains(t, strings.Join(r.Notes, " "), "hone space retarget s --approve")
}

func TestACanaryHasTheSameFollowedTarget(t *testing.T) {
	s := looptest.UniformSpace("a", 2)
	canary := newPolicy()
	canary.Floor = 0
	arms := Arms{Stable: newPolicy(), Canary: canary, Share: 200_000}

	r, err := arms.Decide(s, nil, nil, observedBudget([]float64{80, 0}), 1)
	if err != nil {
		t.Fatal(err)
	}

	checkNear(t, "the canary's base", space.LevelShare(r.Arm(true).Base[0], 0), .9, 1e-6)
}

func TestAnyFollowedTargetGivesARoundOfTheDeclaredSpace(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 4)
		p := drawPolicy(t)
		e := drawEvidence(t, s, 200)
		b := observedBudget(lists.Map(s.Factors, func(f space.Factor) []float64 {
			counts := rapid.SampledFrom([]float64{0, 1, 100, 1e12})
			return rapid.SliceOfN(counts, len(f.Levels), len(f.Levels)).Draw(t, "counts")
		})...)
		declared := b
		declared.Observed = nil
		if _, err := Decide(s, p, nil, e, declared, propertySeed); err != nil {
			return
		}
		before, _ := json.Marshal(s)

		r, err := Decide(s, p, nil, e, b, propertySeed)
		if err != nil {
			t.Fatal(err)
		}

		checkFinite(t, &r)
		newSampler(t, s, &r)
		after, _ := json.Marshal(s)
		checkEqual(t, "the declared space", string(after), string(before))
	})
}

func TestAFollowedTargetThatCannotBeDrawnGivesWayToTheDeclaredOne(t *testing.T) {
	s := looptest.UniformSpace("a", 2, "b", 2)
	s.Constraints = []space.Constraint{implies(levelSet(0, 0), levelSet(1, 0))}
	b := observedBudget(nil, []float64{0, 1e9})
	b.Hold = levelSlice(0, 0)

	r, target := decideObserved(t, s, b)

	checkNear(t, "target", target[1][0], 2./3, 1e-6)
	checkContains(t, strings.Join(r.Notes, " "), "The round keeps the declared target")
}
