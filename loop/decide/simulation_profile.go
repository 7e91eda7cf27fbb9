package decide

import (
	"math"
	"slices"

	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/loop/statistics"
)

// This file serves the what-if analysis of a policy. It draws the scenarios of a round without generating them, and
// summarises them by level, by slice and by pair of levels, so that two mixtures can be compared.

// Profile describes the training samples of a round.
type Profile struct {
	Samples uint64
	// Seconds is the generator time for the samples, extrapolated from past samples; 0 if unknown.
	Seconds float64
	// Base is the share of the components that fix no slice.
	Base float64
	// Slices are those for which one of the compared mixtures has a component.
	Slices []ProfileSlice
	// Levels counts samples by factor and level. Spent breaks down Seconds the same way, and is all 0 if unknown.
	Levels, Spent [][]float64
	// Effective is the effective sample size for deployment under the importance weights.
	Effective float64
}

// ProfileSlice describes a round's samples of one slice.
type ProfileSlice struct {
	Slice space.Slice
	Share float64
	// Quota is the number of samples in the slice's own components, and Seconds their generator time, 0 if
	// unknown. Samples also includes the slice's samples from other components.
	Quota   uint64
	Seconds float64
	Samples float64
}

// profiler draws the samples of a space's rounds.
type profiler struct {
	space       *space.Space
	feasibility *space.Feasibility
	// maxDraws limits the scenarios drawn per round. A larger round is subsampled.
	maxDraws uint64
	// Counts of level pairs are kept in flat lists with cells entries. For factors g < f, the pair of their levels lg
	// and lf is at pairs[f][g] + lf·levels(g) + lg (see pairIndex). pairs is nil if there are too many pairs to count.
	pairs [][]int
	cells int
}

const (
	// maxProfileDraws limits the scenarios drawn per round.
	maxProfileDraws = 1 << 15
	// maxProfilePairs limits the distinct level pairs that are counted, maxPairDraws the pairs visited per
	// round, and maxPairChecks the pairs checked against the constraints.
	maxProfilePairs = 1 << 22
	maxPairDraws    = 1 << 24
	maxPairChecks   = 1 << 14
)

// newProfiler lays out the counts of pairs. Each draw visits fewer than n² pairs of the n factors, so a wide space gets
// fewer draws, though at least 1024.
func newProfiler(s *space.Space) *profiler {
	n := len(s.Factors)
	p := &profiler{
		space:       s,
		feasibility: space.NewFeasibility(s),
		maxDraws:    uint64(min(maxProfileDraws, max(1024, maxPairDraws/(n*n)))),
	}
	p.pairs = make([][]int, n)
	for f := range n {
		p.pairs[f] = make([]int, n)
		for g := range f {
			p.pairs[f][g] = p.cells
			p.cells += len(s.Factors[f].Levels) * len(s.Factors[g].Levels)
			if p.cells > maxProfilePairs {
				p.pairs = nil
				p.cells = 0
				return p
			}
		}
	}

	return p
}

// drawnSample is a scenario drawn from one part of a round. weight is the number of samples that it represents.
type drawnSample struct {
	codes     []space.Code
	fractions []uint32
	weight    float64
	part      int // an index into space.ComponentSamplers
}

// draw draws a round's training samples or, if there are many, a weighted subsample.
func (p *profiler) draw(sampler *space.Sampler) ([]drawnSample, error) {
	total := space.RoundOf(sampler).Quota(sample.Train)
	var out []drawnSample
	for _, i := range space.TrainingIndices(sampler) {
		c := space.ComponentSamplers(sampler)[i].Component

		// When subsampling, draw in proportion to the quota, but at least 64 samples of each component that has them.
		n := c.Quota
		if total > p.maxDraws {
			n = min(n, max(64, uint64(float64(p.maxDraws)*float64(c.Quota)/float64(total))))
		}

		for index := range n {
			x, err := sampler.Scenario(sample.Train, c.Number, index)
			if err != nil {
				return nil, err
			}
			weight := float64(c.Quota) / float64(n)
			out = append(out, drawnSample{codes: x.Codes, fractions: x.Fractions, weight: weight, part: i})
		}
	}

	return out, nil
}

// profile describes a round from drawn samples. reported lists the slices to include, among which must be those of the
// round's training components. made has the statistics of past generation, from which times are extrapolated.
func (p *profiler) profile(
	sampler *space.Sampler, samples []drawnSample, reported []space.Slice, made []evidence.Made,
) Profile {
	out := Profile{
		Samples: space.RoundOf(sampler).Quota(sample.Train),
		Levels:  space.PerLevel[float64](p.space),
		Spent:   space.PerLevel[float64](p.space),
	}

	for _, slice := range reported {
		out.Slices = append(out.Slices, ProfileSlice{Slice: slice})
	}

	// Quotas and times follow from the components.
	millisOf, timed := sampleTimes(made)
	seconds := make([]float64, len(space.ComponentSamplers(sampler))) // seconds of one sample, by part
	for _, i := range space.TrainingIndices(sampler) {
		c := space.ComponentSamplers(sampler)[i].Component
		if timed {
			seconds[i] = millisOf(c.Slice) / 1000
			out.Seconds += float64(c.Quota) * seconds[i]
		}
		if len(c.Slice) == 0 {
			out.Base += float64(c.Share) / space.Whole
			continue
		}

		at := slices.IndexFunc(reported, c.Slice.Equal)
		out.Slices[at].Share += float64(c.Share) / space.Whole
		out.Slices[at].Quota += c.Quota
		out.Slices[at].Seconds += float64(c.Quota) * seconds[i]
	}

	// Counts by level and by slice are estimated from the drawn samples. So is the effective sample size, (Σw)²/Σw²,
	// where w is a sample's importance weight: its density in deployment divided by that in the mixture.
	weights := 0.0
	squares := 0.0
	for _, drawn := range samples {
		density := space.MixtureDensityAt(sampler, space.Scenario{Codes: drawn.codes, Fractions: drawn.fractions})
		w := space.TargetSampler(sampler).Density(drawn.codes).Div(density)
		weights += drawn.weight * w
		squares += drawn.weight * w * w

		for f, code := range drawn.codes {
			if code.IsLevel() {
				out.Levels[f][code] += drawn.weight
				out.Spent[f][code] += drawn.weight * seconds[drawn.part]
			}
		}

		for i := range out.Slices {
			if out.Slices[i].Slice.Matches(drawn.codes) {
				out.Slices[i].Samples += drawn.weight
			}
		}
	}

	out.Effective = statistics.Ratio(weights*weights, squares)
	return out
}

// sampleTimes returns a function that gives a component's mean time per accepted sample in milliseconds,
// including attempts that gates rejected. The function uses past samples of the same slice if there are any,
// otherwise those of the base, otherwise all.
func sampleTimes(made []evidence.Made) (millisOf func(space.Slice) float64, known bool) {
	total := Spent(made) // in milliseconds
	accepted := 0.0
	base := 0.0
	meanMillis := func(i int) float64 { return statistics.Ratio(Spent(made[i:i+1]), float64(made[i].Accepted)) }
	for i := range made {
		accepted += float64(made[i].Accepted)
		if len(made[i].Slice) == 0 {
			base = meanMillis(i)
		}
	}

	if base == 0 {
		base = statistics.Ratio(total, accepted)
	}

	return func(slice space.Slice) float64 {
		for i := range made {
			if made[i].Accepted > 0 && made[i].Slice.Equal(slice) {
				return meanMillis(i)
			}
		}
		return base
	}, total > 0
}

// relativeEntropy estimates KL(sampler || reference) in nats from samples drawn from sampler. Samples outside the
// support of reference would make it infinite, so their fraction is returned separately as beyond.
func relativeEntropy(samples []drawnSample, sampler, reference *space.Sampler) (kl, beyond float64) {
	n := 0.0
	for _, drawn := range samples {
		p := space.MixtureDensity(sampler, drawn.codes)
		q := space.MixtureDensity(reference, drawn.codes)
		n += drawn.weight
		if q.Scaled == 0 { // the density is exactly 0
			beyond += drawn.weight
			continue
		}
		kl += drawn.weight * math.Log(max(math.SmallestNonzeroFloat64, p.Div(q)))
	}
	return max(0, statistics.Ratio(kl, n)), statistics.Ratio(beyond, n)
}

// componentSlices lists the slices for which any of the samplers has a training component.
func componentSlices(samplers ...*space.Sampler) []space.Slice {
	var out []space.Slice
	for _, s := range samplers {
		for _, i := range space.TrainingIndices(s) {
			slice := space.ComponentSamplers(s)[i].Component.Slice
			if len(slice) > 0 && !slices.ContainsFunc(out, slice.Equal) {
				out = append(out, slice)
			}
		}
	}
	return out
}

// Pairs counts pairs of levels of two factors.
type Pairs struct {
	// Possible pairs are those that the space's constraints and pins allow. Covered ones
	// have at least 5 samples, and Never ones have none.
	Possible, Covered, Never int
}

// minPairSamples is the number of samples that cover a pair: enough for a reviewer to notice a problem with it.
const minPairSamples = 5

// pairIndex returns the position of a pair of levels in a list of counts. Factor g must precede factor f.
func (p *profiler) pairIndex(f, levelF, g, levelG int) int {
	return p.pairs[f][g] + levelF*len(p.space.Factors[g].Levels) + levelG
}

// addPairs adds samples to the counts of their pairs.
func (p *profiler) addPairs(samples []drawnSample, pairs []float64) {
	if p.pairs == nil {
		return
	}

	for _, drawn := range samples {
		for f, levelF := range drawn.codes {
			if !levelF.IsLevel() {
				continue
			}
			for g, levelG := range drawn.codes[:f] {
				if levelG.IsLevel() {
					pairs[p.pairIndex(f, int(levelF), g, int(levelG))] += drawn.weight
				}
			}
		}
	}
}

// possible marks the pairs that can occur: those that were seen, and those with positive mass under the
// constraints when all levels are equally likely.
func (p *profiler) possible(counts ...[]float64) ([]bool, error) {
	possible := make([]bool, p.cells)
	uniform := space.BaseMarginals(p.space, 1) // a floor of 1 gives the uniform distribution

	// occurs asks the constraints about a pair. After maxPairChecks calls, it assumes that every valid pair can occur.
	checks := 0
	occurs := func(slice space.Slice) (bool, error) {
		valid := space.ValidatePredicates(p.space, "", slice) == nil
		checks++
		if !valid || checks > maxPairChecks {
			return valid, nil
		}
		mass, err := p.feasibility.Mass(uniform, slice)
		return mass > 0, err
	}

	for f := range p.pairs {
		for g := range f {
			for levelF := range p.space.Factors[f].Levels {
				for levelG := range p.space.Factors[g].Levels {
					at := p.pairIndex(f, levelF, g, levelG)
					for _, pairs := range counts {
						possible[at] = possible[at] || pairs[at] > 0
					}

					if possible[at] {
						continue
					}

					var err error
					possible[at], err = occurs(space.Slice{{Factor: g, Level: levelG}, {Factor: f, Level: levelF}})
					if err != nil {
						return nil, err
					}
				}
			}
		}
	}

	return possible, nil
}

// countPairs classifies the possible pairs by their numbers of samples.
func countPairs(possible []bool, pairs []float64) Pairs {
	var out Pairs
	for at, isPossible := range possible {
		if !isPossible {
			continue
		}
		out.Possible++
		switch {
		case pairs[at] >= minPairSamples:
			out.Covered++
		case pairs[at] == 0:
			out.Never++
		}
	}
	return out
}
