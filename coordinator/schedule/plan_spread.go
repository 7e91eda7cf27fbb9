package schedule

import "hone/internal/lists"

// spread makes every hardware type run every generator that is due first, in proportion to demand. So all rates are
// measured early, and workers switch models once rather than several times. If a type cannot run a generator, the
// other types compensate (iterative proportional fitting).
func (p *Problem) spread() Plan {
	due := lists.SumOf(p.models, func(m generatorDemand) float64 { return m.due[0] })
	slots := make([][]float64, len(p.hwTypes))
	for t := range p.hwTypes {
		slots[t] = make([]float64, len(p.models))
		for m := range p.models {
			if p.models[m].perSample[t] > 0 {
				slots[t][m] = p.models[m].due[0]
			}
		}
	}

	// Alternately scale each model's slots to its share of the fleet, and each type's slots to the number that it has.
	for range 20 {
		for m := range p.models {
			sum := lists.SumOf(slots, func(ofType []float64) float64 { return ofType[m] })
			for t := range slots {
				if sum > 0 {
					slots[t][m] *= p.totalSlots() * p.models[m].due[0] / due / sum
				}
			}
		}

		for t := range slots {
			sum := lists.Sum(slots[t])
			for m := range slots[t] {
				if sum > 0 {
					slots[t][m] *= p.slots[t] / sum
				}
			}
		}
	}

	plan := Plan{slots: make(map[string]map[string]float64), campaigns: p.campaigns}
	for t, hwType := range p.hwTypes {
		plan.slots[hwType] = make(map[string]float64)
		for m := range p.models {
			if slots[t][m] > 0 {
				plan.slots[hwType][p.models[m].generator] = slots[t][m]
			}
		}
	}
	return plan
}
