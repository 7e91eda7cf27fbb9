package verdicts

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"hone/analytics/verdicts/losses"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// GatedSet compares two models in one measure on one set.
type GatedSet struct {
	api.DatasetImpact
	// Metric is empty for accuracy. Otherwise, a slice's A and B are its values, and Difference is positive for a loss.
	Metric string `json:"metric,omitempty"`
	// Worse names the slices with a significant loss, including that of Everything.
	Worse []string `json:"worse"`
	// PossibleLoss is the largest overall loss that the results do not rule out, or the tolerance of a total.
	PossibleLoss float64 `json:"possible_loss"`
}

const framesWarning = "Warning: neighbouring examples gain and lose together, like frames of one scene. They count " +
	"as independent, so the intervals are too narrow: chance can look like a loss or a gain, and a loss can go " +
	"unseen. Post each outcome with its scene or clip in the column group."

// describe returns a pairing's figures. isWorse has an entry for each cell, in the order of their names.
// overallAlpha is the level of the interval for the whole set.
func (p *pairing) describe(names [2]string, isWorse []bool, overallAlpha float64) GatedSet {
	out := GatedSet{Worse: []string{}}
	out.DatasetImpact = api.DatasetImpact{
		A:          names[0],
		B:          names[1],
		Models:     [2][]string{{names[0]}, {names[1]}},
		EvalSet:    p.set.Name,
		Origin:     p.set.Origin,
		HeldOut:    p.set.isHeldOut(),
		Paired:     true,
		Everything: p.figures(allExamples, overallAlpha),
		Slices:     []api.ImpactSlice{},
	}

	for i, name := range lists.SortedKeys(p.cells) {
		if p.cells[name].Groups() == 0 {
			continue
		}
		slice := p.figures(name, alpha/float64(max(1, len(p.cells)-1)))
		slice.Differs = isWorse[i] || (slice.Differs && slice.Difference.Upper < 0)
		if isWorse[i] {
			out.Worse = append(out.Worse, slice.Name)
		}
		if name != allExamples {
			out.Slices = append(out.Slices, slice)
		}
	}
	sortLossesFirst(out.Slices)

	out.PossibleLoss = max(0, out.Everything.Difference.Upper, p.overall().Tolerance)
	out.Notes = p.notes(&out)
	if overallAlpha < alpha {
		out.Notes = append(out.Notes, fmt.Sprintf("The interval is widened to %.3g%% for the number of sets.", 100*(1-overallAlpha)))
	}
	if p.metric != nil {
		out.Metric = p.metric.Name
		return out
	}

	result := Result{Set: p.set, EvalSet: p.set.Name, HeldOut: p.set.Used == "", Metric: accuracyMetric, Seeds: 1}
	result.Examples = p.examples
	result.summariseAccuracy(p.overall().Sums(), false /* bySeed */)
	out.Verdict = result.Figures(out.B, out.A)
	return out
}

// sortLossesFirst orders slices by significant losses, significant gains and the rest, each with the largest first.
func sortLossesFirst(all []api.ImpactSlice) {
	rank := func(s api.ImpactSlice) int {
		switch {
		case !s.Differs:
			return 2
		case s.Difference.Expected < 0:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b api.ImpactSlice) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(math.Abs(b.Difference.Expected), math.Abs(a.Difference.Expected)))
	})
}

func (p *pairing) figures(slice string, alpha float64) api.ImpactSlice {
	cell := p.cells[slice]
	sums := cell.Sums()
	out := api.ImpactSlice{
		Name:       cmp.Or(slice, "everything"),
		A:          costSign(p.metric) * sums.K[0] / sums.N[0],
		B:          costSign(p.metric) * sums.K[1] / sums.N[1],
		Difference: cell.Loss(alpha),
	}
	if cell.Kind != losses.Total {
		out.Examples = int64(min(sums.N[0], sums.N[1]))
		out.Differs = out.Difference.Lower > 0 || out.Difference.Upper < 0
	}
	return out
}

func (p *pairing) notes(set *GatedSet) []string {
	notes := []string{}
	if p.overall().Kind == losses.Total {
		notes = append(notes, fmt.Sprintf("Totals allow no test, so a loss of up to %.0f%% of the value goes unseen, "+
			"or of %.0f%% in a class. Post each example's result to test it.", 100*totalTolerance, 100*classTolerance))
	} else if len(set.Worse) == 0 && !p.hasFrames {
		notes = append(notes, p.unseenLoss(set))
	}

	if p.hasFrames {
		notes = append(notes, framesWarning)
	}
	if p.set.Used != "" {
		notes = append(notes, fmt.Sprintf(notHeldOut, p.set.Used))
	}
	if p.unpaired > 0 {
		notes = append(notes, fmt.Sprintf(partlyDifferent, humanize.Thousands(p.unpaired)))
	}
	if p.isOffTarget {
		notes = append(notes, notFromTarget)
	}
	return notes
}

// unseenLoss states the upper ends of the intervals of the loss: overall, and in the slices.
func (p *pairing) unseenLoss(set *GatedSet) string {
	format := func(loss float64) string {
		if p.metric != nil {
			return fmt.Sprintf("%.3g", loss)
		}
		return fmt.Sprintf("%.1f points", 100*loss)
	}

	bound := func(slice api.ImpactSlice) float64 {
		if p.metric != nil {
			return max(0, slice.Difference.Upper)
		}
		return max(0, min(slice.Difference.Upper, 1-slice.A))
	}
	sorted := slices.Clone(set.Slices)
	lists.SortBy(sorted, bound)

	text := "A loss of up to " + format(set.PossibleLoss) + " overall could have gone unseen"
	if set.PossibleLoss == 0 {
		text = "An overall loss is unlikely"
	}
	if n := len(sorted); n > 0 && bound(sorted[n-1]) > 0 {
		text += fmt.Sprintf(". In the median slice, a loss of up to %s is possible, and in %s one of up to %s",
			format(bound(sorted[(n-1)/2])), humanize.Printable(sorted[n-1].Name), format(bound(sorted[n-1])))
	}
	return text + "."
}
