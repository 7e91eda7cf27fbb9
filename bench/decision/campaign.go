package decision

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/examples/shapes"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/loop/space"
)

// arm is one side of a comparison of strategies: it runs a campaign and its training job in process. Decisions,
// scenarios, seeds and importance weights come from production code.
type arm struct {
	settings
	world   *world
	testSet *shapes.Exam
	log     io.Writer // nil disables logging

	policy  decide.Policy
	learner *shapes.Learner
	// recent is the outcomes of the newest model versions, newest first.
	recent [][]judgedSample
	// samplers belong to the last three rounds at most, newest first.
	samplers []*space.Sampler
}

// settings identify a campaign: equal settings give equal results.
type settings struct {
	// World names the synthetic learning task. With Null, no failure slices are planted in it.
	World    string `json:"world"`
	Null     bool   `json:"null,omitempty"`
	Strategy string `json:"strategy"`
	Seed     uint64 `json:"seed"`
	// Rounds is the number of rounds that always run. The campaign continues for up to MaxRounds, until the worst
	// slice reaches targetAccuracy.
	Rounds    int    `json:"rounds"`
	MaxRounds int    `json:"long"`
	Samples   uint64 `json:"samples"`
	// FirstRoundSamples is set if rounds grow. Samples is then the mean size of the first Rounds rounds,
	// and the size of each later one.
	FirstRoundSamples uint64 `json:"first,omitempty"`
	// Evaluation is the number of evaluation samples per round.
	Evaluation uint64 `json:"evaluation"`
	// Steps is the number of training steps per round.
	Steps int `json:"steps"`
	// WeightExponent is what the learner applies to importance weights.
	WeightExponent float64 `json:"temper"`
}

// testsBeforeTraining reports whether the evidence comes from testing each training sample before the learner trains
// on it, rather than from evaluation samples.
func (s settings) testsBeforeTraining() bool { return s.Evaluation == 0 }

// campaignResult is the result of running an arm.
type campaignResult struct {
	settings
	Points []point `json:"points"`
	// UnlearnableShare is the share of the first Rounds rounds' training samples in the unlearnable slice.
	UnlearnableShare float64 `json:"noise"`
	// Seconds is the wall time; it is not part of the result.
	Seconds float64 `json:"seconds"`
}

// point is the state after a round.
type point struct {
	// Samples and Rows are the cumulative numbers of training samples and evaluation rows.
	Samples int `json:"samples"`
	Rows    int `json:"rows"`
	// Mean is the accuracy in deployment, and Slices the accuracy of each learnable slice.
	Mean   float64   `json:"mean"`
	Slices []float64 `json:"slices"`
	// The total variation distances (0 to 1) between this mixture and earlier ones.
	DistanceToPrevious       float64 `json:"move"`
	DistanceToSecondPrevious float64 `json:"turn"`
}

func (p *point) worst() float64 { return slices.Min(p.Slices) }

// targetAccuracy is the worst-slice accuracy at which sample efficiency is measured.
const targetAccuracy = .35

// afterPlannedRounds returns the state after Rounds rounds.
func (c *campaignResult) afterPlannedRounds() *point {
	return &c.Points[min(c.Rounds, len(c.Points))-1]
}

// firstAtTarget returns the first state in which the worst slice reaches targetAccuracy, or else the final state and
// false.
func (c *campaignResult) firstAtTarget() (*point, bool) {
	for i := range c.Points {
		if c.Points[i].worst() >= targetAccuracy {
			return &c.Points[i], true
		}
	}
	return &c.Points[len(c.Points)-1], false
}

// run repeats the loop: decide a round, generate its samples, train on them, and evaluate the new model.
func (a *arm) run(ctx context.Context) (*campaignResult, error) {
	a.policy = a.newPolicy()
	a.learner = shapes.NewLearner(shapes.LearnerOptions{Seed: a.Seed, Steps: a.Steps, Temper: a.WeightExponent})
	result := &campaignResult{settings: a.settings}

	planner := leader.NewPlanner(a.campaign(), a.world.space, time.Now())
	var previous *loop.Round
	evaluationRows := 0
	unlearnableSamples := 0
	for number := 1; number <= a.Rounds || number <= a.MaxRounds; number++ {
		budget := planner.Next()

		// Extra rounds run only until the worst slice reaches the target.
		if number > a.Rounds {
			if _, ok := result.firstAtTarget(); ok {
				break
			}
			budget.Train = a.Samples
		}

		round, err := decide.Decide(a.world.space, &a.policy, previous, a.world.evidenceOf(a.recent), budget, a.Seed)
		if err != nil {
			return nil, fmt.Errorf("round %d: %w", number, err)
		}

		previous = &round
		planner = planner.After(&round, budget)
		a.logRound(&round)

		var drawn [][]loop.Code
		var samples []shapes.Sample
		err = a.world.generate(&round, sample.Train, func(s generatedSample) {
			samples = append(samples, shapes.Sample{Picture: s.picture, Class: s.class, Weight: s.weight})
			drawn = append(drawn, s.codes)
			if a.world.unlearnable.Matches(s.codes) {
				unlearnableSamples++
			}
		})
		if err != nil {
			return nil, err
		}

		tested, err := a.train(ctx, samples)
		if err != nil {
			return nil, err
		}
		if number == a.Rounds {
			result.UnlearnableShare = float64(unlearnableSamples) / float64(a.learner.Len())
		}

		p := point{Samples: a.learner.Len()}
		p.DistanceToPrevious, p.DistanceToSecondPrevious, err = a.mixtureDistances(&round, drawn)
		if err != nil {
			return nil, err
		}

		// The next decision sees the outcomes on the evaluation samples, and on the training samples if those were
		// tested.
		outcomes, err := a.evaluate(&round)
		if err != nil {
			return nil, err
		}
		evaluationRows += len(outcomes)
		for _, t := range tested {
			outcomes = append(outcomes, judgedSample{drawn[t.At], space.SourceMixture, samples[t.At].Weight, t.Judgement})
		}
		a.recent = lists.Head(slices.Insert(a.recent, 0, outcomes), a.policy.Window)

		// The test set only measures progress. No decision sees it.
		_, score := a.testSet.Take(a.learner)
		p.Rows = evaluationRows
		p.Mean = score.Mean
		p.Slices = score.Slices
		result.Points = append(result.Points, p)
		if a.log != nil {
			fmt.Fprintf(a.log, "%s seed %d %s round %d: mean %.4f slices %.3f move %.3f\n",
				a.World, a.Seed, a.Strategy, number, p.Mean, p.Slices, p.DistanceToPrevious)
		}
	}

	return result, nil
}

// newPolicy returns the default policy, with the strategy of the settings.
func (a *arm) newPolicy() decide.Policy {
	policy := decide.DefaultPolicy()
	policy.Name = a.Strategy
	policy.Version = 1
	policy.Strategy = a.Strategy
	if a.testsBeforeTraining() {
		// A round then yields only as many outcomes as it has training samples, so the policy must act on fewer.
		policy.MinimumRows = shapes.MinimumRows
		policy.Search.MinimumSupport = shapes.MinimumSupport
	}
	return policy
}

// campaign returns the campaign that the settings describe.
func (a *arm) campaign() *loop.Campaign {
	return &loop.Campaign{
		Name:         "loop",
		Samples:      a.Samples * uint64(a.Rounds),
		Rounds:       a.Rounds,
		FirstSamples: a.FirstRoundSamples,
		Evaluation:   evaluationPlan(a.Evaluation),
	}
}

// train trains on a round. Without evaluation samples, it tests the training samples first.
func (a *arm) train(ctx context.Context, samples []shapes.Sample) ([]shapes.Tested, error) {
	if a.testsBeforeTraining() {
		return a.learner.TestThenTrain(ctx, samples)
	}
	for i := range samples {
		a.learner.Add(&samples[i].Picture, samples[i].Class, samples[i].Weight)
	}
	return nil, a.learner.Train(ctx)
}

// evaluationPlan splits the evaluation rows: half from the mixture, and half from the target. A sixth of the target's
// half goes to probes if the strategy suspects any slice.
func evaluationPlan(rows uint64) space.EvaluationPlan {
	probe := rows / 12
	return space.EvaluationPlan{Target: rows/2 - probe, Mixture: rows - rows/2, Probe: probe}
}

// evaluate runs the learner on the round's evaluation samples.
func (a *arm) evaluate(round *loop.Round) (outcomes []judgedSample, err error) {
	var images []shapes.Picture
	var classes []uint8
	var samples []generatedSample
	err = a.world.generate(round, sample.Evaluation, func(s generatedSample) {
		images = append(images, s.picture)
		classes = append(classes, uint8(s.class))
		samples = append(samples, s)
	})
	if err != nil {
		return nil, err
	}

	for i, judgement := range a.learner.Evaluate(images, classes) {
		s := &samples[i]
		outcomes = append(outcomes, judgedSample{s.codes, s.component.Source, s.weight, judgement})
	}
	return outcomes, nil
}

// mixtureDistances returns the total variation distance from the round's mixture to each of the two previous ones, or 0
// for a missing one. drawn holds the round's training scenarios. It adds the round to a.samplers.
func (a *arm) mixtureDistances(round *loop.Round, drawn [][]loop.Code) (move, turn float64, err error) {
	sampler, err := space.NewSampler(a.world.space, round)
	if err != nil {
		return 0, 0, err
	}

	a.samplers = append([]*space.Sampler{sampler}, a.samplers...)
	a.samplers = a.samplers[:min(len(a.samplers), 3)]
	if len(a.samplers) > 1 {
		move = totalVariation(drawn, sampler, a.samplers[1])
	}
	if len(a.samplers) > 2 {
		turn = totalVariation(drawn, sampler, a.samplers[2])
	}
	return move, turn, nil
}

// totalVariation estimates the total variation between two mixtures from scenarios
// drawn from the first: TV = E max(0, 1 - q(x)/p(x)).
func totalVariation(drawn [][]loop.Code, p, q *space.Sampler) float64 {
	if len(drawn) == 0 {
		return 0
	}
	sum := 0.0
	for _, codes := range drawn {
		sum += max(0, 1-q.Density(codes)/p.Density(codes))
	}
	return sum / float64(len(drawn))
}

func (a *arm) logRound(round *loop.Round) {
	if a.log == nil {
		return
	}

	for i := range round.Components {
		if c := &round.Components[i]; c.Domain == sample.Train && c.Reason != nil {
			fmt.Fprintf(a.log, "%s seed %d %s round %d: %4d of %s\n",
				a.World, a.Seed, a.Strategy, round.Number, c.Quota, c.Reason.Sentence)
		}
	}
	for _, note := range round.Notes {
		fmt.Fprintf(a.log, "%s seed %d %s round %d: note: %s\n", a.World, a.Seed, a.Strategy, round.Number, note)
	}
}

// budgetAfter returns the budget that a server would give the round after previous, which may be nil, if every round
// had the campaign's samples.
func budgetAfter(previous *loop.Round, space *loop.Space, c loop.Campaign) space.Budget {
	c.Rounds = 1
	planner := leader.NewPlanner(&c, space, time.Now())
	if previous != nil {
		planner = planner.After(previous, planner.Next())
	}
	return planner.Next()
}
