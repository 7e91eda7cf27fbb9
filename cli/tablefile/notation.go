//go:build duckdb_arrow && cgo

package tablefile

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
)

// Text that parses as a number may still mean something else: 2.000 is two thousand in
// a German file, and 3.10 is a version. This file decides such columns.

// headRows is how many rows are sampled to detect the notation of a file.
const headRows = 2000

var (
	// A decimal sign is certain unless it could be a thousands separator.
	certainComma = regexp.MustCompile(`^[-+]?(0,\d+|[\d.]+,(\d\d?|\d{4,})|\d{4,},\d+)( ?[^\d.,]{0,5})?$`)
	certainPoint = regexp.MustCompile(`^[-+]?(0\.\d+|[\d,]+\.(\d\d?|\d{4,})|\d{4,}\.\d+)( ?[^\d.,]{0,5})?$`)
	versionName  = regexp.MustCompile(
		`(?i)(^|[_ .-])(version|ver|v|release|build|firmware|fw|python|py|sdk|api|os|ios|ubuntu|driver|cuda|kernel|section|chapter|code|icd)($|[_ .-])|version$`)
	majorMinor = regexp.MustCompile(`^(\d{1,4})(?:\.(\d{1,3}))?$`)
)

// pointThousands matches an integer with points as thousands separators, or one too small to have any.
const pointThousands = `[-+]?(0|[1-9][0-9]{0,2}(\.[0-9]{3})*)`

var pointGrouped = regexp.MustCompile("^" + pointThousands + "$")

// readHead samples the text columns, and detects the file's decimal sign from the values
// in which it is certain. Without such values, semicolons as separators imply commas.
func (f *TableFile) readHead(ctx context.Context, scans []columnScan) error {
	var selects []string
	var texts []*columnScan
	for i := range scans {
		if col := &scans[i]; col.isString {
			selects = append(selects, "left("+col.raw+", 40)")
			texts = append(texts, col)
		}
	}
	if len(texts) == 0 {
		return nil
	}

	query := queries.Text("firstRows", humanize.List(selects), f.relation, headRows)
	rows, err := sqlfile.Scan[[]any](f.store.conn.QueryContext(ctx, query))
	if err != nil {
		return err
	}
	for _, cells := range rows {
		for i, cell := range cells {
			if text, ok := cell.(string); ok {
				texts[i].head = append(texts[i].head, text)
			}
		}
	}

	// A column votes for a decimal sign if that sign is certain in over a quarter of its first values.
	commas := 0
	points := 0
	for _, col := range texts {
		if versionName.MatchString(col.Name) {
			continue
		}
		head := lists.Head(col.head, 200)
		if lists.Count(head, certainComma.MatchString)*4 > len(head) {
			commas++
		} else if lists.Count(head, certainPoint.MatchString)*4 > len(head) {
			points++
		}
	}
	if commas != points {
		f.decimalComma = commas > points
		f.decimalPoint = points > commas
	}
	return nil
}

// plainNumberCandidate returns the candidate for the values of a column that parse as plain numbers. The candidate is
// text only if all values are numbers and they look like versions.
func (f *TableFile) plainNumberCandidate(ctx context.Context, col *columnScan) (candidate, error) {
	c := col.plainCandidate()
	if col.withPoint == 0 || col.declaration.detail == "point" {
		return c, nil
	}
	if c, ok, err := f.pointAsThousands(ctx, col); ok || err != nil {
		return c, err
	}
	if col.isDeclared() || col.distinct > 5*fewLevels || col.numbers < col.nonNull {
		return c, nil
	}

	sample, _, err := f.sample(ctx, col)
	if err != nil {
		return c, err
	}

	name := col.shellName()
	if version := versionAmong(col.Name, sample); version != "" {
		return candidate{
			kind: KindText,
			sql:  col.raw,
			note: fmt.Sprintf(
				"values such as %q look like versions and are kept as text; --column %s=number reads them as numbers",
				version, name),
		}, nil
	}

	if a, b := twoSpellings(sample); a != "" {
		c.note = fmt.Sprintf("%q and %q are read as the same number; --column %s=text keeps them apart", a, b, name)
	}
	return c, nil
}

// pointUsage is the row of the query pointUsage.
type pointUsage struct {
	AllGrouped, TrailingZero bool
	Example                  string
}

// pointAsThousands returns the candidate for a column in which every point could be a thousands separator. ok is false
// for any other column.
func (f *TableFile) pointAsThousands(ctx context.Context, col *columnScan) (c candidate, ok bool, err error) {
	// Rule the column out cheaply first: 1.234 parses as a number below 1000, and the first rows must fit the pattern.
	isDecimal := func(text string) bool { return plainNumber.MatchString(text) && !pointGrouped.MatchString(text) }
	if col.low <= -1000 || col.high >= 1000 || slices.ContainsFunc(col.head, isDecimal) {
		return c, false, nil
	}

	points, err := selectRow[pointUsage](ctx, f.store.conn,
		queries.Text("pointUsage", f.valuesSQL(col), pointThousands))
	example := points.Example
	if err != nil || !points.AllGrouped || example == "" {
		return c, false, err
	}

	// No program writes the decimal 2.000 in the same column as 500: a fixed format writes 500.000, and the shortest
	// format writes 2. A workbook stores numbers in the shortest format. So such a point separates thousands.
	unformatted := points.TrailingZero && (col.withPoint < col.numbers || f.workbook)
	c = col.plainCandidate()
	switch {
	case col.declaration.detail == "comma" || f.decimalComma || unformatted:
		style := numberStyle{comma: true, group: "."}
		c.sql = "TRY_CAST(" + style.sql(col.raw) + " AS BIGINT)"
		c.note = col.separatorNote(example, strings.ReplaceAll(example, ".", ""), "point")
	case !f.decimalPoint && col.declaration.detail == "":
		// Nothing says which reading is right.
		c.note = fmt.Sprintf(
			"the point in %q is read as a decimal point; if it separates thousands, say --column %s=number:comma",
			example, col.shellName())
	}
	return c, true, nil
}

// versionAmong returns a value that would lose a significant zero as a number, as 3.10
// does, if the column's name or its other values suggest versions.
func versionAmong(column string, sample []valueCount) string {
	// minors lists the numbers after the point for each number before it, and widths their digit counts. endInZero
	// holds the matches (whole text, major, minor) whose minor ends in a zero.
	minors := map[string][]int{}
	widths := map[int]bool{}
	var endInZero [][]string
	for _, s := range sample {
		m := majorMinor.FindStringSubmatch(s.Text)
		if m == nil {
			return ""
		}

		if minor, err := strconv.Atoi(m[2]); err == nil {
			minors[m[1]] = append(minors[m[1]], minor)
			widths[len(m[2])] = true
			if minor > 0 && minor%10 == 0 {
				endInZero = append(endInZero, m)
			}
		}
	}

	// 3.10 is taken for a version if it has a close neighbour such as 3.9, or if 3.1 occurs too. That is not enough for
	// 0.10, or among many values that all have the same number of decimals. A version-like column name suffices.
	for _, m := range endInZero {
		minor, _ := strconv.Atoi(m[2])
		adjacent := slices.ContainsFunc(minors[m[1]], func(other int) bool {
			return (other != minor && max(other-minor, minor-other) <= 3) || (minor == 10 && other == 1)
		})
		isFixedPoint := len(widths) == 1 && len(sample) > 6
		if versionName.MatchString(column) || (adjacent && m[1] != "0" && !isFixedPoint) {
			return m[0]
		}
	}
	return ""
}

// twoSpellings returns two strings that are the same fractional number, such as 1.5 and 1.50.
func twoSpellings(sample []valueCount) (a, b string) {
	first := make(map[float64]string)
	for _, s := range sample {
		x, err := strconv.ParseFloat(s.Text, 64)
		if err != nil || x == float64(int64(x)) {
			continue
		}
		if other, ok := first[x]; ok {
			return other, s.Text
		}
		first[x] = s.Text
	}
	return "", ""
}
