package tilting

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
)

// A tilt multiplies the share of each level of a factor by its odds. Steps are added up as log odds, on a grid of
// cells: a cell is a level or, for a numeric factor, an equal part of a level (bin). A stored tilt splits a cell's odds
// into two factors: the odds of its level, and its shape, which is relative to the other cells of that level. Each
// stratum, such as a class, may have odds of its own.

const (
	// minCells is the least number of cells of a numeric factor. More cells let a tilt follow finer effects.
	minCells = 32
	// minOdds bounds a level's odds relative to the best level's, and minShape a cell's relative to the mean of its
	// bin. They let later steps undo an error, and bound the importance weights.
	minOdds  = 1e-4
	minShape = 0.01
)

// grid divides a factor into cells.
type grid struct {
	*space.Factor
	// index is the factor's position in the space.
	index int
	// parts is the number of cells in each level.
	parts int
	// base holds each cell's share without a tilt.
	base []float64
}

// newGrid divides a factor whose levels have the given shares. Cells are numbered level by level, so cell/parts is a
// cell's level.
func newGrid(s *space.Space, factor int, shares []float64) *grid {
	g := &grid{Factor: &s.Factors[factor], index: factor, parts: 1}
	if g.Kind == space.Numeric {
		g.parts = (minCells + len(g.Levels) - 1) / len(g.Levels) // rounded up
	}
	g.base = lists.Tabulate(g.parts*len(g.Levels), func(cell int) float64 {
		return shares[cell/g.parts] / float64(g.parts)
	})
	return g
}

func (g *grid) cells() int { return len(g.base) }

// cellOf returns the cell of a scored sample, or -1 if the factor is absent or unknown.
func (g *grid) cellOf(scores *evidence.SampleValues, row int) int {
	code := scores.Codes[g.index][row]
	if !code.IsLevel() {
		return -1
	}

	position := evidence.MidPosition
	if scores.Positions != nil {
		position = int(scores.Positions[g.index][row])
	}

	// A position is one of evidence.Positions equal intervals of the bin. Take the part that contains its middle.
	part := (2*position + 1) * g.parts / (2 * evidence.Positions)
	return int(code)*g.parts + part
}

// table holds a number for each cell of a factor: in one row for all strata, or in a row for each.
type table [][]float64

// newTable returns one row of zeros, which as log odds means no tilt.
func (g *grid) newTable() table { return table{make([]float64, g.cells())} }

// row returns a stratum's row, or the only row if all strata share it.
func (t table) row(stratum int) []float64 { return t[min(stratum, len(t)-1)] }

// expand returns a copy with at least the given number of rows.
func (t table) expand(rows int) table {
	return lists.Tabulate(max(rows, len(t)), func(stratum int) []float64 { return slices.Clone(t.row(stratum)) })
}

// plus returns t + scale·other.
func (t table) plus(scale float64, other table) table {
	sum := t.expand(len(other))
	for stratum, row := range sum {
		for cell, value := range other.row(stratum) {
			row[cell] += scale * value
		}
	}
	return sum
}

// within returns the factor's entry in a tilt, or nil. The tilt may be nil.
func (g *grid) within(t *space.Tilt) *space.TiltedFactor {
	if t == nil {
		return nil
	}
	return lists.Find(t.Factors, func(f *space.TiltedFactor) bool { return f.Factor == g.index })
}

// logOdds recovers the log odds of the cells from a tilt, which may be nil.
func (g *grid) logOdds(t *space.Tilt) table {
	f := g.within(t)
	if f == nil {
		return g.newTable()
	}

	out := g.newTable().expand(len(f.Odds))
	for stratum, row := range out {
		// A shape is ignored if it was stored for another number of cells.
		hasShape := len(f.Shape) > 0 && len(f.Shape[stratum]) == len(row)
		for cell := range row {
			row[cell] = math.Log(f.Odds[stratum][cell/g.parts])
			if hasShape {
				row[cell] += math.Log(f.Shape[stratum][cell])
			}
		}
	}
	return out
}

// tiltedFactor is the inverse of logOdds, apart from bounds and rounding.
func (g *grid) tiltedFactor(logOdds table) space.TiltedFactor {
	f := space.TiltedFactor{Factor: g.index}
	for _, row := range logOdds {
		// shape starts as each cell's odds. Subtracting the maximum keeps Exp from overflowing.
		highest := slices.Max(row)
		shape := lists.Map(row, func(x float64) float64 { return math.Exp(x - highest) })

		// A level's odds are the mean of its cells. What remains of each cell is its shape: bin is a part of the
		// slice shape, so the loop changes that in place.
		var odds []float64
		for bin := range slices.Chunk(shape, g.parts) {
			mean := lists.Sum(bin) / float64(g.parts)
			odds = append(odds, mean)
			for part := range bin {
				bin[part] = rounded(max(minShape, bin[part]/mean))
			}
		}

		best := slices.Max(odds)
		f.Odds = append(f.Odds, lists.Map(odds, func(x float64) float64 { return rounded(max(minOdds, x/best)) }))
		if g.parts > 1 {
			f.Shape = append(f.Shape, shape)
		}
	}

	return f
}

// shares returns the shares of the cells under a row of log odds, without the floor.
func (g *grid) shares(logOdds []float64) []float64 {
	weights := lists.Tabulate(g.cells(), func(cell int) float64 { return g.base[cell] * math.Exp(logOdds[cell]) })
	total := lists.Sum(weights)
	return lists.Map(weights, func(weight float64) float64 { return weight / total })
}

// variance returns the variance of values that have the given shares.
func variance(values, shares []float64) float64 {
	var mean, squares float64
	for i, value := range values {
		mean += shares[i] * value
		squares += shares[i] * value * value
	}
	return max(0, squares-mean*mean)
}

// rounded keeps five decimals, so that a stored round stays small and readable.
func rounded(x float64) float64 { return math.Round(x*1e5) / 1e5 }
