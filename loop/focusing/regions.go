package focusing

import (
	"hone/internal/lists"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// This file explains a focus to the user. Each random draw from the target (deployment) distribution is given one of
// the states below. A sentence then reports each state's share, and the slice that describes its draws best.

// The states of the model on a scenario.
const (
	learning    = "is learning"
	done        = "is done"
	cannotLearn = "cannot learn yet"
)

// describe returns a note for each state that the model is in. states has one for each draw.
func (p *Problem) describe(focus *space.Focus, states []string) (notes []roundnote.Note) {
	for _, state := range lists.SortedKeys(lists.Set(states)) {
		// Measure the state's share of the draws, before and after the focus has filtered them.
		var targetShare, focusShare mean
		member := make([]float64, len(states))
		for i, draw := range p.Draws {
			if states[i] == state {
				member[i] = 1
			}
			targetShare.add(member[i], 1)
			focusShare.add(member[i], float64(focus.Kept(p.Space, draw)))
		}

		// Describe the members by up to two predicates.
		slice := p.narrow(nil, member)
		slice = p.narrow(slice, member)
		where := ""
		if slice != nil {
			where = ", above all at " + p.Space.Describe(slice)
		}

		notes = append(notes, roundnote.LearningState.With(
			state, display.Percent(targetShare.value()), display.Percent(focusShare.value()), where))
	}

	return notes
}

// narrow adds to a slice the predicate that has the greatest excess of members among the slice's draws, unless that
// excess is small. member is 0 or 1 for each draw.
func (p *Problem) narrow(slice space.Slice, member []float64) space.Slice {
	inside := lists.Filter(lists.Indices(len(member)), func(i int) bool { return slice.Matches(p.Draws[i].Codes) })
	members := lists.SumOf(inside, func(i int) float64 { return member[i] })

	best := slice
	bestExcess := members / 10
	for f, excess := range space.PerLevel[float64](p.Space) {
		// A level's excess is its number of members, minus the number expected at the slice's rate.
		for _, i := range inside {
			if code := p.Draws[i].Codes[f]; code.IsLevel() && slice.Of(f) == nil {
				excess[code] += member[i] - members/float64(len(inside))
			}
		}

		// Find the run of levels with the greatest sum, by Kadane's algorithm. Categorical levels have no order,
		// so their runs have length 1.
		var first int
		var sum float64
		for level := range excess {
			if sum <= 0 || p.Space.Factors[f].Kind == space.Categorical {
				first = level
				sum = 0
			}
			sum += excess[level]
			if sum > bestExcess {
				bestExcess = sum
				best = slice.With(space.Predicate{Factor: f, Level: first, Run: level - first})
			}
		}
	}
	return best
}
