package decide

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"hone/loop/internal/display"
	"hone/loop/ranges"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/tilting"
)

// This file advises users to widen the range of a numeric factor. A round's tilt holds odds that multiply the share
// of each level (bin), and that grow with the sample scores at that level: see tilt.go. If the odds peak at the lowest
// or the highest level, the most useful values may lie beyond the range.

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

// maxEdgeRatio limits the factor by which advice moves a positive edge towards 0 and any edge on a log scale.
const maxEdgeRatio = 4

// NarrowRanges lists the numeric factors whose range looks too narrow in a round of the space: the tilted values pile up
// at an end. It advises on one end of a factor only, the lower if both qualify.
//
// It reads only the round's tilt and affects no decision. Edits are left empty, since they need the space's document.
func NarrowRanges(s *space.Space, r *space.Round) (out []NarrowRange) {
	switch {
	case r.Tilt == nil:
		return nil
	case r.Tilt.Steps == 0: // only a tilt that accumulates counts its steps
		return regressionRanges(s, r)
	case comparesWholeScenes(r):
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
