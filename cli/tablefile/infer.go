//go:build duckdb_arrow && cgo

package tablefile

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// choice is one candidate interpretation of a column's strings.
type choice struct {
	kind Kind
	// sql is the expression for the parsed value, NULL if a string does not parse.
	sql     string
	decided string
	unit    string
	// doubtful is set for a choice that is used only if the user requests it.
	doubtful bool
	// mixed is set for numbers whose units differ and cannot be converted.
	mixed   bool
	matched int64
}

// sampleSize is the number of distinct strings that are sampled to find a column's candidate interpretations. All rows
// then decide among the candidates.
const sampleSize = 2000

// choose infers the type of a string column.
func (f *TableFile) choose(ctx context.Context, l *columnScan) (choice, error) {
	c, err := f.chosen(ctx, l)
	if word, rows := f.mostSeen(l.Name); rows > 0 && c.kind == KindText && err == nil {
		c.decided = also(c.decided, fmt.Sprintf("%q (%s) is treated as a missing value; --keep %s makes it an ordinary value", word, plural(rows, "row"), humanize.ShellWord(word)))
	}
	return c, err
}

// also appends a remark to a note that may be empty.
func also(note, remark string) string {
	if note == "" {
		return remark
	}
	return note + "; " + remark
}

// placeholders are the words, in lower case, that mean a missing value if the column's other
// values are numbers, dates or times. Among many different values that have digits, a few
// words without digits are such words in any language: k.A., n/d, timeout.
func placeholders(l *columnScan, sample []phrase) []string {
	const most = 5
	var words []string
	for _, s := range sample {
		if word := strings.ToLower(s.text); !strings.ContainsFunc(word, unicode.IsDigit) && !slices.Contains(words, word) {
			if words = append(words, word); len(words) > most {
				break
			}
		}
	}
	if len(words) > most || l.distinct <= 3*fewLevels {
		return missingNumbers
	}
	return slices.Concat(missingNumbers, words)
}

// mostSeen returns a column's most frequent missing-value marker and its count.
func (f *TableFile) mostSeen(column string) (word string, rows int) {
	for w, n := range f.seen[column] {
		if n > rows || n == rows && w < word {
			word, rows = w, n
		}
	}
	return word, rows
}

func (f *TableFile) chosen(ctx context.Context, l *columnScan) (choice, error) {
	text := choice{kind: KindText, sql: l.raw}
	if l.said.kind == "text" || l.known == 0 {
		return text, nil
	}
	plainly := l.numbers == l.known
	if plainly && (l.padded == 0 && l.said.kind == "" || l.said.kind == "number") {
		return f.plainNumbers(ctx, l)
	}
	sample, whole, err := f.sample(ctx, l)
	if err != nil {
		return text, err
	}
	if plainly && l.padded > 0 && l.said.kind == "" {
		if l.whole < l.numbers { // 007.5 is a zero-padded number
			return l.plain(), nil
		}
		text.decided = fmt.Sprintf("its numbers begin with zeros (%q), so they are read as text; --column %s=number reads them as numbers", padded(sample), humanize.ShellWord(l.Name))
		return text, nil
	}
	// Some words mark a missing value only if the other values are not words.
	l.placeholders = placeholders(l, sample)
	rest := slices.DeleteFunc(slices.Clone(sample), func(t phrase) bool { return slices.Contains(l.placeholders, strings.ToLower(t.text)) })
	choices := f.choices(l, rest)
	if l.numbers > 0 {
		c, err := f.plainNumbers(ctx, l)
		if err != nil {
			return text, err
		}
		choices = append(choices, c)
	}
	if l.said.kind != "" {
		choices = slices.DeleteFunc(choices, func(c choice) bool { return string(c.kind) != l.said.kind })
	}
	unknown, err := f.count(ctx, l, choices)
	if err != nil {
		return text, err
	}
	if l.said.kind != "" {
		return f.asDeclared(ctx, l, choices)
	}
	var fits []choice
	nearly := choice{}
	for _, c := range choices {
		switch {
		case c.matched == l.known, c.kind != KindYesNo && (c.matched > unknown || l.distinct > 3*fewLevels) && c.matched+unknown == l.known:
			fits = append(fits, c)
		case c.matched > nearly.matched:
			nearly = c
		}
	}
	if len(fits) > 1 && fits[0].kind == KindDate && fits[1].kind == KindDate {
		text.decided = fmt.Sprintf("%q may begin with the day or with the month, so its values are left as text; say --column %s=date:dmy or --column %[2]s=date:mdy", usual(sample), humanize.ShellWord(l.Name))
		return text, nil
	}
	if len(fits) > 0 && !fits[0].doubtful {
		if fits[0].matched < l.known {
			fits[0].decided = also(fits[0].decided, fmt.Sprintf("%s such as %q are treated as missing, because the others are %ss; --column %s=text keeps all values as text",
				plural(int(unknown), "value"), missingAmong(sample, l.placeholders), fits[0].kind, humanize.ShellWord(l.Name)))
		}
		return fits[0], nil
	}
	if len(fits) > 0 {
		text.decided = fits[0].decided
		return text, nil
	}
	if whole {
		text = folded(l, sample)
	}
	if nearly.mixed && (l.known-nearly.matched)*100 > l.known {
		text.decided = nearly.decided
		return text, nil
	}
	// Words among numbers may be typos, or levels.
	if nearly.kind != "" && nearly.matched*2 > l.known {
		odd, err := f.odd(ctx, l, nearly)
		if err != nil {
			return text, err
		}
		// With so many distinct numbers the column is numeric, and the few other values are typos.
		if slips := l.known - nearly.matched; nearly.kind == KindNumber && slips*100 <= l.known && l.distinct > 3*fewLevels {
			nearly.decided = fmt.Sprintf("%d of its %d values are numbers, and %s such as %q treated as missing; --column %s=text keeps all values as text",
				nearly.matched, l.known, plural(int(slips), "other"), clip(odd), humanize.ShellWord(l.Name))
			return nearly, nil
		}
		text.decided = fmt.Sprintf("%d of its %d values are %ss, but %q is not, so all are read as text; --column %s=%s treats the others as missing",
			nearly.matched, l.known, nearly.kind, clip(odd), humanize.ShellWord(l.Name), nearly.kind)
	}
	return text, nil
}

// finiteNumber is the SQL of the number that a text is, or NULL. Text that begins with a
// letter is not parsed, which is faster and excludes inf and nan.
func finiteNumber(text string) string {
	return fmt.Sprintf("CASE WHEN %s < ':' AND (%[1]s >= '0' OR substr(%[1]s, 2, 1) < ':') THEN TRY_CAST(%[1]s AS DOUBLE) END", text)
}

// plain returns the choice that parses numbers in standard notation.
func (l *columnScan) plain() choice {
	c := choice{kind: KindNumber, sql: finiteNumber(l.raw)}
	if l.whole == l.numbers {
		c.sql = "TRY_CAST(" + c.sql + " AS BIGINT)"
		if l.most >= 1<<53 || l.least <= -1<<53 { // beyond the integer precision of a DOUBLE
			c.sql = "TRY_CAST(" + l.raw + " AS HUGEINT)"
		}
	}
	return c
}

// phrase is a distinct string of a column, with its row count.
type phrase struct {
	text string
	rows int64
}

func (p *phrase) fields() []any { return []any{&p.text, &p.rows} }

// sample returns distinct strings of the column, most frequent first. If the column mixes numbers with other strings,
// it returns only the other strings. whole reports whether the sample has all distinct values.
func (f *TableFile) sample(ctx context.Context, l *columnScan) (sample []phrase, whole bool, err error) {
	from := "(SELECT " + l.raw + " AS k FROM " + f.relation + ")"
	where := " WHERE k IS NOT NULL"
	if l.numbers < l.known && l.numbers > 0 {
		where += " AND NOT coalesce(isfinite(TRY_CAST(k AS DOUBLE)), false)"
	}
	if l.distinct > 2*manyLevels {
		from = "(SELECT k FROM " + from + where + " LIMIT 20000)"
	}
	sample, err = queryAll(ctx, f.store.conn, "SELECT k, count(*) FROM "+from+where+" GROUP BY k ORDER BY count(*) DESC, k LIMIT "+fmt.Sprint(2*manyLevels+1), (*phrase).fields)
	return sample, l.distinct <= 2*manyLevels && len(sample) <= 2*manyLevels && (l.numbers == 0 || l.numbers == l.known), err
}

// choices returns the candidate interpretations of the sample, most likely first.
func (f *TableFile) choices(l *columnScan, sample []phrase) []choice {
	some := sample[:min(len(sample), sampleSize)]
	known := l.raw
	return slices.Concat(booleans(known, some, l), numbersIn(known, some, l, f.comma), dates(known, some, l), times(known, some))
}

// count sets matched to the number of rows that each choice parses, and returns the number of rows with a placeholder
// for a missing number.
func (f *TableFile) count(ctx context.Context, l *columnScan, choices []choice) (unknown int64, err error) {
	if len(choices) == 0 {
		return 0, nil
	}
	list := []string{"count(*) FILTER (list_contains([" + quotedWords(l.placeholders) + "], lower(k)))"}
	into := []any{&unknown}
	for i := range choices {
		list = append(list, "count("+strings.ReplaceAll(choices[i].sql, l.raw, "k")+")")
		into = append(into, &choices[i].matched)
	}
	return unknown, f.store.conn.QueryRowContext(ctx, "SELECT "+strings.Join(list, ", ")+" FROM (SELECT "+l.raw+" AS k FROM "+f.relation+")").Scan(into...)
}

// odd returns a string that the choice cannot parse.
func (f *TableFile) odd(ctx context.Context, l *columnScan, c choice) (odd string, err error) {
	err = f.store.conn.QueryRowContext(ctx, "SELECT k FROM (SELECT "+l.raw+" AS k FROM "+f.relation+") WHERE k IS NOT NULL AND ("+strings.ReplaceAll(c.sql, l.raw, "k")+") IS NULL LIMIT 1").Scan(&odd)
	return odd, err
}

// asDeclared returns the best choice for the kind that the user declared.
func (f *TableFile) asDeclared(ctx context.Context, l *columnScan, choices []choice) (choice, error) {
	best := choice{kind: Kind(l.said.kind)}
	rivals := 0
	for _, c := range choices {
		if c.matched > best.matched {
			best, rivals = c, 0
		} else if c.matched == best.matched && c.matched > 0 {
			rivals++
		}
	}
	flag := "--column"
	switch {
	case best.matched == 0:
		return best, &loop.Error{Field: flag, Problem: fmt.Sprintf("no value of %s reads as %s", l.Name, l.said.kind), Remedy: "a kind is " + ColumnKinds}
	case best.kind == KindDate && rivals > 0 && l.said.detail == "":
		return best, &loop.Error{Field: flag, Problem: fmt.Sprintf("the dates of %s may begin with the day or with the month", l.Name), Remedy: fmt.Sprintf("say %s=date:dmy or %[1]s=date:mdy", l.Name)}
	}
	if best.doubtful || best.kind != KindNumber || l.said.detail != "" || l.said.unit != "" {
		best.decided = ""
	}
	if best.matched < l.known {
		odd, err := f.odd(ctx, l, best)
		if err != nil {
			return best, err
		}
		best.decided = fmt.Sprintf("%d of its %d values do not read as %s, such as %q, and are treated as missing", l.known-best.matched, l.known, l.said.kind, clip(odd))
	}
	return best, nil
}

func missingAmong(sample []phrase, words []string) string {
	found, _ := lists.First(sample, func(s phrase) bool { return slices.Contains(words, strings.ToLower(s.text)) })
	return found.text
}

func usual(sample []phrase) string {
	if len(sample) == 0 {
		return ""
	}
	return clip(sample[0].text)
}

func padded(sample []phrase) string {
	for _, s := range sample {
		if len(s.text) > 1 && s.text[0] == '0' && s.text[1] >= '0' && s.text[1] <= '9' {
			return s.text
		}
	}
	return usual(sample)
}
