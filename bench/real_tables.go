package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
)

// realCurves are the results of one task. An arm is one way to train the model; bench/REAL.md describes them.
type realCurves []realResult

func curvesOf(results []realResult, task string) realCurves {
	return slices.DeleteFunc(slices.Clone(results), func(r realResult) bool { return r.Task != task })
}

// counts are the numbers of labels at which an arm was measured, ascending.
func (c realCurves) counts(arm string) (counts []int) {
	for _, r := range c {
		if r.Arm == arm {
			counts = append(counts, r.Labels)
		}
	}
	slices.Sort(counts)
	return slices.Compact(counts)
}

// values returns an arm's accuracy for each seed. If reference names an arm, its accuracy with the same seed is
// subtracted.
func (c realCurves) values(arm, reference string, labels int) (values []float64) {
	for _, r := range c {
		if r.Arm != arm || r.Labels != labels {
			continue
		}
		if reference == "" {
			values = append(values, r.Accuracy)
		} else if at := slices.IndexFunc(c, func(b realResult) bool { return b.Arm == reference && b.Labels == labels && b.Seed == r.Seed }); at >= 0 {
			values = append(values, r.Accuracy-c[at].Accuracy)
		}
	}
	return values
}

// cell formats the mean of values, with the half-width of its 95 % confidence interval.
func (c realCurves) cell(arm, reference string, labels int) string {
	values := c.values(arm, reference, labels)
	if len(values) == 0 {
		return ""
	}
	mean, _, upper := measure.Interval(values)
	if reference == "" {
		return fmt.Sprintf("%.1f ± %.1f", mean, upper-mean)
	}
	return fmt.Sprintf("%+.1f ± %.1f", mean, upper-mean)
}

// labelsFor is how many labels the baseline needs for an accuracy. It interpolates the baseline's means linearly in
// the logarithm of the labels, and never extrapolates.
func (c realCurves) labelsFor(accuracy float64) string {
	var previousMean, previousLabels float64
	for _, labels := range slices.DeleteFunc(c.counts("baseline"), func(n int) bool { return n == 0 }) {
		mean := stat.Mean(c.values("baseline", "", labels), nil)
		switch {
		case mean >= accuracy && previousLabels == 0:
			return fmt.Sprintf("≤ %d", labels)
		case mean >= accuracy:
			return fmt.Sprintf("%.0f", previousLabels*math.Pow(float64(labels)/previousLabels, (accuracy-previousMean)/(mean-previousMean)))
		}
		previousMean, previousLabels = mean, float64(labels)
	}
	return fmt.Sprintf("> %.0f", previousLabels)
}

// equivalentLabels is how many labels the baseline needs to match Hone's mean accuracy, and both ends of its confidence
// interval.
func (c realCurves) equivalentLabels(labels int) string {
	if labels == 0 {
		return ""
	}
	baseline := stat.Mean(c.values("baseline", "", labels), nil)
	gain, lower, upper := measure.Interval(c.values("hone", "baseline", labels))
	if worst := c.labelsFor(baseline + lower); strings.HasPrefix(worst, ">") {
		return worst
	}
	return fmt.Sprintf("%s (%s to %s)", c.labelsFor(baseline+gain), c.labelsFor(baseline+lower), c.labelsFor(baseline+upper))
}

// realRows are the rows of a task's table: an arm of bench/real/arms.py, and the arm that it is compared with.
var realRows = []struct{ title, arm, reference string }{
	{"baseline, %", "baseline", ""},
	{"**Hone**", "hone", "baseline"},
	{"tilt alone", "tilt", "baseline"},
	{"`hone make --like`", "like", "baseline"},
	{"chosen labels alone", "chosen labels", "baseline"},
	{"three times the samples", "samples x3", "baseline"},
	{"real examples alone", "real alone", "baseline"},
	{"real examples appended", "appended", "baseline"},
	{"baseline with self-training, %", "baseline, self-trained", ""},
	{"**Hone with self-training**, over that", "hone, self-trained", "baseline, self-trained"},
}

// writeReal prints Markdown tables: for each task the arms by number of labels, then the gains from sample weights.
func writeReal(w io.Writer, results []realResult) {
	var b strings.Builder
	var weights [][]string
	for _, task := range realTasks {
		c := curvesOf(results, task.name)
		if len(c) == 0 {
			continue
		}
		row := func(title string, cell func(labels int) string) []string {
			cells := []string{title}
			for _, labels := range slices.Compact(slices.Sorted(slices.Values(append(c.counts("like"), c.counts("hone")...)))) {
				cells = append(cells, cell(labels))
			}
			return cells
		}
		var rows [][]string
		for _, r := range realRows {
			rows = append(rows, row(r.title, func(labels int) string { return c.cell(r.arm, r.reference, labels) }))
		}
		fmt.Fprintf(&b, "### %s\n\n", task.title)
		measure.WriteMarkdown(&b, row("real labels", strconv.Itoa), append(rows, row("random labels that match Hone", c.equivalentLabels)))
		for _, labels := range c.counts("withheld") {
			weights = append(weights, []string{task.title, strconv.Itoa(labels), c.cell("withheld", "", labels), c.cell("withheld, weights", "withheld", labels)})
		}
	}
	if len(weights) > 0 {
		b.WriteString("### Real examples that are not trained on\n\n")
		measure.WriteMarkdown(&b, []string{"task", "real labels", "tilt, %", "with `hone.sample_weights`"}, weights)
	}
	fmt.Fprint(w, b.String())
}
