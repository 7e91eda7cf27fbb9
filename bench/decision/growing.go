package decision

import (
	"context"

	"hone/bench/measure"
	"hone/loop/decide"
)

// growing measures sample efficiency when rounds grow from a small first one, so that feedback arrives before many
// samples are generated. It compares hone with uniform; all other settings are as in the part samples.
type growing struct{}

func (growing) name() string { return "growing" }

func (growing) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	campaigns, err := o.campaigns(ctx, o.growingSettings())
	if err != nil {
		return nil, err
	}

	var out []measure.Measure
	for _, name := range o.worlds {
		w, err := newWorld(name, false)
		if err != nil {
			return nil, err
		}

		deploymentMass, err := w.space.Mass(w.unlearnable)
		if err != nil {
			return nil, err
		}

		var uniform, equalRounds []*campaignResult
		for _, c := range campaignsOf(campaigns, name, false, decide.StrategyUniform) {
			if c.FirstRoundSamples > 0 {
				uniform = append(uniform, c)
			} else {
				equalRounds = append(equalRounds, c)
			}
		}

		// Compare hone with uniform in growing rounds, then with uniform in equal rounds, and then in the null world.
		c := comparison{
			name:           "growing/" + name + "/hone",
			seeds:          o.seedList(),
			treatment:      campaignsOf(campaigns, name, false, decide.StrategyHone),
			uniform:        uniform,
			deploymentMass: deploymentMass,
			goals:          true,
		}
		out = append(out, c.measures()...)

		c.name = "growing/" + name + "/hone-against-even"
		c.uniform = equalRounds
		c.goals = false
		out = append(out, c.measures()...)

		nullHone := campaignsOf(campaigns, name, true, decide.StrategyHone)
		nullUniform := campaignsOf(campaigns, name, true, decide.StrategyUniform)
		out = append(out, nullWorldLoss("growing/"+name, o.seedList(), nullHone, nullUniform))
	}

	return out, nil
}

// growingSettings returns the campaigns of the part growing, including the second baseline: uniform with equal rounds.
func (o *options) growingSettings() []settings {
	var out []settings
	for _, seed := range o.seedList() {
		for _, world := range o.worlds {
			for _, null := range []bool{false, true} {
				for _, strategy := range []string{decide.StrategyHone, decide.StrategyUniform} {
					s := o.settings(world, strategy, seed, null)
					s.FirstRoundSamples = o.firstSamples
					out = append(out, s)
				}
			}
			out = append(out, o.settings(world, decide.StrategyUniform, seed, false))
		}
	}
	return out
}
