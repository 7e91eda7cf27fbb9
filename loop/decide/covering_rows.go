package decide

import (
	"slices"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file plans samples so that every combination of a few factors' levels occurs, as in pairwise testing. A row is
// a row of the covering array, not of evidence: a slice that fixes many factors, and so covers many combinations.

// Limits on the number of combinations whose coverage is tracked, and on the factors per combination.
const (
	maxCells         = 1 << 17
	maxCoverageOrder = 3
)

// combinationCounts counts the samples of every combination of levels of order factors. A set is one choice of order
// factors, and a cell is one combination of a set's levels. Counts saturate at maxCoverCount, since further samples
// make no difference.
//
// For example, order 2 over the factors weather, light and lens has three sets, and weather=fog ∧ light=low is a cell
// of the first. The counts of all cells lie in one array, set after set.
type combinationCounts struct {
	space *space.Space
	order int
	// factors lists the factors to combine, in ascending order.
	factors []int
	// sets lists the combinations of factors in order, each as a slice whose levels are all 0. firstCell holds the
	// index of each set's first cell in count.
	sets      []space.Slice
	firstCell []int
	count     []uint8
	// bans lists the slices in which no row may lie.
	bans []space.Slice
}

// Special values of a cell's count. uncoverable marks a cell that can never be drawn; it exceeds every real count, so
// the cell is treated as covered.
const (
	maxCoverCount = 14
	uncoverable   = 15
)

// newCombinationCounts returns counts that are all 0. Pinned and single-level factors are omitted, because
// covering the other factors covers them too.
func newCombinationCounts(s *space.Space, order int, names []string) (*combinationCounts, error) {
	c := &combinationCounts{space: s, order: order}
	for _, name := range names {
		f := s.Factor(name)
		if f < 0 {
			return nil, invalid.Errorf("coverage.factors", "space %q has no factor %q", s.Name, name)
		}
		c.factors = append(c.factors, f)
	}

	slices.Sort(c.factors)
	c.factors = slices.Compact(c.factors)
	if len(names) == 0 {
		c.factors = lists.Indices(len(s.Factors))
	}

	c.factors = slices.DeleteFunc(c.factors, func(f int) bool {
		return s.Factors[f].Pin != nil || len(s.Factors[f].Levels) == 1
	})

	// List every set, by recursion, and reserve its cells. walk returns false once there are too many cells.
	cells := 0
	set := make(space.Slice, 0, order)
	var walk func(from int) bool
	walk = func(from int) bool {
		if len(set) == order {
			c.sets = append(c.sets, slices.Clone(set))
			c.firstCell = append(c.firstCell, cells)
			size := 1
			for _, p := range set {
				size *= len(s.Factors[p.Factor].Levels) // at most MaxLevels³
			}
			cells += size
			return cells <= maxCells
		}

		for i := from; i < len(c.factors); i++ {
			set = append(set, space.Predicate{Factor: c.factors[i]})
			if !walk(i + 1) {
				return false
			}
			set = set[:len(set)-1]
		}
		return true
	}
	if !walk(0) {
		return nil, invalid.Errorf("coverage.order", "the factors have more than %d combinations of %d levels",
			maxCells, order).
			WithRemedy("a lower order, or fewer factors under coverage.factors")
	}

	c.count = make([]uint8, cells)
	return c, nil
}

// cell returns the index of the combination that codes have on a set of factors, or -1 if one of the factors
// has no level.
func (c *combinationCounts) cell(set int, codes []space.Code) int {
	// The index within the set has the levels as its digits, in mixed radix.
	index := 0
	for _, p := range c.sets[set] {
		code := codes[p.Factor]
		if !code.IsLevel() {
			return -1
		}
		index = index*len(c.space.Factors[p.Factor].Levels) + int(code)
	}
	return c.firstCell[set] + index
}

// slice returns the combination of levels that a cell counts.
func (c *combinationCounts) slice(set, cell int) space.Slice {
	slice := slices.Clone(c.sets[set])
	index := cell - c.firstCell[set]
	for i := len(slice) - 1; i >= 0; i-- {
		levels := len(c.space.Factors[slice[i].Factor].Levels)
		slice[i].Level = index % levels
		index /= levels
	}
	return slice
}

// add counts a sample; some of its codes may be unknown.
func (c *combinationCounts) add(codes []space.Code) {
	for set := range c.sets {
		if index := c.cell(set, codes); index >= 0 && c.count[index] < maxCoverCount {
			c.count[index]++
		}
	}
}

// coveringArray builds a covering array: at most limit slices that cover the combinations with fewer than minSamples
// samples. One sample is made of each slice.
//
// Rows are built greedily, as in PICT (Czerwonka 2006). A row starts from the first combination with the
// largest deficit, the number of samples that it lacks. For each further factor it adds the level that covers the
// most other deficits. Factors that would cover nothing more stay free and are drawn from the base.
//
// Each row is counted as a sample. Combinations that the constraints or the base exclude are detected along
// the way and not tried again. quotaFactor is the campaign's quota_by factor, or -1. Every row fixes a level of it.
func (c *combinationCounts) coveringArray(
	feasibility *space.Feasibility, base []space.Marginal, minSamples, limit, quotaFactor int,
) ([]space.Slice, error) {
	builder := rowBuilder{
		combinationCounts: c,
		feasibility:       feasibility,
		base:              base,
		minSamples:        uint8(minSamples),
		quotaFactor:       quotaFactor,
		codes:             make([]space.Code, len(c.space.Factors)),
		constrained:       feasibility.ConstrainedFactors(),
	}

	// Visit the cells with the fewest samples first.
	var rows []space.Slice
	for count := range builder.minSamples {
		for set := range c.sets {
			for cell := c.firstCell[set]; cell < c.end(set) && len(rows) < limit; cell++ {
				if c.count[cell] != count {
					continue
				}

				row, err := builder.row(c.slice(set, cell))
				if err != nil {
					return nil, err
				}
				if row == nil {
					c.count[cell] = uncoverable
					continue
				}

				c.add(builder.codes)
				rows = append(rows, row)
			}
		}
	}

	return rows, nil
}

// ban excludes from coverage all combinations inside the banned slices. It returns how many of them had fewer
// than minSamples samples.
func (c *combinationCounts) ban(bans []space.Slice, minSamples int) (n int) {
	c.bans = bans
	if len(bans) == 0 {
		return 0
	}

	for set := range c.sets {
		for cell := c.firstCell[set]; cell < c.end(set); cell++ {
			if !banned(bans, c.slice(set, cell)) {
				continue
			}
			if c.count[cell] < uint8(minSamples) {
				n++
			}
			c.count[cell] = uncoverable
		}
	}
	return n
}

// end is the position after the last cell of a set.
func (c *combinationCounts) end(set int) int {
	if set+1 < len(c.firstCell) {
		return c.firstCell[set+1]
	}
	return len(c.count)
}

// numUncovered returns the number of coverable combinations with fewer than minSamples samples.
func (c *combinationCounts) numUncovered(minSamples int) int {
	return lists.Count(c.count, func(count uint8) bool { return count < uint8(minSamples) })
}

// rowBuilder builds the rows of a covering array, one at a time.
type rowBuilder struct {
	*combinationCounts
	feasibility *space.Feasibility
	base        []space.Marginal
	minSamples  uint8
	quotaFactor int
	// codes are those of the current row, Unknown for factors that are free.
	codes []space.Code
	// constrained marks the factors that occur in a constraint, a condition or a conditional distribution.
	constrained []bool
}

// row extends a combination to a row. It returns nil if the combination cannot be drawn, either at all or
// with any level of quotaFactor.
func (w *rowBuilder) row(cell space.Slice) (space.Slice, error) {
	row := cell
	for f := range w.codes {
		w.codes[f] = space.Unknown
	}

	if ok, err := w.feasibility.Drawable(w.base, row); err != nil || !ok {
		return nil, err
	}

	for _, p := range row {
		w.codes[p.Factor] = space.Code(p.Level)
	}

	for _, f := range w.factors {
		if w.codes[f] != space.Unknown {
			continue
		}
		var err error
		row, err = w.addBestLevel(row, f, w.gains(f))
		if err != nil {
			return nil, err
		}
	}

	if w.quotaFactor >= 0 && w.codes[w.quotaFactor] == space.Unknown {
		// No level of this factor adds coverage, so take the most probable feasible one.
		var err error
		row, err = w.addBestLevel(row, w.quotaFactor, w.masses(w.quotaFactor))
		if err != nil || w.codes[w.quotaFactor] == space.Unknown {
			return nil, err
		}
	}
	return row, nil
}

// addBestLevel adds to a row the level of factor f with the largest positive gain that can be drawn together
// with the row's other levels. If there is none, it returns the row unchanged.
func (w *rowBuilder) addBestLevel(row space.Slice, f int, gains []uint64) (space.Slice, error) {
	for {
		best := slices.Index(gains, slices.Max(gains))
		if gains[best] == 0 {
			return row, nil
		}

		extended := row.With(space.Predicate{Factor: f, Level: best})
		ok := !banned(w.bans, extended)
		if ok && w.constrained[f] { // a level of any other factor needs only mass, which its gain implies
			var err error
			ok, err = w.feasibility.Drawable(w.base, extended)
			if err != nil {
				return nil, err
			}
		}

		if ok {
			w.codes[f] = space.Code(best)
			return extended, nil
		}
		gains[best] = 0 // try the next best level
	}
}

// masses returns the mass of each of a factor's levels in the base. If the factor's shares depend on another factor,
// its marginal has several distributions one after another, and their masses are summed.
func (w *rowBuilder) masses(factor int) []uint64 {
	masses := make([]uint64, len(w.space.Factors[factor].Levels))
	for l := range masses {
		for r := 0; r < len(w.base[factor]); r += len(masses) {
			masses[l] += space.LevelMass(w.base[factor][r:r+len(masses)], l)
		}
	}
	return masses
}

// gains returns, for each level of a factor, the total deficit of the combinations that the row would cover with it.
func (w *rowBuilder) gains(factor int) []uint64 {
	// Start every gain at 0. Levels without mass are marked instead, so that the loop below skips them.
	gains := w.masses(factor)
	for l, mass := range gains {
		gains[l] = 0
		if mass == 0 { // the base never draws it
			gains[l] = neverDrawn
		}
	}

	// Try each level in every set that includes the factor.
	for set, factors := range w.sets {
		if factors.Level(factor) < 0 {
			continue
		}

		for l := range gains {
			w.codes[factor] = space.Code(l)
			index := w.cell(set, w.codes)
			if index < 0 {
				break // another factor of the set is free
			}
			if w.count[index] < w.minSamples && gains[l] < neverDrawn {
				gains[l] += uint64(w.minSamples - w.count[index])
			}
		}
	}

	w.codes[factor] = space.Unknown
	for l := range gains {
		if gains[l] == neverDrawn {
			gains[l] = 0
		}
	}
	return gains
}

// neverDrawn marks, within gains, a level that has no mass in the base. It exceeds every real gain.
const neverDrawn = 1 << 60
