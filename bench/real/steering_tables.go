package real

import (
	"slices"
	"strings"

	"hone/bench/measure"
)

// steeringSection returns a table of the tasks of one kind, with a column for each task and a row for each arm. It
// returns "" if no such task was measured.
func steeringSection(title string, kind realKind, results []realResult) string {
	tasks := measuredTasks(results, kind)
	if len(tasks) == 0 {
		return ""
	}

	var rows [][]string
	// add appends a row with a cell for each task and further cells, unless all are empty.
	add := func(title string, cell func(c realCurves, labels int) string, further ...string) {
		row := []string{title}
		for _, task := range tasks {
			row = append(row, cell(curvesOf(results, task.name), task.fewestLabels()))
		}
		if kind == cleanGenerator {
			row = append(row, append(further, "", "")[:2]...)
		}
		if strings.Join(row[1:], "") != "" {
			rows = append(rows, row)
		}
	}

	add("uniform samples, %", func(c realCurves, n int) string { return accuracyCell(c.accuracies("uniform", n)) })
	for _, arm := range realArms {
		if arm.name == "uniform" {
			continue
		}
		mean := gainCell(meanGains(results, tasks, arm.name, "uniform"))
		lead := ""
		if arm.name != "camera" {
			lead = gainCell(meanGains(results, tasks, "camera", arm.name))
		}
		gain := func(c realCurves, n int) string { return gainCell(c.gains(arm.name, "uniform", n)) }
		add(arm.title, gain, mean, lead)
	}
	add("`--camera`, over `--like`", func(c realCurves, n int) string { return gainCell(c.gains("camera", "like", n)) })
	add("before adaptation: uniform samples, %", func(c realCurves, n int) string {
		return accuracyCell(c.unadapted().accuracies("uniform", n))
	})
	add("before adaptation: `--like --camera`", func(c realCurves, n int) string {
		return gainCell(c.unadapted().gains("camera", "uniform", n))
	})

	header := []string{"arm"}
	for _, task := range tasks {
		header = append(header, task.title)
	}
	if kind == cleanGenerator {
		header = append(header, "mean", "the camera's mean lead")
	}

	var b strings.Builder
	b.WriteString(sectionHeading(title, resultsOf(results, tasks)))
	measure.WriteMarkdown(&b, header, rows)
	return b.String()
}

// meanGains returns an arm's gain over a reference arm, averaged over the tasks, for each seed that has all of them.
func meanGains(results []realResult, tasks []realTask, arm, reference string) (means []float64) {
	for _, seed := range seedsOf(results) {
		var sum float64
		var found int
		for _, r := range resultsOf(results, tasks) {
			switch {
			case r.Seed == seed && r.Arm == arm:
				sum += r.Accuracy
				found++
			case r.Seed == seed && r.Arm == reference:
				sum -= r.Accuracy
				found++
			}
		}
		if found == 2*len(tasks) { // a steering task has one cell for each arm
			means = append(means, sum/float64(len(tasks)))
		}
	}
	return ifSeveralSeeds(means)
}

// unadapted returns the results of a learner that adapts to the photographs, as they were before it did.
func (c realCurves) unadapted() realCurves {
	before := slices.DeleteFunc(slices.Clone(c), func(r realResult) bool { return r.Unadapted == 0 })
	for i := range before {
		before[i].Accuracy = before[i].Unadapted
	}
	return before
}
