package tablefile

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
)

// OutputField is a field of the JSON objects that [TableFile.Write] writes, one object per row.
type OutputField struct {
	// Name is the field's name. Parent names the nested object that holds it, such as scenario; empty means the top
	// level.
	Name, Parent string
	// Column is the source column. The values of the columns in Joined are appended, each after a slash.
	Column string
	Joined []string
	As     Conversion
	// Levels are the names that AsLevel may give.
	Levels []string
}

// Conversion is the way in which the caller wants a value converted. A missing value is null in every conversion.
type Conversion int

// The conversions.
const (
	// AsValue is a number or boolean if the column has that kind, and otherwise a string. Dates and times
	// are ISO 8601 strings.
	AsValue Conversion = iota
	// AsText is the text as the file has it: 007 stays 007.
	AsText
	// AsNumber is the number, parsed in the column's notation. NaN is missing; any other value that is not a finite
	// number stays a string, for the consumer to validate. So does an element of Levels.
	AsNumber
	// AsBool is a boolean, in any recognised spelling. Other values stay strings.
	AsBool
	// AsLevel is the element of Levels that matches the value: exactly, ignoring case, as the same boolean (True, 1 and
	// yes are equal), as the same number, or as the hour of a time. Other values stay strings.
	AsLevel
	// AsWritten is AsValue, except that a column stored as strings, as in CSV, stays a string.
	AsWritten
	// AsEqual is whether the column equals the column in Joined, as for a label and a prediction.
	AsEqual
	// AsTimestamp is a date or timestamp in ISO 8601, whatever its format in the file. Other values stay strings.
	AsTimestamp
	// AsRow uses no column: it is the file name and the row number, such as evals.csv#17.
	AsRow
)

// Write writes the rows in order as NDJSON to the file at path.
func (f *TableFile) Write(ctx context.Context, path string, fields []OutputField) error {
	var selects []string
	nested := make(map[string][]string)
	for _, field := range fields {
		if field.As == AsRow {
			selects = append(selects, literal(f.rowName(0))+" || row_number() OVER () AS "+ident(field.Name))
			continue
		}

		c := f.Column(field.Column)
		if c == nil {
			return invalid.Errorf(f.Name, "there is no column %q", field.Column)
		}
		text, err := f.conversionSQL(ctx, c, field)
		if err != nil {
			return f.userError(ctx, f.Name, err)
		}
		if field.Parent == "" {
			selects = append(selects, text+" AS "+ident(field.Name))
			continue
		}

		// The parent's name holds its place in selects until all of its fields are known, and is replaced below.
		if nested[field.Parent] == nil {
			selects = append(selects, field.Parent)
		}
		nested[field.Parent] = append(nested[field.Parent], literal(field.Name), text)
	}

	for parent, fields := range nested {
		selects[slices.Index(selects, parent)] = "json_object(" + humanize.List(fields) + ") AS " + ident(parent)
	}

	if len(selects) == 0 {
		return invalid.Errorf(f.Name, "the table has no usable column")
	}
	if err := f.exec(ctx, queries.Text("writeJSON", humanize.List(selects), f.relation, path)); err != nil {
		return f.userError(ctx, f.Name, err)
	}
	return nil
}

// Pairs returns the values of two columns in each row, as the file has them. A missing value is "".
func (f *TableFile) Pairs(ctx context.Context, first, second string) ([][2]string, error) {
	var texts []string
	for _, name := range []string{first, second} {
		c := f.Column(name)
		if c == nil {
			return nil, invalid.Errorf(f.Name, "there is no column %q", name)
		}
		texts = append(texts, "coalesce("+c.text+", '')")
	}

	type pair struct{ First, Second string }
	query := queries.Text("pairs", texts[0], texts[1], f.relation)
	rows, err := sqlfile.Scan[pair](f.conn.QueryContext(ctx, query))
	return lists.Map(rows, func(p pair) [2]string { return [2]string{p.First, p.Second} }), err
}

// rowName returns the generated name of a row, or only the prefix if number is 0.
func (f *TableFile) rowName(number int) string {
	name := filepath.Base(f.Name) + "#"
	if number > 0 {
		name += strconv.Itoa(number)
	}
	return name
}

// conversionSQL returns SQL for a column's value, converted as field.As says. It builds on two SQL expressions: c.text
// is the cell as the file has it, and c.sql is its parsed value, or NULL.
func (f *TableFile) conversionSQL(ctx context.Context, c *FileColumn, field OutputField) (string, error) {
	switch field.As {
	case AsText:
		text := c.text
		for _, name := range field.Joined {
			if c := f.Column(name); c != nil {
				text += " || '/' || " + c.text
			}
		}
		return text, nil
	case AsNumber:
		// The result is JSON, so that one column can hold both numbers and the strings that failed to parse.
		number := c.sql
		if c.Kind != KindNumber {
			number = "TRY_CAST(" + c.text + " AS DOUBLE)"
		}
		if field.Levels != nil { // a bin may have a name such as 10m
			bins := humanize.List(lists.Map(field.Levels, literal))
			number = fmt.Sprintf("CASE WHEN %s NOT IN (%s) THEN %s END", c.text, bins, number)
		}
		return fmt.Sprintf(
			"CASE WHEN isfinite((%s)::DOUBLE) THEN to_json(%[1]s) WHEN NOT coalesce(isnan((%[1]s)::DOUBLE), false) THEN to_json(%s) END",
			number, c.text), nil
	case AsBool:
		if c.storedType == "BOOLEAN" {
			return c.sql, nil
		}
		return fmt.Sprintf("coalesce(to_json(%s), to_json(%s))", verdictSQL(c.text), c.text), nil
	case AsLevel:
		return f.levelSQL(ctx, c, field.Levels)
	case AsTimestamp:
		if c.Kind == KindDate {
			return "coalesce((" + c.sql + ")::VARCHAR, " + c.text + ")", nil
		}
		return c.text, nil
	case AsEqual:
		other := f.Column(field.Joined[0])
		if c.Kind == KindNumber && other.Kind == KindNumber {
			return c.sql + " = " + other.sql, nil
		}
		return c.text + " = " + other.text, nil
	case AsWritten:
		if c.storedType == "VARCHAR" {
			return c.text, nil
		}
	case AsValue, AsRow: // the former follows, and Write handles the latter
	}

	if c.Kind == KindNumber { // JSON has no NaN or infinity
		return "CASE WHEN isfinite((" + c.sql + ")::DOUBLE) THEN " + c.sql + " END", nil
	}
	return c.sql, nil
}

// levelSQL returns SQL that maps a column's values to levels. It matches the distinct strings to levels in Go, and
// writes the pairs as a CASE. Other strings stay as they are, including any beyond the query's limit, which bounds the
// size of the CASE.
func (f *TableFile) levelSQL(ctx context.Context, c *FileColumn, levels []string) (string, error) {
	type spelling struct{ Text, Value *string }
	query := queries.Text("spellings", c.text, c.sql, f.relation, 2*manyLevels)
	rows, err := sqlfile.Scan[spelling](f.conn.QueryContext(ctx, query))
	if err != nil {
		return "", err
	}

	var cases strings.Builder
	for _, row := range rows {
		if row.Text == nil || slices.Contains(levels, *row.Text) {
			continue
		}
		if level, ok := levelOf(*row.Text, row.Value, c.Kind, levels); ok {
			cases.WriteString(" WHEN " + literal(*row.Text) + " THEN " + literal(level))
		}
	}
	if cases.Len() == 0 {
		return c.text, nil
	}
	return "CASE " + c.text + cases.String() + " ELSE " + c.text + " END", nil
}

// levelOf returns the level that a cell stands for. value is the cell's parsed value, or nil. A level that is spelled
// like text comes first, then one that equals the parsed value, and last one that only means the same boolean as text.
func levelOf(text string, value *string, kind Kind, levels []string) (string, bool) {
	level, ok := spec.LevelOf(text, levels)
	if value == nil || (ok && spec.Fold(level) == spec.Fold(text)) {
		return level, ok
	}

	parsed := *value
	switch kind {
	case KindTime:
		parsed = parsed[:min(len(parsed), 2)] + ":00" // levels of times are whole hours
	case KindNumber:
		parsed = strings.TrimSuffix(parsed, ".0")
	default:
	}

	equalsParsed := func(l string) bool {
		return l == parsed || (kind == KindNumber && strings.TrimSuffix(l, ".0") == parsed)
	}
	if found, ok := lists.First(levels, equalsParsed); ok {
		return found, true
	}
	return level, ok
}
