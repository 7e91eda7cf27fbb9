package verdicts

import (
	"context"
	"fmt"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

// A criterion is the figure by which a space says that its models are compared, if not by overall accuracy. It is the
// Verdict of one of the space's tasks: the mean or a quantile of a metric, or a metric that is posted once for the
// whole evaluation set (WholeSet). With WorstOf, it is the worst such value among the levels of the named factors.

const (
	// allExamples is the Slice of the cells that cover the whole set.
	allExamples = ""

	accuracyMetric = "accuracy"
	ofTheWorst     = " of the worst "
	// minSliceGroups is the number of independent examples that a slice needs to be named as the worst, or as changed.
	minSliceGroups = 10
)

// isShare reports whether a [Result].Metric is a share of correct outcomes.
func isShare(metric string) bool {
	return metric == accuracyMetric || strings.HasPrefix(metric, accuracyMetric+ofTheWorst)
}

// UseCriterion makes the request follow the space's criterion, unless it is for another task.
func (r *Request) UseCriterion() {
	task := space.VerdictTask(r.Space)
	if task == nil || (r.Task != nil && *r.Task != task.Name) {
		return
	}
	r.Task = &task.Name
	// Overall accuracy is the default, for which r.Criterion stays nil.
	if task.Verdict.Metric != space.CriterionCorrect || len(task.Verdict.WorstOf) > 0 {
		r.Criterion = task.Verdict
	}
}

// Tasks returns the tasks in which a model can be compared.
func (s *Source) Tasks(ctx context.Context, m Model) ([]string, error) {
	r := Request{Source: *s}
	r.UseCriterion()
	return Rows[string](ctx, s, queries.Text("tasks", s.Outcomes(m, nil), r.outcomes(m)))
}

// describeFigure names the compared figure, and says which of its values are better.
func (r *Request) describeFigure() (name string, direction space.Direction) {
	c := r.Criterion
	if c == nil {
		return accuracyMetric, space.Higher
	}

	direction = space.Lower // of the loss
	if metric := space.FindMetric(r.Space, "", c.Metric); metric != nil {
		direction = metric.Better
	}
	switch {
	case c.Metric == space.CriterionCorrect:
		name = accuracyMetric
		direction = space.Higher
	case c.WholeSet:
		name = c.Metric + " of the whole set"
	case c.Quantile != 0:
		name = fmt.Sprintf("p%.6g of %s", 100*c.Quantile, c.Metric)
	default:
		name = "mean " + c.Metric
	}
	if len(c.WorstOf) > 0 {
		name += ofTheWorst + strings.Join(c.WorstOf, " or ")
	}
	return name, direction
}

// compareCriterion compares the sides by the request's criterion on out.Set, and fills in out. usable is false if some
// seed has too few examples there.
//
// A quantile or a minimum has no simple formula for its variance, so the margin of the examples comes from a
// delete-a-group jackknife (Kott 2001): the examples are divided into folds, and the gain is computed again without
// each. Such a gain is a replicate.
//
// A cell has both sides' values for one seed, slice and omitted fold. With WorstOf weather, a seed has these:
//
//	Slice        Omitted  use
//	""           noFold   the counts of examples and groups
//	weather=fog  noFold   the worst of the levels is the seed's value
//	weather=fog  0 to 19  the worst of the levels without that fold goes into its replicate
func (r *Request) compareCriterion(ctx context.Context, out *Result) (usable bool, _ error) {
	if r.Criterion.WholeSet || (out.Set.OnlySummaries && !r.measuresCorrectness()) {
		return r.compareSummaries(ctx, out)
	}

	bySeed, err := r.measure(ctx, &out.Set, r.Criterion.WorstOf, folds)
	if err != nil {
		return false, err
	}
	return r.summariseCells(out, bySeed)
}

// summariseCells fills in out from each seed's cells.
func (r *Request) summariseCells(out *Result, bySeed [][]cell) (usable bool, _ error) {
	replicates := make([]float64, folds) // the mean gain without each fold
	usedFolds := 0                       // fewer than folds if there are fewer groups

	// Each seed adds a run, and its share of each replicate.
	for _, cells := range bySeed {
		whole := lists.Find(cells, func(c *cell) bool { return c.Slice == allExamples && c.Omitted == noFold })
		if whole == nil || whole.Groups < r.minGroups() {
			return false, nil
		}
		values, err := r.criterionValues(out, cells)
		if err != nil {
			return false, err
		}

		out.addRun(values[noFold])
		out.Examples = max(out.Examples, whole.Examples)
		out.unpaired = max(out.unpaired, whole.Missing[0]+whole.Missing[1])
		for side, missing := range whole.Missing {
			out.missing[side] += missing
		}
		out.offTarget = out.offTarget || whole.OffTarget
		usedFolds = max(usedFolds, min(folds, whole.Groups))
		for fold := range replicates {
			replicates[fold] += out.gainOf(values[fold]) / float64(out.Seeds)
		}
	}

	out.summariseRuns(jackknifeMargin(replicates[:usedFolds]))
	return true, nil
}

// criterionValues returns both sides' values of the criterion for one seed, keyed by the omitted fold or noFold. A
// side's value is that of its worst candidate slice.
func (r *Request) criterionValues(out *Result, cells []cell) (map[int][2]float64, error) {
	c := r.Criterion

	// Without WorstOf, the only candidate is allExamples. With it, the candidates are the slices that have
	// enough groups.
	isCandidate := map[string]bool{allExamples: len(c.WorstOf) == 0}
	for _, cell := range cells {
		if cell.Slice == allExamples || cell.Omitted != noFold {
			continue
		}
		isCandidate[cell.Slice] = cell.Groups >= minSliceGroups
		if !isCandidate[cell.Slice] {
			out.Warnings = lists.AppendUnique(out.Warnings, smallSlices)
		}
	}

	values := worstValues(lists.Filter(cells, func(c cell) bool { return isCandidate[c.Slice] }), out.Direction)
	if len(values) == 0 {
		return nil, invalid.Errorf("verdict", "no level of %s has %d independent examples",
			strings.Join(c.WorstOf, " or "), minSliceGroups).WithRemedy("post each outcome with its scenario or label")
	}
	return values, nil
}

var smallSlices = fmt.Sprintf("Some levels have fewer than %d independent examples, and cannot count as the worst.",
	minSliceGroups)
