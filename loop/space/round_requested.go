package space

// Requested returns the expected number of the round's training samples in each slice, taking constraints
// into account. It returns an *Error if the constraints couple too many factors to compute that.
func (s *Sampler) Requested(slices []Slice) ([]float64, error) {
	// Small components are drawn and counted, which is exact, and faster when a round has thousands of them.
	const maxCounted = 64
	x := NewFeasibility(s.space)
	counts := make([]float64, len(slices))
	work := 0

	// count adds the expected part of quota that lies in each slice: its mass among the draws that the constraints
	// accept. A stratified component is the sum of its strata.
	var count func(p *ComponentSampler, quota float64) error
	count = func(p *ComponentSampler, quota float64) error {
		if p.strata != nil {
			for level := range p.strata {
				if share := LevelShare(p.strataShares, level); share > 0 {
					if err := count(&p.strata[level], quota*share); err != nil {
						return err
					}
				}
			}
			return nil
		}

		for i, slice := range slices {
			conditioned, mass := ConditionOn(s.space, p.marginals, slice)
			if conditioned == nil {
				continue
			}
			accepted, err := x.countedAcceptance(conditioned, &work)
			if err != nil {
				return err
			}
			counts[i] += quota * mass * accepted / p.Acceptance
		}
		return nil
	}

	for _, trainIndex := range s.train {
		p := &s.components[trainIndex]
		quota := p.Component.Quota
		if quota <= maxCounted || p.focus != nil {
			draws := min(quota, focusDraws)
			for index := range draws {
				drawn, err := DrawScenario(s.space, p, uint32(index))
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
		rows := p.coverParts
		if len(rows) == 0 {
			rows = s.components[trainIndex : trainIndex+1]
		}

		for i := range rows {
			if err := count(&rows[i], float64(quota)/float64(len(rows))); err != nil {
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
