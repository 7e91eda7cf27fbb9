package outcomemodel

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/roundnote"
	"hone/loop/space"
)

const (
	// tailLeaves is the number of leaves per tree. tailLimit caps a scenario's odds, as a multiple of the mean odds.
	tailLeaves = 96
	tailLimit  = 12
	// tailFloor is added to all odds, as a multiple of their mean, for the sake of the mean loss. Together with the
	// round's unfocused part (the base), it leaves every scenario 44 % of its density in the target.
	tailFloor = 0.6
	// tailPower sharpens the odds in a campaign with Problem.Kronecker. Its even draws lower the mean loss, and the
	// power trades a part of that for the tail.
	tailPower = 1.25
	// maxRarity bounds a row's rarity (see rarities), and so the influence of a single row.
	maxRarity = 500
)

// Tail decides which scenarios to generate in order to lower the worst losses. It returns the focus, a sampling bias
// towards those scenarios, and sentences that explain it.
//
// Each row gets a severity from the rank of its loss, and a forest learns to predict the severity from the scenario.
// Regions in which the loss has stalled are left out, because more samples would not help there. bench/CURRICULA.md
// gives the reasons.
func Tail(p *Problem) (*space.Focus, []roundnote.Note) {
	losses := p.column(func(r Row) float64 { return r.Value })
	if slices.Min(losses) == slices.Max(losses) {
		return nil, []roundnote.Note{roundnote.EqualLosses.With()}
	}

	// A severity is the square root of a rarity: about 1 for the lowest loss, and about 9 for one in a hundred.
	// Without the square root, samples cluster around single rows, and the mean loss rises.
	severities := lists.Map(p.rarities(), math.Sqrt)

	// Find the stalled regions. Progress is measured on a log scale; the offset keeps losses near 0 from dominating it.
	low := min(0, slices.Min(losses))
	offset := max((quantile(losses, 0.5)-low)/10, math.SmallestNonzeroFloat64)
	quality := p.column(func(r Row) float64 { return -math.Log(r.Value - low + offset) })
	stalledFine := p.stalled(severities, quality, stallLeaves)

	// Small rounds have too few rows in each of those regions, so the best single split is tested too.
	thorough := *p
	thorough.candidates = maxCandidates
	stalledCoarse := thorough.stalled(severities, quality, 2)

	// stalled returns the share of a forest's trees that vote for a scenario's region being stalled.
	stalled := func(features []uint32) float64 { return max(stalledFine(features), stalledCoarse(features)) }

	// Lower the severity of stalled rows towards 1. The votes of half of the trees suffice for that, because even the
	// edge of a noisy region has losses far above all others.
	for i, row := range p.Rows {
		severities[i] = math.Pow(severities[i], max(0, 1-2*stalled(row.Features)))
	}

	severityForest := p.fit(severities, tailLeaves)
	predicted := p.predictions(severityForest)
	meanSeverity := average(predicted)

	// The odds are the severity's excess over 1, relative to its mean excess. The lowest losses have a severity of 1,
	// and get only the floor.
	excess := func(severity float64) float64 { return max(0, severity-1) }
	meanExcess := meanSeverity - 1
	if p.Kronecker {
		excess = func(severity float64) float64 { return math.Pow(max(0, severity-1), tailPower) }
		meanExcess = average(lists.Map(predicted, excess))
	}
	meanExcess = max(meanExcess, 0.01)
	focus := p.focus(severityForest, tailLimit, func(x float64) float64 { return excess(x)/meanExcess + tailFloor })

	// Classify the draws for the explanation.
	states := lists.Tabulate(len(predicted), func(i int) string {
		switch {
		case stalled(space.Features(p.Space, p.Draws[i])) > 0.5:
			return cannotLearn
		case predicted[i] >= meanSeverity:
			return learning
		default:
			return "has errors below its mean"
		}
	})
	return focus, p.describe(focus, states)
}

// rarities returns n for a row if about one in n of the target's scenarios has so high a loss, under the row's model
// version. Only ranks count, so the result is comparable between versions, and is the same for absolute, squared and
// logarithmic errors.
func (p *Problem) rarities() []float64 {
	worstFirst := slices.Clone(p.Rows)
	slices.SortStableFunc(worstFirst, func(a, b Row) int { return cmp.Compare(b.Value, a.Value) })

	// Accumulate each version's weight from the worst loss down. Among equal losses the last write wins, so ties count.
	type result struct{ age, loss float64 }
	weightOfAge := map[float64]float64{}
	weightAtOrAbove := map[result]float64{}
	for _, r := range worstFirst {
		weightOfAge[r.Age] += max(r.Weight, math.SmallestNonzeroFloat64)
		weightAtOrAbove[result{r.Age, r.Value}] = weightOfAge[r.Age]
	}

	return p.column(func(r Row) float64 {
		share := weightAtOrAbove[result{r.Age, r.Value}] / weightOfAge[r.Age]
		return 1 / (share + 1.0/maxRarity)
	})
}
