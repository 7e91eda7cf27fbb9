package outcomemodel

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

		notes = append(notes, roundnote.LearningState.With(
			state, display.Percent(targetShare.value()), display.Percent(focusShare.value()), p.where(member)))
	}

	return notes
}

// region describes the members among the draws by up to two predicates, or returns nil.
func (p *Problem) region(member []float64) space.Slice {
	return p.narrow(p.narrow(nil, member), member)
}

// where returns a clause that names the members' region, or "".
func (p *Problem) where(member []float64) string {
	if slice := p.region(member); slice != nil {
		return ", above all at " + p.Space.Describe(slice)
	}
	return ""
}

// densities returns the factor by which a focus multiplies the density of each draw.
func (p *Problem) densities(focus *space.Focus) []float64 {
	kept := lists.Map(p.Draws, func(x space.Scenario) float64 { return float64(focus.Kept(p.Space, x)) })
	meanKept := average(kept)
	return lists.Map(kept, func(k float64) float64 { return k / meanKept })
}

// Where returns a clause that names the region that a focus favours most, or "".
func (p *Problem) Where(focus *space.Focus) string { return p.where(p.densities(focus)) }

// KeptByLevel returns the factor by which a focus multiplies the share of each level, or 1 for a level without draws.
func (p *Problem) KeptByLevel(focus *space.Focus, factor int) []float64 {
	means := make([]mean, len(p.Space.Factors[factor].Levels))
	for i, density := range p.densities(focus) {
		if code := p.Draws[i].Codes[factor]; code.IsLevel() {
			means[code].add(density, 1)
		}
	}
	return lists.Map(means, func(m mean) float64 {
		if m.n == 0 {
			return 1
		}
		return m.value()
	})
}

// Region is a slice that a focus favours.
type Region struct {
	Slice space.Slice
	// Excess is the share of the samples that the focus moves into the slice, outside earlier regions.
	Excess float64
}

// Favoured returns up to n distinct regions into which a focus moves most samples.
func (p *Problem) Favoured(focus *space.Focus, n int) (regions []Region) {
	excess := lists.Map(p.densities(focus), func(density float64) float64 { return max(0, density-1) })
	for range n {
		region := Region{Slice: p.region(excess)}
		if region.Slice == nil {
			break
		}

		for i, draw := range p.Draws {
			if region.Slice.Matches(draw.Codes) {
				region.Excess += excess[i] / float64(len(excess))
				excess[i] = 0
			}
		}
		regions = append(regions, region)
	}
	return regions
}

// narrow adds to a slice the predicate that has the greatest excess of members among the slice's draws, unless that
// excess is small. member has a weight for each draw, such as 0 or 1.
func (p *Problem) narrow(slice space.Slice, member []float64) space.Slice {
	inside := lists.Filter(lists.Indices(len(member)), func(i int) bool { return slice.Matches(p.Draws[i].Codes) })
	members := lists.SumOf(inside, func(i int) float64 { return member[i] })

	best := slice
	bestExcess := members / 10
	for f, excess := range space.PerLevel[float64](p.Space) {
		// A level's excess is its number of members, minus the number expected at the slice's rate.
		for _, i := range inside {
			if code := p.Draws[i].Codes[f]; code.IsLevel() && slice.Of(f) == nil && p.uses(f) {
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
