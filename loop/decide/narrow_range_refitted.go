package decide

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/gonum/floats"

	"hone/loop/internal/display"
	"hone/loop/space"
)

// This file reads stored data: it derives the advice of rounds whose tilt an early release fitted afresh by one
// regression. An end level must have a greater effect on the scores than every interior level, and a significantly
// greater one than its neighbour.

// The standard errors by which an end level must exceed its neighbour: over all strata, or within a single one. The
// second is higher, because each stratum is another test.
const (
	pooledMinZ  = 3
	stratumMinZ = 4
)

// regressionRanges is NarrowRanges for a tilt whose odds are the effects of one regression.
func regressionRanges(s *space.Space, r *space.Round) (out []NarrowRange) {
	// The base with and without the odds gives an estimate of how many scores each level had. The second keeps the
	// tilt's strata, so that the two are comparable. An invalid round gets no advice.
	feasibility := space.NewFeasibility(s)
	tilted, err := feasibility.Distribution(r.Base, r.Tilt)
	if err != nil {
		return nil
	}
	withoutOdds := *r.Tilt
	withoutOdds.Factors = nil
	untilted, err := feasibility.Distribution(r.Base, &withoutOdds)
	if err != nil {
		return nil
	}

	// Test each factor whose range has two ends.
	target := s.Shares(r.Target)
	for _, tiltedFactor := range r.Tilt.Factors {
		factor := &s.Factors[tiltedFactor.Factor]
		if factor.Kind != space.Numeric || factor.Scale == space.Circular || len(factor.Levels) < 2 {
			continue
		}

		effects := &levelEffects{
			TiltedFactor: tiltedFactor,
			space:        s,
			round:        r,
			feasibility:  feasibility,
			untilted:     untilted,
			tilted:       tilted,
			counts:       map[int][]float64{},
		}

		// Shares has an entry for each stratum, or none if there is only one.
		for stratum := range max(1, len(tilted.Shares)) {
			if !maybeCapped(effects.odds(stratum), target[tiltedFactor.Factor]) {
				effects.strata = append(effects.strata, stratum)
			}
		}
		if advice, ok := effects.advise(); ok {
			out = append(out, advice)
		}
	}
	return out
}

// maybeCapped reports whether a ban may have lowered one of the odds: capBannedOdds limits a banned level's odds to the
// mean odds. Such odds do not show the effects of the levels. The test sees only the odds, not the bans, so it also
// holds if an unbanned level happens to lie at the mean; that stratum then contributes no advice.
func maybeCapped(odds, shares []float64) bool {
	mean := floats.Dot(shares, odds)
	const tolerance = 2e-4 // odds are stored with four decimals
	return slices.ContainsFunc(odds, func(x float64) bool { return math.Abs(x-mean) < tolerance })
}

// levelEffects recovers from a tilt the effects of one factor's levels on the ranks of the scores, and estimates their
// standard errors. A round stores neither. A stratum is a level of the tilt's stratifying factor, such as a class; a
// tilt without such a factor has one stratum.
type levelEffects struct {
	space.TiltedFactor
	space            *space.Space
	round            *space.Round
	feasibility      *space.Feasibility
	untilted, tilted *space.Distribution
	// strata are those whose odds show the effects.
	strata []int
	// counts caches the results of scoredSamples.
	counts map[int][]float64
}

// odds returns the odds of the factor's levels in a stratum. A single row of odds applies to all strata.
func (e *levelEffects) odds(stratum int) []float64 { return e.Odds[min(stratum, len(e.Odds)-1)] }

// advise tests both ends of the range.
func (e *levelEffects) advise() (NarrowRange, bool) {
	f := &e.space.Factors[e.Factor]
	last := len(f.Levels) - 1
	advice := NarrowRange{Factor: f.Name}
	advice.Low, advice.High = space.Extent(f)
	low, high := widerRange(f)

	// For each end, edge points to the field of the advice that is set to wider if the scores favour that end.
	var ends, edges []string
	for _, end := range []struct {
		name             string
		level, neighbour int
		edge             *float64
		wider            float64
	}{
		{"lowest", 0, 1, &advice.Low, low},
		{"highest", last, last - 1, &advice.High, high},
	} {
		if end.wider == *end.edge { // this end cannot be extended
			continue
		}
		if where, ok := e.favoured(end.level, end.neighbour); ok {
			*end.edge = end.wider
			ends = append(ends, fmt.Sprintf("its %s level, %s%s", end.name, f.Levels[end.level].Name, where))
			edges = append(edges, strconv.FormatFloat(end.wider, 'g', -1, 64))
		}
	}

	advice.Sentence = fmt.Sprintf(
		"The range of %s may be too narrow: the scores rise towards %s. Extend it to %s, if the generator supports such values.",
		f.Name, strings.Join(ends, ", and towards "), display.Join(edges))
	return advice, len(ends) > 0
}

// favoured reports whether the scores favour an end level. If they do so only in some strata, where names them.
func (e *levelEffects) favoured(end, neighbour int) (where string, ok bool) {
	if e.peaksAtEnd(end, neighbour, e.strata, pooledMinZ) {
		return "", true
	}

	var names []string
	for _, stratum := range e.strata {
		if len(e.Odds) > 1 && e.peaksAtEnd(end, neighbour, []int{stratum}, stratumMinZ) {
			names = append(names, e.space.Factors[e.tilted.By].Levels[stratum].Name)
		}
	}

	if len(names) == 0 {
		return "", false
	}
	return fmt.Sprintf(", for %s=%s",
		e.space.Factors[e.tilted.By].Name, display.List(len(names), func(i int) string { return names[i] })), true
}

// peaksAtEnd reports whether, over the given strata, an end level exceeds its neighbour by minZ standard errors, no
// interior level exceeds the end level, and the other end does not do so significantly.
func (e *levelEffects) peaksAtEnd(end, neighbour int, strata []int, minZ float64) bool {
	exceeds := func(a, b int, minZ float64) bool {
		// Counting scores under the constraints is costly, so look at the odds first.
		return slices.ContainsFunc(strata, func(s int) bool { return e.odds(s)[a] > e.odds(s)[b] }) &&
			e.zScore(a, b, strata) > minZ
	}

	last := len(e.Odds[0]) - 1
	otherEnd := last - end
	if !exceeds(end, neighbour, minZ) || exceeds(otherEnd, end, pooledMinZ) {
		return false
	}

	for l := 1; l < last; l++ {
		if exceeds(l, end, 0) {
			return false
		}
	}
	return true
}

// zScore returns the effect of level a minus that of level b, in standard errors. It is the inverse-variance
// weighted mean over the strata in which the constraints allow both levels, and 0 if there are none.
func (e *levelEffects) zScore(a, b int, strata []int) float64 {
	var sum, weights float64
	for _, s := range strata {
		scoredA := e.scoredSamples(a)[s]
		scoredB := e.scoredSamples(b)[s]
		if scoredA > 0 && scoredB > 0 {
			weight := scoredA * scoredB / (scoredA + scoredB) // a difference of means has the variance 1/A + 1/B
			sum += weight * math.Log(e.odds(s)[a]/e.odds(s)[b])
			weights += weight
		}
	}

	if weights == 0 {
		return 0
	}

	// Log odds are effects times tiltScale. The round does not store the variance that set that scale, so the explained
	// variance stands in for it.
	explained := e.round.Tilt.Explained
	weightedEffects := sum / tiltScale(explained)

	// The ranks have variance 1. The lower bound keeps a perfect fit from giving a standard error of 0.
	residualVariance := max(.01, 1-explained)
	standardError := math.Sqrt(weights * residualVariance) // of weightedEffects
	return weightedEffects / standardError
}

// scoredSamples estimates the number of independently scored samples of a level in each stratum, and errs on the low
// side. It is the number of independent scores, times the level's mean share in the earlier rounds. It assumes that:
//
//   - all models scored the same samples, and samples that share a block or a sticky value count as one;
//   - the earlier rounds were of equal size, and the first of them was not tilted;
//   - in the others, the level had the lower of its untilted and its present tilted share.
func (e *levelEffects) scoredSamples(level int) []float64 {
	if counts, ok := e.counts[level]; ok {
		return counts
	}

	// shares returns, for each stratum, the share of a distribution's samples that have this stratum and the level.
	shares := func(d *space.Distribution) []float64 {
		out := make([]float64, max(1, len(d.Shares)))
		// After an error, no level has scores.
		parts, _ := d.Within(e.feasibility, space.Slice{{Factor: e.Factor, Level: level}})
		for _, p := range parts {
			out[p.Stratum] = p.Mass
		}
		return out
	}

	t := e.round.Tilt
	sharedBy := space.SharedBy(e.space, e.Factor, e.round.Block)
	independentScores := float64(t.Scores) / float64(max(1, len(t.Models))*sharedBy)
	earlierRounds := max(1, e.round.Number-1)
	firstRoundShare := 1 / float64(earlierRounds)
	untilted := shares(e.untilted)
	tilted := shares(e.tilted)
	counts := make([]float64, len(untilted))
	for s, share := range untilted {
		counts[s] = independentScores * (firstRoundShare*share + (1-firstRoundShare)*min(share, tilted[s]))
	}

	e.counts[level] = counts
	return counts
}

// tiltScale returns the factor by which the regression converted fitted ranks of the given variance to log odds.
func tiltScale(variance float64) float64 {
	const strength = 2.5  // the standard deviation of the log odds
	const fullEffect = .3 // the standard deviation of the fitted ranks at which a tilt had full strength
	return strength / max(fullEffect, math.Sqrt(variance))
}
