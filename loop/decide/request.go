package decide

import (
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/loop/space"
)

// StrategyMake is the strategy of a round that makes explicitly requested samples. A policy cannot select it,
// because there is nothing to decide.
const StrategyMake = "make"

// addRequestedComponents decides the single round of a campaign that lists what to make: one component per request,
// over the target, with exactly the requested number of samples.
//
// Each share is the request's fraction of all samples, so a sample's importance weight π(x)/q(x) is relative
// to all requests together, including overlaps. Its mean over all samples is the fraction of deployment that
// the requests cover.
func (d *decision) addRequestedComponents() error {
	requests := d.budget.Make
	shares := space.Quantise(lists.Map(requests, func(r space.Request) float64 { return float64(r.Count) }))
	for i, r := range requests {
		d.round.Components = append(d.round.Components, space.Component{
			Domain: sample.Train,
			Number: i,
			Over:   space.OverTarget,
			Slice:  r.Slice,
			Share:  space.LevelMass(shares, i),
			Quota:  r.Count,
		})
	}

	// quota_by splits each component by level. Check that there are not too many parts, and that each can have a share
	// of at least one unit.
	if f := d.space.Factor(d.budget.QuotaBy); f >= 0 {
		levels := len(d.space.Factors[f].Levels)
		if len(requests)*levels > space.MaxRequests {
			return invalid.Errorf("quota_by", "%d requests by %d levels of %q; at most %d components are allowed",
				len(requests), levels, d.budget.QuotaBy, space.MaxRequests).
				WithRemedy("split by a factor with fewer levels, or list fewer requests")
		}

		for i := range d.round.Components {
			if d.round.Components[i].Share < uint64(levels) {
				return invalid.Errorf(invalid.Index("make", i)+".count",
					"too small a part of the campaign to be split by %q", d.budget.QuotaBy).
					WithRemedy("request it in a separate campaign")
			}
		}
	}

	if err := d.splitByQuotaFactor(); err != nil {
		return err
	}
	d.balanceQuotas()
	d.addEvaluationComponents()
	_, err := space.NewSampler(d.space, d.round)
	return err
}
