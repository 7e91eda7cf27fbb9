package tablefile

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/tabletext"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// This file determines the kind of each column, and the SQL that reads the column's typed values. One pass over all
// rows collects statistics (columnScan). A column that the file stores with a type keeps that type, and a column of
// strings is parsed (see infer.go). The user can override either by a declaration: --column NAME=KIND.

// Kind is the inferred type of a column.
type Kind string

// The kinds of columns. A time is a time of day.
const (
	KindNumber Kind = "number"
	KindText   Kind = "text"
	KindDate   Kind = "date"
	KindTime   Kind = "time"
	KindYesNo  Kind = "yes-no"
	// KindOther is a non-scalar type, such as lists or bytes.
	KindOther Kind = "other"
)

// ColumnKinds lists the values that --column accepts after NAME=, for help texts.
const ColumnKinds = "number (number:comma or number:point names the decimal sign, number:ms converts units), text, date (date:dmy if the day comes first, date:mdy if the month does), time, yes-no, tags or ignore"

// columnReader has the SQL that reads a column's value in each row, and what the numbers mean.
type columnReader struct {
	// sql is the expression for the typed value, NULL if it is missing. text is the expression for the original text,
	// with missing-value markers removed.
	sql, text string
	// zeroOne is set if all numbers are 0 or 1, classIDs if they are class IDs, and quantity if the user declared them
	// numeric.
	zeroOne, classIDs, quantity bool
}

// declaration is the user's declaration of a column's kind.
type declaration struct {
	kind   string // number, text, date, time, yes-no, tags or ignore; empty if not declared
	detail string // comma or point; dmy, mdy or ymd
	unit   string // the unit to convert numbers to
}

// MissingMarkers mark a missing value in any column. The first is the empty cell.
var MissingMarkers = tabletext.MissingMarkers

// numericPlaceholders, in lower case, also mark a missing value in columns of numbers, dates or times. They include
// infinities, which fit in no bin.
var numericPlaceholders = []string{
	"na", "n.a.", "none", "missing", "unknown", "undefined", "not available", ".", "..",
	"*", "x", "–", "inf", "-inf", "+inf", "infinity", "-infinity", "∞", "err", "error",
}

// inferColumns infers the kind of each column.
//
// The word None may mark a missing value, or be a level, as in None, Partial, Heavy. If f.noneIsLevel is set, this is
// decided for each column:
//  1. missingMarkers does not count None as a marker, so it survives loading.
//  2. inferColumns hides it from inference: columnScan.rawSQL reads it as NULL, and columnScan.withNoneSQL keeps it.
//  3. scanColumns counts it, in columnScan.nones.
//  4. inferColumn restores it in a text column with few distinct values. In any other column it stays missing.
func (f *TableFile) inferColumns(ctx context.Context, r ReadOptions) error {
	columns, err := describe(ctx, f.conn, f.relation)
	if err != nil {
		return err
	}

	declared, err := f.declarations(columns, r)
	if err != nil {
		return err
	}

	scans := make([]columnScan, 0, len(columns))
	for _, c := range columns {
		decl := declared[c.Name]
		if decl.kind == "ignore" {
			f.LeftOut = append(f.LeftOut, LeftOut{Column: c.Name, Reason: "it is ignored, as requested"})
			continue
		}

		// A declared kind overrides the stored type, so such a column is cast to text and parsed like any other string.
		col := columnScan{Column: c, declaration: decl, rawSQL: ident(c.Name)}
		if c.Type == "VARCHAR" || (decl.kind != "" && familyOf(c.Type) != unsupportedFamily) {
			col.isString = true
			if c.Type != "VARCHAR" {
				col.rawSQL += "::VARCHAR"
			}
			if f.noneIsLevel {
				// Save the expression that keeps None, and hide None until the kind is known (step 2 above).
				col.withNoneSQL = col.rawSQL
				col.rawSQL = "nullif(" + col.rawSQL + ", 'None')"
			}
		}
		scans = append(scans, col)
	}

	for chunk := range slices.Chunk(scans, columnsPerScan) {
		if err := f.scanColumns(ctx, chunk); err != nil {
			return err
		}
	}

	if err := f.readHead(ctx, scans); err != nil {
		return err
	}

	for i := range scans {
		col := &scans[i]
		if reason := col.rowIndexReason(i, f.Rows); reason != "" {
			f.LeftOut = append(f.LeftOut, LeftOut{Column: col.Name, Reason: reason})
			continue
		}

		// Drop an empty column that has no name. A blank header cell is named "column N", counting from 1.
		if col.nonNull == 0 && strings.HasPrefix(col.Name, "column ") {
			continue
		}

		c := FileColumn{Name: col.Name, storedType: col.Type}
		if err := f.inferColumn(ctx, col, &c); err != nil {
			return err
		}
		if err := f.findTags(ctx, col, &c); err != nil {
			return err
		}
		f.Columns = append(f.Columns, c)
	}

	if len(f.Columns) == 0 {
		return invalid.Errorf(f.Name, "the table has no usable column")
	}
	return f.rename(r)
}

// declarations parses the user's declarations, keyed by the column names in the file.
func (f *TableFile) declarations(columns []Column, r ReadOptions) (map[string]declaration, error) {
	names := columnNames(columns)
	declared := make(map[string]declaration)
	for _, name := range r.Ignore {
		name, err := resolveColumn("--ignore", name, names)
		if err != nil && r.AllowMissingColumns {
			continue
		}
		if err != nil {
			return nil, err
		}
		declared[name] = declaration{kind: "ignore"}
	}

	for _, text := range r.Columns {
		equals := strings.LastIndex(text, "=")
		if equals < 0 {
			return nil, invalid.Errorf("--column", "%q has no '='", text).
				WithRemedy("write NAME=KIND; a kind is %s", ColumnKinds)
		}

		name, err := resolveColumn("--column", strings.TrimSpace(text[:equals]), names)
		if err != nil && r.AllowMissingColumns {
			continue
		}
		if err != nil {
			return nil, err
		}

		declared[name], err = parseDeclaration(text[equals+1:])
		if err != nil {
			return nil, err
		}
	}

	return declared, nil
}

// parseDeclaration parses KIND or KIND:DETAIL, such as date:dmy or number:ms.
func parseDeclaration(text string) (declaration, error) {
	var decl declaration
	kind, detail, _ := strings.Cut(strings.TrimSpace(text), ":")
	decl.kind = strings.ToLower(kind)
	decl.detail = strings.ToLower(detail)
	if decl.kind == "number" && dimensionOf(detail) != nil { // the detail is a known unit, whose case matters
		decl.detail = ""
		decl.unit = detail
	}

	// The details that each kind allows. Each has a space on both sides, so that Contains matches whole words.
	detailsByKind := map[string]string{
		"number": " comma point ",
		"date":   " dmy mdy ymd ",
		"text":   "",
		"time":   "",
		"yes-no": "",
		"tags":   "",
		"ignore": "",
	}
	allowed, ok := detailsByKind[decl.kind]
	if !ok || (decl.detail != "" && !strings.Contains(allowed, " "+decl.detail+" ")) {
		return decl, invalid.Errorf("--column", "%q is not a column kind", text).
			WithRemedy("a kind is %s", ColumnKinds)
	}
	return decl, nil
}

// columnScan has the statistics of a column from a pass over all rows.
type columnScan struct {
	Column
	declaration
	// isString is set if the values are strings to be parsed.
	isString bool
	rawSQL   string // the unparsed value, NULL if missing
	// withNoneSQL is rawSQL with the word None as a value; empty if rawSQL treats it like other words.
	withNoneSQL string
	// head holds the non-null values of the first rows, and placeholders the words for a missing number.
	head, placeholders []string

	// Counts of the values that are not null, that parse as numbers, that are integers, that have a leading zero, that
	// are numbers with a dot, and that are the word None. distinct is an estimate. low and high bound the numbers.
	nonNull, numbers, integers, zeroPadded, withPoint, nones, distinct int64
	low, high                                                          float64
}

// isDeclared reports whether the user declared the column's kind.
func (col *columnScan) isDeclared() bool { return col.declaration.kind != "" }

// hasManyValues reports whether the column has too many distinct values to be a short list of categories. The limits in
// this file are multiples of fewLevels, the most distinct integers that become individual levels instead of bins.
func (col *columnScan) hasManyValues() bool { return col.distinct > 3*fewLevels }

// columnsPerScan is the number of columns scanned per pass. DuckDB's planning time is quadratic in it.
const columnsPerScan = 10

// scanColumns computes the statistics of some columns in one query. For column i, the inner query yields the raw value
// as ki and its finite number as ni, and the outer query aggregates them. Both lists start with a constant, so that
// they are never empty.
func (f *TableFile) scanColumns(ctx context.Context, scans []columnScan) error {
	inner := []string{"0 AS nothing"}
	outer := []string{"0"}
	dest := []any{new(int)}
	for i := range scans {
		col := &scans[i]
		rawAlias := fmt.Sprintf("k%d", i)
		numberAlias := fmt.Sprintf("n%d", i)

		// These SQL conditions select the rows to count. Only strings can meet them.
		zeroPadded := "false"
		withPoint := "false"
		none := "false"
		switch family := familyOf(col.Type); {
		case col.isString:
			// A zero and then a digit: ':' follows '9' in ASCII.
			zeroPadded = rawAlias + " >= '00' AND " + rawAlias + " < '0:'"
			withPoint = numberAlias + " IS NOT NULL AND contains(" + rawAlias + ", '.')"
			inner = append(inner, col.rawSQL+" AS "+rawAlias, finiteNumber(rawAlias)+" AS "+numberAlias)
			if col.withNoneSQL != "" {
				none = "none" + rawAlias
				inner = append(inner, col.withNoneSQL+" = 'None' AS "+none)
			}
		case family == floatFamily, family == integerFamily:
			inner = append(inner, col.rawSQL+" AS "+rawAlias,
				"CASE WHEN isfinite("+col.rawSQL+"::DOUBLE) THEN "+col.rawSQL+"::DOUBLE END AS "+numberAlias)
		default: // of any other type, only the values that are not null are counted
			inner = append(inner, "CASE WHEN "+col.rawSQL+" IS NOT NULL THEN '' END AS "+rawAlias,
				"NULL::DOUBLE AS "+numberAlias)
		}

		outer = append(outer, queries.Text("columnStatistics", rawAlias, numberAlias, zeroPadded, withPoint, none))
		dest = append(dest, &col.nonNull, &col.numbers, &col.integers, &col.zeroPadded,
			&col.withPoint, &col.nones, &col.distinct, orZero{&col.low}, orZero{&col.high})
	}

	values := "(" + selectFrom(f.relation, inner...) + ")"
	return f.scanRow(ctx, selectFrom(values, outer...), dest...)
}

// rowIndexReason returns the reason to drop a column that is a generated row index, or "" for any other column. In text
// files the index is the first column; in Parquet pandas puts it last, under a reserved name.
func (col *columnScan) rowIndexReason(position int, rows int64) string {
	name := strings.ToLower(col.Name)
	if col.isDeclared() {
		return ""
	}

	// An unnamed first column is an index if it is complete and, by the estimate, at least 70% distinct. Its name is
	// "column 1" if the header cell is blank, or "Unnamed: 0" if pandas has read such a file and written it back.
	isUnnamedFirst := position == 0 && (name == "column 1" || name == "unnamed: 0")
	isIndex := isUnnamedFirst && col.nonNull == rows && col.distinct*10 >= rows*7
	if isIndex || strings.HasPrefix(name, "__index_level_") {
		return "it numbers the rows, and has no name"
	}
	return ""
}

// className matches the names of columns whose numbers are nominal: 17 is not greater than 16.
var className = regexp.MustCompile(
	`(?i)(^|[_ .-])(class|category|label|type|code|cluster|camera|sensor|device|station|site|zone|firmware|version|digit|letter|species|intent|topic|genre|speaker|id)([_ .-]?(id|code|no|nr|number|index|idx))?$`)

// maxLevelsWithNone is the most distinct values of a text column in which None is a level.
const maxLevelsWithNone = 8 * fewLevels

// inferColumn infers the kind of one column, and notes debatable inferences.
func (f *TableFile) inferColumn(ctx context.Context, col *columnScan, c *FileColumn) error {
	if err := f.setKindAndSQL(ctx, col, c); err != nil {
		return err
	}

	// In a text column with few distinct values, None is a level, so restore it (see inferColumns).
	if c.Kind == KindText && col.nones > 0 && col.nonNull > 0 && col.distinct <= maxLevelsWithNone {
		c.text = col.withNoneSQL
		c.sql = "coalesce(" + c.sql + ", " + col.withNoneSQL + ")"
	}

	c.quantity = col.declaration.kind == "number"
	isInferredNumber := c.Kind == KindNumber && !col.isDeclared()
	c.classIDs = isInferredNumber && col.integers == col.nonNull && className.MatchString(col.Name)

	// The inference is debatable if the numbers would otherwise be binned. Note it only if they also repeat as
	// categories do: more than 3 times each, on average.
	repeatsOften := col.distinct*3 < col.nonNull
	if c.classIDs && col.distinct > fewLevels && repeatsOften {
		c.InferenceNote = fmt.Sprintf(
			"its numbers are treated as categories, not as quantities; --column %s=number bins them", col.shellName())
	}

	// Each range runs from 1 January 2000 to 1 January 2050: in spreadsheet days, Unix seconds and Unix milliseconds.
	mayBeDates := inRange(col, 36526, 54788) || inRange(col, 946684800, 2524608000) ||
		inRange(col, 946684800e3, 2524608000e3)
	if isInferredNumber && mayBeDates && dateColumnName.MatchString(col.Name) {
		c.InferenceNote = fmt.Sprintf(
			"its numbers may be spreadsheet dates or Unix times; --column %s=date reads them as dates", col.shellName())
	}
	return nil
}

// dateColumnName matches the names of date and time columns. Their numbers may be days since 1900, or seconds or
// milliseconds since 1970; only values between the years 2000 and 2050 suggest dates.
var dateColumnName = regexp.MustCompile(
	`(?i)(date|time|day|recorded|created|updated|modified|captured|taken|timestamp|(^|_)(at|when|ts))$`)

func inRange(col *columnScan, low, high float64) bool {
	return col.nonNull > 0 && col.low >= low && col.high < high
}

// setKindAndSQL sets the kind of a column and the SQL that reads its values.
func (f *TableFile) setKindAndSQL(ctx context.Context, col *columnScan, c *FileColumn) error {
	c.zeroOne = col.numbers == col.nonNull && col.integers == col.nonNull &&
		col.nonNull > 0 && col.low >= 0 && col.high <= 1

	// A column that the file stores with a type needs no parsing.
	if !col.isString {
		c.text = ident(col.Name) + "::VARCHAR"
		c.sql = ident(col.Name)
		switch familyOf(col.Type) {
		case textFamily:
			c.Kind = KindText
			if col.Type == "BOOLEAN" {
				c.Kind = KindYesNo
			}
		case integerFamily:
			c.Kind = KindNumber
		case floatFamily:
			c.Kind = KindNumber
			// Integer columns with missing values are often stored as floats, which hold integers exactly up to 2^53.
			allWhole := col.numbers > 0 && col.integers == col.numbers
			if allWhole && col.high <= 1<<53 && col.low >= -1<<53 {
				c.sql = "CASE WHEN isfinite(" + c.sql + "::DOUBLE) THEN " + c.sql + "::BIGINT END"
				c.text = "(" + c.sql + ")::VARCHAR"
			}
		case timestampFamily:
			c.Kind = KindDate
		case timeOfDayFamily:
			c.Kind = KindTime
		case unsupportedFamily:
			c.Kind = KindOther
		}

		return nil
	}

	c.text = col.rawSQL
	if col.declaration.kind == "tags" {
		c.Kind = KindText
		c.sql = col.rawSQL
		return nil
	}

	best, err := f.inferStringColumn(ctx, col)
	c.Kind = best.kind
	c.sql = best.sql
	c.InferenceNote = best.note
	return err
}

// missingMarkers returns the set of missing-value markers for a file.
func missingMarkers(r ReadOptions) map[string]bool {
	words := make(map[string]bool)
	for _, w := range MissingMarkers {
		words[w] = !slices.Contains(r.Keep, w)
	}
	// If None may be a level, it is kept for now; see inferColumns.
	words["None"] = words["None"] && !r.noneIsLevel
	return words
}

// quotedWords returns the words as SQL string literals, separated by commas.
func quotedWords(words []string) string {
	return humanize.List(lists.Map(words, literal))
}

// shellName returns the name of the column as it is typed in a command.
func (col *columnScan) shellName() string { return humanize.ShellQuote(col.Name) }
