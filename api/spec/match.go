package spec

import (
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/width"

	"hone/loop"
	spaces "hone/loop/space"
)

// This file matches names that users and programs spell in different ways. If nothing matches, [Suggest] proposes the
// nearest name.

// YesWords and NoWords are the lower-case spellings of booleans used by people, programs and localised spreadsheets.
var (
	YesWords = []string{
		"true", "t", "1", "1.0", "yes", "y", "wahr", "vrai", "verdadero", "vero", "ja", "oui", "si", "sì", "sí",
	}
	NoWords = []string{"false", "f", "0", "0.0", "no", "n", "falsch", "faux", "falso", "nein", "non"}
)

// Truth parses a boolean; ok is false if the word is not one.
func Truth(word string) (yes, ok bool) {
	word = strings.ToLower(strings.TrimSpace(word))
	yes = slices.Contains(YesWords, word)
	return yes, yes || slices.Contains(NoWords, word)
}

// Fold normalises a word, so that spellings that differ only in case, Unicode form, spacing or a trailing period
// compare equal.
func Fold(word string) string {
	word = strings.Join(strings.Fields(width.Fold.String(norm.NFKC.String(word))), " ")
	return strings.ToLower(strings.TrimSuffix(word, "."))
}

// matchKey returns a word's letters and digits in lower case, without accents: "Größe (m²)" becomes grossem2.
func matchKey(word string) string {
	word = strings.ToLower(Plain(Fold(word)))
	return strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.L, unicode.N, unicode.M) {
			return r
		}
		return -1
	}, word)
}

// Plain strips accents and replaces ß with ss.
func Plain(word string) string {
	word = strings.Map(func(r rune) rune {
		if r >= 0x300 && r < 0x370 { // combining accents, which NFKD has split off
			return -1
		}
		return r
	}, norm.NFKD.String(word))
	return strings.ReplaceAll(word, "ß", "ss")
}

// Alike returns the index of the name that matches exactly, or else ignoring case, accents and non-alphanumeric
// characters: "Distance (m)" matches distance_m. It returns -1 if there is no unique match.
func Alike(name string, names []string) int {
	if i := slices.Index(names, name); i >= 0 {
		return i
	}

	key := matchKey(name)
	found := -1
	for i, n := range names {
		if key == "" || matchKey(n) != key {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}

// FactorOf is the factor that a table's column is named after, or nil.
func FactorOf(space *loop.Space, column string) *loop.Factor {
	if i := Alike(column, spaces.FactorNames(space)); i >= 0 {
		return &space.Factors[i]
	}
	return nil
}

// LevelNames returns the valid values of a factor: its levels, absent and unknown.
func LevelNames(factor *loop.Factor) []string {
	return append(spaces.LevelNames(factor), spaces.AbsentName, spaces.UnknownName)
}

// LevelOf returns the name that text refers to: an exact match, a unique match under Fold, or a name for the same
// boolean.
func LevelOf(text string, names []string) (name string, ok bool) {
	i := slices.Index(names, text)
	if i < 0 {
		equalFolded := func(n string) bool { return Fold(n) == Fold(text) }
		i = slices.IndexFunc(names, equalFolded)
		if i >= 0 && slices.ContainsFunc(names[i+1:], equalFolded) {
			return "", false // ambiguous, like "mw" for the levels mW and MW
		}
	}

	if yes, ok := Truth(text); ok && i < 0 {
		i = slices.IndexFunc(names, func(n string) bool {
			value, ok := Truth(n)
			return ok && value == yes
		})
	}
	if i < 0 {
		return "", false
	}
	return names[i], true
}
