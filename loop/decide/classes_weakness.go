package decide

import (
	"math"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// This file measures how weak each class is. classes.go turns that into parts of the mixture.

const (
	// minClassFailures is the number of failures from which the classes of outcomes are compared.
	minClassFailures = 5
	// A posted metric has no counts from which its noise follows. So, as fractions of its range, an excess below
	// metricTolerance is ignored, and metricOffset is added to the mean error, which keeps a nearly perfect model's
	// differences small.
	metricTolerance = 0.01
	metricOffset    = 0.05
	// A class whose error exceeds the mean by 10 % asks for classGain times 10 % of an equal part of the available
	// share. The gain is also the most that a class gets, in equal shares of the round.
	classGain      = 4
	worstClassGain = 8
)

// classResult is the result of one class that was evaluated.
type classResult struct {
	level int
	// rows and value are those of [evidence.ClassResults].
	rows, value float64
	// excess is the class's error above the mean of the classes, as a fraction of that mean, or 0.
	excess float64
	// share is the fraction of the round that the class gets in addition to the base.
	share float64
}

func classValue(c classResult) float64    { return c.value }
func classRows(c classResult) float64     { return c.rows }
func classFailures(c classResult) float64 { return float64(c.rows * c.value) }

func meanOfClasses(classes []classResult, of func(classResult) float64) float64 {
	return lists.SumOf(classes, of) / float64(len(classes))
}

// compareClasses returns the evaluated classes with their excess. If none is weak, it adds a note and returns nil.
func (d *decision) compareClasses(results *evidence.ClassResults) (classes []classResult) {
	metric := space.FindMetric(d.space, "", results.Metric)
	higherIsBetter := metric != nil && metric.Better == space.Higher
	for level, rows := range results.Rows {
		isUndefined := higherIsBetter && results.Values[level] == -1 // COCO's AP of a class without objects
		if rows > 0 && !isUndefined {
			classes = append(classes, classResult{level: level, rows: float64(rows), value: results.Values[level]})
		}
	}

	switch failures := math.Round(lists.SumOf(classes, classFailures)); {
	case len(classes) < 2:
	case results.Metric != "":
		setExcess(classes, metricError(classes, higherIsBetter), metricTolerance, metricOffset)
	case failures < minClassFailures:
		d.note(roundnote.ClassesRarelyFail, failures, minClassFailures)
		return nil
	default:
		if rate, differ := shrunkFailureRate(classes); differ {
			setExcess(classes, rate, 0, 0)
		}
	}

	if !slices.ContainsFunc(classes, func(c classResult) bool { return c.excess > 0 }) {
		d.note(roundnote.ClassesAlike)
		return nil
	}
	return classes
}

func setExcess(classes []classResult, errorOf func(classResult) float64, tolerance, offset float64) {
	mean := meanOfClasses(classes, errorOf)
	for i, c := range classes {
		classes[i].excess = max(0, errorOf(c)-mean-tolerance) / (mean + offset)
	}
}

// metricError returns a function for a class's distance from the metric's best value, from 0 to 1. If higher is better,
// the best value is 1 for fractions and 100 for percentages. Otherwise it is 0.
func metricError(classes []classResult, higherIsBetter bool) func(classResult) float64 {
	values := lists.Map(classes, classValue)
	low := min(0, slices.Min(values))
	high := slices.Max(values)
	if !higherIsBetter {
		return func(c classResult) float64 { return (c.value - low) / max(high-low, 1.0/evidence.MicroUnits) }
	}

	best := 1.0
	if high > 1 {
		best = max(100, high)
	}
	return func(c classResult) float64 { return (best - c.value) / (best - low) }
}

// shrunkFailureRate returns a function for the empirical Bayes estimate of a class's failure rate, under a beta prior
// that is fitted by moments. differ is the result of Pearson's test of equal rates, at the 5 % level.
func shrunkFailureRate(classes []classResult) (rate func(classResult) float64, differ bool) {
	rows := lists.SumOf(classes, classRows)
	overall := lists.SumOf(classes, classFailures) / rows
	chiSquared := lists.SumOf(classes, func(c classResult) float64 {
		return c.rows * (c.value - overall) * (c.value - overall) / (overall * (1 - overall))
	})

	// The critical value is the cube of root for each degree of freedom (Wilson and Hilferty 1931).
	freedom := float64(len(classes) - 1)
	variance := 2 / (9 * freedom)
	root := 1 - variance + float64(1.645*math.Sqrt(variance))
	if !(chiSquared > freedom*root*root*root) { // NaN if every outcome is a failure
		return nil, false
	}

	weightedSize := lists.SumOf(classes, func(c classResult) float64 { return c.rows * c.rows / rows })
	priorRows := max(0, (rows-weightedSize-freedom)/(chiSquared-freedom)-1)
	return func(c classResult) float64 {
		return (classFailures(c) + float64(priorRows*overall)) / (c.rows + priorRows)
	}, true
}

// judgesWorstClass reports whether the space's verdict is about the worst level of the class factor.
func (d *decision) judgesWorstClass(factor string) bool {
	task := space.VerdictTask(d.space)
	return task != nil && slices.ContainsFunc(task.Verdict.WorstOf, func(name string) bool {
		return name == factor || strings.EqualFold(name, space.CriterionLabel)
	})
}

// divideAmongClasses returns the classes that get a part of the available share, the largest part first.
func (d *decision) divideAmongClasses(
	results *evidence.ClassResults, classes []classResult, available float64,
) []classResult {
	task := space.VerdictTask(d.space)
	classesCountEqually := results.Metric != "" || (task != nil && task.Verdict.WholeSet)
	excess := func(c classResult) float64 { return c.excess }

	gain := float64(classGain)
	weight := excess
	switch {
	case d.judgesWorstClass(results.Factor):
		gain = worstClassGain
		weight = func(c classResult) float64 { return float64(c.excess * math.Sqrt(c.excess)) }
	case !classesCountEqually: // a frequent class matters more to a mean over examples
		weight = func(c classResult) float64 { return float64(c.excess * math.Sqrt(c.rows)) }
	}
	total := available * min(1, gain*meanOfClasses(classes, excess))

	// Admit classes while the last one's share is large enough for the policy, and for one sample.
	ranked := slices.Clone(classes)
	lists.SortByDescending(ranked, weight)
	smallest := max(d.policy.Shares.Smallest, 1/float64(d.budget.Train))
	var weak []classResult
	totalWeight := 0.0
	for _, c := range ranked {
		if total*weight(c) < smallest*(totalWeight+weight(c)) {
			break
		}
		weak = append(weak, c)
		totalWeight += weight(c)
	}

	largest := max(smallest, gain/float64(len(results.Rows)))
	for i, c := range weak {
		weak[i].share = min(total*weight(c)/totalWeight, largest)
	}
	return weak
}
