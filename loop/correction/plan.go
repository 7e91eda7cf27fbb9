package correction

import (
	"slices"

	"hone/loop"
)

// Match compares a posted row with the current result of its example. The zero value means that there is none.
type Match struct {
	// Sequence and PostedAt are those of the result in the view current_outcomes.
	Sequence uint64
	PostedAt int64
	// IsCorrection is set if the result is itself a correction.
	IsCorrection bool
	// Differs is set if the row would change the result.
	Differs bool
	// OtherScenario is set if the example has only one result, and the row has other levels than that. Relabels is set
	// if these differ only in the factor label, and the predictions are equal.
	OtherScenario, Relabels bool
	// HasObjects is set if the example has a result, and objects in that or in the post. The row of a new object then
	// differs, and has the example's first sequence and time. Omits is set in one row of the example if the post lacks
	// some of the result's objects.
	HasObjects, Omits bool
}

// Changes reports whether storing the row would change its example's result.
func (m Match) Changes() bool { return m.Differs || m.Omits }

// Example identifies an example within a post.
type Example struct {
	Name, CapturedBy string
	CapturedAt       int64
}

// ExampleOf returns the example of a row.
func ExampleOf(row *loop.Outcome) Example {
	return Example{row.Example, row.CapturedBy, row.CapturedAt}
}

// Plan divides a post to a sealed version. A row that equals its sealed outcome is in neither list, unless its example
// has objects: the job's next post may have further ones, and the job's rows replace all others.
type Plan struct {
	Late, Corrections loop.PostRows
	// Changed counts the corrections that differ from the current result, and Reduced the corrected examples that omit objects.
	Changed, Reduced int64
	// IsRepeat is set if all rows equal their sealed outcomes.
	IsRepeat bool
}

// NewPlan divides a post, given a match for each row and the sequence of the version's seal.
func NewPlan(post *loop.PostRows, matches []Match, seal uint64) Plan {
	plan := Plan{
		Late:        loop.PostRows{Post: post.Post},
		Corrections: loop.PostRows{Post: post.Post, AfterSeal: seal},
	}
	isSealed := func(m Match) bool { return m.Sequence != 0 && m.Sequence <= seal }
	plan.IsRepeat = !slices.ContainsFunc(matches, func(m Match) bool { return !isSealed(m) || m.IsCorrection || m.Changes() })

	corrects := func(i int) bool {
		match := matches[i]
		// Undated late results may evaluate an example in several scenarios, one post after another.
		correctsScenario := match.Relabels || (match.OtherScenario && post.Rows[i].CapturedAt != 0)
		return match.IsCorrection || correctsScenario || (isSealed(match) && (match.Differs || match.HasObjects))
	}
	isCorrectedWhole := map[Example]bool{}
	for i, match := range matches {
		if match.HasObjects && corrects(i) {
			isCorrectedWhole[ExampleOf(&post.Rows[i])] = true
		}
	}

	for i, match := range matches {
		row := post.Rows[i]
		switch {
		case corrects(i), isCorrectedWhole[ExampleOf(&row)]:
			row.Correction = true
			plan.Corrections.Rows = append(plan.Corrections.Rows, row)
			if match.Differs {
				plan.Changed++
			}
			if match.Omits {
				plan.Reduced++
			}
		case !isSealed(match):
			if !match.OtherScenario {
				row.FirstPostedAt = match.PostedAt
			}
			plan.Late.Rows = append(plan.Late.Rows, row)
		}
	}

	if AreDated(plan.Late.Rows) { // other rows need a set that the seal has not closed
		plan.Late.AfterSeal = seal
	}
	return plan
}

// AreDated reports whether all rows have a capture time.
func AreDated(rows []loop.Outcome) bool {
	return !slices.ContainsFunc(rows, func(row loop.Outcome) bool { return row.CapturedAt == 0 })
}
