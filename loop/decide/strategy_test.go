package decide

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
	"hone/tests/long"
)

// This file specifies the strategies other than hone. invariants_test.go checks the rules that all of them obey.

// shareTolerance allows for sampling error in a round of 1,500 samples.
const shareTolerance = .008

// unlimitedPolicy returns a policy whose trust region lets the strategy move as far as it wants.
func unlimitedPolicy(strategy string) *Policy {
	p := newPolicy()
	p.Strategy = strategy
	p.Shares.TrustRegion = 100
	return p
}

// runStrategy decides n successive rounds in looptest.Shapes from the same evidence.
func runStrategy(t *testing.T, strategy string, e *evidence.Evidence, n int) (rounds []*space.Round) {
	t.Helper()
	var r *space.Round
	for number := 1; number <= n; number++ {
		r = mustDecide(t, looptest.Shapes(), unlimitedPolicy(strategy), r, e, newBudget(number, 1500))
		rounds = append(rounds, r)
	}
	return rounds
}

// lightShare returns the share of a level of light in marginals of looptest.Shapes.
func lightShare(marginals []space.Marginal, level string) float64 {
	s := looptest.Shapes()
	light := s.Factor("light")
	return s.Shares(marginals)[light][s.Factors[light].Level(level)]
}

// lightOdds returns by how much a round's curriculum raises one level of light relative to another.
func lightOdds(r *space.Round, level, other string) float64 {
	raised := func(name string) float64 { return lightShare(r.Curriculum, name) / lightShare(r.Base, name) }
	return raised(level) / raised(other)
}

func TestUniformTargetAndStratifiedIgnoreTheEvidence(t *testing.T) {
	s := looptest.Shapes()
	blur := s.Factors[s.Factor("blur")]
	target := blur.Levels[blur.Level("motion")].Target
	uniform := 1 / float64(len(blur.Levels))
	e := plantedEvidence(t, s, 3000, .05, sliceRates{"light=low": .9})

	for strategy, want := range map[string]float64{
		StrategyUniform:    uniform,
		StrategyTarget:     target,
		StrategyStratified: (target + uniform) / 2,
	} {
		t.Run(strategy, func(t *testing.T) {
			for _, r := range runStrategy(t, strategy, e, 2) {
				checkNear(t, "share of blur=motion", drawnShare(t, s, r, "blur", "motion"), want, shareTolerance)
			}
		})
	}
}

// Strategy failure.

func lowLightFailsAndGlareNever(t *testing.T) *evidence.Evidence {
	return plantedEvidence(t, looptest.Shapes(), 6000, .1, sliceRates{"light=low": .9, "light=glare": 0})
}

func TestFailureAtMostDoublesOrHalvesTheShareOfALevel(t *testing.T) {
	r := runStrategy(t, StrategyFailure, lowLightFailsAndGlareNever(t), 1)[0]

	checkNear(t, "odds of the worst level against the best", lightOdds(r, "low", "glare"), 4, shareTolerance)
	checkIncreasing(t, "shares of day and low light", lightShare(r.Curriculum, "day"), lightShare(r.Curriculum, "low"))
	checkNote(t, r, "light=low is raised most")
}

// Importance weights turn the observed rates into those of deployment.
func TestFailureDoesNotDependOnHowOftenALevelWasEvaluated(t *testing.T) {
	s := looptest.Shapes()
	lowLight := looptest.Slice(t, s, "light", "low")
	e := lowLightFailsAndGlareNever(t)
	want := s.Shares(runStrategy(t, StrategyFailure, e, 1)[0].Curriculum)
	oversampled := lists.Tabulate(e.Len(), func(i int) evidence.Line {
		l := evidence.LineAt(e, i)
		if lowLight.Matches(l.Codes) {
			l.Source = space.SourceMixture
			l.Rows *= 4
			l.Failures *= 4
			l.Weight = evidence.MicroUnits / 4
		}
		return l
	})

	got := s.Shares(runStrategy(t, StrategyFailure, sortedEvidence(oversampled...), 1)[0].Curriculum)

	for f, factor := range s.Factors {
		for l, level := range factor.Levels {
			checkNear(t, "share of "+factor.Name+"="+level.Name, got[f][l], want[f][l], shareTolerance)
		}
	}
}

// Strategy learnability.

func TestLearnabilityPrefersPairsThatFailHalfOfTheTime(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := looptest.Shapes()
	alwaysFails := looptest.Slice(t, s, "background", "stripes", "light", "glare")
	e := plantedEvidence(t, s, 5000, .02, sliceRates{
		"background=metal light=low":     .5,
		"background=stripes light=glare": 1,
	})

	rounds := runStrategy(t, StrategyLearnability, e, 3)

	for _, r := range rounds {
		best := mustHaveComponent(t, r, darkMetal(t))
		checkAlmostEqual(t, "value", best.Reason.Value, best.Reason.Rate*(1-best.Reason.Rate))
		if c := componentOf(r, alwaysFails); c != nil {
			checkAtMost(t, "value of a pair that always fails", c.Reason.Value, best.Reason.Value/4)
		}

		pairs := lists.Filter(r.Components, func(c space.Component) bool { return len(c.Slice) == 2 })
		checkBetween(t, "replayed pairs", float64(len(pairs)), 10, maxReplayedPairs)
		for _, c := range pairs {
			checkAtMost(t, "share of "+s.Describe(c.Slice), fraction(c.Share), fraction(best.Share))
		}
	}
	t.Run("it remembers the pairs in order", func(t *testing.T) {
		memory := rounds[2].Memory.Scores
		bySlice := func(a, b space.Scored) int { return space.CompareSlices(a.Slice, b.Slice) }
		if len(memory) == 0 || !slices.IsSortedFunc(memory, bySlice) {
			t.Errorf("got memory %+v, want pairs sorted by slice", memory)
		}
	})
	t.Run("it returns to a pair of low rank that it has not drawn for long", func(t *testing.T) {
		stale := looptest.Slice(t, s, "shape", "disc", "scale", "near")
		previous := *rounds[2]
		previous.Memory.Scores = []space.Scored{{Slice: stale, Round: 1}}

		r := mustDecide(t, s, unlimitedPolicy(StrategyLearnability), &previous, e, newBudget(1000, 1500))

		checkAtLeast(t, "share of the stale pair", componentShare(r, stale), .04)
	})
}

// forRandomDeployments checks a property on random evidence, reweighted to deployment.
func forRandomDeployments(
	t *testing.T, property func(*rapid.T, *space.Space, *evidence.Evidence, *deploymentEvidence),
) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 4)
		e := drawEvidence(t, s, 60)
		d := decision{space: s, policy: newPolicy(), evidence: e, round: &space.Round{}}
		d.policy.MinimumRows = 1

		if reweighted := d.reweightToDeployment(); reweighted != nil {
			property(t, s, e, reweighted)
		}
	})
}

func TestTheWeightsOfPairsMatchADirectCount(t *testing.T) {
	forRandomDeployments(t, func(t *rapid.T, s *space.Space, e *evidence.Evidence, reweighted *deploymentEvidence) {
		want := weightsByPair(s, e)

		got := reweighted.pairs(s, 0)

		checkEqual(t, "pairs", len(got), len(want))
		for _, pair := range got {
			name := s.Describe(pair.slice)
			checkAlmostEqual(t, "weight of "+name, pair.observed.weight, want[name])
		}
	})
}

// weightsByPair counts the rows of each pair of levels, with the default window of 3 versions and discount of 0.5.
func weightsByPair(s *space.Space, e *evidence.Evidence) map[string]float64 {
	weights := map[string]float64{}
	for i := range e.Len() {
		l := evidence.LineAt(e, i)
		if l.Age >= 3 {
			continue
		}
		for g, second := range l.Codes {
			for f, first := range l.Codes[:g] {
				if first.IsLevel() && second.IsLevel() {
					pair := space.Slice{{Factor: f, Level: int(first)}, {Factor: g, Level: int(second)}}
					weights[s.Describe(pair)] += math.Pow(.5, float64(l.Age)) * float64(l.Rows)
				}
			}
		}
	}
	return weights
}

// Two factors with too many pairs for a dense table are counted by sorting.
func TestDenseAndSparseCountingVisitTheSamePairs(t *testing.T) {
	forRandomDeployments(t, func(t *rapid.T, s *space.Space, e *evidence.Evidence, reweighted *deploymentEvidence) {
		visit := func(f, g, rows int) (visited []int) {
			record := func(at int, _ weightedRate) { visited = append(visited, at) }
			reweighted.forEachPair(e.Codes[f], e.Codes[g], rows, len(s.Factors[g].Levels), record)
			return visited
		}

		for g := range s.Factors {
			for f := range g {
				dense := visit(f, g, len(s.Factors[f].Levels))
				sparse := visit(f, g, maxDensePairs)
				if !slices.Equal(sparse, dense) {
					t.Fatalf("sparse counting visits %v, but dense counting %v", sparse, dense)
				}
			}
		}
	})
}

// Strategy doremi.

func lowLightFails(t *testing.T) *evidence.Evidence {
	return plantedEvidence(t, looptest.Shapes(), 6000, .05, sliceRates{"light=low": .8})
}

func lowLightLogOdds(r *space.Round) float64 { return math.Log(lightOdds(r, "low", "day")) }

// After n rounds the odds are exp(η·n·excess), apart from the smoothing.
func TestDoReMiAddsALevelsExcessFailuresToItsLogOddsInEachRound(t *testing.T) {
	lowLight := looptest.Slice(t, looptest.Shapes(), "light", "low")

	rounds := runStrategy(t, StrategyDoReMi, lowLightFails(t), 3)

	step, ok := lists.First(rounds[0].Memory.Scores, func(x space.Scored) bool { return x.Slice.Equal(lowLight) })
	if !ok {
		t.Fatalf("got memory %+v, want an entry of light=low", rounds[0].Memory.Scores)
	}
	checkBetween(t, "first step", step.Value, .5, .8)
	for _, r := range rounds {
		checkNear(t, fmt.Sprint("log odds in round ", r.Number), lowLightLogOdds(r), step.Value*float64(r.Number), .01)
	}
}

func TestDoReMiIgnoresTheMemoryOfAnotherStrategy(t *testing.T) {
	e := lowLightFails(t)
	rounds := runStrategy(t, StrategyDoReMi, e, 3)
	rounds[2].Strategy = StrategyODM

	r := mustDecide(t, looptest.Shapes(), unlimitedPolicy(StrategyDoReMi), rounds[2], e, newBudget(4, 1500))

	checkNear(t, "log odds", lowLightLogOdds(r), lowLightLogOdds(rounds[0]), .01)
}

// Strategy odm: a bandit with one arm for each of a factor's K levels.

func TestODMStartsUniformAndLaterFavoursTheLevelThatFails(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	s := looptest.Shapes()
	uniform := 1 / float64(len(s.Factors[s.Factor("light")].Levels))

	rounds := runStrategy(t, StrategyODM, lowLightFails(t), 12)

	checkNear(t, "share in round 1", lightShare(rounds[0].Curriculum, "low"), uniform, shareTolerance)
	checkAtLeast(t, "share in round 12", lightShare(rounds[11].Curriculum, "low"), 1.05*uniform)
}

// The rate is min(1/K, √(ln K / (K·turns))), so the first K·ln K turns are uniform.
func TestODMExploresEveryLevelAtADecayingRate(t *testing.T) {
	for turns, want := range map[float64]float64{1: .25, 5: .25, 100: math.Sqrt(math.Log(4) / 400)} {
		got := odmProbabilities([][]float64{{0, 0, 0, 1e9}}, turns)[0]

		checkAlmostEqual(t, fmt.Sprintf("a level without rewards after %v turns", turns), got[0], want)
		checkAlmostEqual(t, "sum of the probabilities", lists.Sum(got), 1)
	}
}

func TestODMAlwaysDrawsTheOnlyLevelOfAFactor(t *testing.T) {
	got := odmProbabilities([][]float64{{5}}, 3)

	checkEqual(t, "probability", got[0][0], 1)
}
