package focusing

import (
	"cmp"
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

const (
	tailLeaves = 96
	tailLimit  = 12
	// tailFloor is added to all odds, as a multiple of their mean. With the base, it leaves every scenario 44 % of its
	// density in the target, for the sake of the mean loss.
	tailFloor = 0.6
	// maxRarity limits the influence of a single row.
	maxRarity = 500
)

// Tail focuses on the scenarios with the highest losses, as long as those fall. bench/CURRICULA.md compares the
// alternatives.
func Tail(p *Problem) (*space.Focus, []string) {
	losses := p.column(func(r Row) float64 { return r.Value })
	if slices.Min(losses) == slices.Max(losses) {
		return nil, []string{
			"All losses are equal, so nothing is steered. The column loss keeps six decimals: scale smaller losses up.",
		}
	}

	// Without the root, samples cluster around single rows, and the mean loss rises.
	severities := lists.Map(p.rarities(), math.Sqrt)

	// Progress is relative. The offset keeps losses near 0 from dominating it.
	low := min(0, slices.Min(losses))
	offset := max((quantile(losses, 0.5)-low)/10, math.SmallestNonzeroFloat64)
	quality := p.column(func(r Row) float64 { return -math.Log(r.Value - low + offset) })
	fine := p.stalled(severities, quality, stallLeaves)

	// Small rounds have too few rows in each of those regions, so the best single split is tested too.
	thorough := *p
	thorough.candidates = maxCandidates
	coarse := thorough.stalled(severities, quality, 2)
	stalled := func(features []uint32) float64 { return max(fine(features), coarse(features)) }
	for i, row := range p.Rows {
		// Half of the votes suffice, because the edge of a noisy region has losses far above all others.
		severities[i] = math.Pow(severities[i], max(0, 1-2*stalled(row.Features)))
	}

	severity := p.fit(severities, tailLeaves)
	predicted := p.predictions(severity)
	threshold := average(predicted)

	// The lowest losses have a severity of 1, and get only the floor.
	meanOdds := max(threshold-1, 0.01)
	focus := p.focus(severity, tailLimit, func(x float64) float64 { return max(0, x-1)/meanOdds + tailFloor })

	return focus, p.describe(focus, lists.Tabulate(len(predicted), func(i int) string {
		switch {
		case stalled(space.Features(p.Space, p.Draws[i])) > 0.5:
			return cannotLearn
		case predicted[i] >= threshold:
			return learning
		default:
			return "has errors below its mean"
		}
	}))
}

// rarities returns n for a row if about one in n of the target's scenarios has so high a loss, under the row's model
// version. Only ranks count, so all versions have one scale, and so have absolute, squared and logarithmic errors.
func (p *Problem) rarities() []float64 {
	worstFirst := slices.Clone(p.Rows)
	slices.SortStableFunc(worstFirst, func(a, b Row) int { return cmp.Compare(b.Value, a.Value) })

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
