package tablefile

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/sqlfile"
)

// This file infers the type of a column of strings; bestCandidate is the decision procedure. The candidates come from
// bool.go, number.go, notation.go and date.go. Most of them carry a note that tells the user what was inferred, and
// which flag overrides the inference.
//
// A columnScan (col) has the column's counts from an earlier pass: of its nonNull values, how many are plain numbers,
// integers or zeroPadded. col.declaration is what the user declared with --column NAME=KIND:DETAIL, if anything;
// a detail is a decimal sign or an order of day and month.

// candidate is one possible interpretation of a column's strings: as booleans, numbers, dates, times or text. Type
// inference proposes candidates from a sample of distinct strings, counts the rows that each candidate parses, and
// picks the first that parses all rows, apart from placeholders for missing values. If none does, the column stays
// text, unless it is numeric with a few typos.
type candidate struct {
	kind Kind
	// sql is the expression for the parsed value, NULL if a string does not parse.
	sql  string
	note string // tells the user what was inferred; may be empty
	unit string // of the numbers, if they have one
	// needsDeclaration is set for a candidate that is used only if the user declares the column's kind.
	needsDeclaration bool
	// mixedUnits is set for numbers whose units differ and cannot be converted.
	mixedUnits bool
	// matched is the number of rows that sql parses.
	matched int64
}

// Limits of the sample of distinct strings from which candidates are proposed. All rows then decide among those.
const (
	// maxSampledTexts is the most distinct strings of a complete sample.
	maxSampledTexts = 2 * manyLevels
	// maxSampledRows is the number of rows that are sampled if a column has more: grouping all would be slow.
	maxSampledRows = 20000
	// maxExaminedTexts is the number of a sample's most frequent strings that the candidates are derived from.
	maxExaminedTexts = 2000
)

// inferStringColumn returns the best candidate for a string column. For text, it adds a note about the most frequent
// missing-value marker.
func (f *TableFile) inferStringColumn(ctx context.Context, col *columnScan) (candidate, error) {
	c, err := f.bestCandidate(ctx, col)
	markers := f.markerCounts[col.Name]
	word := mostFrequent(markers)
	rows := markers[word]
	if rows > 0 && c.kind == KindText && err == nil {
		c.note = appendNote(c.note,
			fmt.Sprintf("%q (%s) is treated as a missing value; --keep %s makes it an ordinary value",
				word, plural(rows, "row"), humanize.ShellQuote(word)))
	}
	return c, err
}

// appendNote appends a remark to a note that may be empty.
func appendNote(note, remark string) string {
	if note == "" {
		return remark
	}
	return note + "; " + remark
}

// placeholders returns the words, in lower case, that mean a missing value if the column's other values are numbers,
// dates or times. If a column has many distinct values and only a few of them have no digits, those few count as
// placeholders too, whatever their language: k.A., n/d, timeout.
func placeholders(col *columnScan, sample []valueCount) []string {
	const maxWords = 5
	var words []string
	for _, s := range sample {
		word := strings.ToLower(s.Text)
		if !strings.ContainsFunc(word, unicode.IsDigit) && !slices.Contains(words, word) {
			words = append(words, word)
			if len(words) > maxWords {
				break
			}
		}
	}

	if len(words) > maxWords || !col.hasManyValues() {
		return numericPlaceholders
	}
	return slices.Concat(numericPlaceholders, words)
}

// bestCandidate decides how to read a string column. Whenever the evidence is ambiguous, it keeps the column as text,
// with a note on how to override that.
//
// The first step that applies decides:
//  1. The column is empty, or declared as text.
//  2. All values are plain numbers. With leading zeros, undeclared integers stay text.
//  3. The column has a declared kind: asDeclared.
//  4. Some candidate parses every row but the placeholders: firstMatch.
//  5. None does: textOrRunnerUp.
func (f *TableFile) bestCandidate(ctx context.Context, col *columnScan) (candidate, error) {
	asText := candidate{kind: KindText, sql: col.rawSQL}
	if col.declaration.kind == "text" || col.nonNull == 0 {
		return asText, nil
	}

	// A column of plain numbers needs no further candidates. Leading zeros suggest identifiers instead.
	allNumbers := col.numbers == col.nonNull
	if allNumbers && ((col.zeroPadded == 0 && !col.isDeclared()) || col.declaration.kind == "number") {
		return f.plainNumberCandidate(ctx, col)
	}

	sample, complete, err := f.sample(ctx, col)
	if err != nil {
		return asText, err
	}

	if allNumbers && !col.isDeclared() { // some numbers have leading zeros
		if col.integers < col.numbers { // 007.5 is a zero-padded number
			return col.plainCandidate(), nil
		}
		asText.note = fmt.Sprintf(
			"its numbers begin with zeros (%q), so they are read as text; --column %s=number reads them as numbers",
			firstZeroPadded(sample), col.shellName())
		return asText, nil
	}

	// Propose candidates from the sample, and count the rows that each parses. Placeholders are left out of the sample:
	// they mark a missing value if the other values are not words.
	col.placeholders = placeholders(col, sample)
	rest := lists.Filter(sample, func(t valueCount) bool {
		return !slices.Contains(col.placeholders, strings.ToLower(t.Text))
	})

	candidates := f.candidates(col, rest)
	if col.numbers > 0 {
		c, err := f.plainNumberCandidate(ctx, col)
		if err != nil {
			return asText, err
		}
		candidates = append(candidates, c)
	}

	if col.isDeclared() {
		candidates = slices.DeleteFunc(candidates, func(c candidate) bool {
			return string(c.kind) != col.declaration.kind
		})
	}

	placeholderRows, err := f.countMatches(ctx, col, candidates)
	if err != nil {
		return asText, err
	}
	if col.isDeclared() {
		return f.asDeclared(ctx, col, candidates)
	}

	matching, runnerUp := col.matchingCandidates(candidates, placeholderRows)
	if len(matching) > 0 {
		return col.firstMatch(matching, sample, placeholderRows), nil
	}

	// Nothing matches. If the sample has every distinct value, variant spellings of a word can be merged in the text.
	if complete {
		asText = foldSpellings(col, sample)
	}
	return f.textOrRunnerUp(ctx, col, asText, runnerUp)
}

// firstMatch returns the first of the matching candidates. It returns text instead if two orders of day and month both
// match, or if the candidate needs a declaration.
func (col *columnScan) firstMatch(matching []candidate, sample []valueCount, placeholderRows int64) candidate {
	asText := candidate{kind: KindText, sql: col.rawSQL}
	if len(matching) > 1 && matching[0].kind == KindDate && matching[1].kind == KindDate {
		asText.note = fmt.Sprintf(
			"%q may begin with the day or with the month, so its values are left as text; say --column %s=date:dmy or --column %[2]s=date:mdy",
			commonestValue(sample), col.shellName())
		return asText
	}

	first := matching[0]
	if first.needsDeclaration {
		asText.note = first.note
		return asText
	}

	if first.matched < col.nonNull {
		first.note = appendNote(first.note, fmt.Sprintf(
			"%s such as %q are treated as missing, because the others are %ss; --column %s=text keeps all values as text",
			plural(int(placeholderRows), "value"), firstPlaceholder(sample, col.placeholders),
			first.kind, col.shellName()))
	}
	return first
}

// matchingCandidates returns the candidates that match the column, in order, and the one of the others that parses the
// most rows (zero if none parses any). A candidate matches if it parses every row. Except for yes-no, it also matches
// if the rest are placeholders, provided that these are a minority or the column has many distinct values.
func (col *columnScan) matchingCandidates(
	candidates []candidate, placeholderRows int64,
) (matching []candidate, runnerUp candidate) {
	for _, c := range candidates {
		allowsPlaceholders := c.kind != KindYesNo && (c.matched > placeholderRows || col.hasManyValues())
		switch {
		case c.matched == col.nonNull, allowsPlaceholders && c.matched+placeholderRows == col.nonNull:
			matching = append(matching, c)
		case c.matched > runnerUp.matched:
			runnerUp = c
		}
	}
	return matching, runnerUp
}

// textOrRunnerUp decides a column that no candidate matches. The column is text, unless runnerUp, the candidate that
// parses the most rows, is numeric and fails on only a few typos.
func (f *TableFile) textOrRunnerUp(
	ctx context.Context, col *columnScan, asText, runnerUp candidate,
) (candidate, error) {
	// The rows that runnerUp cannot parse count as typos if they are at most 1% of the column.
	typos := col.nonNull - runnerUp.matched
	hasFewTypos := typos*100 <= col.nonNull
	if runnerUp.mixedUnits && !hasFewTypos { // the other rows have other units, as its note explains
		asText.note = runnerUp.note
		return asText, nil
	}

	// If runnerUp parses most rows, the others may be typos or levels of their own, so the user gets a note either way.
	if runnerUp.matched*2 > col.nonNull {
		example, err := f.unparsedValue(ctx, col, runnerUp)
		if err != nil {
			return asText, err
		}

		// With so many distinct numbers the column is numeric, and the few other values are typos.
		if runnerUp.kind == KindNumber && hasFewTypos && col.hasManyValues() {
			runnerUp.note = fmt.Sprintf(
				"%d of its %d values are numbers, and %s such as %q treated as missing; --column %s=text keeps all values as text",
				runnerUp.matched, col.nonNull, plural(int(typos), "other"), truncate(example), col.shellName())
			return runnerUp, nil
		}

		asText.note = fmt.Sprintf(
			"%d of its %d values are %ss, but %q is not, so all are read as text; --column %s=%s treats the others as missing",
			runnerUp.matched, col.nonNull, runnerUp.kind, truncate(example), col.shellName(), runnerUp.kind)
	}

	return asText, nil
}

// finiteNumber returns SQL that parses text as a number, or yields NULL. Text that begins with a letter, or with a sign
// and a letter, is not parsed, which is faster and excludes inf, -inf and nan. In ASCII, signs precede '0', ':' follows
// '9', and letters follow ':'.
func finiteNumber(text string) string {
	return fmt.Sprintf(
		"CASE WHEN %s < ':' AND (%[1]s >= '0' OR substr(%[1]s, 2, 1) < ':') THEN TRY_CAST(%[1]s AS DOUBLE) END", text)
}

// plainCandidate returns the candidate that parses numbers in standard notation.
func (col *columnScan) plainCandidate() candidate {
	c := candidate{kind: KindNumber, sql: finiteNumber(col.rawSQL)}
	if col.integers == col.numbers {
		c.sql = "TRY_CAST(" + c.sql + " AS BIGINT)"
		if col.high >= 1<<53 || col.low <= -1<<53 { // beyond the integer precision of a DOUBLE
			c.sql = "TRY_CAST(" + col.rawSQL + " AS HUGEINT)"
		}
	}
	return c
}

// valueCount is a distinct string of a column, with its row count.
type valueCount struct {
	Text string
	Rows int64
}

// sample returns distinct strings of the column, most frequent first. If the column mixes numbers with other strings,
// it returns only the other strings. complete reports whether the sample has all distinct values.
func (f *TableFile) sample(ctx context.Context, col *columnScan) (sample []valueCount, complete bool, err error) {
	// The query asks for one string beyond the limit, to reveal whether there are more.
	omitNumbers := col.numbers < col.nonNull && col.numbers > 0
	var maxRows *int // nil reads all rows
	if col.distinct > maxSampledTexts {
		maxRows = new(maxSampledRows)
	}

	query := queries.Text("commonTexts", f.valuesSQL(col), omitNumbers, maxRows, maxSampledTexts+1)
	sample, err = sqlfile.Scan[valueCount](f.conn.QueryContext(ctx, query))
	complete = col.distinct <= maxSampledTexts && len(sample) <= maxSampledTexts && !omitNumbers
	return sample, complete, err
}

// valuesSQL returns a subquery of a column's text, in a column k.
func (f *TableFile) valuesSQL(col *columnScan) string {
	return queries.Text("texts", col.rawSQL, f.relation)
}

// overValues rewrites an expression over the column into one over the subquery of valuesSQL.
func (col *columnScan) overValues(sql string) string { return strings.ReplaceAll(sql, col.rawSQL, "k") }

// candidates returns the candidate interpretations of the sample, most likely first.
func (f *TableFile) candidates(col *columnScan, sample []valueCount) []candidate {
	capped := lists.Head(sample, maxExaminedTexts)
	return slices.Concat(
		booleanCandidates(capped, col),
		numberCandidates(capped, col, f.decimalComma),
		dateCandidates(capped, col),
		timeCandidates(col.rawSQL, capped),
	)
}

// countMatches sets each candidate's matched to the number of rows that it parses, and returns the number of rows with
// a placeholder for a missing number.
func (f *TableFile) countMatches(
	ctx context.Context, col *columnScan, candidates []candidate,
) (placeholderRows int64, err error) {
	if len(candidates) == 0 {
		return 0, nil
	}

	// One query counts everything.
	selects := []string{"count(*) FILTER (list_contains([" + quotedWords(col.placeholders) + "], lower(k)))"}
	dest := []any{&placeholderRows}
	for i := range candidates {
		selects = append(selects, "count("+col.overValues(candidates[i].sql)+")")
		dest = append(dest, &candidates[i].matched)
	}
	return placeholderRows, f.scanRow(ctx, selectFrom(f.valuesSQL(col), selects...), dest...)
}

// unparsedValue returns a string that the candidate cannot parse.
func (f *TableFile) unparsedValue(ctx context.Context, col *columnScan, c candidate) (value string, err error) {
	query := queries.Text("unparsedText", f.valuesSQL(col), col.overValues(c.sql))
	err = f.scanRow(ctx, query, &value)
	return value, err
}

// asDeclared returns the best candidate for the kind that the user declared.
func (f *TableFile) asDeclared(ctx context.Context, col *columnScan, candidates []candidate) (candidate, error) {
	best := candidate{kind: Kind(col.declaration.kind)}
	ties := 0 // the other candidates that parse as many rows as best
	for _, c := range candidates {
		if c.matched > best.matched {
			best = c
			ties = 0
		} else if c.matched == best.matched {
			ties++
		}
	}

	const flag = "--column"
	switch {
	case best.matched == 0:
		return best, invalid.Errorf(flag, "no value of %s reads as %s", col.Name, col.declaration.kind).
			WithRemedy("a kind is %s", ColumnKinds)
	case best.kind == KindDate && ties > 0 && col.declaration.detail == "":
		return best, invalid.Errorf(flag, "the dates of %s may begin with the day or with the month", col.Name).
			WithRemedy("say %s=date:dmy or %[1]s=date:mdy", col.Name)
	}

	// A note tells the user of a guess, which the declaration has made unnecessary. The exception is a bare "number",
	// which leaves the separators and the unit to be guessed.
	if best.needsDeclaration || best.kind != KindNumber || col.declaration.detail != "" || col.declaration.unit != "" {
		best.note = ""
	}

	if best.matched < col.nonNull {
		example, err := f.unparsedValue(ctx, col, best)
		if err != nil {
			return best, err
		}
		best.note = fmt.Sprintf("%d of its %d values do not read as %s, such as %q, and are treated as missing",
			col.nonNull-best.matched, col.nonNull, col.declaration.kind, truncate(example))
	}
	return best, nil
}

// firstPlaceholder returns the most frequent sampled string that is one of words, as an example for a note.
func firstPlaceholder(sample []valueCount, words []string) string {
	found, _ := lists.First(sample, func(s valueCount) bool { return slices.Contains(words, strings.ToLower(s.Text)) })
	return found.Text
}

func commonestValue(sample []valueCount) string {
	if len(sample) == 0 {
		return ""
	}
	return truncate(sample[0].Text)
}

// firstZeroPadded returns a sampled string such as 007 as an example for a note, or else the most frequent one.
func firstZeroPadded(sample []valueCount) string {
	for _, s := range sample {
		if len(s.Text) > 1 && s.Text[0] == '0' && s.Text[1] >= '0' && s.Text[1] <= '9' {
			return s.Text
		}
	}
	return commonestValue(sample)
}
