package verdicts

import (
	"context"
	"slices"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Scope says which outcomes a deployment gate reads. The zero value stands for every real set of the only shared space.
type Scope struct {
	Space, EvalSet string
	// IsRequired, if set, selects the sets on which the models must be comparable for the new one to pass.
	IsRequired func(set string) bool
}

// Versions decides whether the second of two model versions, given as LINE@VERSION, may replace the first.
func Versions(ctx context.Context, client *api.Client, names [2]string, scope Scope) (*Gate, error) {
	space := scope.Space
	if names[0] == names[1] {
		return nil, invalid.Errorf("model", "%s cannot be compared with itself", names[0])
	}

	request := Request{Source: Source{Query: client.OwnSQL}, EvalSet: scope.EvalSet}
	if err := request.readSeals(ctx, client, names); err != nil {
		return nil, err
	}
	evaluated, err := request.Models(ctx, names[:], 0)
	if err != nil {
		return nil, err
	}

	for _, name := range request.unsealed {
		if !slices.ContainsFunc(evaluated, func(m Evaluated) bool { return m.String() == name }) {
			return nil, notSealedError(name)
		}
	}

	var spaces []string
	for _, a := range evaluated {
		for _, b := range evaluated {
			isPair := a.String() == names[0] && b.String() == names[1] && a.Space == b.Space
			if isPair && (space == "" || space == a.Space) {
				spaces = append(spaces, a.Space)
				request.Sides = [2][]Model{{a.Model}, {b.Model}}
			}
		}
	}
	if len(spaces) == 0 {
		return nil, invalid.Errorf("model", "%s and %s do not both have outcomes in one space%s",
			names[0], names[1], humanize.Optional(" named %s", space)).WithRemedy("%s", sameSetRemedy)
	}
	if len(spaces) > 1 {
		return nil, invalid.Errorf("space", "both models have outcomes in %s", humanize.List(spaces)).
			WithRemedy("choose one: --space %s", spaces[0])
	}

	if err := request.open(ctx, client, spaces[0]); err != nil {
		return nil, err
	}
	if err := request.checkUnsealed(ctx); err != nil {
		return nil, err
	}
	request.Slices = Levels(request.Space)
	if scope.IsRequired == nil {
		scope.IsRequired = func(string) bool { return true }
	}
	return request.gate(ctx, names, scope)
}

// readSeals notes which of two models are unsealed, and the sequence that includes all their outcomes.
func (r *Request) readSeals(ctx context.Context, client *api.Client, names [2]string) error {
	models, err := client.Models(ctx)
	if err != nil {
		return err
	}

	for _, name := range names {
		m, ok := lists.First(models, func(m api.Model) bool { return m.ModelLine+"@"+m.Version == name })
		if !ok {
			return loop.NotFound("model", "there is no model %q (hone model list)", name)
		}
		if !m.Sealed {
			r.unsealed = append(r.unsealed, name)
		}
		r.Sequence = max(r.Sequence, m.Sequence, m.LateSequence)
	}
	if len(r.unsealed) == 0 {
		return nil
	}

	status, err := client.Status(ctx) // the list has no sequence for the posts of an unsealed version
	r.Sequence = max(r.Sequence, status.Sequence)
	return err
}
