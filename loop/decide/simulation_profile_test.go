package decide

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/looptest"
	"hone/loop/space"
)

// These tests compare the profile of a round with counts of its individual samples.

// timedSample is a training sample, and the time that it takes to generate.
type timedSample struct {
	codes   []space.Code
	seconds float64
}

// profiledRound is a random round, simulated.
type profiledRound struct {
	space      *space.Space
	simulation *Simulation
	profile    Profile
	samples    []timedSample
	// slow is the first boosted slice, whose samples take 30 ms instead of 10, or nil.
	slow space.Slice
}

func forRandomProfiles(t *testing.T, property func(*rapid.T, profiledRound)) {
	rapid.Check(t, func(t *rapid.T) {
		s := looptest.DrawValid(t, 4, 4)
		p := drawPolicy(t)
		e := drawEvidence(t, s, 400)
		train := rapid.IntRange(1, 600).Draw(t, "train")
		r, err := Decide(s, p, nil, e, newBudget(1, uint64(train)), 3)
		if err != nil {
			return // there is no mixture to profile
		}

		got := profiledRound{space: s, simulation: NewSimulation(s)}
		costs := []evidence.Made{{Accepted: 10, Rejected: 10, Millis: 50}} // two attempts of 5 ms for each sample
		if boosts := sliceComponents(&r); len(boosts) > 0 {
			got.slow = boosts[0].Slice
			costs = append(costs, evidence.Made{Slice: got.slow, Accepted: 10, Millis: 300})
		}
		if err := got.simulation.Add(nil, costs, []*space.Round{&r}, []*space.Round{&r}); err != nil {
			t.Fatal(err)
		}
		got.profile = got.simulation.Rounds[0].Candidate

		sampler := newSampler(t, s, &r)
		for _, c := range trainingComponents(&r) {
			seconds := .01
			if got.isSlow(c.Slice) {
				seconds = .03
			}
			for _, x := range firstScenarios(t, sampler, c, c.Quota) {
				got.samples = append(got.samples, timedSample{x.Codes, seconds})
			}
		}
		property(t, got)
	})
}

func (r profiledRound) isSlow(slice space.Slice) bool { return r.slow != nil && slice.Equal(r.slow) }

func (r profiledRound) samplesIn(slice space.Slice) []timedSample {
	return lists.Filter(r.samples, func(x timedSample) bool { return slice.Matches(x.codes) })
}

func totalSeconds(samples []timedSample) float64 {
	return lists.SumOf(samples, func(x timedSample) float64 { return x.seconds })
}

func TestAProfileCountsTheSamplesOfEachLevelAndSlice(t *testing.T) {
	forRandomProfiles(t, func(t *rapid.T, r profiledRound) {
		for f, factor := range r.space.Factors {
			want := lists.Tabulate(len(factor.Levels), func(level int) float64 {
				return float64(len(r.samplesIn(levelSlice(f, level))))
			})
			if got := r.profile.Levels[f]; !slices.Equal(got, want) {
				t.Errorf("samples by level of %s: got %v, want %v", factor.Name, got, want)
			}
		}
		for _, boost := range r.profile.Slices {
			checkEqual(t, "samples of a slice", boost.Samples, float64(len(r.samplesIn(boost.Slice))))
		}
		checkBetween(t, "effective samples", r.profile.Effective, 0, float64(r.profile.Samples)*(1+1e-9))
	})
}

func TestAProfileAddsUpTheGenerationTimeOfEachLevelAndSlice(t *testing.T) {
	forRandomProfiles(t, func(t *rapid.T, r profiledRound) {
		checkNear(t, "seconds in all", r.profile.Seconds, totalSeconds(r.samples), 1e-9)
		for f, factor := range r.space.Factors {
			for level := range factor.Levels {
				want := totalSeconds(r.samplesIn(levelSlice(f, level)))
				checkNear(t, "seconds of a level", r.profile.Spent[f][level], want, 1e-9)
			}
		}
		for _, boost := range r.profile.Slices {
			if r.isSlow(boost.Slice) {
				checkNear(t, "seconds of the slow slice", boost.Seconds, .03*float64(boost.Quota), 1e-9)
			}
		}
	})
}

func TestASimulationCountsPossibleCoveredAndMissingPairsOfLevels(t *testing.T) {
	forRandomProfiles(t, func(t *rapid.T, r profiledRound) {
		possible := pairCounts{}
		for _, x := range allowedScenarios(r.space, space.BaseMarginals(r.space, 1)) {
			if x.P > 0 {
				possible.add(x.Codes)
			}
		}
		drawn := pairCounts{}
		for _, x := range r.samples {
			drawn.add(x.codes)
		}
		want := Pairs{Possible: len(possible), Never: len(possible) - len(drawn)}
		for _, samples := range drawn {
			if samples >= 5 {
				want.Covered++
			}
		}

		got, _, ok, err := r.simulation.Pairs()

		if err != nil || !ok {
			t.Fatalf("the pairs were not counted: %v", err)
		}
		checkEqual(t, "pairs", got, want)
	})
}

// pairCounts counts scenarios by each pair of their levels.
type pairCounts map[[2]space.Predicate]int

func (c pairCounts) add(codes []space.Code) {
	for f, code := range codes {
		for g, other := range codes[:f] {
			if code.IsLevel() && other.IsLevel() {
				c[[2]space.Predicate{{Factor: f, Level: int(code)}, {Factor: g, Level: int(other)}}]++
			}
		}
	}
}
