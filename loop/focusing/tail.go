package focusing

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

const (
	tailLeaves = 96
	tailLimit  = 12
	// maxRelativeLoss limits the influence of an outlier, as a multiple of its model version's mean loss.
	maxRelativeLoss = 30
)

// Tail focuses on the scenarios with the highest losses, as long as those fall.
func Tail(p *Problem) (*space.Focus, []string) {
	losses := p.column(func(r Row) float64 { return r.Value })
	if slices.Min(losses) == slices.Max(losses) {
		return nil, []string{"All losses are equal, so nothing is steered. The column loss keeps six decimals: scale smaller losses up."}
	}

	// Put the losses of all model versions on one scale, from 0.
	low := min(0, slices.Min(losses))
	var means [math.MaxUint8 + 1]mean
	for _, r := range p.Rows {
		means[int(r.Age)].add(r.Value-low, r.Weight)
	}
	relative := p.column(func(r Row) float64 {
		return min(maxRelativeLoss, (r.Value-low)/max(means[int(r.Age)].value(), math.SmallestNonzeroFloat64))
	})

	// Progress is relative. The offset keeps losses near 0 from dominating it.
	offset := max((quantile(losses, 0.5)-low)/10, math.SmallestNonzeroFloat64)
	stalled := p.stalled(relative, p.column(func(r Row) float64 { return -math.Log(r.Value - low + offset) }))
	ordinary := max(quantile(relative, 0.25), 1e-3)
	for i, row := range p.Rows {
		// Even a few votes count, because the edge of a noisy region has losses far above all others.
		if votes := stalled(row.Features); votes > 0 {
			relative[i] = min(relative[i], ordinary/votes)
		}
	}
	size := p.fit(relative, tailLeaves)
	focus := p.focus(size, tailLimit, func(x float64) float64 { return x * math.Sqrt(x) })

	predicted := p.predictions(size)
	threshold := average(predicted)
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
