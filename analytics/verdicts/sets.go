package verdicts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
)

// Set is an evaluation set on which all models of a request have outcomes.
type Set struct {
	// Name is loop.NoEvalSet for outcomes that were posted without a set.
	Name string
	// Own is true if Name stands for the set that each model's own campaign generated. Name is then that of
	// the last model, such as b.eval, and [Set.Of] gives a.eval for a model of campaign a.
	Own bool
	// Used says why the set is not held out; it is empty if the set is held out.
	Used string
	// Steers is true if a campaign learns from the set, even if no decision has shaped these models by it.
	Steers bool
	// Origin is that of the counted outcomes: [Real], [Synthetic] or [Mixed].
	Origin string
	// Rows is the largest number of outcomes that one of the models has on the set.
	Rows int
	// HasCounts says that some examples are known only by their number, as in a confusion matrix, and so have no pairs.
	HasCounts bool
	// HasSummaries says that some rows are about a class or the whole set, and OnlySummaries that a model has no others.
	HasSummaries, OnlySummaries bool
	// oneOutcomePerExample also requires that all models have the same examples, and that none names a group. Listing
	// them then needs no grouping, and joins only the control's failures.
	oneOutcomePerExample bool
	// byModel, if set, has a separate set for each model, by LINE@VERSION. Name then lists those sets.
	byModel map[string]string
}

// isHeldOut reports whether the set may be called held out.
func (s *Set) isHeldOut() bool { return s.Used == "" && !s.Steers }

// HasOneOutcomePerExample reports whether [Request.Inspect] has found one outcome of every model on each example.
func (s *Set) HasOneOutcomePerExample() bool { return s.oneOutcomePerExample }

// Of returns the set's name for one model.
func (s *Set) Of(m Model) string {
	if s.byModel != nil {
		return s.byModel[m.String()]
	}
	if s.Own {
		return loop.EvaluationSet(m.Campaign) + versionOf(s.Name)
	}
	return s.Name
}

// versionOf returns the @VERSION that a set's name ends with, or "". The appended @ makes Index return the length of a
// name that has none.
func versionOf(set string) string { return set[strings.Index(set+"@", "@"):] }

// nameOfSet is the SQL for the name of a row's evaluation set, without its version.
var nameOfSet = queries.Text("set_name", loop.NoEvalSet)

// Choose returns the set that [Request.Compare] uses or, if the models cannot be compared, the best set that all have
// outcomes on.
func (r *Request) Choose(ctx context.Context) (Set, error) {
	sets, err := r.sets(ctx)
	if err != nil {
		return Set{}, err
	}

	// compare passes over the sets with too few paired groups, so if there is a choice, ask it which one it uses.
	hasBothSides := len(r.Sides[0]) > 0 && len(r.Sides[1]) > 0
	if len(sets) > 1 && hasBothSides {
		if result, err := r.compare(ctx, sets); err == nil {
			return result.Set, nil
		}
	}
	return sets[0], nil
}

// setRow is a row of the query sets.
type setRow struct {
	Set
	// Models has the indices of the models with outcomes on the set.
	Models []int
	// Eligible is true if the set matches the request's EvalSet, and all models have outcomes on it.
	Eligible bool
	// IsTrainedOn is true if a model's training data have examples of the set, or were steered by copies of them.
	IsTrainedOn bool
	// SharedVersions lists, as NAME@VERSION, the versions that all models have. It is empty if there is no choice to
	// make: a campaign generates the set, or the outcomes name only one version.
	SharedVersions []string
}

// sets returns the sets that match EvalSet and on which all models have outcomes, the best first: held-out sets, then
// those drawn from the target, then real ones, then the largest. If there is none, it returns a [*loop.Error].
//
// A set is held out unless it may have influenced a model. It may have if:
//   - it is training data of the model, or is recorded to share examples with data that trained or steered it,
//   - an involved campaign is tilted towards it, or
//   - an involved campaign names it in learn_from, or used it as evidence in a round. A campaign is involved if it has
//     one of the models, or generated their data.
//
// Each version of a set that a campaign generates has new examples, and is held out until a decision uses it. The
// versions of any other set share their examples, but an example may change between versions. So only the latest
// version that all models have counts. If one model has outcomes on versions 1 and 2, and the other on 1, 2 and 3:
//
//	real    an imported set        the result is real@2
//	x.eval  campaign x's own set   the result is x.eval, with all its versions
func (r *Request) sets(ctx context.Context) ([]Set, error) {
	rows, err := Rows[setRow](ctx, &r.Source, r.setsQuery())
	if err != nil {
		return nil, err
	}

	var sets []Set
	for _, row := range rows {
		if row.Eligible {
			sets = append(sets, r.versionedSet(&row))
		}
	}
	if len(sets) == 0 {
		return nil, r.noSharedSetError(rows)
	}
	return sets, nil
}

// versionedSet returns a row's set with the requested version, or else the latest that all models have.
func (r *Request) versionedSet(row *setRow) Set {
	set := row.Set
	set.Name += cmp.Or(versionOf(r.EvalSet), latestVersion(row.SharedVersions))
	return set
}

func (r *Request) setsQuery() string {
	var outcomes, campaigns []string
	for i, m := range r.models() {
		outcomes = append(outcomes, queries.Text("numbered_outcomes", i, loop.EvaluationSet(m.Campaign), r.outcomes(m)))
		campaigns = append(campaigns, m.Campaign)
	}

	return queries.Text("sets",
		sqlfile.UnionAll(outcomes),
		lists.Map(r.models(), Model.String),
		append(campaigns, r.Involved...),
		r.EvalSet,
		versionOf(r.EvalSet),
		onSet(r.EvalSet),
		nameOfSet,
		loop.EvaluationSet(""), // the suffix of a generated set's name
		isAnonymous,
		isSummary,
	)
}

// latestVersion returns the @VERSION of the latest in a list of NAME@VERSION, or "".
func latestVersion(sets []string) (latest string) {
	for _, set := range sets {
		// Versions are decimal numbers, so a longer one is later.
		version := versionOf(set)
		if cmp.Or(len(version)-len(latest), strings.Compare(version, latest)) > 0 {
			latest = version
		}
	}
	return latest
}

const sameSetRemedy = "evaluate all models on the same examples of one set: hone outcomes push ... --eval-set NAME"

// noSharedSetError says on which sets each model has outcomes, when none of the rows is eligible.
func (r *Request) noSharedSetError(rows []setRow) error {
	problem := "the models have no evaluation set in common"
	if r.EvalSet != "" {
		problem = "not all models were evaluated on " + describe(r.EvalSet)
	}
	if r.Criterion != nil {
		problem += " (only outcomes with " + r.Criterion.Metric + " count)"
	}
	if metrics := r.Space.Metrics(); len(rows) == 0 && r.measuresCorrectness() && len(metrics) > 0 {
		problem += fmt.Sprintf(` (accuracy needs examples or counts; to compare a metric, give its task a line such as `+
			`"verdict: %s")`, metrics[0].Name)
	}

	for i, m := range r.models() {
		var names []string
		for _, row := range rows {
			if !row.Own && slices.Contains(row.Models, i) {
				names = append(names, describe(row.Name))
			}
		}
		problem += fmt.Sprintf("; %s has outcomes on %s", m, cmp.Or(humanize.List(names), "no set"))
	}
	return &loop.Error{Field: "eval_set", Problem: problem, Remedy: sameSetRemedy}
}

// describe names an evaluation set in a sentence.
func describe(set string) string {
	if set == loop.NoEvalSet {
		return "the unnamed set"
	}
	return `"` + set + `"`
}
