package evalfile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"hone/dataset/files/predictions"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/aggregate"
)

// This file turns a count into that many outcomes, so that every query and decision counts them like any others.

// maxCounted limits the examples that a file may count.
const maxCounted = 2_000_000

// Fields that only this file reads. No outcome has them.
const (
	countField = "_count"
	stepField  = "_step"
	splitField = "_split"
)

// countedRow stands for several examples. Those of one group have the same class and scenario.
type countedRow struct {
	row
	group    string
	examples int64
}

// countColumn returns the column that says how many examples each row stands for, or "".
func (r *reading) countColumn(ctx context.Context, table *tablefile.TableFile) string {
	namesExamples := r.column(table, exampleField, sampleField, "id") != "" || r.column(table, predictions.FileHeadings...) != ""
	if namesExamples || r.column(table, correctField, predictionField) == "" {
		return ""
	}
	find := func(names ...string) string { return r.column(table, slices.DeleteFunc(names, r.space.HasColumn)...) }
	if column := find("count", "counts"); column != "" || !r.hasDistinctAnswers(ctx, table) {
		return column
	}

	// Other names may also describe a single example. pandas and R give them to the sizes of groups.
	if column := find("n", "size", "0", "freq", "frequency", "total", "support"); column != "" {
		return column
	}
	last := table.Columns[len(table.Columns)-1]
	isKnown := last.Name == r.column(table, predictionField) || last.Name == r.column(table, labelField) ||
		r.space.HasColumn(last.Name)
	if len(table.Columns) == 3 && !isKnown && hasCounts(ctx, table, last.Name) {
		r.results.Doubtf("The column %s may say how many examples a row stands for. If so, set %s, and otherwise %s.",
			last.Name, r.reader.RenameRemedy(last.Name, "count"), r.reader.RenameRemedy(last.Name, "unused"))
	}
	return ""
}

// hasCounts reports whether a column has only whole numbers, and the user has not said that it is unused.
func hasCounts(ctx context.Context, table *tablefile.TableFile, column string) bool {
	pairs, err := table.Pairs(ctx, column, column)
	isNoCount := func(pair [2]string) bool {
		_, isCount := summary.ParseCount(pair[0])
		return !isCount
	}
	return err == nil && column != "unused" && !slices.ContainsFunc(pairs, isNoCount)
}

// hasDistinctAnswers reports whether no two rows have the same label and prediction, as in a table of counts.
func (r *reading) hasDistinctAnswers(ctx context.Context, table *tablefile.TableFile) bool {
	const minRows, maxRows = 3, 1 << 20
	if table.Rows < minRows || table.Rows > maxRows {
		return false
	}
	pairs, err := table.Pairs(ctx, r.column(table, labelField), r.column(table, predictionField, correctField))
	return err == nil && len(lists.Set(pairs)) == len(pairs)
}

// countFields returns the further fields of a table with counts.
func (r *reading) countFields(table *tablefile.TableFile, countColumn string) []tablefile.OutputField {
	fields := []tablefile.OutputField{
		{Name: countField, Column: countColumn, As: tablefile.AsNumber},
		{Name: stepField, Column: r.column(table, summary.StepHeadings...), As: tablefile.AsNumber},
		{Name: splitField, Column: r.column(table, summary.SplitHeadings...), As: tablefile.AsText},
	}
	return lists.Filter(fields, func(f tablefile.OutputField) bool { return f.Column != "" && !r.space.HasColumn(f.Column) })
}

// isTotalRow reports whether a row with a count has the sum of other rows.
func (r *reading) isTotalRow(outcome row) bool {
	_, hasCount := outcome[countField]
	return hasCount && (r.reader.IsTotal(r.classOf(outcome)) || r.reader.IsTotal(outcome.text(predictionField)))
}

// expandCounts replaces each row of Output with as many as it counts. Of several epochs, it takes the last.
func (r *reading) expandCounts() error {
	byStep := map[float64][]countedRow{}
	splits := map[string]bool{}
	err := r.visitRows(func(outcome row) error {
		if r.isTotalRow(outcome) {
			return nil
		}
		examples, ok := summary.ParseCount(outcome.text(countField))
		if !ok {
			return fmt.Errorf("the count %q is no whole number of examples", outcome.text(countField))
		}

		step, _ := strconv.ParseFloat(outcome.text(stepField), 64) // 0 in a table without steps
		splits[outcome.text(splitField)] = true
		delete(outcome, countField)
		delete(outcome, stepField)
		delete(outcome, splitField)

		group := r.classOf(outcome)
		others := maps.Clone(outcome.scenario())
		delete(others, r.reader.Classes.Factor)
		for _, factor := range lists.SortedKeys(others) {
			group += ", " + others.text(factor)
		}
		byStep[step] = append(byStep[step], countedRow{row: outcome, group: group, examples: examples})
		return nil
	})

	switch {
	case err != nil:
		return err
	case len(byStep) == 0:
		return r.errorf("it counts no examples")
	case len(splits) > 1:
		return r.errorf("it counts several sets (%s): write a file for each", humanize.List(lists.SortedKeys(splits)))
	case len(byStep) > 1:
		r.results.Notef("The rows of the last epoch count.")
	}

	counted := byStep[slices.Max(lists.SortedKeys(byStep))]
	omitted, err := r.omittedCounts(lists.Map(counted, func(c countedRow) summary.Count {
		return summary.Count{Label: r.classOf(c.row), Examples: c.examples}
	}), false /* hasMetrics */)
	if err != nil {
		return err
	}

	err = r.writeCounted(nil, append(counted, omitted...))
	r.results.Kind = fmt.Sprintf("rows with counts (%s)", humanize.Count(r.results.Rows, "example"))
	r.results.Origin = r.path + humanize.Optional(" %s", r.Table.Sheet)
	return err
}

// writeCounted writes some totals, and an outcome for each counted example.
func (r *reading) writeCounted(totals []row, counted []countedRow) error {
	examples := lists.SumOf(counted, func(c countedRow) int64 { return c.examples })
	if examples > maxCounted {
		return r.errorf("it counts %s examples, and the limit is %s. If they are pixels, %s",
			humanize.Thousands(examples), humanize.Thousands(maxCounted), summary.TaskRemedy("miou"))
	}
	r.results.Rows = int64(len(totals)) + examples
	r.results.Distinct = r.results.Rows
	r.results.Position = func(int64) string { return "the summary" }

	// Failures get the first numbers. The models of one arm then share as many as possible, so that further seeds do not
	// seem to bring further examples.
	isCorrect := func(c countedRow) bool {
		correct, isStated := c.row[correctField].(bool)
		return correct || (!isStated && r.classOf(c.row) == c.text(predictionField))
	}
	successes := lists.Filter(counted, isCorrect)
	counted = append(slices.DeleteFunc(counted, isCorrect), successes...)

	return r.writeRows(func(write func(row) error) error {
		for _, total := range totals {
			if err := write(total); err != nil {
				return err
			}
		}

		numbered := map[[3]string]int{} // by day and source too, so that a longer table gives them the same names
		for _, c := range counted {
			key := [3]string{c.group, c.text("captured_at"), c.text("captured_by")}
			for range c.examples {
				numbered[key]++
				c.row[exampleField] = aggregate.Counted(c.group, numbered[key])
				if err := write(c.row); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
