package decide

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

func TestSimulatingACampaignWithItsOwnPolicyChangesNothing(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := skewedSpace(4)
	p := newPolicy()
	p.MinimumRows = 200
	evidenceByRound := []*evidence.Evidence{
		nil,
		plantedEvidence(t, s, 3000, .05, sliceRates{"a=z b=y": .8, "c=z": .3}),
		plantedEvidence(t, s, 2900, .05, sliceRates{"a=z b=y": .5, "c=z": .3}),
		plantedEvidence(t, s, 2800, .05, sliceRates{"a=z b=y": .1, "c=z": .3}),
	}
	chain := &Chain{Space: s, Policy: p, Seed: 7}
	simulation := NewSimulation(s)

	var actual *space.Round
	for i, e := range evidenceByRound {
		actual = mustDecideWithSeed(t, s, p, actual, e, newBudget(i+1, 1500), chain.Seed)
		views := []*evidence.Evidence{nil}
		var outcomes *OffPolicy
		if e != nil {
			views = e.Views()
			outcomes = mustNewOffPolicy(t, s, e)
		}

		simulated := mustDecideViews(t, chain, views, i+1)
		checkSameRound(t, "simulated round", simulated[0], actual)
		chain.Last = simulated[:1]
		current := append([]*space.Round{actual}, simulated[1:]...)
		if err := simulation.Add(outcomes, nil, simulated, current); err != nil {
			t.Fatal(err)
		}
	}

	boosts := 0
	for _, r := range simulation.Rounds {
		boosts += len(r.Candidate.Slices)
		checkNoDifference(t, r)
	}
	checkAtLeast(t, "boosts in all rounds", float64(boosts), 1)
}

// checkNoDifference checks that a simulated round reports no difference between the two policies.
func checkNoDifference(t *testing.T, r SimulatedRound) {
	t.Helper()
	checkEqual(t, "profile of the candidate", jsonOf(t, r.Candidate), jsonOf(t, r.Current))
	checkAtMost(t, "divergence", r.KL, 1e-12)
	checkEqual(t, "samples beyond the current mixture", r.Beyond, 0)
	for _, y := range r.Yields {
		if y.Refused != nil || y.Above == nil {
			t.Fatalf("round %d has no difference of yields: %v", r.Number, y.Refused)
		}
		checkNear(t, "width of the interval of the difference", y.Above.Upper-y.Above.Lower, 0, 1e-9)
	}
}

// No model is trained between simulated rounds, so unchanged evidence is no lack of progress.
func TestSimulatedRoundsDampNoSlice(t *testing.T) {
	s := skewedSpace(4)
	p := newPolicy()
	p.MinimumRows = 200
	p.Damping.Samples = 1
	e := plantedEvidence(t, s, 3000, .05, sliceRates{"a=z b=y": .8})
	first := mustDecideWithSeed(t, s, p, nil, e, newBudget(1, 1500), 7)
	realSecond := mustDecideWithSeed(t, s, p, first, e, newBudget(2, 1500), 7)
	checkIncreasing(t, "damping factor in a real round, and 1", realSecond.Memory.Slices[0].Damping, 1)
	chain := &Chain{Space: s, Policy: p, Seed: 7, Last: []*space.Round{first}}

	for number := 2; number <= 5; number++ {
		simulated := mustDecideViews(t, chain, e.Views(), number)[0]

		for _, entry := range simulated.Memory.Slices {
			checkEqual(t, fmt.Sprint("damping factor in round ", number), entry.Damping, 1)
			checkEqual(t, fmt.Sprint("quarantined in round ", number), entry.Quarantined, false)
		}
	}
}

// The first view is the whole evidence. Each of the others lacks one fold.
func TestEachRowOfTheNewestVersionIsHeldOutOfExactlyOneView(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 3, 3)
		e := drawEvidence(t, s, 300)
		var newestRows, newestFailures int64
		for i := range e.Len() {
			if e.Age[i] == 0 {
				newestRows += e.Rows[i]
				newestFailures += e.Failures[i]
			}
		}

		views := e.Views()

		checkEqual(t, "views", len(views), evidence.MaxFolds+1)
		checkEqual(t, "first view", views[0], e)
		var heldOutRows, heldOutFailures int64
		for _, view := range views[1:] {
			if err := view.Validate(s); err != nil {
				t.Fatal(err)
			}
			heldOutRows += e.TotalRows() - view.TotalRows()
			heldOutFailures += lists.Sum(e.Failures) - lists.Sum(view.Failures)
		}
		checkEqual(t, "rows in all folds", heldOutRows, newestRows)
		checkEqual(t, "failures in all folds", heldOutFailures, newestFailures)
	})
}
