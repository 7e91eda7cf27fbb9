package evalfile

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/predictions"
	"hone/dataset/files/records"
	"hone/dataset/files/summary"
	"hone/dataset/files/tablefile"
	"hone/internal/lists"
)

// This file makes one table of the logs of several tasks, or of the rows that COLUMN=VALUE selects.

// taskLog matches the name of a log of lm-evaluation-harness or of Inspect. One of its groups is the task.
var taskLog = regexp.MustCompile(
	`^(?:samples_(.+)_\d{4}-\d\d-\d\dT[\d.-]+\.jsonl|\d{4}-\d\d-\d\dT[\d+-]+_(.+)_\w+\.(?:eval|json))$`)

// taskColumn is added to such logs.
const taskColumn = "subtask"

func taskOf(path string) string {
	if match := taskLog.FindStringSubmatch(filepath.Base(path)); match != nil {
		return match[1] + match[2]
	}
	return ""
}

// AreTaskLogs reports whether files are the logs of different tasks of one evaluation. Any other files that match one
// pattern may be of different sets, models or epochs.
func AreTaskLogs(paths []string) bool {
	tasks := lists.Set(lists.Map(paths, taskOf))
	return len(tasks) == len(paths) && !tasks[""] && len(lists.Set(lists.Map(paths, filepath.Dir))) == 1
}

func (r *reading) selectionFile() string { return r.Output + ".selection.jsonl" }

// selectRows writes that table if the options ask for one, and makes it the file that is read.
func (r *reading) selectRows(ctx context.Context) error {
	column, value, hasCondition := strings.Cut(r.Table.Sheet, "=")
	if !hasCondition && len(r.TaskLogs) == 0 {
		return nil
	}

	rows, err := r.rowsOfAllFiles(ctx, value)
	hasColumn := slices.ContainsFunc(rows, func(row records.Record) bool { return row[column] != nil })
	switch {
	case !hasColumn && len(r.TaskLogs) == 0 && r.mayHaveParts(): // such as the sheet lr=0.1
		return nil
	case err != nil:
		return err
	case hasCondition && !hasColumn:
		return r.errorf("it has no column %q to select rows by: use the file's own name for it", column)
	}

	var lines bytes.Buffer
	values := map[string]bool{}
	for _, row := range rows {
		values[row.Text(column)] = true
		if !hasCondition || row.Text(column) == value {
			lines.Write(append(row.AsMember().Bytes, '\n'))
		} else {
			r.unselected = append(r.unselected, row.Text(r.keyOf(row, nameHeadings...)))
		}
	}
	if hasCondition && !values[value] {
		return r.errorf("no row has %s: choose one of %s", r.Table.Sheet, listNames(lists.SortedKeys(values)))
	}

	if hasCondition {
		r.reader.Set = value
	}
	r.path = r.selectionFile()
	r.results.Name = "the rows taken from " + r.results.Name
	if len(r.TaskLogs) > 0 {
		r.results.Name += " and the other tasks"
		r.results.Kind = fmt.Sprintf("one table with the logs of all %d tasks", len(r.TaskLogs))
	}
	r.Table.Name = r.results.Name + " (as JSON)" // an extension at its end would choose the format
	return os.WriteFile(r.path, lines.Bytes(), 0o600)
}

// nameHeadings name a column that may identify the examples.
var nameHeadings = append([]string{exampleField, "id"}, predictions.FileHeadings...)

// keepRowsOfSet removes the rows from Output that a column such as split assigns to another set. A project ignores the
// columns that it does not know, so the examples of the training would otherwise count as tests.
func (r *reading) keepRowsOfSet(ctx context.Context, table *tablefile.TableFile) error {
	column := r.column(table, summary.SplitHeadings...)
	if r.Training == nil || column == "" || r.space.HasColumn(column) || r.column(table, sampleField) != "" {
		return nil
	}
	pairs, err := table.Pairs(ctx, column, cmp.Or(r.column(table, nameHeadings...), column))
	if err != nil {
		return err
	}
	sets := lists.Map(pairs, func(pair [2]string) string { return pair[0] })
	if !summary.HasSetName(sets) {
		return nil
	}

	chosen, err := r.reader.ChooseSet(column, sets, &r.results.Remarks)
	if err != nil {
		return r.wrap(err)
	}
	return r.keepRows(func(index int64, _ row) bool {
		if sets[index] != chosen {
			r.unselected = append(r.unselected, pairs[index][1])
		}
		return sets[index] == chosen
	})
}

// mayHaveParts reports whether the file is a workbook, or a document other than a list.
func (r *reading) mayHaveParts() bool {
	isList := strings.HasPrefix(strings.TrimSpace(readHead(r.path)), "[")
	return !isList && slices.Contains([]string{".json", ".yaml", ".yml", ".xlsx"}, filepath.Ext(r.results.Name))
}

// rowsOfAllFiles returns the rows of the file, or of all task logs. kept is a value that is no missing-value marker.
func (r *reading) rowsOfAllFiles(ctx context.Context, kept string) (all []records.Record, _ error) {
	if len(r.TaskLogs) == 0 {
		return r.flatRows(ctx, r.path, kept)
	}

	classes := r.reader.Classes.OfTasks(lists.Map(r.TaskLogs, taskOf))
	for _, path := range r.TaskLogs {
		rows, err := r.flatRows(ctx, path, kept)
		if err != nil {
			return nil, err
		}

		// Each task numbers its examples from the start.
		task := taskOf(path)
		for _, row := range rows {
			row.SetText(taskColumn, classes[task])
			if id := r.keyOf(row, exampleField); id != "" {
				row.SetText(id, task+"/"+row.Text(id))
			}
		}
		all = append(all, rows...)
	}
	return all, nil
}

// flatRows returns a table's rows, in which nested keys have names such as doc.topic.
func (r *reading) flatRows(ctx context.Context, path, kept string) (rows []records.Record, _ error) {
	options := tablefile.ReadOptions{Keep: append([]string{kept, "NaN", "nan"}, r.Table.Keep...)}
	table, err := tablefile.OpenRows(ctx, path, r.space, options)
	if err != nil {
		return nil, err
	}
	defer table.Close()

	objects, err := table.JSONRows(ctx)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal([]byte("["+strings.Join(objects, ",")+"]"), &rows)
	return rows, err
}
