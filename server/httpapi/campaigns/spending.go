package campaigns

import (
	"context"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	loopevidence "hone/loop/evidence"
	"hone/loop/sample"
	loopspace "hone/loop/space"
	"hone/server/httpapi/route"
)

// spending is a campaign's cost so far, in time and money.
type spending struct {
	campaign state.Campaign
	rounds   []state.Round
	// generationTimes has the times of training samples by the slice of their component, and all others under the empty
	// slice.
	generationTimes []loopevidence.Made
	// progress has the committed training samples (Samples), and the time and money spent (Millis, Money). Those include
	// evaluation samples and wasted work, so Millis/Samples is the whole cost of a training sample.
	progress loop.Progress
	// generators counts the committed samples by the generator's version, most first.
	generators []api.MadeCount
}

// tally is a row of the query tallies.
type tally struct {
	componentKey
	Generator          string
	Accepted, Rejected int64
	Micros             int64 // the generation time, in microseconds
}

// readSpending queries the view for the campaign's generation times, if it has committed samples.
func (c *routes) readSpending(ctx context.Context, name string) (*spending, error) {
	spent := &spending{}
	var sequence uint64
	c.View(ctx, func(s *state.State) {
		spent.campaign, _ = s.Campaign(name)
		spent.rounds = s.RoundsIn(name, spent.campaign.SpaceVersion)
		sequence = s.Sequence()
	})
	if spent.campaign.Total.Committed == 0 {
		return spent, nil
	}

	rows, err := route.Select[tally](ctx, c.TrustedQueries, queries.Text("tallies", name), sequence)
	if err != nil {
		return nil, fmt.Errorf("cost of campaign %s: %w", name, err)
	}

	// The rows count by component. Only a training component with a slice is attributed to that slice.
	sliceByComponent := map[componentKey]loop.Slice{}
	for i := range spent.rounds {
		round := &spent.rounds[i].Decided.Round
		for _, component := range round.Components {
			if component.Domain == sample.Train && len(component.Slice) > 0 {
				sliceByComponent[componentKey{round.Number, component.Number}] = component.Slice
			}
		}
	}

	// Sum the rows by slice and by generator. The evidence only serves to merge the rows of a slice.
	var evidence loop.Evidence
	byGenerator := map[string]int64{}
	for _, row := range rows {
		evidence.AddMade(loopevidence.Made{
			Slice:    sliceByComponent[row.componentKey],
			Accepted: row.Accepted,
			Rejected: row.Rejected,
			Millis:   row.Micros, // converted below, so that only the sums are rounded
		})
		byGenerator[row.Generator] += row.Accepted
	}
	for i := range evidence.Made {
		evidence.Made[i].Millis = (evidence.Made[i].Millis + 500) / 1000 // the tallies have microseconds
	}

	for _, generator := range lists.SortedKeys(byGenerator) {
		if n := byGenerator[generator]; n > 0 {
			spent.generators = append(spent.generators, api.MadeCount{
				MadeBy:  api.MadeBy{Generator: generator},
				Samples: n,
			})
		}
	}
	lists.SortByDescending(spent.generators, func(c api.MadeCount) int64 { return c.Samples })

	spent.generationTimes = evidence.Made
	spent.progress = leader.ProgressOf(&spent.campaign, leader.Day(time.Now()))
	leader.SetSpending(&spent.progress, spent.campaign.Campaign, spent.generationTimes, spent.campaign.Spent)
	return spent, nil
}

// cost converts generator time to a cost at the campaign's price.
func (p *spending) cost(millis float64) api.Cost { return costOf(new(p.campaign.Price()), millis) }

// metered returns the cost that workers have reported for a campaign: generator time and, if it has a price, money,
// which includes priced usage.
func metered(c *loop.Campaign, spent state.Spent) api.Cost {
	out := costOf(&c.Price, float64(spent.Millis))
	if out.Money != nil {
		*out.Money = float64(spent.Micros) / 1e6 // here Micros is money, in millionths
	}
	return out
}

// costOf converts generator time to a cost at a price.
func costOf(price *loop.Price, millis float64) api.Cost {
	out := api.Cost{GPUSeconds: millis / 1000}
	if price.Known() {
		out.Money = new(price.Of(millis))
		out.Currency = price.Currency
	}
	return out
}

// estimateCost estimates the cost of more training samples, including their evaluation samples. It returns nil if there
// is no data.
func (p *spending) estimateCost(samples uint64) *api.Cost {
	if p.progress.Samples == 0 || !(p.progress.Millis > 0) { // unlike <= 0, this also holds for NaN
		return nil
	}
	return new(p.cost(p.progress.Millis / float64(p.progress.Samples) * float64(samples)))
}

// samplesFor estimates how many training samples an amount of money buys, including their evaluation samples.
func (p *spending) samplesFor(money float64) (uint64, error) {
	switch {
	case !p.campaign.Campaign.Price.Known():
		return 0, invalid.Errorf("money", "campaign %q has no price", p.campaign.Campaign.Name).
			WithRemedy("forecast by samples instead; a new campaign can set price: {gpu_hour: 2.50}")
	case p.progress.Samples == 0 || !(p.progress.Money > 0):
		return 0, loop.Conflict("money", "the cost per sample of campaign %q is unknown until it has generated some",
			p.campaign.Campaign.Name)
	}

	samples := money / p.progress.Money * float64(p.progress.Samples)
	return uint64(min(max(1, samples), float64(sample.MaxQuota))), nil
}

// total returns the campaign's cost so far, or nil if it has generated nothing.
func (p *spending) total() *api.Spent {
	if !(p.progress.Millis > 0) {
		return nil
	}

	definition := p.campaign.Campaign
	out := &api.Spent{
		Cost:       p.cost(p.progress.Millis),
		Samples:    p.progress.Samples,
		Evaluation: p.progress.Evaluation,
		Most:       definition.Money,
	}

	// With a spending limit, report how many more samples the money buys, and which limit ends the campaign first.
	if affordable, ok := definition.Pays(&p.progress); ok {
		left := definition.Samples - min(definition.Samples, p.progress.Samples)
		out.Pays = &affordable
		out.Left = &left
		out.Binds = "samples"
		if affordable < left || definition.ByMoney {
			out.Binds = "money"
		}
	}
	return out
}

// sliceTime returns the generation time of one slice's samples, in total and per sample.
func (p *spending) sliceTime(slice loop.Slice) (millis, perSample float64) {
	for _, m := range p.generationTimes {
		if m.Slice.Equal(slice) {
			millis = decide.Spent([]loopevidence.Made{m})
			return millis, millis / float64(max(1, m.Accepted))
		}
	}
	return 0, 0
}

// flatSlices returns the slices that more samples do not help, with their cost: those that are damped or quarantined,
// and those that are forecast not to improve. forecastedSlices has the slice of each forecast. Damping reduces a
// slice's boost, and quarantine suspends it. The latest round's memory records both.
func (p *spending) flatSlices(
	space *loop.Space, forecasts []api.SliceForecast, forecastedSlices []loop.Slice,
) []api.FlatSlice {
	var memory []loopspace.Remembered
	if n := len(p.rounds); n > 0 {
		memory = p.rounds[n-1].Decided.Round.Memory.Slices
	}

	out := []api.FlatSlice{}

	// add lists a slice once.
	add := func(slice loop.Slice, why string) {
		flat := api.FlatSlice{Name: space.Describe(slice), Slice: space.Names(slice), Why: why}
		if slices.ContainsFunc(out, func(o api.FlatSlice) bool { return o.Name == flat.Name }) {
			return
		}

		p.addQuotaHistory(&flat, slice)

		// The saving per round is the cost of the samples by which the quota has shrunk from its largest.
		millis, perSample := p.sliceTime(slice)
		flat.Cost = p.cost(millis)
		flat.Saved = p.cost(perSample * float64(flat.Most-flat.Latest))
		out = append(out, flat)
	}

	for _, r := range damped(memory) {
		why := fmt.Sprintf("damped to %.0f%%", 100*r.Damping)
		if r.Quarantined {
			why = "in quarantine"
		}
		add(r.Slice, why)
	}

	for i, forecast := range forecasts {
		noGain := forecast.Outlook == loop.NoLongerPays || forecast.Outlook == loop.Unlearnable
		if noGain && len(forecastedSlices[i]) > 0 {
			add(forecastedSlices[i], string(forecast.Outlook))
		}
	}
	return out
}

// addQuotaHistory fills in a slice's total, latest and largest quota, and the first round in which it had one.
func (p *spending) addQuotaHistory(flat *api.FlatSlice, slice loop.Slice) {
	for i := range p.rounds {
		round := &p.rounds[i].Decided.Round
		var quota uint64
		for _, component := range round.Components {
			if component.Domain == sample.Train && component.Slice.Equal(slice) {
				quota += component.Quota
			}
		}

		flat.Samples += quota
		flat.Latest = quota
		if quota > 0 && flat.Since == 0 {
			flat.Since = round.Number
		}
		if quota > flat.Most {
			flat.Most = quota
			flat.MostRound = round.Number
		}
	}
}

// usageOf lists a campaign's usage by name, with the cost of what has a price.
func usageOf(campaign *state.Campaign) (all []api.Usage) {
	for _, name := range lists.SortedKeys(campaign.Usage) {
		u := api.Usage{Name: name, Amount: campaign.Usage[name]}
		price := &campaign.Campaign.Price
		if money, ok := price.OfAmount(name, u.Amount); ok {
			u.Money = &money
			u.Currency = price.Currency
		}
		all = append(all, u)
	}
	return all
}
