package decision

import (
	"context"
	"fmt"

	"hone/bench/measure"
	"hone/examples/shapes"
	"hone/loop/decide"
)

// unseen measures campaigns that generate no evaluation samples, as the demo's: the learner tests each training sample
// before it trains on it. Every generated sample is therefore counted. On the first half of the seeds it also measures
// other exponents (temper) of the importance weights, and the null worlds.
type unseen struct{}

func (unseen) name() string { return "unseen" }

func (unseen) run(ctx context.Context, o *options) (out []measure.Measure, err error) {
	seeds := o.seedList()
	halfSeeds := seeds[:max(min(2, len(seeds)), len(seeds)/2)]

	// run keeps its first error in err, and does nothing after that.
	run := func(world, strategy string, seeds []uint64, null bool, temper float64) []*campaignResult {
		var wanted []settings
		for _, seed := range seeds {
			s := o.settings(world, strategy, seed, null)
			s.Evaluation = 0
			s.WeightExponent = temper
			wanted = append(wanted, s)
		}

		var campaigns []*campaignResult
		if err == nil {
			campaigns, err = o.campaigns(ctx, wanted)
		}
		return campaigns
	}

	for _, name := range o.worlds {
		uniform := run(name, decide.StrategyUniform, seeds, false, shapes.Temper)
		compared := []comparison{{
			name:      "unseen/" + name + "/hone",
			seeds:     seeds,
			treatment: run(name, decide.StrategyHone, seeds, false, shapes.Temper),
		}}

		for _, temper := range []float64{0, 1} {
			compared = append(compared, comparison{
				name:      fmt.Sprintf("unseen/%s/hone, weights^%g", name, temper),
				seeds:     halfSeeds,
				treatment: run(name, decide.StrategyHone, halfSeeds, false, temper),
			})
		}

		nullHone := run(name, decide.StrategyHone, halfSeeds, true, shapes.Temper)
		nullUniform := run(name, decide.StrategyUniform, halfSeeds, true, shapes.Temper)
		if err != nil {
			return nil, err
		}

		for _, c := range compared {
			c.uniform = uniform[:len(c.treatment)]
			toTarget := c.trainingSamplesToTarget()
			if c.treatment[0].WeightExponent == shapes.Temper {
				honeReachedTarget := toTarget.Bound != measure.AtLeast && toTarget.Bound != measure.Unbounded
				toTarget = toTarget.WithGoal(*toTarget.Ratio <= .25 && honeReachedTarget, "ratio <= 1/4")
			}
			for _, m := range []measure.Measure{c.worstSliceMeasure(), c.accuracyLostMeasure(), toTarget} {
				m.Seeds = c.seeds
				out = append(out, m)
			}
		}

		null := nullWorldLoss("unseen/"+name, halfSeeds, nullHone, nullUniform)
		null.Goal = ""
		null.Met = nil
		out = append(out, null)
	}

	return out, nil
}
