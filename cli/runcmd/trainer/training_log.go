package trainer

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/dataio/tablefile"
	"hone/internal/lists"
	"hone/loop/space"
	"hone/spec"
)

// This file reads a trainer's own log, such as Lightning's metrics.csv, as the outcome on a whole evaluation set. A log
// has rows for training steps between those for evaluations, and many columns that are no metrics of the space.

// logRemedy says how a project declares that its results are a log.
const logRemedy = "for a log with a row per epoch or step, add a task to space.yaml, as in " +
	"tasks: [{name: test, metrics: [{name: top1, better: higher}], verdict: {metric: top1, whole_set: true}}], " +
	"and name its column in hone.yaml, as in rename: {val_acc: top1}"

// columnLike returns the table's column that is spelled like one of the names, or "".
func columnLike(table *tablefile.TableFile, names ...string) string {
	column, _ := lists.First(table.Columns, func(c tablefile.FileColumn) bool { return spec.Alike(c.Name, names) >= 0 })
	return column.Name
}

// loggedMetric returns the verdict's metric if a table is a log of it, and otherwise "". A log of any other results is
// an error, because its rows would count as examples.
func (s *scriptResults) loggedMetric(table *tablefile.TableFile) (string, error) {
	if columnLike(table, "example", "sample") != "" {
		return "", nil
	}

	task := space.VerdictTask(&s.Space)
	isOfWholeSet := task != nil && task.Verdict.WholeSet
	isLog := columnLike(table, "epoch", "step") != "" && columnLike(table, "correct", "prediction") == ""
	switch {
	case isOfWholeSet && columnLike(table, task.Verdict.Metric) != "":
		return task.Verdict.Metric, nil
	case isOfWholeSet && isLog:
		return "", fmt.Errorf("%s has no column %s. Its columns are %s. Name one in hone.yaml, as in rename: {COLUMN: %[2]s}",
			table.Name, task.Verdict.Metric, columnsOf(table))
	case isLog:
		return "", fmt.Errorf("%s has no examples; %s. Its columns are %s", table.Name, logRemedy, columnsOf(table))
	}
	return "", nil
}

// validationMark matches how trainers mark the metrics that are not those of the training data.
var validationMark = regexp.MustCompile(`(?i)^(val|valid|validation|eval|test)[_/.]|[_/.](val|valid|validation|eval|test)$`)

// writeLastEvaluation writes rowsFile with one row: the metrics of a log's last row that has the verdict's metric.
func (s *scriptResults) writeLastEvaluation(ctx context.Context, path, metric string) error {
	// A model that has diverged logs NaN, which must not pass for a row without the metric. In a JSON document, the
	// reader turns it into an empty string.
	keep := []string{"NaN", "nan"}
	if strings.HasPrefix(filepath.Ext(path), ".json") {
		keep = append(keep, "")
	}
	table, err := s.openTable(ctx, path, keep)
	if err != nil {
		return err
	}
	defer table.Close()

	column := columnLike(table, metric)
	isChosen := slices.Contains(lists.SortedValues(s.Script.Rename), column)
	for _, other := range table.Columns {
		if !isChosen && other.Name != column && validationMark.ReplaceAllString(other.Name, "") == column {
			return fmt.Errorf("%s has both %s and %s: say in hone.yaml which one counts, as in rename: {%[3]s: %[2]s}",
				path, column, other.Name)
		}
	}

	const textField = "_text"
	fields := []tablefile.OutputField{{Name: textField, Column: column, As: tablefile.AsText}}
	names := lists.Map(space.VerdictTask(&s.Space).Metrics, func(m space.Metric) string { return m.Name })
	for _, name := range lists.SortedKeys(lists.Set(append(names, metric))) {
		if column := columnLike(table, name); column != "" {
			fields = append(fields, tablefile.OutputField{Name: name, Column: column, As: tablefile.AsNumber})
		}
	}
	if err := table.Write(ctx, s.rowsFile(), fields); err != nil {
		return err
	}

	var last row
	err = s.rewriteRows(table, func(r row) error {
		if r[textField] != nil {
			last = r
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, isNumber := last[metric].(json.Number); !isNumber {
		return fmt.Errorf("%s: the last evaluation has no finite %s: training may have diverged, or never evaluated",
			path, column)
	}

	delete(last, textField)
	line, _ := json.Marshal(last) // the row was decoded from JSON
	return os.WriteFile(s.rowsFile(), line, 0o600)
}

// checkpointDir matches the folder in which the Hugging Face Trainer saves its log with each checkpoint.
var checkpointDir = regexp.MustCompile(`/checkpoint-(\d+)/[^/]+$`)

// lastCheckpoint returns the file of the latest checkpoint, if all paths are those of checkpoints.
func lastCheckpoint(paths []string) []string {
	byStep := map[int]string{}
	for _, path := range paths {
		if match := checkpointDir.FindStringSubmatch(path); match != nil {
			step, _ := strconv.Atoi(match[1]) // only digits match
			byStep[step] = path
		}
	}
	if len(paths) == 0 || len(byStep) != len(paths) {
		return paths
	}
	return []string{byStep[slices.Max(lists.SortedKeys(byStep))]}
}
