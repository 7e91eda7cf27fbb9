package verdicts

import (
	"context"
	"slices"

	"hone/loop/evidence"
)

// The origins of a figure's examples.
const (
	Real      = string(evidence.Real)
	Synthetic = string(evidence.Synthetic)
	Mixed     = "mixed"
)

// OriginText returns an origin as the words that precede "examples" or "accuracy".
func OriginText(origin string) string {
	if origin == Mixed {
		return "real and synthetic"
	}
	return origin
}

// describeExamples names the set and the origin of its counted examples.
func (s *Set) describeExamples() string {
	if s.byModel != nil {
		return OriginText(s.Origin) + " examples of separate sets"
	}
	return OriginText(s.Origin) + " examples of " + describe(s.Name)
}

// PreferReal restricts the request to real examples, if all its models have outcomes on those of one set that matches
// EvalSet. It then returns the best such set, and otherwise nil.
func (r *Request) PreferReal(ctx context.Context) (*Set, error) {
	restricted := *r
	restricted.OnlyReal = true
	sets, err := restricted.sets(ctx)
	if err != nil {
		_, fatal := Obstacle(err)
		return nil, fatal
	}

	r.OnlyReal = true
	return &sets[0], nil
}

// Headline is the model and the set of real examples that represent a campaign.
type Headline struct {
	Model Model
	Set   Set
	// Newest is the campaign's newest model. It differs from Model while its real results are outstanding.
	Newest Model
}

// Headline returns a campaign's newest model with outcomes on real examples, or nil if there is none. The set must
// match EvalSet. It is the preferred one if the newest model has real outcomes on that. It ignores Sides.
func (r *Request) Headline(ctx context.Context, campaign, preferred string) (*Headline, error) {
	newest, err := r.Newest(ctx, campaign, 0)
	if err != nil {
		_, fatal := Obstacle(err)
		return nil, fatal
	}

	try := func(m Model, evalSet string) (*Headline, error) {
		request := Request{Source: r.Source, Sides: [2][]Model{nil, {m}}, EvalSet: evalSet}
		set, err := request.PreferReal(ctx)
		if set == nil {
			return nil, err
		}
		return &Headline{Model: m, Set: *set, Newest: newest}, nil
	}
	for _, evalSet := range slices.Compact([]string{preferred, r.EvalSet}) {
		if found, err := try(newest, evalSet); found != nil || err != nil {
			return found, err
		}
	}

	models, err := r.newest(ctx, []string{campaign}, 0, queries.Text("has_real_outcomes", r.Schema))
	if err != nil || len(models) == 0 {
		return nil, err
	}

	// A model from before the first round says nothing about those that were trained on the campaign's samples.
	if models[campaign].Round == 0 && newest.Round > 0 {
		return nil, nil //nolint:nilnil // the campaign has no headline
	}
	return try(models[campaign], r.EvalSet)
}

// Caveats names the set and, unless it is the newest, the model.
func (h *Headline) Caveats() []string {
	if h.Model.String() == h.Newest.String() {
		return h.Set.Caveats()
	}
	late := h.Newest.String() + " has no results on real examples yet. The accuracy is that of " + h.Model.String() + "."
	return append([]string{late}, h.Set.Caveats()...)
}
