package ranges

import (
	"math"
	"slices"
	"strconv"

	"hone/loop/space"
)

// This file suggests a new range and new bins for a numeric factor, from where the tilt (the reweighting that was
// learned from sample scores) has moved its values. It works with positions, which are values in units of the present
// bins: 2.5 is the middle of the third bin. A stratum is a class of samples with a tilt of its own.
//
// f.Untilted and f.Tilted are histograms over positions, before and after the tilt, and f.In(i) is the tilted one of
// stratum i. Their method quantile returns a position, and Mass the share of the values between two positions.

const (
	// A narrowed range omits at most pooledTail of all tilted values at each end, and stratumTail of any stratum's.
	pooledTail  = 0.025
	stratumTail = 0.1
	// minCut is the share of the untilted values that moving an end must remove.
	minCut = 0.15
	// Values pile up at an end if the outer endShare of the untilted values has grown by the factor minPileUp.
	endShare  = 0.1
	minPileUp = 2
	// fittedBins is the approximate number of bins that Edges returns.
	fittedBins = 8
	// maxRounding is the fraction of a range by which rounding may move an edge.
	maxRounding = 0.02
)

// Edge is a round value of a numeric factor, and its position.
type Edge struct {
	Value, Position float64
}

// hasEnds reports whether the tilt says anything about the ends of a range. A tilt that does not accumulate shows only
// a direction.
func (f *Factor) hasEnds() bool {
	return f.accumulated && f.Kind == space.Numeric && f.Scale != space.Circular
}

// Range returns the range that holds about 95 % of the tilted values, and most of every stratum's. An end stays unless
// the tilt has all but emptied it. narrowed reports whether either end has moved.
func (f *Factor) Range() (low, high Edge, narrowed bool) {
	end := float64(len(f.Levels))
	low = Edge{Value: f.Levels[0].Low}
	high = Edge{Value: f.Levels[len(f.Levels)-1].High, Position: end}
	if !f.hasEnds() {
		return low, high, false
	}

	from := f.Tilted.quantile(pooledTail)
	to := f.Tilted.quantile(1 - pooledTail)
	for i := range f.strata {
		from = min(from, f.In(i).quantile(stratumTail))
		to = max(to, f.In(i).quantile(1-stratumTail))
	}

	if f.Integer { // the range keeps every number that it touches
		below, _ := f.wholeEdges(from)
		_, above := f.wholeEdges(to)
		from = below.Position
		to = above.Position
	}

	tolerance := maxRounding * (to - from)
	if f.Untilted.Mass(0, from) >= minCut {
		low = f.edgeNear(from, tolerance)
	}
	if f.Untilted.Mass(to, end) >= minCut {
		high = f.edgeNear(to, tolerance)
	}
	return low, high, low.Position > 0 || high.Position < end
}

// Edges divides the Range of a numeric factor into bins that can express the tilt. It keeps the present edges within
// the range, because the density may jump there.
func (f *Factor) Edges() []Edge {
	low, high, _ := f.Range()
	span := high.Position - low.Position

	// Split the part of each present bin that lies in the range, in proportion to its width, but no more finely than
	// the tilt resolves it.
	edges := []Edge{low}
	for l := int(low.Position); float64(l) < high.Position; l++ {
		from := max(low.Position, float64(l))
		end := high
		if float64(l+1) < high.Position {
			end = Edge{Value: f.Levels[l].High, Position: float64(l + 1)}
		}

		width := end.Position - from
		bins := min(f.Tilted.parts, int(math.Round(fittedBins*width/span)))
		for i := 1; i < bins; i++ {
			edges = append(edges, f.edgeNear(from+width*float64(i)/float64(bins), maxRounding*span))
		}
		edges = append(edges, end)
	}
	return slices.Compact(edges) // the edges of an integer factor may round to the same number
}

// wholeEdges returns the edges of an integer factor between which a position lies.
func (f *Factor) wholeEdges(position float64) (below, above Edge) {
	level := min(int(position), len(f.Levels)-1)
	edgeAt := func(value float64) Edge {
		if value == f.Levels[level].High {
			return Edge{Value: value, Position: float64(level + 1)}
		}
		return Edge{Value: value, Position: float64(level) + float64(f.Fraction(space.Code(level), value))/space.Whole}
	}

	offset := min((position-float64(level))*space.Whole, space.Whole-1)
	value, _ := f.Value(space.Code(level), uint32(offset))
	return edgeAt(value), edgeAt(value + 1)
}

// edgeNear returns a present edge within a tolerance of a position, or else the value with the fewest digits there.
// For an integer factor, it returns the nearest whole number.
func (f *Factor) edgeNear(position, tolerance float64) Edge {
	if f.Integer {
		below, above := f.wholeEdges(position)
		if position-below.Position <= above.Position-position {
			return below
		}
		return above
	}

	level := min(int(position), len(f.Levels)-1)
	bin := f.Levels[level]
	switch {
	case position-float64(level) <= tolerance:
		return Edge{Value: bin.Low, Position: float64(level)}
	case float64(level+1)-position <= tolerance:
		return Edge{Value: bin.High, Position: float64(level + 1)}
	}

	// Value and Fraction convert between a value and its offset in the bin, in units of 1/space.Whole.
	exact, _ := f.Value(space.Code(level), uint32((position-float64(level))*space.Whole))

	// Try 0 first, and then the exact value with 1, 2, ... significant digits. A float64 has at most 17.
	rounded := 0.0
	for digits := 1; digits <= 17; digits++ {
		if bin.Low < rounded && rounded < bin.High {
			at := float64(level) + float64(f.Fraction(space.Code(level), rounded))/space.Whole
			if math.Abs(at-position) <= tolerance {
				return Edge{Value: rounded, Position: at}
			}
		}
		rounded, _ = strconv.ParseFloat(strconv.FormatFloat(exact, 'g', digits, 64), 64) // it always parses
	}
	return Edge{Value: exact, Position: position}
}

// PilesUp reports, for each end of the range, whether the tilted values pile up there: the tilt has raised the end
// substantially, and more than any other part.
func (f *Factor) PilesUp() (low, high bool) {
	if !f.hasEnds() {
		return false, false
	}

	// growth is the factor by which the tilt has raised each part of the histogram.
	growth := make([]float64, len(f.Tilted.masses))
	for i, before := range f.Untilted.masses {
		if before > 0 {
			growth[i] = f.Tilted.masses[i] / before
		}
	}
	peak := slices.Max(growth)

	lowShare := f.Tilted.Mass(0, f.Untilted.quantile(endShare))
	highShare := f.Tilted.Mass(f.Untilted.quantile(1-endShare), float64(len(f.Levels)))
	low = growth[0] == peak && lowShare >= minPileUp*endShare
	high = growth[len(growth)-1] == peak && highShare >= minPileUp*endShare
	return low, high
}
