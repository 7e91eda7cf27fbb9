package verdicts

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/analytics/verdicts/losses"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// NotWorse is the conclusion that passes a deployment gate.
const NotWorse = "not_worse"

// Gate is the decision whether the model B may replace the model A.
type Gate struct {
	// DatasetImpact repeats the accuracy on one of the sets: the first with a loss, or else the first.
	api.DatasetImpact
	// Conclusion is [Worse], [NotWorse] or [Undecided]. WhyUndecided is nil for the first two.
	Conclusion   string `json:"conclusion"`
	WhyUndecided error  `json:"-"`
	// Sets has an entry for each set and measure. Omitted names the sets of which the models share no example, and
	// those that a model was trained on.
	Sets    []GatedSet `json:"sets"`
	Omitted []string   `json:"omitted_sets,omitempty"`
}

// gate compares the two models on all real sets or, if neither has real outcomes, on the best synthetic set.
func (r *Request) gate(ctx context.Context, names [2]string, scope Scope) (*Gate, error) {
	if err := r.check(); err != nil {
		return nil, err
	}

	tables, err := Rows[string](ctx, &r.Source, queries.Text("gate_table", r.Schema, OfModels(names[:]...)))
	if err != nil {
		return nil, err
	}
	current := *r
	current.gateTable = tables[0]
	current.OnlyReal = true
	unposted, err := current.countUnposted(ctx) // first, because rows may arrive during the comparison
	if err != nil {
		return nil, err
	}

	pairings, omitted, err := current.pairSets(ctx)
	if err == nil && len(pairings)+len(omitted)+len(r.unsealed) == 0 {
		current.OnlyReal = false
		pairings, omitted, err = current.pairSets(ctx)
		omitted = lists.Filter(omitted, func(row setRow) bool { return row.IsTrainedOn && pairings == nil })
	}
	if err != nil {
		return nil, err
	}

	trained, hasTrained := lists.First(omitted, func(row setRow) bool { return row.IsTrainedOn })
	if hasTrained && len(pairings) == 0 {
		return nil, trainedOnError(trained.Name)
	}
	if len(pairings) == 0 {
		return r.undecidedGate(ctx, names)
	}

	out := decideGate(names, pairings)
	out.Omitted = lists.Map(omitted, func(row setRow) string { return row.Name })
	if out.Conclusion == NotWorse {
		if err := current.requireComparedSets(ctx, out, pairings, omitted, scope.IsRequired); err != nil {
			return nil, err
		}
	}
	out.noteUnsealed(r.unsealed, unposted)
	return out, nil
}

// pairSets pairs the models on the sets that match EvalSet, and returns those on which that is impossible or
// would mean nothing.
func (r *Request) pairSets(ctx context.Context) (all []*pairing, omitted []setRow, _ error) {
	rows, err := Rows[setRow](ctx, &r.Source, r.setsQuery())
	if err != nil {
		return nil, nil, err
	}

	for _, row := range rows {
		var found []*pairing
		if row.Eligible && !row.IsTrainedOn && (!row.Own || !r.OnlyReal) {
			found, err = r.pairings(ctx, r.versionedSet(&row))
			if err != nil {
				return nil, nil, fmt.Errorf("pair the outcomes on %s: %w", describe(row.Name), err)
			}
		}

		isRequested := r.EvalSet == "" || humanize.Unversioned(r.EvalSet) == row.Name
		switch {
		case len(found) == 0 && isRequested && !row.Own:
			omitted = append(omitted, row)
		case r.OnlyReal:
			all = append(all, found...)
		case slices.ContainsFunc(found, (*pairing).suffices):
			return found, nil, nil
		}
	}
	return all, omitted, nil
}

// undecidedGate shows what is known of two models that have no pairs.
func (r *Request) undecidedGate(ctx context.Context, names [2]string) (*Gate, error) {
	impact, err := r.Impact(ctx, names, true /* preferReal */)
	if err != nil {
		return nil, err
	}

	out := &Gate{DatasetImpact: impact.DatasetImpact, Conclusion: Undecided, Sets: []GatedSet{}}
	out.WhyUndecided = tooFewPairsError(names, impact.Origin)
	switch {
	case impact.Paired && impact.Origin == Real: // equal names of other days or sources
		return nil, out.WhyUndecided
	case impact.Paired:
		out.WhyUndecided = invalid.Errorf("eval_set", "%s and %s cannot be compared on real examples", out.A, out.B).
			WithRemedy("evaluate both on the same real examples, or choose a synthetic set with --eval-set")
	}
	return out, nil
}

func tooFewPairsError(names [2]string, origin string) error {
	return invalid.Errorf("eval_set", "%s and %s share fewer than %d independent %s examples",
		names[0], names[1], MinGroups, OriginText(origin)).WithRemedy("%s", sameSetRemedy)
}

// decideGate tests the cells of all pairings together.
func decideGate(names [2]string, pairings []*pairing) *Gate {
	var cells []losses.Cell
	for _, p := range pairings {
		for _, cell := range lists.SortedValues(p.cells) {
			cells = append(cells, *cell)
		}
	}
	isWorse := losses.Find(cells)
	alphas := losses.Alphas(cells)
	mayBeWorse := losses.Find(lists.Map(cells, losses.WithMissingAsFailures))

	out := &Gate{Conclusion: Undecided}
	first := 0
	for _, p := range pairings {
		// The cell of the whole set comes first.
		out.Sets = append(out.Sets, p.describe(names, isWorse[first:first+len(p.cells)], alphas[first]))
		first += len(p.cells)
	}
	out.DatasetImpact = headlineSet(out.Sets).DatasetImpact

	untestable := firstUntestable(pairings)
	switch {
	case slices.Contains(isWorse, true):
		out.Conclusion = Worse
	case !slices.ContainsFunc(pairings, (*pairing).suffices):
		out.WhyUndecided = tooFewPairsError(names, out.Origin)
	case slices.Contains(mayBeWorse, true), lacksMetric(pairings):
		out.WhyUndecided = invalid.Errorf("eval_set", "%s may be worse: it lacks outcomes that %s has", out.B, out.A).
			WithRemedy("report every example for both models, as a failure where a model gives no answer")
	case untestable != "":
		out.WhyUndecided = invalid.Errorf("eval_set", "%s may be worse: it has lost many examples in %s, but in too few groups for a test",
			out.B, humanize.Printable(untestable)).WithRemedy("evaluate both models on more groups of that kind")
	default:
		out.Conclusion = NotWorse
	}
	return out
}

// firstUntestable names a slice for which [losses.IsUntestable] holds, or returns "".
func firstUntestable(pairings []*pairing) string {
	for _, p := range pairings {
		for _, slice := range lists.SortedKeys(p.cells) {
			if losses.IsUntestable(p.cells[slice], p.overall()) {
				return cmp.Or(slice, "the set "+p.set.Name)
			}
		}
	}
	return ""
}

// lacksMetric reports whether the new model lacks values of a metric, on a set where no failure can stand for them.
func lacksMetric(pairings []*pairing) bool {
	hasAccuracy := map[string]bool{}
	for _, p := range pairings { // a set's accuracy comes first
		set := humanize.Unversioned(p.set.Name)
		hasAccuracy[set] = hasAccuracy[set] || p.metric == nil
		isIncomplete := slices.ContainsFunc(p.overall().Tallies, func(t losses.Tally) bool { return t.Missing > 0 })
		if isIncomplete && !hasAccuracy[set] {
			return true
		}
	}
	return false
}

func headlineSet(sets []GatedSet) *GatedSet {
	if ofAccuracy := lists.Filter(sets, func(s GatedSet) bool { return s.Metric == "" }); len(ofAccuracy) > 0 {
		sets = ofAccuracy
	}
	return &sets[max(0, slices.IndexFunc(sets, func(s GatedSet) bool { return len(s.Worse) > 0 }))]
}
