package verdicts

import (
	"context"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Versions decides whether the second of two sealed model versions, given as LINE@VERSION, may replace the first. It
// tests every real set that they share, unless evalSet names one. space may be "" too.
func Versions(ctx context.Context, client *api.Client, names [2]string, space, evalSet string) (*Gate, error) {
	if names[0] == names[1] {
		return nil, invalid.Errorf("model", "%s cannot be compared with itself", names[0])
	}

	request := Request{Source: Source{Query: client.OwnSQL}, EvalSet: evalSet}
	var err error
	request.Sequence, err = sealedSequence(ctx, client, names)
	if err != nil {
		return nil, err
	}
	evaluated, err := request.Models(ctx, names[:], 0)
	if err != nil {
		return nil, err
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
	request.Slices = Levels(request.Space)
	return request.gate(ctx, names)
}

// sealedSequence returns the sequence that includes all outcomes of two models. Both must be sealed.
func sealedSequence(ctx context.Context, client *api.Client, names [2]string) (sequence uint64, _ error) {
	models, err := client.Models(ctx)
	if err != nil {
		return 0, err
	}

	for _, name := range names {
		m, ok := lists.First(models, func(m api.Model) bool { return m.ModelLine+"@"+m.Version == name })
		if !ok {
			return 0, loop.NotFound("model", "there is no model %q (hone model list)", name)
		}
		if !m.Sealed {
			return 0, invalid.Errorf("model", "%s is not sealed, so its outcomes may be incomplete", name).
				WithRemedy("once all are posted: hone model seal %s --rows N", name)
		}
		sequence = max(sequence, m.Sequence, m.LateSequence)
	}
	return sequence, nil
}
