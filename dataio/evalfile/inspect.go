package evalfile

import (
	"bytes"
	"context"
	"os"
	"regexp"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file reads the scores in a log of Inspect as Inspect does.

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
	for _, row := range rows {
		if lists.Count(columns, func(column string) bool { return row.Text(column) != "" }) == 0 {
			unscored++
			continue
		}

		for _, column := range columns {
			letter := row.Text(column)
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

	if unscored > 0 {
		r.results.Warnf("It has no score for %d of %s, as after an error. As in Inspect, only the others count.",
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

const creditTask = "give the space " +
	"tasks: [{name: test, metrics: [{name: credit, better: higher}], verdict: {metric: credit}}]"
