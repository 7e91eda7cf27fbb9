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
	// certainComma and certainPoint match numbers whose decimal sign cannot be a thousands separator. The three
	// alternatives are a zero before it (0,125), other than three digits after it (1,25), and four or more digits
	// before it (1234,125). A unit of up to five characters may follow.
	certainComma = regexp.MustCompile(`^[-+]?(0,\d+|[\d.]+,(\d\d?|\d{4,})|\d{4,},\d+)( ?[^\d.,]{0,5})?$`)
	certainPoint = regexp.MustCompile(`^[-+]?(0\.\d+|[\d,]+\.(\d\d?|\d{4,})|\d{4,}\.\d+)( ?[^\d.,]{0,5})?$`)
	// versionName matches the names of columns that usually hold versions or codes, rather than quantities.
	versionName = regexp.MustCompile(
		`(?i)(^|[_ .-])(version|ver|v|release|build|firmware|fw|python|py|sdk|api|os|ios|ubuntu|driver|cuda|kernel|section|chapter|code|icd)($|[_ .-])|version$`)
	// majorMinor matches a possible version, such as 3 or 3.10, and captures the numbers before and after the point.
	majorMinor = regexp.MustCompile(`^(\d{1,4})(?:\.(\d{1,3}))?$`)
)

// pointThousands matches an integer with points as thousands separators, or one too small to have any.
const pointThousands = `[-+]?(0|[1-9][0-9]{0,2}(\.[0-9]{3})*)`

var pointGrouped = regexp.MustCompile("^" + pointThousands + "$")

// readHead stores the first values of each string column in its head, and lets them vote on the file's decimal sign.
func (f *TableFile) readHead(ctx context.Context, scans []columnScan) error {
	var selects []string
	var texts []*columnScan
	for i := range scans {
		if col := &scans[i]; col.isString {
			selects = append(selects, "left("+col.rawSQL+", 40)")
			texts = append(texts, col)
		}
	}
	if len(texts) == 0 {
		return nil
	}

	query := queries.Text("firstRows", humanize.List(selects), f.relation, headRows)
	rows, err := sqlfile.Scan[[]any](f.conn.QueryContext(ctx, query))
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

	// A column votes for a sign that is certain in over a quarter of its first values. In a tie the loader's guess
	// stands: semicolons as separators imply commas.
	const votingRows = 200
	var commas, points int
	for _, col := range texts {
		if versionName.MatchString(col.Name) {
			continue
		}
		head := lists.Head(col.head, votingRows)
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
	if c, ok, err := f.ambiguousPointCandidate(ctx, col); ok || err != nil {
		return c, err
	}

	// Look for versions only in an undeclared column that holds nothing but numbers, and few distinct ones.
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
			sql:  col.rawSQL,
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
	// AllGrouped is set if all numbers match pointThousands, and TrailingZero if one has a point and ends in 0.
	AllGrouped, TrailingZero bool
	Example                  string // a number with a point, or ""
}

// ambiguousPointCandidate returns the candidate for a column in which every point could be a thousands separator,
// however it reads them. ok is false for any other column. The first line that applies decides how 2.000 is read:
//
//	declared as number:comma                          2000
//	the file has decimal commas                       2000, with a note
//	500 occurs too, or the file is a workbook         2000, with a note
//	the file has decimal points                       2
//	no evidence                                       2, with a note
func (f *TableFile) ambiguousPointCandidate(ctx context.Context, col *columnScan) (c candidate, ok bool, err error) {
	// Rule the column out without a query first. A grouped number has at most three digits before its point, so the
	// scan, which read the point as a decimal sign, must have found it below 1000. And the first rows must fit the
	// pattern.
	isDecimal := func(text string) bool { return plainNumber.MatchString(text) && !pointGrouped.MatchString(text) }
	if col.low <= -1000 || col.high >= 1000 || slices.ContainsFunc(col.head, isDecimal) {
		return c, false, nil
	}

	points, err := selectRow[pointUsage](ctx, f.conn,
		queries.Text("pointUsage", f.valuesSQL(col), pointThousands))
	example := points.Example
	if err != nil || !points.AllGrouped || example == "" {
		return c, false, err
	}

	// No program writes the decimal 2.000 in the same column as 500: a fixed format writes 500.000, and the shortest
	// format writes 2. A workbook stores numbers in the shortest format. So such a point separates thousands.
	hasNumbersWithoutPoint := col.withPoint < col.numbers
	cannotBeDecimal := points.TrailingZero && (hasNumbersWithoutPoint || f.workbook)
	c = col.plainCandidate()
	switch {
	case col.declaration.detail == "comma" || f.decimalComma || cannotBeDecimal:
		// The points separate thousands, so the values are integers.
		style := numberStyle{decimalComma: true, thousandsSeparator: "."}
		c.sql = "TRY_CAST(" + style.sql(col.rawSQL) + " AS BIGINT)"
		c.note = col.separatorNote(example, strings.ReplaceAll(example, ".", ""), "point")
	case !f.decimalPoint && col.declaration.detail == "":
		// Nothing says which reading is right.
		c.note = fmt.Sprintf(
			"the point in %q is read as a decimal point; if it separates thousands, say --column %s=number:comma",
			example, col.shellName())
	}
	return c, true, nil
}

// versionAmong returns a value that would lose a significant zero as a number, as 3.10 does, if the column's name or
// its other values suggest versions. Otherwise it returns "".
//
//	3.10 in a column called python    a version, by the name
//	3.10 and 3.9, or 3.10 and 3.1     a version: it has a neighbour within 3, or would merge with another value
//	0.10 and 0.9                      a number: it begins with 0
//	3.10, 3.11, ... 3.16              numbers: more than six values, all with the same number of decimals
func versionAmong(column string, sample []valueCount) string {
	type version struct {
		text, major string
		minor       int
	}
	var endInZero []version
	minors := map[string][]int{}  // by major
	minorWidths := map[int]bool{} // in digits
	for _, s := range sample {
		m := majorMinor.FindStringSubmatch(s.Text)
		if m == nil {
			return ""
		}

		if minor, err := strconv.Atoi(m[2]); err == nil {
			minors[m[1]] = append(minors[m[1]], minor)
			minorWidths[len(m[2])] = true
			if minor > 0 && minor%10 == 0 {
				endInZero = append(endInZero, version{m[0], m[1], minor})
			}
		}
	}

	isFixedPoint := len(minorWidths) == 1 && len(sample) > 6
	for _, v := range endInZero {
		hasNeighbour := slices.ContainsFunc(minors[v.major], func(other int) bool {
			return (other != v.minor && max(other-v.minor, v.minor-other) <= 3) || (v.minor == 10 && other == 1)
		})
		if versionName.MatchString(column) || (hasNeighbour && v.major != "0" && !isFixedPoint) {
			return v.text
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
