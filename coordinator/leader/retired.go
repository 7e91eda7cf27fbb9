package leader

import (
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// RetiredSamples finds the samples of a campaign that a later version of its space excludes (C47). It remembers them
// until the space changes again, so that a dataset version does not draw all earlier scenarios again. The zero value is
// ready for use.
type RetiredSamples struct {
	space *loop.Space
	// byRound has the excluded indices of each training component.
	byRound map[int]map[int]state.Indices
}

// Filter returns a function that removes the retired samples from the selection of a round's training set, if the
// campaign drops them. The function does not read the state.
func (r *RetiredSamples) Filter(
	s *state.State, campaign string, number int,
) func([]state.Selected) ([]state.Selected, error) {
	definition, exists := s.Definition(campaign, number)
	if !exists || !s.DropsRetired(campaign, number) {
		return func(all []state.Selected) ([]state.Selected, error) { return all, nil }
	}
	if r.space == nil || !r.space.SameButDependence(&definition.Space) {
		*r = RetiredSamples{space: &definition.Space, byRound: map[int]map[int]state.Indices{}}
	}

	var rounds []*loop.Round
	var translations []*space.Translation
	for n := 1; n < number; n++ {
		if r.byRound[n] == nil {
			round, _ := s.Round(campaign, n)
			rounds = append(rounds, &round.Decided.Round)
			translations = append(translations, s.TranslationOf(round.Decided, definition.Space.Version))
		}
	}

	return func(all []state.Selected) (kept []state.Selected, err error) {
		for i, round := range rounds {
			r.byRound[round.Number], err = retiredIndices(round, translations[i])
			if err != nil {
				return nil, err
			}
		}

		for _, selected := range all {
			if retired, ok := r.byRound[selected.Round][selected.Component]; ok {
				selected.Indices = selected.Indices.Without(retired)
			}
			if selected.Indices.Count() > 0 {
				kept = append(kept, selected)
			}
		}
		return kept, nil
	}
}

// retiredIndices returns the indices of a round's training samples that a translation retires, by component.
func retiredIndices(round *loop.Round, t *space.Translation) (map[int]state.Indices, error) {
	byComponent := map[int]state.Indices{}
	if t.From.SameButDependence(t.To) {
		return byComponent, nil
	}
	sampler, err := space.NewSampler(t.From, round)
	if err != nil {
		return nil, err
	}

	for _, c := range round.Components {
		if c.Domain != sample.Train {
			continue
		}

		var retired []uint64
		for index := range c.Quota {
			scenario, err := sampler.Scenario(sample.Train, c.Number, index)
			if err != nil {
				return nil, err
			}
			if t.Retires(scenario) {
				retired = append(retired, index)
			}
		}
		if len(retired) > 0 {
			byComponent[c.Number] = state.IndicesOf(retired...)
		}
	}
	return byComponent, nil
}
