package campaigns

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// spending is a campaign's cost so far, in time and money.
type spending struct {
	campaign state.Campaign
	rounds   []state.Round
	// made holds generation times: those of training samples by the slice of their component, and all others under
	// the empty slice.
	made []loop.Made
	now  loop.Progress
	// generators counts the committed samples by the generator's version, most first.
	generators []api.MadeCount
}

// spending queries the view for the campaign's generation times, if it has committed samples.
func (c *routes) spending(ctx context.Context, name string) (*spending, error) {
	p, sequence := &spending{}, uint64(0)
	c.View(ctx, func(s *state.State) {
		p.campaign, _ = s.Campaign(name)
		p.rounds, sequence = s.Rounds(name), s.Sequence()
	})
	if p.campaign.Total.Committed == 0 {
		return p, nil
	}
	table, err := c.OwnQueries.Query(ctx, `SELECT if(split = 'train', round, 0), component, generator, sum(if(kind = 'samples', n, 0)), sum(if(kind = 'samples', 0, n)),
		sum(if(kind = 'samples', micros, 0)) FROM main._tallies WHERE campaign = `+api.SQLText(name)+` GROUP BY ALL HAVING sum(n) > 0`, sequence)
	if err != nil {
		return nil, fmt.Errorf("cost of campaign %s: %w", name, err)
	}
	sliced := map[[2]int64]loop.Slice{}
	for i := range p.rounds {
		round := &p.rounds[i].Decided.Round
		for j := range round.Components {
			if k := &round.Components[j]; k.Domain == loop.Train && len(k.Slice) > 0 {
				sliced[[2]int64{int64(round.Number), int64(k.Number)}] = k.Slice
			}
		}
	}
	var evidence loop.Evidence
	byGenerator := map[string]int64{}
	for _, row := range table.Rows {
		evidence.AddMade(loop.Made{Slice: sliced[[2]int64{integer(row[0]), integer(row[1])}], Accepted: integer(row[3]), Rejected: integer(row[4]), Millis: integer(row[5])})
		byGenerator[fmt.Sprint(row[2])] += integer(row[3])
	}
	for i := range evidence.Made {
		evidence.Made[i].Millis = (evidence.Made[i].Millis + 500) / 1000 // the tallies have microseconds
	}
	for _, generator := range slices.Sorted(maps.Keys(byGenerator)) {
		if n := byGenerator[generator]; n > 0 {
			p.generators = append(p.generators, api.MadeCount{MadeBy: api.MadeBy{Generator: generator}, Samples: n})
		}
	}
	slices.SortStableFunc(p.generators, func(a, b api.MadeCount) int { return cmp.Compare(b.Samples, a.Samples) })
	p.made, p.now = evidence.Made, leader.ProgressOf(&p.campaign, leader.Day(time.Now()))
	leader.Spend(&p.now, p.campaign.Campaign, p.made, p.campaign.Spent)
	return p, nil
}

// cost converts generator time to a cost at the campaign's price.
func (p *spending) cost(millis float64) api.Cost { return costOf(new(p.campaign.Price()), millis) }

// metered returns what a campaign's meters have recorded: generator time and, if it has a price, money, which includes
// priced usage.
func metered(c *loop.Campaign, spent state.Spent) api.Cost {
	out := costOf(&c.Price, float64(spent.Millis))
	if out.Money != nil {
		*out.Money = float64(spent.Micros) / 1e6
	}
	return out
}

// costOf converts generator time to a cost at a price.
func costOf(price *loop.Price, millis float64) api.Cost {
	out := api.Cost{GPUSeconds: millis / 1000}
	if price.Known() {
		out.Money, out.Currency = new(price.Of(millis)), price.Currency
	}
	return out
}

// ahead estimates the cost of more training samples, including their evaluation samples. It returns nil if there is
// no data.
func (p *spending) ahead(samples uint64) *api.Cost {
	if p.now.Samples == 0 || !(p.now.Millis > 0) {
		return nil
	}
	return new(p.cost(p.now.Millis / float64(p.now.Samples) * float64(samples)))
}

// buys estimates how many training samples an amount of money buys, including their evaluation samples.
func (p *spending) buys(money float64) (uint64, error) {
	switch {
	case !p.campaign.Campaign.Price.Known():
		return 0, &loop.Error{Field: "money", Problem: fmt.Sprintf("campaign %q has no price", p.campaign.Campaign.Name),
			Remedy: "forecast by samples instead; a new campaign can set price: {gpu_hour: 2.50}"}
	case p.now.Samples == 0 || !(p.now.Money > 0):
		return 0, loop.Conflict("money", "the cost per sample of campaign %q is unknown until it has generated some", p.campaign.Campaign.Name)
	}
	return uint64(min(max(1, money/p.now.Money*float64(p.now.Samples)), float64(loop.MaxQuota))), nil
}

// total returns the campaign's cost so far, or nil if it has generated nothing.
func (p *spending) total() *api.Spent {
	if !(p.now.Millis > 0) {
		return nil
	}
	asked := p.campaign.Campaign
	out := &api.Spent{Cost: p.cost(p.now.Millis), Samples: p.now.Samples, Evaluation: p.now.Evaluation, Most: asked.Money}
	if pays, ok := asked.Pays(&p.now); ok {
		left := asked.Samples - min(asked.Samples, p.now.Samples)
		out.Pays, out.Left, out.Binds = &pays, &left, "samples"
		if pays < left || asked.ByMoney {
			out.Binds = "money"
		}
	}
	return out
}

// own returns the generation time of one slice's samples, in total and per sample.
func (p *spending) own(slice loop.Slice) (millis, each float64) {
	for _, m := range p.made {
		if m.Slice.Equal(slice) {
			millis = loop.Spent([]loop.Made{m})
			return millis, millis / float64(max(1, m.Accepted))
		}
	}
	return 0, 0
}

// flat returns the slices that more samples do not help, with their cost: those that are damped or quarantined, and
// those that are forecast not to improve.
func (p *spending) flat(space *loop.Space, forecasts []api.SliceForecast, sliced []loop.Slice) []api.FlatSlice {
	var memory []loop.Remembered
	if n := len(p.rounds); n > 0 {
		memory = p.rounds[n-1].Decided.Round.Memory.Slices
	}
	out := []api.FlatSlice{}
	add := func(slice loop.Slice, why string) {
		f := api.FlatSlice{Name: space.Describe(slice), Slice: space.Names(slice), Why: why}
		if slices.ContainsFunc(out, func(o api.FlatSlice) bool { return o.Name == f.Name }) {
			return
		}
		for i := range p.rounds {
			round, quota := &p.rounds[i].Decided.Round, uint64(0)
			for j := range round.Components {
				if k := &round.Components[j]; k.Domain == loop.Train && k.Slice.Equal(slice) {
					quota += k.Quota
				}
			}
			f.Samples, f.Latest = f.Samples+quota, quota
			if quota > 0 && f.Since == 0 {
				f.Since = round.Number
			}
			if quota > f.Most {
				f.Most, f.MostRound = quota, round.Number
			}
		}
		millis, each := p.own(slice)
		f.Cost, f.Saved = p.cost(millis), p.cost(each*float64(f.Most-f.Latest))
		out = append(out, f)
	}
	for _, r := range damped(memory) {
		why := fmt.Sprintf("damped to %.0f%%", 100*r.Damping)
		if r.Quarantined {
			why = "in quarantine"
		}
		add(r.Slice, why)
	}
	for i, f := range forecasts {
		if len(sliced[i]) > 0 && (f.Outlook == loop.NoLongerPays || f.Outlook == loop.Unlearnable) {
			add(sliced[i], string(f.Outlook))
		}
	}
	return out
}

// usageOf lists a campaign's usage by name, with the cost of what has a price.
func usageOf(campaign *state.Campaign) (all []api.Usage) {
	for _, name := range slices.Sorted(maps.Keys(campaign.Usage)) {
		u, price := api.Usage{Name: name, Amount: campaign.Usage[name]}, &campaign.Campaign.Price
		if money, ok := price.OfAmount(name, u.Amount); ok {
			u.Money, u.Currency = &money, price.Currency
		}
		all = append(all, u)
	}
	return all
}
