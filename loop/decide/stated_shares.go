package decide

import (
	"hone/internal/lists"
	"hone/loop/space"
)

// holdStatedShares rescales the parts of each level of QuotaBy, so that the level has its share of the target. The parts
// of a level keep their ratios, so a boost still moves samples within its levels. Pins, protected slices and coverage
// keep their shares, even if those exceed the level's.
func (d *decision) holdStatedShares() error {
	if !d.budget.StatedShares {
		return nil
	}

	parts := d.round.Components
	groups := groupParts(parts)
	wholes := lists.Map(groups, joinParts)
	scales, err := d.levelScales()
	if err != nil {
		return err
	}

	weights := lists.Map(parts, func(part space.Component) float64 {
		if keepsShare(&part) {
			return float64(part.Share)
		}
		return float64(part.Share) * scales[part.By.Level]
	})
	quantised := space.Quantise(weights)
	for i := range parts {
		parts[i].Share = space.LevelMass(quantised, i)
	}

	// Divide the samples again: first among the components, and then among the parts of each. Coverage has a sample for
	// each of its slices.
	rescaled := lists.Map(groups, joinParts)
	flexible := lists.Filter(lists.Indices(len(groups)), func(i int) bool { return !isCoverage(&wholes[i]) })
	shared := lists.Map(flexible, func(i int) space.Component { return rescaled[i] })
	d.allocate(shared, lists.SumOf(shared, quotaOf))
	d.guaranteeProtected(shared)
	for k, i := range flexible {
		d.allocate(groups[i], shared[k].Quota)

		// Only the sentence of a boost states its share and its samples.
		if reason := wholes[i].Reason; reason != nil && len(wholes[i].Slice) > 0 && reason.Sentence == explain(d.space, &wholes[i]) {
			reason.Sentence = explain(d.space, &shared[k])
		}
	}
	return nil
}

// levelScales returns the factor by which each level's flexible parts must grow.
func (d *decision) levelScales() ([]float64, error) {
	const minScale = 1e-3 // the base must keep covering the level

	factor := d.space.Factor(d.budget.QuotaBy)
	kept := make([]float64, len(d.space.Factors[factor].Levels))
	flexible := make([]float64, len(kept))
	for _, part := range d.round.Components {
		if keepsShare(&part) {
			kept[part.By.Level] += float64(part.Share)
		} else {
			flexible[part.By.Level] += float64(part.Share)
		}
	}

	scales := make([]float64, len(kept))
	for level := range scales {
		stated, err := d.feasibility.Mass(d.round.Target, space.Slice{{Factor: factor, Level: level}})
		if err != nil {
			return nil, err
		}
		scales[level] = max(minScale, (stated*space.Whole-kept[level])/max(1, flexible[level]))
	}
	return scales, nil
}

func isCoverage(c *space.Component) bool { return len(c.Cover) > 0 && !c.Replay }

func keepsShare(c *space.Component) bool {
	return isCoverage(c) || (c.Reason != nil && (c.Reason.Pin != nil || c.Reason.Protected > 0))
}

// joinParts returns the component that was split into some parts.
func joinParts(parts []space.Component) space.Component {
	whole := parts[0]
	whole.By = nil
	whole.Share = lists.SumOf(parts, func(part space.Component) uint64 { return part.Share })
	whole.Quota = lists.SumOf(parts, quotaOf)
	return whole
}
