package decision

import (
	"context"
	"fmt"

	"hone/bench/measure"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// stability measures how much a strategy's mixture changes between rounds: oscillation makes a fleet warm up and cool
// down needlessly. It reuses the campaigns of the part samples.
type stability struct{}

func (stability) name() string { return "stability" }

const (
	// maxNoiseVariation is the limit on the total variation between consecutive mixtures when failures do not depend on
	// the scenario.
	maxNoiseVariation = .02
	noiseRounds       = 6
)

func (stability) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	// A world is a simulated task. The first compared strategy is uniform, whose mixture never changes, so it is
	// skipped. Only hone also runs in each world's null variant, which the last argument of settings selects.
	var wanted []settings
	for _, seed := range o.seedList() {
		for _, world := range o.worlds {
			for _, strategy := range o.comparedStrategies()[1:] {
				wanted = append(wanted, o.settings(world, strategy, seed, false))
				if strategy == decide.StrategyHone {
					wanted = append(wanted, o.settings(world, strategy, seed, true))
				}
			}
		}
	}

	campaigns, err := o.campaigns(ctx, wanted)
	if err != nil {
		return nil, err
	}
	out, err := o.noise(ctx)
	if err != nil {
		return nil, err
	}

	for _, world := range o.worlds {
		for _, strategy := range o.comparedStrategies()[1:] {
			for _, null := range []bool{false, true} {
				found := campaignsOf(campaigns, world, null, strategy)
				if len(found) == 0 {
					continue
				}

				name := fmt.Sprintf("stability/%s/%s", world, strategy)
				if null {
					name = fmt.Sprintf("stability/%s-null/%s", world, strategy)
				}

				m, lower, upper := measure.Interval(mapCampaigns(found, (*campaignResult).meanMove))
				move := measure.Measure{
					Name:  name + "/move",
					Value: m,
					Unit:  "total variation",
					Seeds: o.seedList(),
					Note:  "mean distance between the mixtures of consecutive rounds",
				}.Within(lower, upper)

				m, lower, upper = measure.Interval(mapCampaigns(found, (*campaignResult).oscillation))
				out = append(out, move, measure.Measure{
					Name:  name + "/oscillation",
					Value: m,
					Unit:  "index",
					Seeds: o.seedList(),
					Note:  "0 for a steady trend, .29 for a random walk, 1 for two alternating mixtures",
				}.
					Within(lower, upper))
			}
		}
	}

	return out, nil
}

// noise measures how much mixtures change in response to pure noise.
func (o *options) noise(ctx context.Context) ([]measure.Measure, error) {
	var out []measure.Measure
	for _, name := range o.worlds {
		w, err := newWorld(name, false)
		if err != nil {
			return nil, err
		}

		for _, strategy := range o.comparedStrategies()[1:] {
			var moves []float64
			for _, seed := range o.seedList() {
				if err := ctx.Err(); err != nil {
					return nil, err
				}

				// In a flat chain all scenarios fail equally often, so any change of the mixture follows noise.
				rounds, err := chain{world: w, strategy: strategy, seed: seed, flat: true}.rounds(noiseRounds)
				if err != nil {
					return nil, err
				}

				move := 0.0
				for i := range rounds[1:] {
					tv, err := w.variation(rounds[i+1], rounds[i])
					if err != nil {
						return nil, err
					}
					move += tv / float64(len(rounds)-1)
				}
				moves = append(moves, move)
			}

			m, lower, upper := measure.Interval(moves)
			noise := measure.Measure{
				Name:  fmt.Sprintf("stability/%s/%s/noise", name, strategy),
				Value: m,
				Unit:  "total variation",
				Seeds: o.seedList(),
				Note:  "mean distance between consecutive mixtures when failures do not depend on the scenario",
			}.Within(lower, upper)
			if strategy == decide.StrategyHone {
				noise = noise.WithGoal(m <= maxNoiseVariation, "<= %v", maxNoiseVariation)
			}

			out = append(out, noise)
			fmt.Fprintf(o.log, "stability: noise, world %s, strategy %s: %.3f\n", name, strategy, m)
		}
	}

	return out, nil
}

// variation is the total variation (TV) between the training mixtures of two rounds: the share of probability that
// moves, from 0 to 1. It is estimated from the first round's scenarios.
func (w *world) variation(a, b *loop.Round) (float64, error) {
	p, err := space.NewSampler(w.space, a)
	if err != nil {
		return 0, err
	}

	q, err := space.NewSampler(w.space, b)
	if err != nil {
		return 0, err
	}

	var drawn [][]loop.Code
	for i := range a.Components {
		if a.Components[i].Domain != sample.Train {
			continue
		}
		for index := range a.Components[i].Quota {
			x, err := p.Scenario(sample.Train, a.Components[i].Number, index)
			if err != nil {
				return 0, err
			}
			drawn = append(drawn, x.Codes)
		}
	}
	return totalVariation(drawn, p, q), nil
}

// meanMove is the mean total variation between consecutive mixtures.
func (c *campaignResult) meanMove() float64 {
	if len(c.Points) < 2 {
		return 0
	}
	sum := 0.0
	for i := range c.Points[1:] {
		sum += c.Points[i+1].DistanceToPrevious
	}
	return sum / float64(len(c.Points)-1)
}

// oscillation compares the distance over two rounds with the path length: 1 - Σ TV(q_t, q_t+2) / Σ (TV(q_t, q_t+1) +
// TV(q_t+1, q_t+2)). By the triangle inequality it lies in [0, 1], up to estimation error. It is 0 for a constant
// mixture.
func (c *campaignResult) oscillation() float64 {
	pathLength := 0.0
	directDistance := 0.0
	for i := 2; i < len(c.Points); i++ {
		pathLength += c.Points[i-1].DistanceToPrevious + c.Points[i].DistanceToPrevious
		directDistance += c.Points[i].DistanceToSecondPrevious
	}
	if pathLength == 0 {
		return 0
	}
	return 1 - directDistance/pathLength
}
