package evidence

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file has the steps of Cover that concern runs of adjacent levels: their share of the false discovery rate, and
// the choice of where a run ends. A run is a predicate that spans the levels Level to Level+Run of an ordered factor,
// such as "speed is in bins 3 to 5". Only slices of one or two factors are counted with runs (search_runs.go). Other
// slices are found with single levels, and growRuns then extends them.
//
// Cover is the greedy search for failing slices (search.go). A Cell is a slice with its counts; sc.setZAndP sets its
// z-score Z and p-value P against rate, the failure rate of the remaining rows. Its excess is its failures minus those
// expected at that rate, and its field runs is nil unless it comes from a table with runs. Settings.Runs is the longest
// run allowed, in levels, so a value below 2 disables runs.

// weightedBenjaminiHochberg sets the q-values of slices with and without runs, giving each family its own
// share of the false discovery rate. It scales p-values as if each family made up that share of all tests.
//
// tests and runTests are the numbers of tests in the two families, and numFound the number of slices already found. The
// returned cells have their original p-values.
func weightedBenjaminiHochberg(withoutRuns, withRuns []Cell, tests, runTests, numFound int) []Cell {
	all := slices.Concat(withoutRuns, withRuns)
	unscaled := make([]float64, len(all))
	for i := range all {
		unscaled[i] = all[i].P
		if i < len(withoutRuns) {
			all[i].P *= float64(tests) / (1 - runFDRShare) / float64(tests+runTests)
		} else {
			all[i].P *= float64(runTests) / runFDRShare / float64(tests+runTests)
		}
	}

	all = benjaminiHochberg(all, tests+runTests, numFound)
	for i := range all {
		all[i].P = unscaled[i]
	}
	return all
}

// addsNoRun reports whether inner, which lies inside outer, adds no run of its own. A run that spans most levels holds
// most of the failures of any slice, and so is uninformative.
func addsNoRun(inner, outer space.Slice) bool {
	return !slices.ContainsFunc(inner, func(p space.Predicate) bool { return p.Run > 0 && !slices.Contains(outer, p) })
}

// growRuns extends the runs of a slice one level at a time, at either end. A level is added if its rows fail
// significantly more (5 %, Bonferroni-corrected for the run ends examined) and it raises the slice's z-score.
// Slices that were counted with runs are returned unchanged.
func (sc *SliceCounts) growRuns(c Cell, rate float64) Cell {
	if sc.Settings.Runs < 2 || c.runs != nil || sc.runs.coversFactorsOf(c.Slice) {
		return c
	}

	numEnds := 2 * lists.Count(c.Slice, func(p space.Predicate) bool {
		return space.AllowsRuns(&sc.space.Factors[p.Factor])
	})
	for grown := true; grown; {
		grown = false
		for _, p := range c.Slice {
			if !space.AllowsRuns(&sc.space.Factors[p.Factor]) {
				continue
			}

			for _, nextLevel := range []int{p.Level - 1, p.Last() + 1} {
				if longer, ok := sc.tryExtendRun(c, p.Factor, nextLevel, numEnds, rate); ok {
					c = longer
					grown = true
				}
			}
		}
	}

	return c
}

// tryExtendRun returns c with its run on a factor extended to the adjacent nextLevel, and whether that is better.
func (sc *SliceCounts) tryExtendRun(c Cell, factor, nextLevel, numEnds int, rate float64) (Cell, bool) {
	p := c.Slice.Of(factor)
	numLevels := len(sc.space.Factors[factor].Levels)

	// Skip a level that does not exist, or that would make the run too long or span all levels. p.Run
	// counts the levels after the first, so the longer run would have p.Run+2.
	maxLength := min(sc.Settings.Runs, numLevels-1)
	if nextLevel < 0 || nextLevel >= numLevels || p.Run+2 > maxLength {
		return c, false
	}

	// The added level must fail significantly on its own.
	neighbour := sc.CountSlice(c.Slice.With(space.Predicate{Factor: factor, Level: nextLevel}))
	if neighbour.N == 0 {
		return c, false
	}

	sc.setZAndP(&neighbour, rate)
	if neighbour.P > .05/float64(numEnds) {
		return c, false
	}

	longerRun := space.Predicate{Factor: factor, Level: min(p.Level, nextLevel), Run: p.Run + 1}
	longer := sc.CountSlice(c.Slice.With(longerRun))
	sc.setZAndP(&longer, rate)

	longer.Q = c.Q // only the search assigns q-values, so keep that of the slice that it found
	return longer, longer.Z > c.Z
}

// descendAfterGrowing repeatedly replaces c by a narrower significant cell that, once its runs are grown, keeps the
// fraction Settings.Descent of c's excess. rule, unless it is nil, may veto that. For example, fog ∧ night ∧ speed 4
// may hold half of the excess of fog ∧ night, too little for descend, while fog ∧ night ∧ speed 4-5 holds all of it.
func (sc *SliceCounts) descendAfterGrowing(c Cell, significant []Cell, rate float64, rule DescentRule) Cell {
	for {
		// Find the narrower cell with the highest z-score, among those counted without runs.
		next := -1
		for i := range significant {
			child := &significant[i]
			if !child.refines(&c) || sc.runs.coversFactorsOf(child.Slice) {
				continue
			}
			if next < 0 || child.Z > significant[next].Z {
				next = i
			}
		}

		if next < 0 {
			break
		}

		// Grow its runs, and only then apply the conditions of descend.
		grown := sc.growRuns(significant[next], rate)
		if len(grown.Slice) <= len(c.Slice) || grown.Excess(rate) < sc.Settings.Descent*c.Excess(rate) {
			break
		}
		if rule != nil && !rule(&c, &grown, rate) {
			break
		}
		c = grown
	}

	return c
}

// closeTo reports whether the cell's z-score is within sampling error of best, the best cell on the same
// factors. The ends of a run are uncertain: squared z-scores are twice the log-likelihood ratios, and they
// may differ by less than 5.99, the 95 % quantile of χ² with two degrees of freedom (a run has two ends).
func (c *Cell) closeTo(best *Cell) bool { return c.Z > 0 && best.Z*best.Z-c.Z*c.Z < 5.99 }

// preferSingleLevels returns the best significant cell without runs that lies inside best and is close to it,
// because a run may include further levels by chance. If there is none, it returns best.
func preferSingleLevels(best Cell, significant []Cell) Cell {
	if best.runs == nil {
		return best
	}

	out := best
	for i := range significant {
		c := &significant[i]
		isCandidate := c.runs == nil && len(c.Slice) == len(best.Slice) && c.Within(best.Slice) && c.closeTo(&best)
		isFirst := out.runs != nil // out is still best, the only cell with runs that it can be
		if isCandidate && (isFirst || c.Z > out.Z) {
			out = *c
		}
	}
	return out
}

// preferRemembered replaces a slice with a nearly identical one from earlier rounds: one that shares at least half
// of the level combinations and has a close z-score. Otherwise noise would move the ends of a run from round
// to round, and each round would take the slice for a new one, without the history of its earlier rounds.
func (sc *SliceCounts) preferRemembered(c Cell, remembered []space.Slice, rate float64) Cell {
	best := c
	if sc.Settings.Runs < 2 || slices.ContainsFunc(remembered, c.Slice.Equal) {
		return c
	}

	for _, slice := range remembered {
		if sharedLevels(c.Slice, slice) < .5 {
			continue
		}

		previous := sc.CountSlice(slice)
		if previous.N == 0 {
			continue
		}

		sc.setZAndP(&previous, rate)

		// The first close slice replaces c even with a lower z-score. Later ones must beat it.
		isFirst := best.Slice.Equal(c.Slice)
		if previous.closeTo(&c) && (isFirst || previous.Z > best.Z) {
			previous.Q = c.Q
			best = previous
		}
	}

	return best
}

// sharedLevels returns the Jaccard index of the two slices' sets of level combinations.
func sharedLevels(a, b space.Slice) float64 {
	if !space.Overlaps(a, b) { // also if their factors differ
		return 0
	}

	sizeA := 1.0
	sizeB := 1.0
	intersection := 1.0
	for _, p := range a {
		q := b.Of(p.Factor)
		sizeA *= float64(p.Run + 1)
		sizeB *= float64(q.Run + 1)
		intersection *= float64(min(p.Last(), q.Last()) - max(p.Level, q.Level) + 1)
	}
	return intersection / (sizeA + sizeB - intersection)
}

// coversFactorsOf reports whether slices on the same factors as slice are counted with runs.
func (runs *runCounts) coversFactorsOf(slice space.Slice) bool {
	return runs != nil && slices.ContainsFunc(runs.tables, func(table *runTable) bool {
		return len(table.factors) == len(slice) && !slices.ContainsFunc(slice, func(p space.Predicate) bool {
			return !slices.Contains(table.factors, p.Factor)
		})
	})
}

// CountSlice builds the cell of a slice by scanning all remaining lines. It adds up their lanes, the integer sums of a
// cell. If rows have groups, it visits them group by group, so that spread can sum the squared group sizes.
func (sc *SliceCounts) CountSlice(slice space.Slice) Cell {
	lanes := make([]uint64, sc.lanesPerCell)
	spread := groupSpread{}
	rows := uint64(0)
	batch := sc.batch
	lines := batch.linesInSlice(slice, sc.executor)
	if sc.grouped {
		slices.SortStableFunc(lines, func(a, b uint32) int { return cmp.Compare(batch.group[a], batch.group[b]) })
	}

	for _, i := range lines {
		stratum := batch.stratumAt(i)
		for lane, values := range sc.lanesOf(batch, stratum) {
			lanes[sc.strata[stratum].lane+lane] += values[i]
		}
		rows += sc.rowsOf(int(i))
		if sc.grouped {
			sc.addGroupRows(&spread, int(i))
		}
	}

	groupSize := 1.0 // the mean size of a row's group
	if sc.grouped && rows > 0 {
		groupSize = spread.squares / float64(rows)
	}
	c := sc.cellFromSums(lanes, groupSize)
	c.Slice = slice
	return c
}
