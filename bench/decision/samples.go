package decision

import (
	"context"
	"fmt"
	"math"
	"slices"

	"hone/bench/measure"
	"hone/loop/decide"
)

// samples compares the sample efficiency of strategies on the same seeds, test sets and numbers of evaluation rows. The
// measures whose names end in -charged also count evaluation rows, for the strategies that use them.
//
// A world is a synthetic learning task with planted slices, on which the model fails: some it learns from extra
// samples, and one is unlearnable. The null variant of a world has no planted slices, so steering can only lose there.
type samples struct{}

// The values of the parameter null, which is true for a null world.
const withPlantedSlices, withoutPlantedSlices = false, true

func (samples) name() string { return "samples" }

func (samples) run(ctx context.Context, o *options) ([]measure.Measure, error) {
	campaigns, err := o.campaigns(ctx, o.samplesSettings())
	if err != nil {
		return nil, err
	}

	var out []measure.Measure
	for _, name := range o.worlds {
		w, err := newWorld(name, withPlantedSlices)
		if err != nil {
			return nil, err
		}

		deploymentMass, err := w.space.Mass(w.unlearnable)
		if err != nil {
			return nil, err
		}

		uniform := campaignsOf(campaigns, name, withPlantedSlices, decide.StrategyUniform)
		for _, strategy := range o.comparedStrategies() {
			c := comparison{
				name:           "samples/" + name + "/" + strategy,
				seeds:          o.seedList(),
				treatment:      campaignsOf(campaigns, name, withPlantedSlices, strategy),
				uniform:        uniform,
				deploymentMass: deploymentMass,
				goals:          strategy == decide.StrategyHone,
			}
			out = append(out, c.measures()...)
		}

		if hone := campaignsOf(campaigns, name, withoutPlantedSlices, decide.StrategyHone); len(hone) > 0 {
			out = append(out, nullWorldLoss("samples/"+name, o.seedList(),
				hone, campaignsOf(campaigns, name, withoutPlantedSlices, decide.StrategyUniform)))
		}
	}

	return out, nil
}

// comparedStrategies returns the requested strategies, with uniform and hone first.
func (o *options) comparedStrategies() []string {
	out := []string{decide.StrategyUniform}
	for _, s := range append([]string{decide.StrategyHone}, decide.Strategies()...) {
		if slices.Contains(o.strategies, s) && !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	return out
}

// samplesSettings returns the campaigns of the part samples, ordered by seed so that an interrupted run leaves complete
// seeds.
func (o *options) samplesSettings() []settings {
	var out []settings
	for _, seed := range o.seedList() {
		for _, world := range o.worlds {
			for _, strategy := range o.comparedStrategies() {
				out = append(out, o.settings(world, strategy, seed, withPlantedSlices))
			}
			if slices.Contains(o.strategies, decide.StrategyHone) {
				out = append(out, o.settings(world, decide.StrategyHone, seed, withoutPlantedSlices),
					o.settings(world, decide.StrategyUniform, seed, withoutPlantedSlices))
			}
		}
	}
	return out
}

// weightExponent is the exponent of the importance weights in campaigns that generate separate evaluation samples.
const weightExponent = .5

func (o *options) settings(world, strategy string, seed uint64, null bool) settings {
	s := settings{
		World:          world,
		Null:           null,
		Strategy:       strategy,
		Seed:           seed,
		Rounds:         o.rounds,
		MaxRounds:      o.rounds,
		Samples:        o.samples,
		Evaluation:     o.evaluation,
		Steps:          o.steps,
		WeightExponent: weightExponent,
	}
	if strategy == decide.StrategyUniform && !null {
		s.MaxRounds = o.maxRounds // uniform goes on until its worst slice reaches targetAccuracy, or for this many rounds
	}
	return s
}

func campaignsOf(campaigns []*campaignResult, world string, null bool, strategy string) []*campaignResult {
	var out []*campaignResult
	for _, c := range campaigns {
		if c.World == world && c.Null == null && c.Strategy == strategy {
			out = append(out, c)
		}
	}
	return out
}

// comparison pairs one strategy's campaigns with uniform's, by seed.
type comparison struct {
	name               string
	seeds              []uint64
	treatment, uniform []*campaignResult
	deploymentMass     float64 // the unlearnable slice's mass in deployment
	goals              bool    // whether the measures get regression thresholds
}

func (c *comparison) measures() []measure.Measure {
	out := []measure.Measure{
		c.worstSliceMeasure(),
		c.accuracyLostMeasure(),
		c.unlearnableShareMeasure(),
		c.trainingSamplesToTarget(),
		c.allSamplesToTarget(),
	}
	for i := range out {
		out[i].Seeds = c.seeds
	}
	return out
}

func mapCampaigns(campaigns []*campaignResult, f func(*campaignResult) float64) []float64 {
	out := make([]float64, len(campaigns))
	for i, c := range campaigns {
		out[i] = f(c)
	}
	return out
}

func mean(values []float64) float64 {
	m, _, _ := measure.Interval(values)
	return m
}

// worstSliceMeasure is the accuracy of the worst slice after the campaign's rounds.
func (c *comparison) worstSliceMeasure() measure.Measure {
	worst := func(r *campaignResult) float64 { return r.afterPlannedRounds().worst() }
	treatment := mapCampaigns(c.treatment, worst)
	uniform := mapCampaigns(c.uniform, worst)
	ratios := make([]float64, len(treatment))
	for i := range ratios {
		ratios[i] = treatment[i] / max(uniform[i], 1e-3) // finite even if uniform's accuracy is 0
	}

	ratio, lower, upper := measure.Interval(ratios)
	m := measure.Measure{Name: c.name + "/worst", Value: mean(treatment), Unit: "accuracy"}.Against(mean(uniform)).
		Within(lower, upper)
	m.Ratio = &ratio
	if c.goals {
		m = m.WithGoal(ratio >= 3 && m.Value >= .6, "ratio >= 3, value >= 0.6")
	}
	return m
}

// accuracyLost returns uniform's advantage in deployment accuracy, in points per seed.
func accuracyLost(treatment, uniform []*campaignResult) []float64 {
	out := make([]float64, len(treatment))
	for i := range out {
		out[i] = 100 * (uniform[i].afterPlannedRounds().Mean - treatment[i].afterPlannedRounds().Mean)
	}
	return out
}

// nullWorldLoss measures the accuracy that hone loses in a world without planted slices.
func nullWorldLoss(name string, seeds []uint64, hone, uniform []*campaignResult) measure.Measure {
	m, lower, upper := measure.Interval(accuracyLost(hone, uniform))
	return measure.Measure{
		Name:  name + "-null/hone/mean-lost",
		Value: m,
		Unit:  "points",
		Seeds: seeds,
		Note:  "deployment accuracy lost against uniform in a world without planted slices",
	}.
		Within(lower, upper).WithGoal(m <= .5, "<= 0.5")
}

func (c *comparison) accuracyLostMeasure() measure.Measure {
	value, lower, upper := measure.Interval(accuracyLost(c.treatment, c.uniform))
	m := measure.Measure{
		Name:  c.name + "/mean-lost",
		Value: value,
		Unit:  "points",
		Note: fmt.Sprintf("deployment accuracy lost against uniform, which reaches %.4f",
			mean(mapCampaigns(c.uniform, func(r *campaignResult) float64 { return r.afterPlannedRounds().Mean }))),
	}.
		Within(lower, upper)
	if c.goals {
		m = m.WithGoal(value <= 1, "<= 1")
	}
	return m
}

// unlearnableShareMeasure measures the share of training samples spent on the unlearnable slice.
func (c *comparison) unlearnableShareMeasure() measure.Measure {
	shares := mapCampaigns(c.treatment, func(r *campaignResult) float64 { return r.UnlearnableShare })
	ratios := mapCampaigns(c.treatment, func(r *campaignResult) float64 { return r.UnlearnableShare / c.deploymentMass })
	ratio, lower, upper := measure.Interval(ratios)
	m := measure.Measure{
		Name:  c.name + "/noise",
		Value: mean(shares),
		Unit:  "share",
		Note:  fmt.Sprintf("maximum over seeds %.3f", slices.Max(shares)),
	}.
		Against(c.deploymentMass).Within(lower, upper)
	if c.goals {
		m = m.WithGoal(ratio <= 2, "ratio <= 2")
	}
	return m
}

func (c *comparison) trainingSamplesToTarget() measure.Measure {
	return c.samplesToTarget("to-mark", 1.0/12, func(_ *campaignResult, p *point) float64 { return float64(p.Samples) })
}

// allSamplesToTarget also counts the evaluation rows, if the strategy needs them.
func (c *comparison) allSamplesToTarget() measure.Measure {
	return c.samplesToTarget("to-mark-charged", 1.0/5, func(r *campaignResult, p *point) float64 {
		if !decide.UsesEvidence(r.Strategy) {
			return float64(p.Samples)
		}
		return float64(p.Samples + p.Rows)
	})
}

// samplesToTarget measures the cost until the worst slice reaches targetAccuracy ("the mark" in the output). goal is
// the highest ratio to uniform's training samples that passes the regression check.
func (c *comparison) samplesToTarget(
	name string, goal float64, cost func(*campaignResult, *point) float64,
) measure.Measure {
	censored := 0
	uniformCensored := 0
	var treatment, uniform, logRatios []float64
	for i := range c.treatment {
		treatmentPoint, ok := c.treatment[i].firstAtTarget()
		if !ok {
			censored++
		}

		uniformPoint, ok := c.uniform[i].firstAtTarget()
		if !ok {
			uniformCensored++
		}

		spent := cost(c.treatment[i], treatmentPoint)
		treatment = append(treatment, spent)
		uniform = append(uniform, float64(uniformPoint.Samples))
		logRatios = append(logRatios, math.Log(spent/float64(uniformPoint.Samples)))
	}

	// The ratio is the geometric mean of the seeds' ratios.
	meanLogRatio, lower, upper := measure.Interval(logRatios)
	ratio := math.Exp(meanLogRatio)
	m := measure.Measure{Name: c.name + "/" + name, Value: mean(treatment), Unit: "samples"}.Against(mean(uniform)).
		Within(math.Exp(lower), math.Exp(upper))
	m.Ratio = &ratio
	if c.treatment[0].Strategy == decide.StrategyUniform { // both sides are the same campaigns, so report them once
		uniformCensored = 0
	}

	noteCensoring(&m, len(treatment), censored, uniformCensored)
	if c.goals {
		m = m.WithGoal(ratio <= goal && censored == 0, "ratio <= 1/%.0f", 1/goal)
	}
	return m
}

// noteCensoring sets a ratio's bound and note. A campaign that never reaches the target is censored: it is counted at
// its end. That overstates the ratio if the campaign is uniform's, and understates it otherwise.
func noteCensoring(m *measure.Measure, runs, censored, uniformCensored int) {
	switch {
	case censored > 0 && uniformCensored > 0:
		m.Bound = measure.Unbounded
	case censored > 0:
		m.Bound = measure.AtLeast
	case uniformCensored > 0:
		m.Bound = measure.AtMost
	}

	if censored > 0 {
		m.Note = fmt.Sprintf("%d of %d runs never reached %.2f and are counted at their last round",
			censored, runs, targetAccuracy)
	}

	if uniformCensored > 0 {
		if m.Note != "" {
			m.Note += "; "
		}
		m.Note += fmt.Sprintf("%d uniform runs never reached the mark and are counted at their last round",
			uniformCensored)
	}
}
