package tablefile

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"hone/api/spec"
)

// This file proposes candidates (see infer.go) for columns of words: booleans in their various spellings, and text in
// which one word is spelled in several ways, such as "Day" and "day". A sample is a list of the column's distinct
// strings with their row counts, most frequent first.

// passWords and failWords are the verdicts that test reports and evaluation tools write, in lower case. They mean true
// and false only in a column that is known to hold verdicts.
var (
	passWords = slices.Concat(spec.YesWords, []string{
		"pass", "passed", "ok", "correct", "c", "right", "success", "succeeded", "hit", "good", "✓", "✔", "✔️", "✅",
	})
	failWords = slices.Concat(spec.NoWords, []string{
		"fail", "failed", "nok", "ng", "incorrect", "i", "wrong", "failure", "miss", "bad", "✗", "✘", "❌",
	})
)

// parseVerdict parses a boolean or a verdict; ok is false for any other word.
func parseVerdict(word string) (passed, ok bool) {
	word = strings.ToLower(word)
	passed = slices.Contains(passWords, word)
	return passed, passed || slices.Contains(failWords, word)
}

// verdictSQL is parseVerdict in SQL: it yields true, false, or NULL for any other text.
func verdictSQL(text string) string {
	return "CASE WHEN list_contains([" + quotedWords(passWords) + "], lower(" + text +
		")) THEN true WHEN list_contains([" + quotedWords(failWords) + "], lower(" + text + ")) THEN false END"
}

// booleanCandidates returns the candidate that parses a column as SQL booleans, if there is one:
//
//	the column                            candidate   its values
//	true, FALSE, yes                      yes         true, false
//	yes, no (no word for true or false)   none        stay "yes" and "no"; foldSpellings gives them KindYesNo
//	pass, fail                            none        stay text
//	any words, declared as yes-no         yes         true, false, or NULL: see verdictSQL
func booleanCandidates(sample []valueCount, col *columnScan) []candidate {
	trueFalseWords := []string{"true", "false", "t", "f", "wahr", "falsch", "vrai", "faux", "verdadero", "falso", "vero"}
	readAsBoolean := col.declaration.kind == "yes-no"
	for _, s := range sample {
		word := strings.ToLower(s.Text)
		if _, ok := spec.Truth(word); !ok && !col.isDeclared() {
			return nil
		}
		readAsBoolean = readAsBoolean || slices.Contains(trueFalseWords, word)
	}

	if len(sample) == 0 || !readAsBoolean {
		return nil
	}
	return []candidate{{kind: KindYesNo, sql: verdictSQL(col.rawSQL)}}
}

// maxSpellings is the most variant spellings that are normalised in a column.
const maxSpellings = 200

// foldSpellings returns the candidate that keeps strings as text, but normalises the variant spellings of a word to the
// most frequent one.
func foldSpellings(col *columnScan, sample []valueCount) candidate {
	c := candidate{kind: KindText, sql: col.rawSQL}

	isYesNo := !slices.ContainsFunc(sample, func(s valueCount) bool {
		_, ok := spec.Truth(s.Text)
		return !ok
	})
	caseSensitive := caseSensitiveValues(sample)
	if isYesNo {
		c.kind = KindYesNo
	} else if len(caseSensitive) > 0 {
		c.note = fmt.Sprintf("%q and %q differ only by case and are kept apart",
			truncate(caseSensitive[0]), truncate(caseSensitive[1]))
	}

	// Strings with the same key are spellings of one word.
	keyOf := func(s string) string {
		switch {
		case isYesNo:
			yes, _ := spec.Truth(s)
			return fmt.Sprint(yes)
		case slices.Contains(caseSensitive, s):
			return "\x00" + s // a key of its own, which no folded string equals
		}
		return spec.Fold(s)
	}

	// Build an SQL CASE that maps each variant to the first, and so most frequent, string with its key.
	canonicalOf := make(map[string]string)
	var cases strings.Builder
	var example string
	spellings := 0
	rows := int64(0)
	for _, s := range sample { // the most frequent first
		canonical, ok := canonicalOf[keyOf(s.Text)]
		if !ok {
			canonicalOf[keyOf(s.Text)] = s.Text
			continue
		}

		spellings++
		rows += s.Rows
		if example == "" {
			example = fmt.Sprintf("%q is read as %q", truncate(s.Text), truncate(canonical))
		}
		cases.WriteString(" WHEN " + literal(s.Text) + " THEN " + literal(canonical))
	}

	// Leave the column as it is if it has no variants or too many, or more distinct words than a factor may have.
	if spellings == 0 || spellings > maxSpellings || len(canonicalOf) > manyLevels {
		return c
	}

	c.sql = "CASE " + col.rawSQL + cases.String() + " ELSE " + col.rawSQL + " END"
	more := ""
	if spellings > 1 {
		more = ", and likewise " + plural(spellings-1, "more spelling")
	}
	c.note = appendNote(c.note, fmt.Sprintf("%s%s (%s); --column %s=text keeps them apart",
		example, more, plural(int(rows), "row"), col.shellName()))
	return c
}

// caseSensitiveValues lists values that differ only by case but are probably different levels: single letters (I,
// i), and a word that is frequent in both spellings while the column's other words have one each (Polish, polish). A
// typo would be rare, and a difference between two sources of rows would affect most words.
//
// Each value follows its most frequent spelling, so the first two make an example for the user.
func caseSensitiveValues(sample []valueCount) (caseSensitive []string) {
	canonicalOf := make(map[string]valueCount)
	var frequent []string        // pairs in which both spellings are frequent
	varying := map[string]bool{} // the words of several letters that have more than one spelling
	for _, s := range sample {   // the most frequent first
		key := strings.ToLower(s.Text)
		canonical, ok := canonicalOf[key]
		switch {
		case !ok:
			canonicalOf[key] = s
		case utf8.RuneCountInString(key) == 1:
			caseSensitive = append(caseSensitive, canonical.Text, s.Text)
		case s.Rows >= rareLevel && s.Rows*4 >= canonical.Rows:
			// The spelling has enough rows to be a level, and at least a quarter as many as the most frequent one.
			frequent = append(frequent, canonical.Text, s.Text)
			varying[key] = true
		default:
			varying[key] = true
		}
	}

	if len(varying)*2 < len(canonicalOf) { // most words have one spelling
		caseSensitive = append(caseSensitive, frequent...)
	}
	return caseSensitive
}
