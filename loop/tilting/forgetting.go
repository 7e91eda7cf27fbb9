package tilting

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// This file implements Budget.Forget. The log odds are then an exponentially weighted sum of the steps, so a campaign
// follows a change equally fast at any age.

const (
	// rememberedSteps is the sum of the weights of all steps. Steps along scores shrink only until there are that many.
	rememberedSteps = 4
	// forgettingRate is the share of the earlier log odds that a step removes.
	forgettingRate = 1.0 / rememberedSteps
	// conclusiveScores is the number of scores from which the lack of a significant effect counts in full.
	conclusiveScores = 200
)

// shareToForget returns the share of the previous log odds that the round removes. The first case that applies decides:
//
//	some scores call for a step          forgettingRate
//	photographs steer the campaign       none: the samples match them, and fading would undo the match
//	the scores are missing or stale      forgettingRate
//	the scores show no effect            forgettingRate, or less if they are too few to show one
func (x *stepper) shareToForget(fits []fit) float64 {
	switch {
	case !x.Budget.Forget || x.Previous == nil:
		return 0
	case len(fits) > 0:
		return forgettingRate
	case x.Budget.TiltsByLikeness:
		return 0
	}

	fresh := lists.Filter(x.Signals.Scores, func(s evidence.Scores) bool { return s.Age == 0 })
	if len(fresh) == 0 {
		return forgettingRate
	}
	count := lists.SumOf(fresh, func(s evidence.Scores) int { return len(s.Values) })
	return forgettingRate * min(1, float64(count)/conclusiveScores)
}

// fadedTilt returns the previous tilt without its factors. It still names the scores of its last step.
func (x *stepper) fadedTilt() *space.Tilt {
	tilt := *x.Previous
	tilt.Factors = nil
	tilt.Floor = x.floorOfFactor()
	return &tilt
}

// noteFading notes each reason for which the tilt fades without a step along scores.
func (x *stepper) noteFading(reasons []string) {
	if len(reasons) == 0 {
		reasons = []string{"the recent model versions posted no sample scores"}
	}
	for _, reason := range reasons {
		x.note(roundnote.TiltFades, display.Percent(x.forgotten), reason)
	}
}

// forget removes the forgotten part of a factor's previous log odds from those after the step. Failing cells do not
// rise: once they are avoided, they have too few samples to show that they still fail.
func (x *stepper) forget(g *grid, before, after table) table {
	after = after.plus(-x.forgotten, before)
	for _, cell := range x.failingCells(g) {
		for stratum, row := range after {
			row[cell] = min(row[cell], before.row(stratum)[cell])
		}
	}
	return after
}

// failingCells returns the cells that lie in a failing region of this or an earlier step, and have no scored sample.
// Only a sample that succeeded has a score, so the floor's samples release a region once the generator is repaired.
func (x *stepper) failingCells(g *grid) []int {
	if !x.Budget.Forget {
		return nil
	}

	isFailing := make([]bool, g.cells())
	previous := g.within(x.Previous)
	penalty := x.penalties[g]
	if previous == nil && penalty == nil {
		return nil
	}
	for cell := range isFailing {
		failedEarlier := previous != nil && slices.Contains(previous.Failing, cell)
		failsNow := penalty != nil && penalty[0][cell] < 0
		isFailing[cell] = failedEarlier || failsNow
	}

	for _, scores := range x.Signals.AllScores() {
		for row := range scores.Values {
			if cell := g.cellOf(&scores.SampleValues, row); cell >= 0 {
				isFailing[cell] = false
			}
		}
	}
	return lists.Filter(lists.Indices(g.cells()), func(cell int) bool { return isFailing[cell] })
}
