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
// the requests cover. If any request has an exact value, there are no weights.
func (d *decision) addRequestedComponents() error {
	requests := d.budget.Make
	shares := space.Quantise(lists.Map(requests, func(r space.Request) float64 { return float64(r.Count) }))
	for i, r := range requests {
		d.round.Components = append(d.round.Components, space.Component{
			Domain: sample.Train,
			Number: i,
			Over:   space.OverTarget,
			Slice:  r.Slice,
			Values: r.Values,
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
	d.mergeSingleSamples()
	d.addEvaluationComponents()
	_, err := space.NewSampler(d.space, d.round)
	return err
}

// separateRequests is the number of requests at the start of a list that always have a component of their own.
const separateRequests = 100

// mergeSingleSamples joins consecutive requests for one sample each into one component, in a long list with exact
// values. A unit of work belongs to one component, so thousands of them would be leased and committed one by one.
func (d *decision) mergeSingleSamples() {
	if d.budget.QuotaBy != "" || !space.HasChosenScenarios(d.round) {
		return
	}

	var merged []space.Component
	for position, c := range d.round.Components {
		c.Number = len(merged)
		if position < separateRequests || c.Quota > 1 {
			merged = append(merged, c)
			continue
		}

		if merged[len(merged)-1].Submitted == nil {
			merged = append(merged, space.Component{Domain: c.Domain, Number: c.Number, Over: c.Over})
		}
		last := &merged[len(merged)-1]
		last.Share += c.Share
		last.Quota++
		last.Submitted = append(last.Submitted, space.SubmittedScenario{Position: position, Slice: c.Slice, Values: c.Values})
	}
	d.round.Components = merged
}
