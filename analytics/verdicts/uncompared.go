package verdicts

import (
	"context"
	"slices"

	"hone/internal/humanize"
	"hone/internal/invalid"
)

// This file keeps a deployment gate from passing a model on some sets while another may hide a loss.

// maxUnmatchedShare is the share of a set's pairs up to which both models may have examples that the other lacks. More
// suggest that examples were renamed, and the pairs then describe only a part of the set.
const maxUnmatchedShare = 0.05

// minRowsForLoss is the size below which no test could find a loss on a set.
const minRowsForLoss = 5

const chooseSetRemedy = "evaluate both models on the same examples, under the same names, or choose a set with --eval-set"

func trainedOnError(set string) error {
	return invalid.Errorf("eval_set", "%s shares examples with data that trained or steered a model, so it decides nothing",
		describe(set)).WithRemedy("evaluate both models on other examples")
}

// requireComparedSets withdraws a gate's conclusion if a required set of the old model could not be compared.
func (r *Request) requireComparedSets(
	ctx context.Context, g *Gate, pairings []*pairing, omitted []setRow, isRequired func(set string) bool,
) error {
	withdraw := func(format string, args ...any) {
		g.Conclusion = Undecided
		g.WhyUndecided = invalid.Errorf("eval_set", format, args...).WithRemedy(chooseSetRemedy)
	}

	for _, p := range pairings {
		unmatched := min(p.unmatched[0], p.unmatched[1])
		if isRequired(humanize.Unversioned(p.set.Name)) && float64(unmatched) > maxUnmatchedShare*float64(p.examples) {
			withdraw("%s may be worse: in %s, each model has at least %s that the other lacks",
				g.B, describe(p.set.Name), humanize.Count(unmatched, "example"))
		}
	}

	isOnlyOf := func(side int) func(setRow) bool {
		return func(row setRow) bool { return !row.IsTrainedOn && slices.Equal(row.Models, []int{side}) }
	}
	for _, row := range omitted {
		isTooSmall := row.Rows < minRowsForLoss && !row.HasSummaries
		switch {
		case isTooSmall, row.IsTrainedOn, !isRequired(row.Name), isOnlyOf(1)(row):
		case !isOnlyOf(0)(row):
			withdraw("%s may be worse: the models share no example of %s", g.B, describe(row.Name))
		default:
			// A deployed model has dated results that no other can have. They may also be those of a renamed set.
			query := queries.Text("has_undated_outcomes", r.outcomes(r.Sides[0][0]), nameOfSet, row.Name)
			isUndated, err := Rows[bool](ctx, &r.Source, query)
			if err != nil {
				return err
			}
			if isUndated[0] || slices.ContainsFunc(omitted, isOnlyOf(1)) {
				withdraw("%s has no results on %s, which %s has", g.B, describe(row.Name), g.A)
			}
		}
	}
	return nil
}
