package decide

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"hone/loop/internal/display"
	"hone/loop/ranges"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/tilting"
)

// This file advises users to widen the range of a numeric factor. A round's tilt holds odds that multiply the share
// of each level (bin), and that grow with the sample scores at that level: see tilt.go. If the odds peak at the lowest
// or the highest level, the most useful values may lie beyond the range.
//
// There are two kinds of tilt. One is fitted afresh in each round by a regression: see regressionRanges. The other
// accumulates, adding a step to the previous round's odds (tilt_accumulation.go): see piledRanges.

// NarrowRange is the advice to extend a numeric factor, because the sample scores rise towards an end of its range.
// If the tilt has all but emptied the other end, the suggested range omits that.
type NarrowRange struct {
	Factor   string      `json:"factor"`
	Low      float64     `json:"low" doc:"The suggested lower edge of the range; the present one if that end needs no change"`
	High     float64     `json:"high" doc:"The suggested upper edge, likewise"`
	Sentence string      `json:"sentence" doc:"The finding and the suggestion"`
	Edits    []SpaceEdit `json:"edits,omitempty" doc:"The entries to replace in the document of the round's space version. Omitted if they are too many or too long"`
}

// SpaceEdit replaces one entry of a space document.
type SpaceEdit struct {
	Line int    `json:"line" doc:"The line of the entry's key, from 1"`
	Text string `json:"text" example:"edges: [-0.1, 0.1, 0.35, 0.8]" doc:"The key with its new value"`
}

// The standard errors by which an end level must exceed its neighbour: over all strata, or within a single one. The
// second is higher, because each stratum is another test.
const (
	pooledMinZ  = 3
	stratumMinZ = 4
)

// NarrowRanges lists the numeric factors whose range looks too narrow in a round of the space: an end level has a
// greater effect on the scores than every interior level, and a significantly greater one than its neighbour. For a
// tilt that accumulates, the tilted values must pile up at an end instead.
//
// It reads only the round's tilt and affects no decision. Edits are left empty, since they need the space's document.
func NarrowRanges(s *space.Space, r *space.Round) []NarrowRange {
	if r.Tilt == nil {
		return nil
	}
	if r.Tilt.Steps > 0 { // only a tilt that accumulates counts its steps
		return piledRanges(s, r)
	}
	return regressionRanges(s, r)
}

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

// maxEdgeRatio limits the factor by which advice moves a positive edge towards 0 and, in piledRanges, any edge on a
// log scale.
const maxEdgeRatio = 4

// piledRanges is NarrowRanges for a tilt that accumulates. It advises on one end of a factor only, the lower if both
// qualify.
func piledRanges(s *space.Space, r *space.Round) (out []NarrowRange) {
	if comparesWholeScenes(r) {
		return nil
	}

	factors, _ := ranges.Fit(s, r) // an invalid round gets no advice
	for _, f := range factors {
		atLow, atHigh := f.PilesUp()
		if !atLow && !atHigh {
			continue
		}

		from, to := space.Extent(f.Factor)
		low, high := widerRange(f.Factor)
		if f.Scale == space.Log { // a wide range would otherwise grow by orders of magnitude
			low = max(low, from/maxEdgeRatio)
			high = min(high, to*maxEdgeRatio)
		}
		if f.Integer {
			low = math.Ceil(low)
		}

		// The other end is cut as in the fitted space.
		advice := NarrowRange{Factor: f.Name, Low: from, High: to}
		if cutLow, cutHigh, _ := f.Range(); ranges.CanRebin(s, f.Index) {
			advice.Low = cutLow.Value
			advice.High = space.Inclusive(f.Factor, cutHigh.Value)
		}

		switch {
		case atLow && low < from:
			advice.Low = low
			advice.Sentence = piledSentence(&advice, "lower", from, low, advice.High < to)
		case atHigh && high > to:
			advice.High = high
			advice.Sentence = piledSentence(&advice, "upper", to, high, advice.Low > from)
		default:
			continue
		}
		out = append(out, advice)
	}

	return out
}

// comparesWholeScenes reports whether a round was tilted by whole images that have several objects. Values then pile up
// wherever objects imitate the real backgrounds, as rotated signs imitate branches, and a wider range would do harm.
func comparesWholeScenes(r *space.Round) bool {
	return slices.ContainsFunc(roundnote.ArgumentsOf(roundnote.FactorFixed, r.Notes, r.CodedNotes), tilting.ConcernsScenes)
}

// piledSentence words the advice to extend an end from one edge to another. moves is set if the other end is cut.
func piledSentence(advice *NarrowRange, end string, from, to float64, moves bool) string {
	const condition = ", if the generator supports such values."
	if moves {
		return fmt.Sprintf("The range of %s may be misplaced: the tilted values pile up at its %s end, %g, "+
			"and avoid the other. Use %g to %g"+condition, advice.Factor, end, from, advice.Low, advice.High)
	}
	return fmt.Sprintf("The range of %s may be too narrow: the tilted values pile up at its %s end, %g. "+
		"Extend it to %g"+condition, advice.Factor, end, from, to)
}

// maybeCapped reports whether a ban may have lowered one of the odds: capBannedOdds limits a banned level's odds to the
// mean odds. Such odds do not show the effects of the levels. The test sees only the odds, not the bans, so it also
// holds if an unbanned level happens to lie at the mean; that stratum then contributes no advice.
func maybeCapped(odds, shares []float64) bool {
	mean := dot(shares, odds)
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

// widerRange returns the range of a numeric factor with one more level at each end, as wide on the factor's scale as
// the present range. It stays within the factor's hard limits or, if it declares none, within likelyLimits. If all
// edges are integers, so are the new ones.
func widerRange(f *space.Factor) (low, high float64) {
	from, to := space.Extent(f)

	// Rounding at the width's twelfth digit removes the noise of the subtraction, as in 0.35 - -0.1.
	unit := math.Pow(10, 11-math.Floor(math.Log10(to-from)))
	low = math.Round((2*from-to)*unit) / unit
	high = math.Round((2*to-from)*unit) / unit
	if f.Scale == space.Log {
		low = roundSignificant(from * from / to)
		high = roundSignificant(to * to / from)
	}

	lowest, highest, declared := space.HardLimits(f)
	if !declared {
		lowest, highest = likelyLimits(from, to, f.Scale)
	}
	low = max(low, lowest)
	high = min(high, highest)

	hasFractionalEdge := func(l space.Level) bool { return l.Low != math.Trunc(l.Low) || l.High != math.Trunc(l.High) }
	if !slices.ContainsFunc(f.Levels, hasFractionalEdge) {
		low = math.Ceil(low)
		high = math.Floor(high)
	}

	// Keep an edge whose replacement is not wider, or not finite. The negated comparisons catch NaN.
	if !(low < from) || math.IsInf(low, 0) {
		low = from
	}
	if !(high > to) || math.IsInf(high, 0) {
		high = to
	}
	return low, high
}

// likelyLimits guesses the limits of a factor from its range. Each end stops at the next value at which common
// quantities end: fractions, percentages, 8-bit levels and degrees.
//
//	Range         Limits        Rule
//	[0, 220]      [0, 255]      an end at such a value stays, and another one stops there
//	[-0.5, 0.8]   [-1, 1]       the same in both directions
//	[1, 6]        [1, 100]      a count or ratio that starts at 1 stays there
//	[2.4, 6]      [0.6, 100]    a positive range stays positive
func likelyLimits(from, to float64, scale space.Scale) (low, high float64) {
	stops := []float64{1, 100, 180, 255, 256, 360, math.Inf(1)}
	if from < 0 {
		stops = []float64{0, 1, 100, 180, 255, 360, math.Inf(1)}
	}
	nextStop := func(value float64) float64 {
		i, _ := slices.BinarySearch(stops, value)
		return stops[i]
	}

	switch {
	case from < 0:
		low = -nextStop(-from)
	case from == 1:
		low = 1
	case scale != space.Log: // a log scale cannot reach 0
		low = roundSignificant(from / maxEdgeRatio)
	}
	return low, nextStop(to)
}

// roundSignificant rounds to three significant digits.
func roundSignificant(x float64) float64 {
	x, _ = strconv.ParseFloat(display.Number(x), 64) // a formatted number always parses
	return x
}
