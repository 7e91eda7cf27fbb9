package verdicts

import (
	"context"
	"fmt"
	"slices"

	"gonum.org/v1/gonum/stat"

	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/aggregate"
	"hone/loop/space"
)

// This file compares models by their summaries: the rows that have a metric of a class or of a whole set. Such rows are
// no examples, so their number says nothing about the error of a gain.

// The SQL conditions that an outcome is a summary, and that it is one of a count of anonymous examples.
var (
	isSummary = fmt.Sprintf("(example = %s OR starts_with(example, %s))",
		api.SQLText(aggregate.WholeSet), api.SQLText(aggregate.ClassPrefix))
	isAnonymous = fmt.Sprintf("starts_with(example, %s)", api.SQLText(aggregate.CountedPrefix))
)

// summary has a model's values of a metric on one set.
type summary struct {
	WholeSet *float64
	Classes  map[string]float64
	// Others counts the rows that are not a class's, and Other is the value of any of them.
	Others int
	Other  float64
	// EvalSet is the last of the set's versions that the values are from.
	EvalSet string
}

// summaries returns the summaries of one seed's two models, in the metric of the request's criterion.
func (r *Request) summaries(ctx context.Context, set *Set, seed int) (pair [2]summary, _ error) {
	for side, models := range r.Sides {
		outcomes := queries.Text("outcomes_on_set", r.outcomes(models[seed]), "*", onSet(set.Of(models[seed])))
		query := queries.Text("summary", outcomes, r.Criterion.Metric, aggregate.WholeSet, aggregate.ClassPrefix)
		rows, err := Rows[summary](ctx, &r.Source, query)
		if err != nil {
			return pair, err
		}
		pair[side] = rows[0]
	}
	return pair, nil
}

// compareSummaries is like [Request.compareCriterion], for a criterion that no single examples have.
func (r *Request) compareSummaries(ctx context.Context, out *Result) (usable bool, _ error) {
	for seed := range out.Seeds {
		pair, err := r.summaries(ctx, &out.Set, seed)
		if err != nil {
			return false, err
		}

		var values [2]float64
		for side := range pair {
			value, missing, err := r.summaryValue(&pair[side], &pair[1-side], out.Direction)
			if err != nil {
				return false, err
			}
			values[side] = value
			out.missing[side] += int64(missing)
		}
		out.addRun(values)
	}

	if out.missing != [2]int64{} {
		out.Warnings = append(out.Warnings,
			"The models report partly different classes: the comparison omits those that one side lacks.")
	}
	out.summariseWholeSet()
	return true, nil
}

// summaryValue returns a model's value of the criterion. If that is computed from classes, it uses those that the other
// model has too, and missing counts those that only the other has.
func (r *Request) summaryValue(own, other *summary, better space.Direction) (value float64, missing int, _ error) {
	c := r.Criterion
	classes := lists.SortedKeys(own.Classes)
	isOtherFactor := func(name string) bool { return !r.hasClasses(name, classes) }
	switch {
	case c.Quantile != 0 || slices.ContainsFunc(c.WorstOf, isOtherFactor):
		figure, _ := r.describeFigure()
		return 0, 0, invalid.Errorf("verdict", "the %s does not follow from the reported totals", figure).
			WithRemedy("post %s for each example, or change the task's verdict", c.Metric)
	case own.WholeSet != nil && len(c.WorstOf) == 0:
		return *own.WholeSet, 0, nil
	case c.WholeSet && own.Others == 1: // the job has named the row itself
		return own.Other, 0, nil
	case c.WholeSet && len(classes) == 0:
		return 0, 0, invalid.Errorf("verdict", "%s is a metric of the whole set, but %d examples have it",
			c.Metric, own.Others).WithRemedy("post it once, in a row without an example")
	}

	var values []float64
	for _, class := range classes {
		if _, isShared := other.Classes[class]; isShared || len(other.Classes) == 0 {
			values = append(values, own.Classes[class])
		}
	}
	missing = max(0, len(other.Classes)-len(values))

	switch {
	case len(values) == 0:
		return 0, 0, invalid.Errorf("verdict", "the models have %s for no common class or example", c.Metric).
			WithRemedy("report the same classes or examples for both")
	case len(c.WorstOf) == 0:
		return stat.Mean(values, nil), missing, nil
	case better == space.Lower:
		return slices.Max(values), missing, nil
	}
	return slices.Min(values), missing, nil
}

// hasClasses reports whether any of the classes is a value of the label, or of the factor, that has a name.
func (r *Request) hasClasses(name string, classes []string) bool {
	factor := r.Space.Factor(name)
	return slices.ContainsFunc(classes, func(class string) bool {
		return name == space.CriterionLabel || (factor >= 0 && r.Space.Factors[factor].Level(class) >= 0)
	})
}

// classCells returns a cell for each seed and each class that both models have a summary of.
func (r *Request) classCells(ctx context.Context, set *Set) (cells []cell, _ error) {
	for seed := range r.Sides[0] {
		pair, err := r.summaries(ctx, set, seed)
		if err != nil || len(pair[0].Classes) == 0 {
			return nil, err
		}

		for class, control := range pair[0].Classes {
			if value, isShared := pair[1].Classes[class]; isShared {
				// The sizes of the classes are unknown, so all weigh the same.
				slice := space.CriterionLabel + "=" + class
				cells = append(cells, cell{Slice: slice, Control: control, Model: value, Groups: 1})
			}
		}
	}
	return cells, nil
}
