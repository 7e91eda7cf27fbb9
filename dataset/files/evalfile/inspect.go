package evalfile

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"regexp"
	"slices"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// This file reads the scores in a log of Inspect. Unlike Inspect, it counts a sample without a score as a failure.

// scoreColumn matches the column with one scorer's value, or with a part of that.
var scoreColumn = regexp.MustCompile(`^scores\..+\.value(\.|$)`)

// scoreValues has the numbers for correct, incorrect, partial and no answer.
var scoreValues = map[string]string{"C": "1", "I": "0", "P": "0.5", "N": "0"}

// convertScores rewrites the table if the user has renamed a score that is no outcome as it is.
func (r *reading) convertScores(ctx context.Context) error {
	columns := lists.Filter(lists.SortedKeys(r.reader.Rename), scoreColumn.MatchString)
	if columns == nil {
		return nil
	}
	rows, _ := r.flatRows(ctx, r.path, "N") // reading the file reports an error

	var lines bytes.Buffer
	var unscored, partial, converted int
	hasNoWorstValue := false
	for _, row := range rows {
		lacking := lists.Filter(columns, func(column string) bool { return row.Text(column) == "" })
		if lacking != nil {
			unscored++
		}

		for _, column := range columns {
			letter := cmp.Or(row.Text(column), "N")
			hasNoWorstValue = hasNoWorstValue || (row.Text(column) == "" && r.isBetterLower(r.reader.Rename[column]))
			isCorrectness := r.reader.Rename[column] == correctField
			switch {
			case isCorrectness && letter == "P":
				partial++
				fallthrough
			case isCorrectness && letter == "N":
				row.SetText(column, "I")
				converted++
			case !isCorrectness && scoreValues[letter] != "":
				row[column] = []byte(scoreValues[letter])
				converted++
			}
		}
		lines.Write(append(row.AsMember().Bytes, '\n'))
	}
	if unscored+converted == 0 || unscored == len(rows) { // the latter is a wrong name, which reading reports
		return nil
	}

	if hasNoWorstValue {
		return r.errorf("it has no score for %d of %s, and no value of the metric stands for a failure: "+
			"complete the log, as with inspect eval-retry", unscored, humanize.Count(len(rows), "sample"))
	}
	if unscored > 0 {
		r.results.Warnf("It has no score for %d of %s, as after an error. Each counts as a failure, or as 0.",
			unscored, humanize.Count(len(rows), "sample"))
	}
	if partial > 0 {
		r.results.Warnf("Partial credit counts as a failure, in %s. To count it as 0.5, set %s, and %s.",
			humanize.Count(partial, "sample"), r.reader.RenameRemedy(columns[0], "credit"), creditTask)
	}

	r.path = r.selectionFile()
	r.Table.Sheet = ""
	r.Table.Name = r.results.Name + " (as JSON)"
	return os.WriteFile(r.path, lines.Bytes(), 0o600)
}

func (r *reading) isBetterLower(metric string) bool {
	isLower := func(m space.Metric) bool { return m.Name == metric && m.Better == space.Lower }
	return metric == loop.MetricLoss || slices.ContainsFunc(r.Columns.Metrics, isLower)
}

const creditTask = "give the space " +
	"tasks: [{name: test, metrics: [{name: credit, better: higher}], verdict: {metric: credit}}]"
