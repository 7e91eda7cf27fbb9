package decide

import (
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/invalid"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// A yield is the estimated failure rate of a mixture that was never generated.

// sliceRate is the failure rate in a slice.
type sliceRate struct {
	slice space.Slice
	rate  float64
}

// failsAt returns a failure rate for knownWorld: that of the last slice that matches, or else the usual one.
func failsAt(usual float64, exceptions ...sliceRate) func([]space.Code) float64 {
	return func(codes []space.Code) float64 {
		for _, exception := range slices.Backward(exceptions) {
			if exception.slice.Matches(codes) {
				return exception.rate
			}
		}
		return usual
	}
}

// yieldCase is a world, the mixture whose yield is estimated, and the size of the evidence.
type yieldCase struct {
	failureRate          func([]space.Code) float64
	generated, candidate *space.Sampler
	size                 evaluationSize
}

func yieldCases(t *testing.T, s *space.Space) map[string]yieldCase {
	pair := looptest.Slice(t, s, "a", "z", "b", "y")
	level := looptest.Slice(t, s, "c", "z")
	rare := looptest.Slice(t, s, "a", "z", "b", "z")
	boosting := func(boosts ...sliceShare) *space.Sampler { return mixtureOf(t, s, .2, boosts...) }
	return map[string]yieldCase{
		"few rows from the target": {
			failureRate: failsAt(.1, sliceRate{level, .5}),
			generated:   mixtureOf(t, s, 0),
			candidate:   boosting(sliceShare{level, .2}),
			size:        evaluationSize{target: 600},
		},
		"rows from the target and a mixture": {
			failureRate: failsAt(.05, sliceRate{pair, .6}, sliceRate{level, .4}),
			generated:   boosting(sliceShare{pair, .15}),
			candidate:   boosting(sliceShare{pair, .15}, sliceShare{level, .15}),
			size:        evaluationSize{target: 1500, mixture: 1500},
		},
		"a rare slice that was never boosted": {
			failureRate: failsAt(.08, sliceRate{rare, .9}),
			generated:   boosting(),
			candidate:   boosting(sliceShare{rare, .15}),
			size:        evaluationSize{target: 1500, mixture: 1500},
		},
		"rare failures": {
			failureRate: failsAt(.004, sliceRate{pair, .02}),
			generated:   boosting(),
			candidate:   boosting(sliceShare{pair, .3}),
			size:        evaluationSize{target: 1500, mixture: 1500},
		},
		"frequent failures": {
			failureRate: failsAt(.9, sliceRate{level, .99}),
			generated:   boosting(),
			candidate:   boosting(sliceShare{level, .3}),
			size:        evaluationSize{target: 1000, mixture: 500},
		},
		"groups": {
			failureRate: failsAt(.1, sliceRate{pair, .6}, sliceRate{level, .4}),
			generated:   boosting(sliceShare{pair, .15}),
			candidate:   boosting(sliceShare{pair, .15}, sliceShare{level, .15}),
			size:        evaluationSize{target: 200, mixture: 200, groupSize: 10},
		},
		"a candidate far from the generated mixture": {
			failureRate: failsAt(.1, sliceRate{pair, .6}, sliceRate{level, .4}),
			generated:   boosting(sliceShare{pair, .4}),
			candidate:   boosting(sliceShare{level, .4}),
			size:        evaluationSize{target: 500, mixture: 500},
		},
	}
}

// yieldTrials summarises the estimates from many independent evaluations.
type yieldTrials struct {
	// These tally the intervals of the candidate's yield, of its difference from the generated mixture's, and of the
	// yields of its components.
	yield, difference, slice intervalTally
	// These sum the squared errors of Yield, and of the plain self-normalised estimate.
	squaredError, plainSquaredError float64
}

func runYieldTrials(t *testing.T, s *space.Space, c yieldCase, runs int) (trials yieldTrials) {
	world := knownWorld{space: s, failureRate: c.failureRate, generated: c.generated}
	truth := world.exactYield(c.candidate)
	trueDifference := truth - world.exactYield(c.generated)
	random := rand.New(rand.NewPCG(1, 2))

	for range runs {
		e := world.evaluate(t, random, c.size)
		outcomes := mustNewOffPolicy(t, s, e, c.generated)
		checkEqual(t, "rows used", outcomes.pools[0].rows.Used, e.TotalRows())
		y := mustEstimate(t, outcomes, c.candidate)

		trials.yield.add(y.Rate, truth)
		trials.difference.add(y.Above(mustEstimate(t, outcomes, c.generated)), trueDifference)
		for _, part := range y.Slices {
			if part.Rate != nil {
				trials.slice.add(*part.Rate, world.exactYield(componentAlone(t, s, part.Slice)))
			}
		}
		trials.squaredError += math.Pow(y.Rate.Expected-truth, 2)
		trials.plainSquaredError += math.Pow(selfNormalisedEstimate(&outcomes.pools[0], c.candidate)-truth, 2)
	}
	return trials
}

// componentAlone returns a mixture that draws almost only from the component of a slice, or for nil from the base.
func componentAlone(t *testing.T, s *space.Space, slice space.Slice) *space.Sampler {
	if len(slice) == 0 {
		return mixtureOf(t, s, .2)
	}
	return mixtureOf(t, s, .2, sliceShare{slice, .999999})
}

// selfNormalisedEstimate is the reference estimate of a yield: importance sampling without strata.
func selfNormalisedEstimate(pool *yieldPool, mixture *space.Sampler) float64 {
	var rows, failures float64
	for _, l := range pool.lines {
		weight := space.MixtureDensity(mixture, l.codes).Div(l.density)
		rows += weight * l.n
		failures += weight * l.k
	}
	return failures / rows
}

func TestTheIntervalsOfYieldsContainTheTruthIn95PercentOfRuns(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := skewedSpace(4)
	runs := looptest.Effort(60, 500)
	lowestRate := .95 - .45/math.Sqrt(float64(runs)) // about two standard errors

	var all yieldTrials
	for name, c := range yieldCases(t, s) {
		t.Run(name, func(t *testing.T) {
			trials := runYieldTrials(t, s, c, runs)

			t.Logf("%+v", trials)
			checkAtLeast(t, "coverage for the yield", trials.yield.rate(), lowestRate)
			checkAtLeast(t, "coverage for the difference", trials.difference.rate(), lowestRate)
			checkAtLeast(t, "coverage for components", trials.slice.rate(), lowestRate)
			// Strata can halve the error. They must not increase it by much, as they do slightly for rare failures.
			checkAtMost(t, "error relative to no strata", math.Sqrt(trials.squaredError/trials.plainSquaredError), 1.05)
			all.yield.merge(trials.yield)
			all.difference.merge(trials.difference)
			all.slice.merge(trials.slice)
		})
	}

	// All cases together have enough runs to show intervals that are too wide.
	checkBetween(t, "overall coverage for yields", all.yield.rate(), .93, .98)
	checkBetween(t, "overall coverage for differences", all.difference.rate(), .93, .98)
	checkBetween(t, "overall coverage for components", all.slice.rate(), .93, .98)
}

// The rows that selected a mixture's slices overstate how often those slices fail: the winner's curse.
func TestHeldOutFoldsCorrectTheYieldOfAMixtureThatTheSameRowsSelected(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := skewedSpace(5)
	world := knownWorld{space: s, generated: mixtureOf(t, s, .2)}
	world.failureRate = failsAt(.1,
		sliceRate{looptest.Slice(t, s, "a", "z", "b", "y"), .4},
		sliceRate{looptest.Slice(t, s, "c", "z", "d", "y"), .4},
		sliceRate{looptest.Slice(t, s, "e", "z"), .4},
	)
	generatedYield := world.exactYield(world.generated)
	p := newPolicy()
	p.MinimumRows = 500
	random := rand.New(rand.NewPCG(3, 4))
	runs := looptest.Effort(90, 150)

	var yield, difference intervalTally
	var bias, uncorrectedBias float64
	for range runs {
		e := world.evaluate(t, random, evaluationSize{target: 800, mixture: 800})
		rounds := mustDecideViews(t, &Chain{Space: s, Policy: p, Seed: 7}, e.Views(), 1)
		selected, heldOut, err := NewSimulation(s).samplers(rounds)
		if err != nil {
			t.Fatal(err)
		}
		outcomes := mustNewOffPolicy(t, s, e, world.generated)
		corrected := mustEstimate(t, outcomes, selected, heldOut...)
		uncorrected := mustEstimate(t, outcomes, selected)

		truth := world.exactYield(selected)
		yield.add(corrected.Rate, truth)
		difference.add(corrected.Above(mustEstimate(t, outcomes, world.generated)), truth-generatedYield)
		bias += (corrected.Rate.Expected - truth) / float64(runs)
		uncorrectedBias += (uncorrected.Rate.Expected - truth) / float64(runs)
	}

	t.Logf("coverage %.3f, of the difference %.3f", yield.rate(), difference.rate())
	t.Logf("bias %+.4f, uncorrected %+.4f", bias, uncorrectedBias)
	checkAtLeast(t, "coverage for the yield", yield.rate(), .9)
	checkAtLeast(t, "coverage for the difference", difference.rate(), .9)
	checkNear(t, "bias", bias, 0, uncorrectedBias/3)
}

func TestAYieldFromTooLittleEvidenceIsRejectedWithARemedy(t *testing.T) {
	s := skewedSpace(3)
	world := knownWorld{space: s, failureRate: failsAt(.2), generated: mixtureOf(t, s, .2)}
	for name, c := range map[string]struct {
		size      evaluationSize
		candidate *space.Sampler
		problem   string
	}{
		"few rows": {
			size:      evaluationSize{target: 60},
			candidate: mixtureOf(t, s, 0),
			problem:   "only 60 of 60 rows",
		},
		"many rows in few groups": {
			size:      evaluationSize{target: 15, groupSize: 100},
			candidate: mixtureOf(t, s, 0),
			problem:   "effective sample size",
		},
		"a candidate far from the rows": {
			size:      evaluationSize{target: 400},
			candidate: mixtureOf(t, s, 0, sliceShare{looptest.Slice(t, s, "a", "z", "b", "y"), .6}),
			problem:   "effective sample size",
		},
		"a slice without rows": {
			size:      evaluationSize{target: 150},
			candidate: mixtureOf(t, s, 0, sliceShare{looptest.Slice(t, s, "a", "z", "b", "z", "c", "z"), .5}),
			problem:   "no rows cover 50% of the mixture, for example a=z ∧ b=z ∧ c=z",
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := world.evaluate(t, rand.New(rand.NewPCG(1, 1)), c.size)

			_, err := mustNewOffPolicy(t, s, e).Yield(0, c.candidate)

			rejection, ok := errors.AsType[*invalid.Error](err)
			if !ok || rejection.Remedy == "" {
				t.Fatalf("got error %v, want a validation error with a remedy", err)
			}
			checkContains(t, rejection.Problem, c.problem)
		})
	}
}

func TestEveryYieldIsAProbabilityInsideItsInterval(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	estimates := 0

	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 3)
		chain := Chain{Space: s, Policy: drawPolicy(t), Seed: 3}
		e := drawEvidence(t, s, 2000)
		rounds, err := chain.Decide(e.Views(), newBudget(1, 100))
		if err != nil {
			return
		}
		simulation := NewSimulation(s)

		if err := simulation.Add(mustNewOffPolicy(t, s, e), nil, rounds, rounds); err != nil {
			t.Fatal(err)
		}

		for _, y := range simulation.Rounds[0].Yields {
			if y.Refused == nil {
				estimates++
				rate := y.Candidate.Rate
				checkBetween(t, "lower bound", rate.Lower, 0, rate.Expected)
				checkBetween(t, "upper bound", rate.Upper, rate.Expected, 1)
			}
		}
	})

	checkAtLeast(t, "estimates that were not rejected", float64(estimates), 1)
}
