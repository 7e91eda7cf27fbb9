package release

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// The kinds of findings.
const (
	Labels   = "labels"
	Pixels   = "pixels"
	Gates    = "gates"
	Cost     = "cost"
	Failures = "failures"
)

const (
	// alpha is the probability that one search finds a slice by chance.
	alpha = 0.01
	// maxFindings bounds the slices that one search returns.
	maxFindings = 8
	// In a space with more than maxPairedFactors, only single levels are searched.
	maxPairedFactors = 24
)

// row is something that has a scenario.
type row interface{ codes() []space.Code }

// sliceTest scores the rows of a slice, and describes their difference. Only a positive score is a finding. level is
// the significance level, corrected for the number of slices.
type sliceTest[T row] func(rows []T, level float64) (score float64, text string)

// search returns a finding for the slice with the highest score, and repeats that with the rows outside the slice.
func search[T row](s *space.Space, kind string, rows []T, test sliceTest[T]) (found []space.ReleaseFinding) {
	for len(found) < maxFindings {
		var best space.Slice
		var bestScore float64
		var bestText string
		subsets := subsetsOf(rows)
		for _, subset := range subsets {
			if score, text := test(subset.rows, alpha/float64(len(subsets))); score > bestScore {
				best = subset.slice
				bestScore = score
				bestText = text
			}
		}
		if bestScore == 0 {
			break
		}

		found = append(found, newFinding(s, kind, best, bestText))
		rows = outside(s, found, rows)
	}
	return found
}

func newFinding(s *space.Space, kind string, slice space.Slice, text string) space.ReleaseFinding {
	if len(slice) == 0 {
		return space.ReleaseFinding{Kind: kind, Text: "across all scenarios, " + text}
	}
	return space.ReleaseFinding{Kind: kind, Where: s.Names(slice), Text: "with " + s.Describe(slice) + ", " + text}
}

// asFaults marks findings as faults.
func asFaults(findings []space.ReleaseFinding) []space.ReleaseFinding {
	for i := range findings {
		findings[i].IsFault = true
	}
	return findings
}

// outside returns the rows that lie in the slice of no finding.
func outside[T row](s *space.Space, findings []space.ReleaseFinding, rows []T) []T {
	known := lists.Map(findings, func(f space.ReleaseFinding) space.Slice { return f.SliceIn(s) })
	return lists.Filter(rows, func(r T) bool {
		return !slices.ContainsFunc(known, func(slice space.Slice) bool { return slice.Matches(r.codes()) })
	})
}

type subset[T row] struct {
	slice space.Slice
	rows  []T
}

// subsetsOf groups rows by every slice of at most two levels. Slices with fewer levels come first, and so win ties.
func subsetsOf[T row](rows []T) []subset[T] {
	subsets := []subset[T]{{rows: rows}}
	positions := map[[2]space.Predicate]int{}
	add := func(r T, first, second space.Predicate) {
		key := [2]space.Predicate{first, second}
		if positions[key] == 0 {
			positions[key] = len(subsets)
			subsets = append(subsets, subset[T]{slice: slices.Compact(space.Slice{first, second})})
		}
		subsets[positions[key]].rows = append(subsets[positions[key]].rows, r)
	}

	for _, r := range rows {
		var levels []space.Predicate
		for factor, code := range r.codes() {
			if code.IsLevel() {
				levels = append(levels, space.Predicate{Factor: factor, Level: int(code)})
			}
		}

		for i, first := range levels {
			add(r, first, first)
			if len(r.codes()) <= maxPairedFactors {
				for _, second := range levels[i+1:] {
					add(r, first, second)
				}
			}
		}
	}

	slices.SortStableFunc(subsets, func(a, b subset[T]) int { return len(a.slice) - len(b.slice) })
	return subsets
}
