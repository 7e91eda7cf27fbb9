package tablefile

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// This file prepares the comparison of two models. It pairs each row of the evaluated model, in the table evals, with
// the baseline model's error on the same example.

// baselineColumn holds the baseline's error beside each row of a paired table.
const baselineColumn = "_hone_baseline"

// Baseline locates the errors of the model to compare with, in one of three ways:
//
//	the baseline is in        fields to set          Error is an expression over
//	another table             Table                  that table
//	other rows of this table  Column, Value, Model   the baseline's rows
//	the model's own rows      none of these          the same row
type Baseline struct {
	Table *LoadedTable
	// Column equals Value in the baseline's rows, and Model in the model's.
	Column, Value, Model string
	// Error is the baseline's error.
	Error string
	// Example lists the columns that identify an example on both sides. If empty, they are detected.
	Example []string
}

// Has reports whether the table has a column.
func (t *LoadedTable) Has(column string) bool {
	_, err := t.column("", column)
	return err == nil && column != ""
}

// Pair keeps the rows for which a baseline has a finite error, and stores that error with each.
// It returns a note on how rows were matched, if they were.
func (t *LoadedTable) Pair(ctx context.Context, baseline Baseline) (note string, err error) {
	source := t
	if baseline.Table != nil {
		source = baseline.Table
	}

	baselineError, err := source.expression(ctx, "compare", baseline.Error)
	if err == nil {
		err = source.castToLoss(ctx, &baselineError)
	}
	if err == nil {
		err = t.numberRows(ctx)
	}
	if err == nil {
		err = t.exec(ctx, "ALTER TABLE evals ADD COLUMN "+baselineColumn+" DOUBLE")
	}
	if err != nil {
		return "", err
	}

	if isInSameRow := baseline.Table == nil && baseline.Column == ""; isInSameRow {
		t.compared = baselineError.columns // the columns that the baseline's error comes from
		err = t.exec(ctx, "UPDATE evals SET "+baselineColumn+" = "+baselineError.text)
	} else {
		note, err = t.joinBaseline(ctx, source, baseline, baselineError.text)
	}

	if err != nil {
		return "", err
	}

	// Drop the rows without a partner. An empty restriction only recounts t.Rows.
	before := t.Rows
	if err := t.exec(ctx, "DELETE FROM evals WHERE isfinite("+baselineColumn+") IS NOT TRUE"); err != nil {
		return "", err
	}
	if err := t.restrict(ctx, ""); err != nil {
		return "", err
	}

	t.paired = true
	if t.Rows == 0 {
		return "", invalid.Errorf("--compare", "no example has an error of both models").
			WithRemedy("name the columns that identify an example with --example")
	}
	if t.Rows < before {
		note = strings.TrimSpace(note + fmt.Sprintf(" %s without an error of the baseline %s left out.",
			plural(before-t.Rows, "row"), humanize.IsOrAre(before-t.Rows)))
	}
	return note, nil
}

// joinBaseline copies the baseline's rows into a separate relation, and sets the baseline's error of each of t's rows
// by joining on the example columns. source holds the baseline's rows, and may be t itself. errorSQL is the expression
// for their error.
func (t *LoadedTable) joinBaseline(
	ctx context.Context, source *LoadedTable, b Baseline, errorSQL string,
) (note string, err error) {
	baselineFilter := "true"
	if b.Column != "" {
		b.Column, err = t.column("compare", b.Column)
		if err != nil {
			return "", err
		}
		baselineFilter, err = t.modelCondition(ctx, b.Column, b.Value)
		if err != nil {
			return "", err
		}
		t.compared = []string{b.Column}
	}

	shared, err := t.createBaselineView(ctx, source, baselineFilter, errorSQL)
	if err != nil {
		return "", err
	}

	// If one table holds both models, keep only the model's rows, now that the baseline's are copied.
	if b.Column != "" {
		modelFilter, err := t.modelCondition(ctx, b.Column, b.Model)
		if err == nil {
			err = t.restrict(ctx, modelFilter)
		}
		if err != nil {
			return "", err
		}
	}

	keys, err := t.exampleColumns(ctx, b.Example, shared)
	if err != nil {
		return "", err
	}

	joinConditions := lists.Map(keys, func(key string) string {
		return "evals." + ident(key) + "::VARCHAR = baseline." + ident(key)
	})
	err = t.exec(ctx, queries.Text("pairRows", baselineColumn, strings.Join(joinConditions, " AND ")))
	return "Examples are paired by " + strings.Join(keys, " and ") + ".", err
}

// createBaselineView gives t the view baseline, with the rows of source that meet filter, and their errors. It returns
// the columns that both tables have, since only those can identify an example. The source may be another DuckDB
// instance, so the rows travel through a Parquet file.
func (t *LoadedTable) createBaselineView(
	ctx context.Context, source *LoadedTable, filter, errorSQL string,
) (shared []string, err error) {
	var copied []string
	for _, c := range t.Columns {
		if source.Has(c.Name) && familyOf(c.Type) != unsupportedFamily {
			shared = append(shared, c.Name)
			copied = append(copied, ident(c.Name)+"::VARCHAR AS "+ident(c.Name))
		}
	}

	file := filepath.Join(t.dir, "baseline.parquet")
	copied = append(copied, errorSQL+" AS "+baselineColumn)
	statement := queries.Text("copyBaseline", humanize.List(copied), filter, file)
	if err := source.exec(ctx, statement); err != nil {
		return nil, cleanDuckError(err)
	}
	return shared, t.exec(ctx, "CREATE VIEW baseline AS FROM read_parquet("+literal(file)+")")
}

// modelCondition returns the condition that selects the rows whose model column equals value.
func (t *LoadedTable) modelCondition(ctx context.Context, column, value string) (string, error) {
	text := ident(column) + "::VARCHAR"

	// The value must be among the column's 1,000 most frequent ones, which also serve for a suggestion.
	values, err := t.distinct(ctx, "evals", text, "count(*) DESC, 1 LIMIT 1000")
	if err != nil {
		return "", err
	}

	names := lists.Map(values, func(v valueCount) string { return v.Text })
	if !slices.Contains(names, value) {
		return "", invalid.Errorf("--compare", "no row has %s=%s", column, value).
			WithRemedy("%s", spec.Suggest(value, names))
	}
	return text + " = " + literal(value), nil
}

// exampleColumns are the columns that identify an example: those that the user names, or else
// the first text or identifier that is unique on both sides. Rows are never paired by position.
// It compares the table evals with the view baseline, so createBaselineView must have run.
func (t *LoadedTable) exampleColumns(ctx context.Context, requested, shared []string) ([]string, error) {
	isUnique := func(columns ...string) (ok bool, err error) {
		keys := lists.Map(columns, ident)
		err = t.scanRow(ctx, queries.Text("isUniqueKey", humanize.List(keys)), &ok)
		return ok, err
	}

	remedy := "name the columns that identify an example together, as --example doc_id,filter, or select rows with --where; both sides have " +
		joinNames(shared)
	if len(requested) > 0 {
		for i, name := range requested {
			var err error
			requested[i], err = resolveColumn("--example", name, shared)
			if err != nil {
				return nil, err
			}
		}

		ok, err := isUnique(requested...)
		if err == nil && !ok {
			err = &loop.Error{
				Field:   "--example",
				Problem: "a model has several rows with the same " + strings.Join(requested, " and "),
				Remedy:  remedy,
			}
		}
		return requested, err
	}

	// Try the columns that are named like identifiers first, and then the other text columns.
	var likely, others []string
	for _, c := range t.Columns {
		p := profile{Column: c, family: familyOf(c.Type)}
		switch {
		case !slices.Contains(shared, c.Name):
		case p.looksLikeID():
			likely = append(likely, c.Name)
		case p.family == textFamily:
			others = append(others, c.Name)
		}
	}

	for _, name := range slices.Concat(likely, others) {
		if ok, err := isUnique(name); ok || err != nil {
			return []string{name}, err
		}
	}

	return nil, &loop.Error{
		Field:   "--compare",
		Problem: "no column identifies the examples of both models",
		Remedy:  remedy,
	}
}
