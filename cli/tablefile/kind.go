//go:build duckdb_arrow && cgo

package tablefile

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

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

// value describes how a column's values are read.
type value struct {
	// sql is the expression for the typed value, NULL if it is missing. text is the expression for the original text,
	// with missing-value markers removed.
	sql, text string
	// unit is the unit that was stripped from the numbers.
	unit string
	// truth is set if all numbers are 0 or 1, class if they are class IDs, and quantity if the user
	// declared them numeric.
	truth, class, quantity bool
}

// said is the user's declaration of a column's kind.
type said struct {
	kind   string // number, text, date, time, yes-no, tags or ignore; empty if not declared
	detail string // comma or point; dmy, mdy or ymd
	unit   string // the unit to convert numbers to
}

// MissingWords mark a missing value in any column. The first is the empty cell.
var MissingWords = []string{"", "NA", "N/A", "n/a", "NaN", "nan", "NAN", "NULL", "null", "Null", "None", "nil", "<NA>", "<null>", "NaT", `\N`, "-", "--", "—", "?",
	"#N/A", "#N/A N/A", "#NA", "#NULL!", "#REF!", "#VALUE!", "#DIV/0!", "#NAME?", "#NUM!"}

// missingNumbers, in lower case, also mark a missing value in columns of numbers, dates or times. They include
// infinities, which fit in no bin.
var missingNumbers = []string{"na", "n.a.", "none", "missing", "unknown", "undefined", "not available", ".", "..", "*", "x", "–", "inf", "-inf", "+inf", "infinity", "-infinity", "∞", "err", "error"}

// decide infers the kind of each column.
func (f *TableFile) decide(ctx context.Context, r Reading) error {
	columns, err := describe(ctx, f.store.conn, f.relation)
	if err != nil {
		return err
	}
	told, err := f.declarations(columns, r)
	if err != nil {
		return err
	}
	scans := make([]columnScan, 0, len(columns))
	for _, c := range columns {
		s := told[c.Name]
		if s.kind == "ignore" {
			f.Left = append(f.Left, LeftOut{Column: c.Name, Reason: "it is ignored, as requested"})
			continue
		}
		l := columnScan{Column: c, said: s, raw: ident(c.Name)}
		if c.Type == "VARCHAR" || s.kind != "" && sortOf(c.Type) != unusable {
			l.texts = true
			if c.Type != "VARCHAR" {
				l.raw += "::VARCHAR"
			}
			if f.noneIsLevel {
				l.withNone, l.raw = l.raw, "nullif("+l.raw+", 'None')"
			}
		}
		scans = append(scans, l)
	}
	if err := f.scanColumns(ctx, scans); err != nil {
		return err
	}
	if err := f.readHead(ctx, scans); err != nil {
		return err
	}
	for i := range scans {
		l := &scans[i]
		if reason := l.index(i, f.Rows); reason != "" {
			f.Left = append(f.Left, LeftOut{Column: l.Name, Reason: reason})
			continue
		}
		if l.known == 0 && strings.HasPrefix(l.Name, "column ") { // an empty column that has no name
			continue
		}
		c := FileColumn{Name: l.Name, stored: l.Type}
		if err := f.column(ctx, l, &c); err != nil {
			return err
		}
		if err := f.findTags(ctx, l, &c); err != nil {
			return err
		}
		f.Columns = append(f.Columns, c)
	}
	if len(f.Columns) == 0 {
		return &loop.Error{Field: f.Name, Problem: "the table has no usable column"}
	}
	return f.rename(r.Rename, r.Some)
}

// declarations parses the user's declarations, keyed by the column names in the file.
func (f *TableFile) declarations(columns []Column, r Reading) (map[string]said, error) {
	names := columnNames(columns)
	told := make(map[string]said)
	for _, name := range r.Ignore {
		name, err := columnAmong("--ignore", name, names)
		if err != nil && r.Some {
			continue
		}
		if err != nil {
			return nil, err
		}
		told[name] = said{kind: "ignore"}
	}
	for _, text := range r.Columns {
		at := strings.LastIndex(text, "=")
		if at < 0 {
			return nil, &loop.Error{Field: "--column", Problem: fmt.Sprintf("%q has no '='", text), Remedy: "write NAME=KIND; a kind is " + ColumnKinds}
		}
		name, err := columnAmong("--column", strings.TrimSpace(text[:at]), names)
		if err != nil && r.Some {
			continue
		}
		if err != nil {
			return nil, err
		}
		var s said
		kind, detail, _ := strings.Cut(strings.TrimSpace(text[at+1:]), ":")
		if s.kind, s.detail = strings.ToLower(kind), strings.ToLower(detail); s.kind == "number" && dimensionOf(detail) != nil {
			s.detail, s.unit = "", detail
		}
		details := map[string]string{"number": " comma point ", "date": " dmy mdy ymd ", "text": "", "time": "", "yes-no": "", "tags": "", "ignore": ""}
		if allowed, ok := details[s.kind]; !ok || s.detail != "" && !strings.Contains(allowed, " "+s.detail+" ") {
			return nil, &loop.Error{Field: "--column", Problem: fmt.Sprintf("%q is not a column kind", text[at+1:]), Remedy: "a kind is " + ColumnKinds}
		}
		told[name] = s
	}
	return told, nil
}

// columnScan has the statistics of a column from a pass over all rows.
type columnScan struct {
	Column
	said
	// texts is set if the values are strings to be parsed. raw is the SQL for the unparsed value, NULL if missing.
	texts bool
	raw   string
	// withNone is raw with the word None as a value; empty if raw treats it like other words.
	withNone string
	// head are the known values of the first rows, and placeholders the words for a missing number.
	head, placeholders []string

	// pointed counts the strings that contain a dot, and nones the word None.
	known, numbers, whole, padded, pointed, nones, distinct int64
	least, most                                             float64
}

// wideTable is the number of columns scanned per pass. DuckDB's planning time is quadratic in it.
const wideTable = 10

// scanColumns fills in the statistics of all columns, wideTable columns per pass.
func (f *TableFile) scanColumns(ctx context.Context, scans []columnScan) error {
	for some := range slices.Chunk(scans, wideTable) {
		if err := f.scanChunk(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

func (f *TableFile) scanChunk(ctx context.Context, scans []columnScan) error {
	inner, outer := []string{"0 AS nothing"}, []string{"0"}
	into := []any{new(int)}
	for i := range scans {
		l := &scans[i]
		k, n := fmt.Sprintf("k%d", i), fmt.Sprintf("n%d", i)
		padded, pointed, none := "false", "false", "false"
		switch s := sortOf(l.Type); {
		case l.texts:
			padded = k + " >= '00' AND " + k + " < '0:'"
			pointed = n + " IS NOT NULL AND contains(" + k + ", '.')"
			inner = append(inner, l.raw+" AS "+k, finiteNumber(k)+" AS "+n)
			if l.withNone != "" {
				none = "none" + k
				inner = append(inner, l.withNone+" = 'None' AS "+none)
			}
		case s == real, s == integral:
			inner = append(inner, l.raw+" AS "+k, "CASE WHEN isfinite("+l.raw+"::DOUBLE) THEN "+l.raw+"::DOUBLE END AS "+n)
		default:
			inner = append(inner, "CASE WHEN "+l.raw+" IS NOT NULL THEN '' END AS "+k, "NULL::DOUBLE AS "+n)
		}
		outer = append(outer, fmt.Sprintf("count(%[1]s), count(%[2]s), count(*) FILTER (%[2]s = trunc(%[2]s)), count(CASE WHEN %[3]s THEN 1 END), count(CASE WHEN %[4]s THEN 1 END), count(CASE WHEN %[5]s THEN 1 END), approx_count_distinct(%[1]s), min(%[2]s), max(%[2]s)", k, n, padded, pointed, none))
		into = append(into, &l.known, &l.numbers, &l.whole, &l.padded, &l.pointed, &l.nones, &l.distinct, orZero{&l.least}, orZero{&l.most})
	}
	return f.store.conn.QueryRowContext(ctx, "SELECT "+strings.Join(outer, ", ")+" FROM (SELECT "+strings.Join(inner, ", ")+" FROM "+f.relation+")").Scan(into...)
}

// index returns the reason to drop a column that is a generated row index, or "" for any other column. In text files
// the index is the first column; in Parquet pandas puts it last, under a reserved name.
func (l *columnScan) index(at int, rows int64) string {
	name := strings.ToLower(l.Name)
	if l.said.kind != "" {
		return ""
	}
	if strings.HasPrefix(name, "__index_level_") || at == 0 && (name == "column 1" || name == "unnamed: 0") && l.known == rows && l.distinct*10 >= rows*7 {
		return "it numbers the rows, and has no name"
	}
	return ""
}

// className matches the names of columns whose numbers are nominal: 17 is not greater than 16.
var className = regexp.MustCompile(`(?i)(^|[_ .-])(class|category|label|type|code|cluster|camera|sensor|device|station|site|zone|firmware|version|digit|letter|species|intent|topic|genre|speaker|id)([_ .-]?(id|code|no|nr|number|index|idx))?$`)

// column infers the kind of one column, and notes debatable inferences.
func (f *TableFile) column(ctx context.Context, l *columnScan, c *FileColumn) error {
	if err := f.read(ctx, l, c); err != nil {
		return err
	}
	if c.Kind == KindText && l.nones > 0 && l.known > 0 && l.distinct <= 8*fewLevels {
		c.text, c.sql = l.withNone, "coalesce("+c.sql+", "+l.withNone+")"
	}
	c.quantity = l.said.kind == "number"
	c.class = c.Kind == KindNumber && l.said.kind == "" && l.whole == l.known && className.MatchString(l.Name)
	if c.class && l.distinct > fewLevels && l.distinct*3 < l.known {
		c.Decided = fmt.Sprintf("its numbers are treated as categories, not as quantities; --column %s=number bins them", humanize.ShellWord(l.Name))
	}
	if c.Kind == KindNumber && l.said.kind == "" && whenName.MatchString(l.Name) && (within(l, 36526, 54788) || within(l, 946684800, 2524608000) || within(l, 946684800e3, 2524608000e3)) {
		c.Decided = fmt.Sprintf("its numbers may be spreadsheet dates or Unix times; --column %s=date reads them as dates", humanize.ShellWord(l.Name))
	}
	return nil
}

// whenName matches the names of date and time columns. Their numbers may be days since 1900, or seconds or milliseconds
// since 1970; only values between the years 2000 and 2050 suggest dates.
var whenName = regexp.MustCompile(`(?i)(date|time|day|recorded|created|updated|modified|captured|taken|timestamp|(^|_)(at|when|ts))$`)

func within(l *columnScan, least, most float64) bool {
	return l.known > 0 && l.least >= least && l.most < most
}

// read sets the kind of a column and the SQL that reads its values.
func (f *TableFile) read(ctx context.Context, l *columnScan, c *FileColumn) error {
	c.truth = l.numbers == l.known && l.whole == l.known && l.known > 0 && l.least >= 0 && l.most <= 1
	if !l.texts {
		c.text = ident(l.Name) + "::VARCHAR"
		c.sql = ident(l.Name)
		switch sortOf(l.Type) {
		case textual:
			c.Kind = KindText
			if l.Type == "BOOLEAN" {
				c.Kind = KindYesNo
			}
		case integral:
			c.Kind = KindNumber
		case real:
			c.Kind = KindNumber
			if l.whole == l.numbers && l.most <= 1<<53 && l.least >= -1<<53 && l.numbers > 0 {
				// Integer columns with missing values are often stored as floats.
				c.sql = "CASE WHEN isfinite(" + c.sql + "::DOUBLE) THEN " + c.sql + "::BIGINT END"
				c.text = "(" + c.sql + ")::VARCHAR"
			}
		case temporal:
			c.Kind = KindDate
		case hourly:
			c.Kind = KindTime
		case unusable:
			c.Kind = KindOther
		}
		return nil
	}
	if c.text = l.raw; l.said.kind == "tags" {
		c.Kind, c.sql = KindText, l.raw
		return nil
	}
	best, err := f.choose(ctx, l)
	if err != nil {
		return err
	}
	c.Kind, c.sql, c.Decided, c.unit = best.kind, best.sql, best.decided, best.unit
	return nil
}

// missingIn returns the set of missing-value markers for a file.
func missingIn(r Reading) map[string]bool {
	words := make(map[string]bool)
	for _, w := range MissingWords {
		words[w] = !slices.Contains(r.Keep, w)
	}
	words["None"] = words["None"] && !r.noneIsLevel
	return words
}

func quotedWords(words []string) string {
	return strings.Join(lists.Map(words, literal), ", ")
}
