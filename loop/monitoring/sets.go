package monitoring

import (
	"cmp"
	"regexp"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// A nightly job may name each night's set by a number, a date, a weekday or a commit. For results without dates, this
// file decides which sets are one series.
// Sets with the same pattern always are. Others are if they take turns: no version has results on both.

var number = regexp.MustCompile(`[0-9]+`)

// patternOf returns the name of an evaluation set without its version, and with * for each number.
func patternOf(evalSet string) string {
	name := nameOf(evalSet)
	if !strings.ContainsAny(name, "0123456789") { // much faster
		return name
	}
	return number.ReplaceAllString(name, "*")
}

func nameOf(evalSet string) string { return cmp.Or(humanize.Unversioned(evalSet), loop.NoEvalSet) }

// firstWord returns a pattern up to its first separator.
func firstWord(pattern string) string {
	if i := strings.IndexAny(pattern, "-_."); i > 0 {
		return pattern[:i]
	}
	return pattern
}

// minUnrelatedNames is the number of changing names without a common word that are taken for one series.
const minUnrelatedNames = 3

// use has the versions with results on the sets of one pattern and stream.
type use struct {
	stream, pattern string
	versions        map[int]bool
}

func (u *use) key() string { return u.stream + "/" + u.pattern }

func useOf(e *Evaluation) *use { return &use{e.key(), patternOf(e.EvalSet), map[int]bool{}} }

// usesOf returns the uses in the evaluations of each version, in the order of their first night.
func usesOf(evaluations [][]Evaluation) (uses []*use) {
	byKey := map[string]*use{}
	for v := range evaluations {
		for i := range evaluations[v] {
			u := useOf(&evaluations[v][i])
			if byKey[u.key()] == nil {
				byKey[u.key()] = u
				uses = append(uses, u)
			}
			byKey[u.key()].versions[v] = true
		}
	}
	return uses
}

// isOccasional reports whether no two successive versions have the pattern.
func (u *use) isOccasional() bool {
	for v := range u.versions {
		if u.versions[v+1] {
			return false
		}
	}
	return true
}

func (u *use) overlaps(other *use) bool {
	for v := range other.versions {
		if u.versions[v] {
			return true
		}
	}
	return false
}

// firstPatterns maps the key of each use to the first pattern of its series. uses are in the order of their first
// night.
//
// Patterns that take turns are one series if they begin with the same word, or if each is occasional and has a first
// word of its own.
func firstPatterns(uses []*use) map[string]string {
	sharing := map[[2]string]int{}
	for _, u := range uses {
		sharing[[2]string{u.stream, firstWord(u.pattern)}]++
	}
	isUnrelated := func(u *use) bool {
		return sharing[[2]string{u.stream, firstWord(u.pattern)}] == 1 && u.isOccasional()
	}
	joinsUnrelated := lists.Count(uses, isUnrelated) >= minUnrelatedNames

	first := map[string]string{}
	byWord := map[[2]string][]*use{} // each has the versions of a whole series
	for _, u := range uses {
		word := [2]string{u.stream, firstWord(u.pattern)}
		if joinsUnrelated && isUnrelated(u) {
			word[1] = ""
		}

		series, exists := lists.First(byWord[word], func(s *use) bool { return !s.overlaps(u) })
		if !exists {
			series = &use{u.stream, u.pattern, map[int]bool{}}
			byWord[word] = append(byWord[word], series)
		}
		for v := range u.versions {
			series.versions[v] = true
		}
		first[u.key()] = series.pattern
	}
	return first
}
