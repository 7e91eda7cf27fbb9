package verdicts

import (
	"context"
	"slices"

	"hone/internal/humanize"
	"hone/internal/invalid"
)

// This file has the deployment gate's rules for versions that are not sealed.

const sealRemedy = "once all are posted: hone model seal %s --rows N"

func notSealedError(name string) error {
	return invalid.Errorf("model", "%s is not sealed, so its outcomes may be incomplete", name).
		WithRemedy(sealRemedy, name)
}

// checkUnsealed rejects an unsealed model that has no dated real outcomes on the requested sets.
func (r *Request) checkUnsealed(ctx context.Context) error {
	for _, name := range r.unsealed {
		query := queries.Text("has_dated_outcomes", r.Schema, OfModels(name), r.onRequestedSets())
		isDated, err := Rows[bool](ctx, &r.Source, query)
		if err != nil {
			return err
		}
		if !isDated[0] {
			return notSealedError(name)
		}
	}
	return nil
}

func (r *Request) onRequestedSets() string {
	if r.EvalSet == "" {
		return "true"
	}
	return onSet(r.EvalSet)
}

// countUnposted returns the number of the old model's outcomes that the new one lacks, or 0 if that is sealed.
func (r *Request) countUnposted(ctx context.Context) (int, error) {
	if !slices.Contains(r.unsealed, r.Sides[1][0].String()) {
		return 0, nil
	}

	query := queries.Text("unposted_outcomes",
		r.outcomes(r.Sides[0][0]), r.outcomes(r.Sides[1][0]), r.onRequestedSets(), r.object())
	counts, err := Rows[int](ctx, &r.Source, query)
	if err != nil {
		return 0, err
	}
	return counts[0], nil
}

// noteUnsealed says which models are unsealed, and lets no new model pass while it has unposted outcomes.
func (g *Gate) noteUnsealed(unsealed []string, unposted int) {
	last := &g.Sets[len(g.Sets)-1]
	for _, name := range unsealed {
		last.Notes = append(last.Notes, name+" is not sealed, so only its dated results count.")
	}

	if g.Conclusion == NotWorse && unposted > 0 {
		g.Conclusion = Undecided
		g.WhyUndecided = invalid.Errorf("model", "%s is not sealed, and has no dated result for %s of %s",
			g.B, humanize.Count(unposted, "outcome"), g.A).WithRemedy(sealRemedy, g.B)
	}
}
