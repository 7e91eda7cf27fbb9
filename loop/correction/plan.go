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
}

// Plan divides a post to a sealed version. A row that equals its sealed outcome is in neither list.
type Plan struct {
	Late, Corrections loop.PostRows
	// Changed counts the corrections that differ from the current result.
	Changed int64
}

// NewPlan divides a post, given a match for each row and the sequence of the version's seal.
func NewPlan(post *loop.PostRows, matches []Match, seal uint64) Plan {
	plan := Plan{
		Late:        loop.PostRows{Post: post.Post},
		Corrections: loop.PostRows{Post: post.Post, AfterSeal: seal},
	}
	for i, match := range matches {
		row := post.Rows[i]
		isSealed := match.Sequence != 0 && match.Sequence <= seal
		// Undated late results may evaluate an example in several scenarios, one post after another.
		correctsScenario := match.Relabels || (match.OtherScenario && row.CapturedAt != 0)

		switch {
		case match.IsCorrection, correctsScenario, isSealed && match.Differs:
			row.Correction = true
			plan.Corrections.Rows = append(plan.Corrections.Rows, row)
			if match.Differs {
				plan.Changed++
			}
		case !isSealed:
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
