package real

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
)

// realCurves are the results of one task: for each arm (a way to train; see realArm), accuracy by number of real
// labels and by seed.
type realCurves []realResult

func curvesOf(results []realResult, task string) realCurves {
	return slices.DeleteFunc(slices.Clone(results), func(r realResult) bool { return r.Task != task })
}

// measuredTasks returns the tasks of these kinds that have results.
func measuredTasks(results []realResult, kinds ...realKind) []realTask {
	return slices.DeleteFunc(slices.Clone(realTasks), func(t realTask) bool {
		return !slices.Contains(kinds, t.kind) || len(curvesOf(results, t.name)) == 0
	})
}

func resultsOf(results []realResult, tasks []realTask) (selected []realResult) {
	for _, task := range tasks {
		selected = append(selected, curvesOf(results, task.name)...)
	}
	return selected
}

// seedsSentence says how many seeds the tables' cells have. In an unfinished run, their numbers differ. A cell with
// fewer than two is left empty, so the range starts at two or more.
func seedsSentence(results []realResult) string {
	perCell := map[realResult]int{}
	for _, r := range results {
		perCell[realResult{Task: r.Task, Arm: r.Arm, Labels: r.Labels}]++
	}

	counts := slices.Collect(maps.Values(perCell))
	seeds := strconv.Itoa(slices.Max(counts))
	if fewest := max(2, slices.Min(counts)); fewest < slices.Max(counts) {
		seeds = fmt.Sprintf("%d to %s", fewest, seeds)
	}
	return "Means of " + seeds + " seeds, with 95 % confidence intervals."
}

// labelCounts are the numbers of labels at which an arm was measured, ascending.
func (c realCurves) labelCounts(arm string) (counts []int) {
	for _, r := range c {
		if r.Arm == arm && len(c.accuracies(arm, r.Labels)) > 0 {
			counts = append(counts, r.Labels)
		}
	}
	slices.Sort(counts)
	return slices.Compact(counts)
}

// accuracies returns an arm's accuracy for each seed, or nil if it counts as not measured.
func (c realCurves) accuracies(arm string, labels int) (values []float64) {
	for _, r := range c {
		if r.Arm == arm && r.Labels == labels {
			values = append(values, r.Accuracy)
		}
	}
	return ifSeveralSeeds(values)
}

// gains is pairedGains for two arms with the same number of labels.
func (c realCurves) gains(arm, reference string, labels int) []float64 {
	return c.pairedGains(arm, labels, reference, labels)
}

// pairedGains returns, for each seed that both have, an arm's accuracy minus that of a reference arm.
func (c realCurves) pairedGains(arm string, labels int, reference string, referenceLabels int) (values []float64) {
	for _, r := range c {
		if r.Arm != arm || r.Labels != labels {
			continue
		}
		paired := slices.IndexFunc(c, func(other realResult) bool {
			return other.Arm == reference && other.Labels == referenceLabels && other.Seed == r.Seed
		})
		if paired >= 0 {
			values = append(values, r.Accuracy-c[paired].Accuracy)
		}
	}
	return ifSeveralSeeds(values)
}

// ifSeveralSeeds returns nil for a single seed, which has no confidence interval and counts as not measured.
func ifSeveralSeeds(values []float64) []float64 {
	if len(values) < 2 {
		return nil
	}
	return values
}

func accuracyCell(accuracies []float64) string { return intervalCell("%.1f ± %.1f", accuracies) }
func gainCell(gains []float64) string          { return intervalCell("%+.1f ± %.1f", gains) }

// intervalCell formats the mean of values, with the half-width of its 95 % confidence interval.
func intervalCell(format string, values []float64) string {
	if len(values) == 0 {
		return ""
	}
	mean, _, upper := measure.Interval(values)
	return fmt.Sprintf(format, mean, upper-mean)
}

// labelsFor is how many labels the baseline needs for an accuracy. It interpolates the baseline's means linearly in
// the logarithm of the labels, and never extrapolates. With 80 % at 100 labels and 90 % at 400, it returns "≤ 100" for
// 75 %, "200" for 85 %, and "> 400" for 95 %. Only the last is out of reach.
func (c realCurves) labelsFor(baseline string, accuracy float64) (text string, isOutOfReach bool) {
	var previousMean, previousLabels float64
	for i, labels := range slices.DeleteFunc(c.labelCounts(baseline), func(n int) bool { return n == 0 }) {
		mean := stat.Mean(c.accuracies(baseline, labels), nil)
		switch {
		case mean >= accuracy && i == 0:
			return fmt.Sprintf("≤ %d", labels), false
		case mean >= accuracy:
			fraction := (accuracy - previousMean) / (mean - previousMean)
			return fmt.Sprintf("%.0f", previousLabels*math.Pow(float64(labels)/previousLabels, fraction)), false
		}
		previousMean = mean
		previousLabels = float64(labels)
	}
	return fmt.Sprintf("> %.0f", previousLabels), true
}

// equivalentLabels is how many labels the baseline needs to match Hone's mean accuracy, and both ends of its confidence
// interval.
func (c realCurves) equivalentLabels(baseline string, labels int) string {
	gains := c.gains("hone", baseline, labels)
	if labels == 0 || len(gains) == 0 {
		return ""
	}

	accuracy := stat.Mean(c.accuracies(baseline, labels), nil)
	gain, lower, upper := measure.Interval(gains)
	fewest, isOutOfReach := c.labelsFor(baseline, accuracy+lower)
	if isOutOfReach { // so is the rest of the interval
		return fewest
	}
	expected, _ := c.labelsFor(baseline, accuracy+gain)
	most, _ := c.labelsFor(baseline, accuracy+upper)
	return fmt.Sprintf("%s (%s to %s)", expected, fewest, most)
}

// labellingTitle names the way in which a baseline chooses its labels.
func labellingTitle(baseline string) string {
	if baseline == "uniform" {
		return "random labels"
	}
	return realArmNamed(baseline).title
}

// realTables returns Markdown: the steering tasks, each other task by number of labels, and the gains from sample
// weights.
func realTables(results []realResult) string {
	var b strings.Builder
	b.WriteString(steeringSection("Clean generators", cleanGenerator, results))
	b.WriteString(steeringSection("Wide ranges", wideRanges, results))

	var weights [][]string
	for _, task := range measuredTasks(results, labelChoice) {
		c := curvesOf(results, task.name)
		b.WriteString(sectionHeading(task.title, c))
		c.writeTable(&b, task)
		weights = append(weights, c.weightRows(task)...)
	}

	if len(weights) > 0 {
		weighted := slices.DeleteFunc(slices.Clone(results), func(r realResult) bool { return r.Arm != "weights" })
		b.WriteString(sectionHeading("Real examples that are not trained on", weighted))
		measure.WriteMarkdown(&b, []string{"task", "real labels", "tilt, %", realArmNamed("weights").title}, weights)
	}
	return b.String()
}

// writeTable writes a task's table, without the rows in which nothing was measured.
func (c realCurves) writeTable(b *strings.Builder, task realTask) {
	var rows [][]string
	add := func(title string, cell func(labels int) string) {
		row := []string{title}
		for _, labels := range task.labels["uniform"] {
			row = append(row, cell(labels))
		}
		if strings.Join(row[1:], "") != "" {
			rows = append(rows, row)
		}
	}
	// compare adds a row of an arm's gains over a reference arm.
	compare := func(title, arm, reference string) {
		add(title, func(labels int) string { return gainCell(c.gains(arm, reference, labels)) })
	}

	add("real labels", strconv.Itoa) // the header
	for _, arm := range realArms {
		switch arm.name {
		case "uniform":
			add("uniform samples, random labels, %",
				func(n int) string { return accuracyCell(c.accuracies(arm.name, n)) })
		case "weights": // has its own table
		default:
			compare(arm.title, arm.name, "uniform")
		}
	}
	compare("Hone, over `hone.to_label` alone", "hone", "to-label")

	if task.baseline != "uniform" {
		strategy := labellingTitle(task.baseline)
		compare("**Hone, over "+strategy+"**", "hone", task.baseline)
		add(strategy+"'s labels that match Hone", func(n int) string { return c.equivalentLabels(task.baseline, n) })
	}
	add("random labels that match Hone", func(n int) string { return c.equivalentLabels("uniform", n) })
	measure.WriteMarkdown(b, rows[0], rows[1:])
}

// weightRows compares the arm weights, which trains on none of its labels, with Hone's arm without labels.
func (c realCurves) weightRows(task realTask) (rows [][]string) {
	for _, labels := range c.labelCounts("weights") {
		rows = append(rows, []string{
			task.title,
			strconv.Itoa(labels),
			accuracyCell(c.accuracies("hone", 0)),
			gainCell(c.pairedGains("weights", labels, "hone", 0)),
		})
	}

	return rows
}
