//go:build duckdb_arrow && cgo

package tablefile

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/internal/humanize"
	"hone/spec"
)

// passWords and failWords are how test reports and evaluation tools write a verdict, in lower
// case. They mean true and false only in a column that is known to hold one.
var (
	passWords = slices.Concat(spec.YesWords, []string{"pass", "passed", "ok", "correct", "c", "right", "success", "succeeded", "hit", "good", "✓", "✔", "✔️", "✅"})
	failWords = slices.Concat(spec.NoWords, []string{"fail", "failed", "nok", "ng", "incorrect", "i", "wrong", "failure", "miss", "bad", "✗", "✘", "❌"})
)

// verdict parses a boolean or a verdict; ok is false for any other word.
func verdict(word string) (passed, ok bool) {
	word = strings.ToLower(word)
	passed = slices.Contains(passWords, word)
	return passed, passed || slices.Contains(failWords, word)
}

// truthSQL is the SQL of verdict: true, false, or NULL for a text that is neither.
func truthSQL(text string) string {
	return "CASE WHEN list_contains([" + quotedWords(passWords) + "], lower(" + text + ")) THEN true WHEN list_contains([" + quotedWords(failWords) + "], lower(" + text + ")) THEN false END"
}

// booleans returns the choice that parses true and false, in any spelling, as booleans. Other words for yes and no stay
// levels, which the user may refer to by another name.
func booleans(known string, sample []phrase, l *columnScan) []choice {
	program := l.said.kind == "yes-no"
	for _, s := range sample {
		word := strings.ToLower(s.text)
		if _, ok := spec.Truth(word); !ok && l.said.kind == "" {
			return nil
		}
		program = program || slices.Contains([]string{"true", "false", "t", "f", "wahr", "falsch", "vrai", "faux", "verdadero", "falso", "vero"}, word)
	}
	if len(sample) == 0 || !program {
		return nil
	}
	return []choice{{kind: KindYesNo, sql: truthSQL(known)}}
}

// maxSpellings is the most variant spellings that are normalised in a column.
const maxSpellings = 200

// folded returns the choice that keeps strings as they are, but normalises variant spellings of a word to
// the most frequent one.
func folded(l *columnScan, sample []phrase) choice {
	c := choice{kind: KindText, sql: l.raw}
	key := spec.Fold
	if !slices.ContainsFunc(sample, func(s phrase) bool { _, ok := spec.Truth(s.text); return !ok }) {
		c.kind = KindYesNo
		key = func(s string) string {
			yes, _ := spec.Truth(s)
			return fmt.Sprint(yes)
		}
	}
	apart := distinctCases(sample)
	if c.kind == KindText && len(apart) > 0 {
		c.decided = fmt.Sprintf("%q and %q differ only by case and are kept apart", clip(apart[0]), clip(apart[1]))
		key = func(s string) string {
			if slices.Contains(apart, s) {
				return "\x00" + s
			}
			return spec.Fold(s)
		}
	}
	first := make(map[string]string)
	var cases strings.Builder
	var example string
	spellings, rows := 0, int64(0)
	for _, s := range sample { // the most frequent first
		usual, ok := first[key(s.text)]
		if !ok {
			first[key(s.text)] = s.text
			continue
		}
		spellings++
		rows += s.rows
		if example == "" {
			example = fmt.Sprintf("%q is read as %q", clip(s.text), clip(usual))
		}
		cases.WriteString(" WHEN " + literal(s.text) + " THEN " + literal(usual))
	}
	if spellings == 0 || spellings > maxSpellings || len(first) > manyLevels {
		return c
	}
	c.sql = "CASE " + l.raw + cases.String() + " ELSE " + l.raw + " END"
	more := ""
	if spellings > 1 {
		more = ", and likewise " + plural(spellings-1, "more spelling")
	}
	c.decided = also(c.decided, fmt.Sprintf("%s%s (%s); --column %s=text keeps them apart", example, more, plural(int(rows), "row"), humanize.ShellWord(l.Name)))
	return c
}

// distinctCases lists pairs of values that differ only by case and are probably different levels: single letters (I,
// i), and a word that is frequent in both spellings while the column's other words have one each (Polish, polish). A
// typo would be rare, and a difference between two sources of rows would affect most words.
func distinctCases(sample []phrase) (apart []string) {
	first := make(map[string]phrase)
	var frequent []string
	varying := map[string]bool{}
	for _, s := range sample { // the most frequent first
		key := strings.ToLower(s.text)
		usual, ok := first[key]
		switch {
		case !ok:
			first[key] = s
		case utf8.RuneCountInString(key) == 1:
			apart = append(apart, usual.text, s.text)
		case s.rows >= rareLevel && s.rows*4 >= usual.rows:
			frequent = append(frequent, usual.text, s.text)
			fallthrough
		default:
			varying[key] = true
		}
	}
	if len(varying)*2 < len(first) {
		apart = append(apart, frequent...)
	}
	return apart
}
