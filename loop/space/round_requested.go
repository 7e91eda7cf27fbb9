package space

// Requested returns the expected number of the round's training samples in each slice, taking constraints
// into account. It returns an *Error if the constraints couple too many factors to compute that.
func (s *Sampler) Requested(slices []Slice) ([]float64, error) {
	// Small components are drawn and counted, which is exact, and faster when a round has thousands of them.
	const maxCounted = 64
	feasibility := NewFeasibility(s.space)
	counts := make([]float64, len(slices))
	work := 0

	// count adds the expected part of quota that lies in each slice: its mass among the draws that the constraints
	// accept. A stratified component is the sum of its strata.
	var count func(sampler *ComponentSampler, quota float64) error
	count = func(sampler *ComponentSampler, quota float64) error {
		if sampler.strata != nil {
			for level := range sampler.strata {
				if share := LevelShare(sampler.strataShares, level); share > 0 {
					if err := count(&sampler.strata[level], quota*share); err != nil {
						return err
					}
				}
			}
			return nil
		}

		for i, slice := range slices {
			conditioned, mass := ConditionOn(s.space, sampler.marginals, slice)
			if conditioned == nil {
				continue
			}
			accepted, err := feasibility.countedAcceptance(conditioned, &work)
			if err != nil {
				return err
			}
			counts[i] += quota * mass * accepted / sampler.Acceptance
		}
		return nil
	}

	for _, trainIndex := range s.train {
		sampler := &s.components[trainIndex]
		quota := sampler.Component.Quota

		// A focus has no closed form, so its component is counted from a sample of its draws.
		isSubmitted := len(sampler.Component.Submitted) > 0
		if quota <= maxCounted || sampler.focus != nil || isSubmitted {
			draws := quota
			if sampler.focus != nil {
				draws = min(quota, focusDraws)
			}
			for index := range draws {
				drawn, err := s.drawSample(sampler, uint32(index))
				if err != nil {
					return nil, err
				}
				for i, slice := range slices {
					if slice.Matches(drawn.Codes) {
						counts[i] += float64(quota) / float64(draws)
					}
				}
			}
			continue
		}

		// A component with Cover divides its quota equally among its sub-components. Any other is its own only part.
		parts := sampler.coverParts
		if len(parts) == 0 {
			parts = s.components[trainIndex : trainIndex+1]
		}

		for i := range parts {
			if err := count(&parts[i], float64(quota)/float64(len(parts))); err != nil {
				return nil, err
			}
		}
	}

	return counts, nil
}

// EachLevel returns one single-predicate slice for each level of each factor, in the space's order.
func (s *Space) EachLevel() (all []Slice) {
	for f := range s.Factors {
		for l := range s.Factors[f].Levels {
			all = append(all, Slice{{Factor: f, Level: l}})
		}
	}
	return all
}
