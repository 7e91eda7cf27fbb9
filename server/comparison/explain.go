package comparison

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file explains a comparison of campaigns. Side 0 has the control's models and side 1 those under test, one per
// seed. A round is steered if evidence changed what it generates: outcomes boosted a failing slice, or sample scores
// tilted the shares of levels.

// maxNamed is the length of each list in the findings.
const maxNamed = 4

// Explain completes a result of [Campaigns]. It warns if the campaigns were not steered. Unless the conclusion
// is Better, it adds findings: where the models differ, and how their training samples do.
func (r *Result) Explain(ctx context.Context) error { return r.request.explain(ctx, r) }

func (r *Request) explain(ctx context.Context, out *Result) error {
	if err := r.warnOfUnsteered(ctx, out); err != nil {
		return err
	}

	if metrics := r.Space.Metrics(); len(metrics) > 0 && space.VerdictTask(r.Space) == nil {
		out.addFinding(
			`To compare a metric instead of accuracy, add a line such as "verdict: %s" to its task in the space.`,
			metrics[0].Name)
	}

	if out.Conclusion == Better {
		return nil
	}
	if err := r.findChangedSlices(ctx, out); err != nil {
		return err
	}
	return r.findMovedLevels(ctx, out)
}

// addFinding adds a sentence that lists the first items, if there are any.
func (r *Result) addFinding(format string, items ...string) {
	if len(items) > 0 {
		r.Findings = append(r.Findings, fmt.Sprintf(format, strings.Join(lists.Head(items, maxNamed), "; ")))
	}
}

// campaignList returns the campaigns of a side for an SQL list.
func (r *Request) campaignList(side int) string {
	return inList(lists.Map(r.Sides[side], func(m Model) string { return m.Campaign }))
}

// unsteeredCampaign is a row of the query unsteered.
type unsteeredCampaign struct {
	Campaign, Strategy string
	Rounds, Outcomes   int
}

// scoreSummary is the row of the query earlier_scores.
type scoreSummary struct {
	Count  int
	Differ bool
}

// warnOfUnsteered warns if campaigns of side 1 have no steered round, and gives the reason for the first of them.
func (r *Request) warnOfUnsteered(ctx context.Context, out *Result) error {
	unsteered, err := Rows[unsteeredCampaign](ctx, &r.Source, queries.Text("unsteered", r.campaignList(1)))
	if err != nil || len(unsteered) == 0 {
		return err
	}
	first := unsteered[0]
	model := lists.Find(r.Sides[1], func(model *Model) bool { return model.Campaign == first.Campaign })

	fixedStrategies := []string{loop.StrategyUniform, loop.StrategyTarget, loop.StrategyStratified}
	isFixed := slices.Contains(fixedStrategies, first.Strategy)
	// An arm such as fog.hone is meant to be steered. Any other campaign with a fixed strategy is unsteered on purpose,
	// and is compared for something else, such as a setting.
	isArm := ExperimentOf(model.Campaign) != ""
	if isFixed && !isArm {
		return nil
	}

	query := queries.Text("earlier_scores", r.Schema, sqlfile.FreeName("score", r.Space.HasColumn), model.Line, model.Version)
	scores, err := Rows[scoreSummary](ctx, &r.Source, query)
	if err != nil {
		return err
	}

	// The first reason that applies is reported.
	var reason string
	details := fmt.Sprintf(" (hone round explain %s %d)", model.Campaign, first.Rounds)
	switch {
	case isFixed:
		reason = "the strategy " + first.Strategy + " ignores scores and outcomes"
	case first.Rounds == 1:
		reason = "steering begins with the second round"
	case scores[0].Differ:
		reason = "the sample scores did not lead to a tilt, as when they are few or do not depend on the factors" +
			details
	case scores[0].Count > 0:
		reason = "all sample scores were equal"
	case first.Outcomes > 0:
		reason = "there were no sample scores, and " + counted(first.Outcomes, "outcome") +
			" showed no slice to boost" + details
	default:
		reason = "there were no sample scores (run.log_scores), no outcomes on a set that the campaign learns from, " +
			"and no photographs to steer by (the key like)"
	}

	warning := "No round was steered: " + reason + ". Any difference between the arms has another cause."
	if len(unsteered) < out.Seeds {
		warning = fmt.Sprintf("No round was steered in %d of %d seeds: %s.", len(unsteered), out.Seeds, reason)
	}
	out.Warnings = append(out.Warnings, warning)
	return nil
}

// sliceChange has the figures of a slice, summed over the seeds.
type sliceChange struct {
	name  string     // FACTOR=LEVEL
	sums  [2]float64 // by side
	gains []float64  // by seed
	// weight ranks the changes. It sums each seed's gain times the square root of its groups of examples, so that the
	// noise of small slices does not lead. Its sign is the overall direction of the change.
	weight float64
}

// findChangedSlices names the classes and levels in which the sides differ most. They are leads, and are not tested.
func (r *Request) findChangedSlices(ctx context.Context, out *Result) error {
	// A criterion is the measure that replaces accuracy. Each slice is measured by its metric alone: the worst of
	// several slices (WorstOf) and a figure of the whole set (WholeSet) say nothing about one slice.
	request := *r
	if c := r.Criterion; c != nil {
		request.Criterion = &loop.Criterion{Metric: c.Metric, Quantile: c.Quantile}
		if c.WholeSet {
			request.Criterion = nil // the outcomes of single examples, if there are any, show their accuracy
		}
	}
	var figure Result // holds only the metric and its direction
	figure.Metric, figure.Direction = request.describeFigure()

	changes, err := request.sliceChanges(ctx, &out.Set, &figure)
	if err != nil {
		return err
	}

	var worse, better []string
	for i, c := range changes {
		// A class is often both the label and a factor's level, and is named once.
		_, level, _ := strings.Cut(c.name, "=")
		isRepeated := i > 0 && strings.HasSuffix(changes[i-1].name, "="+level) &&
			slices.Equal(changes[i-1].gains, c.gains)

		seeds := float64(len(c.gains))
		control := formatValue(figure.Metric, c.sums[0]/seeds)
		value := formatValue(figure.Metric, c.sums[1]/seeds)
		if isRepeated || control == value {
			continue
		}
		text := fmt.Sprintf("%s, %s against %s", c.name, value, control)
		if seeds > 1 {
			agreeing := lists.Count(c.gains, func(gain float64) bool { return gain*c.weight > 0 })
			text += fmt.Sprintf(" (%d of %d seeds)", agreeing, len(c.gains))
		}
		if figure.gainOf(c.sums) < 0 {
			worse = append(worse, text)
		} else {
			better = append(better, text)
		}
	}

	out.addFinding("Furthest behind the control in "+figure.Metric+", perhaps by chance: %s.", worse...)
	out.addFinding("Furthest ahead of the control in "+figure.Metric+", perhaps by chance: %s.", better...)
	if len(changes) == 0 {
		out.Findings = append(out.Findings,
			"To see which classes and slices changed, post each example's outcome with its label or scenario.")
	}
	return nil
}

// sliceChanges measures each label and level that has enough examples. The largest changes come first.
func (r *Request) sliceChanges(ctx context.Context, set *Set, figure *Result) ([]sliceChange, error) {
	factors := lists.Map(r.Space.Factors, func(f loop.Factor) string { return f.Name })
	if !slices.Contains(factors, space.CriterionLabel) {
		factors = append(factors, space.CriterionLabel)
	}

	byName := map[string]sliceChange{}
	// Measure several factors per query, but fewer for a larger set, so that the rows stay within maxMeasuredRows.
	for batch := range slices.Chunk(factors, max(1, maxMeasuredRows/set.Rows)) {
		bySeed, err := r.measure(ctx, set, batch, 0) // no folds: there is no interval
		// Factors with too many levels to measure are left out.
		if _, fatal := Obstacle(err); fatal != nil {
			return nil, fatal
		}

		for _, cell := range slices.Concat(bySeed...) {
			// A cell has both sides' values for one slice and one seed.
			if cell.Slice == allExamples || cell.Groups < minSliceGroups {
				continue
			}

			gain := figure.gainOf(cell.values())
			c := byName[cell.Slice]
			byName[cell.Slice] = sliceChange{
				name:   cell.Slice,
				sums:   [2]float64{c.sums[0] + cell.Control, c.sums[1] + cell.Model},
				gains:  append(c.gains, gain),
				weight: c.weight + gain*math.Sqrt(float64(cell.Groups)),
			}
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b sliceChange) int {
		return cmp.Or(cmp.Compare(math.Abs(b.weight), math.Abs(a.weight)), cmp.Compare(a.name, b.name))
	}), nil
}

// movedLevel is a row of the query moved_levels.
type movedLevel struct {
	Factor int
	Level  any // nil if the samples are older than the factor
	// Before and After are the level's shares of the control's samples and of the other side's. Move is their distance.
	Before, After, Move float64
}

// findMovedLevels names the levels whose share of the training samples differs most between the sides.
func (r *Request) findMovedLevels(ctx context.Context, out *Result) error {
	query := queries.Text("moved_levels", r.Schema, r.campaignList(0), r.campaignList(1), r.levels())
	levels, err := Rows[movedLevel](ctx, &r.Source, query)
	if err != nil {
		return err
	}

	moves := lists.Map(levels, func(l movedLevel) string {
		factor := r.Space.Factors[l.Factor].Name
		return fmt.Sprintf("%s=%v, %.0f %% against %.0f %%", factor, l.Level, 100*l.After, 100*l.Before)
	})
	out.addFinding("The levels whose share of the samples moved most from the control's: %s.", moves...)
	return nil
}
