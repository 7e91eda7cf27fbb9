package tablefile

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"hone/internal/duck"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	loopspace "hone/loop/space"
)

// This file translates slices back for the user: into SQL conditions, into words, and into example rows. A slice is a
// conjunction of predicates, and a predicate selects one level of a factor, or a range of consecutive levels.

// quoteIfNeeded returns a column name as written in an expression, quoted only if necessary.
func quoteIfNeeded(name string) string {
	if duck.IsBareName(name) {
		return name
	}
	return ident(name)
}

// levelCondition returns a function that renders predicates as SQL, for a column whose values are the levels. levels
// and values correspond by index. By default, the condition compares the column with a quoted value.
func (p *profile) levelCondition(levels []loop.Level, values []valueCount) func(loopspace.Predicate) string {
	column := quoteIfNeeded(p.Name)
	levelSQL := func(l int) string { return literal(values[l].Text) }
	switch {
	case p.family == timestampFamily || p.family == timeOfDayFamily:
		// The levels are calendar periods or hours, so the condition compares p.valueSQL, the SQL that formats a time as
		// its period. p.valueSQL reads a timestamp through valueOf, whose check for infinite values would only
		// confuse the user, so that part is replaced by the plain column:
		//
		//	strftime(CASE WHEN isfinite(day) THEN day::TIMESTAMP END, '%Y')   becomes   strftime(day, '%Y')
		plain := column
		if p.Type != "DATE" && p.Type != "TIMESTAMP" && p.family == timestampFamily {
			plain += "::TIMESTAMP"
		}
		column = p.valueSQL
		if p.family == timestampFamily {
			column = strings.ReplaceAll(column, valueOf(p.Column, timestampFamily), plain)
		}
	case p.Type == "BOOLEAN" || p.classIDs || p.family != textFamily:
		levelSQL = func(l int) string { return levels[l].Name } // booleans and numbers are not quoted
	}

	return func(predicate loopspace.Predicate) string {
		if predicate.Level == predicate.Last() {
			return column + " = " + levelSQL(predicate.Level)
		}
		return column + " BETWEEN " + levelSQL(predicate.Level) + " AND " + levelSQL(predicate.Last())
	}
}

// binCondition returns a function that renders predicates as SQL, for a binned numeric column.
func (p *profile) binCondition(edges []float64) func(loopspace.Predicate) string {
	column := quoteIfNeeded(p.Name)
	if p.Type == "FLOAT" { // otherwise the edges would be rounded to 32 bits
		column += "::DOUBLE"
	}
	return func(predicate loopspace.Predicate) string {
		return fmt.Sprintf("%s >= %s AND %[1]s < %[3]s",
			column, humanize.Edge(edges[predicate.Level]), humanize.Edge(edges[predicate.Last()+1]))
	}
}

// renderPredicates calls render for each predicate of a slice and its factor. The space may lack some of c's factors,
// so they are matched by name instead of by index.
func (c *Encoded) renderPredicates(
	space *loop.Space, slice loop.Slice, render func(*codedColumn, loopspace.Predicate) string,
) []string {
	return lists.Map(slice, func(p loopspace.Predicate) string {
		name := space.Factors[p.Factor].Name
		return render(lists.Find(c.factors, func(f *codedColumn) bool { return f.factor.Name == name }), p)
	})
}

// Condition is the SQL that selects the rows of a slice, over the columns as they were read.
func (c *Encoded) Condition(space *loop.Space, slice loop.Slice) string {
	return strings.Join(c.renderPredicates(space, slice, func(f *codedColumn, p loopspace.Predicate) string {
		return f.condition(p)
	}), " AND ")
}

// Describe is [loop.Space.Describe] with words for tags and missing values.
func (c *Encoded) Describe(space *loop.Space, slice loop.Slice) string {
	return strings.Join(c.renderPredicates(space, slice, func(f *codedColumn, p loopspace.Predicate) string {
		switch {
		case f.trueText == "": // only a derived factor, such as a tag, has words for its levels true and false
			return f.factor.Name + "=" + f.factor.Spell(p)
		case f.factor.Levels[p.Level].Name == "true":
			return f.trueText
		}
		return f.falseText
	}), " ∧ ")
}

// Example is one row of the table, for display.
type Example struct {
	// Name is the row's identifier, or else its position in the file.
	Name string `json:"name"`
	// Values has the row's scalar columns; long strings are truncated.
	Values json.RawMessage `json:"values"`
}

// exampleRow is a row of the query examples.
type exampleRow struct {
	ID       *string
	Position *int64
	// Fields is a JSON object.
	Fields []byte
}

// Examples returns up to limit rows that meet an SQL condition and fail, the greatest errors first. After
// [LoadedTable.Pair], which adds a baseline model's errors, these are the rows that got worse. If ofUnknownError is
// set, it returns rows whose error is not known instead. The table must still be open.
func (c *Encoded) Examples(ctx context.Context, condition string, ofUnknownError bool, limit int) ([]Example, error) {
	t := c.table

	// The query keeps the rows that meet both condition and filter, and orders them by rank. The rank is the error, less
	// the baseline's error if there is one.
	rank := c.errorSQL
	if t.paired {
		rank += " - " + baselineColumn
	}
	filter := "isfinite(" + rank + ") AND " + rank + " > 0"
	if ofUnknownError {
		filter = "isfinite(" + c.errorSQL + ") IS NOT TRUE"
		rank = "NULL::DOUBLE" // all tie
	}

	// values alternates column names and expressions, as the arguments of a JSON object.
	var values []string
	for _, column := range t.Columns {
		value := ident(column.Name)
		switch fileColumn := t.File.Column(column.Name); {
		case fileColumn.tagOf != "" || (fileColumn.list == "" && familyOf(column.Type) == unsupportedFamily):
			continue // a column derived from a list of tags, or one of an unsupported type other than such a list
		case column.Type == "VARCHAR":
			value = "left(" + value + ", 200)"
		case familyOf(column.Type) == floatFamily:
			value = valueOf(column, floatFamily)
		}
		values = append(values, literal(column.Name), value)
	}

	// A row is named by its identifier or else by its position, which counts from 0. The table may have neither.
	name := "NULL"
	position := cmp.Or(t.rowSQL, "NULL")
	if c.identifier != "" {
		name = ident(c.identifier) + "::VARCHAR"
	}

	query := queries.Text("examples", name, position, humanize.List(values), condition, filter, rank, limit)
	rows, err := sqlfile.Scan[exampleRow](t.conn.QueryContext(ctx, query))
	if err != nil {
		return nil, fmt.Errorf("examples: %w", err)
	}

	examples := []Example{}
	for _, row := range rows {
		e := Example{Values: row.Fields}
		if row.ID != nil {
			e.Name = c.identifier + "=" + truncate(*row.ID)
		} else if row.Position != nil {
			e.Name = t.File.Position(*row.Position + 1)
		}
		examples = append(examples, e)
	}
	return examples, nil
}
