package evidence

import (
	"cmp"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file has the steps of Cover that concern runs of adjacent levels: their share of the false discovery rate, and
// the choice of where a run ends.

// weightedBenjaminiHochberg sets the q-values of slices with and without runs, giving each family its own
// share of the false discovery rate. It scales p-values as if each family made up that share of all tests.
func weightedBenjaminiHochberg(levels, withRuns []Cell, tests, runTests, already int) []Cell {
	all := slices.Concat(levels, withRuns)
	p := make([]float64, len(all))
	for i := range all {
		p[i] = all[i].P
		if i < len(levels) {
			all[i].P *= float64(tests) / (1 - runFDRShare) / float64(tests+runTests)
		} else {
			all[i].P *= float64(runTests) / runFDRShare / float64(tests+runTests)
		}
	}

	all = benjaminiHochberg(all, tests+runTests, already)
	for i := range all {
		all[i].P = p[i]
	}
	return all
}

// narrows reports whether s, which lies inside t, adds no run of its own. A run that spans most levels holds
// most of the failures of any slice, and so is uninformative.
func narrows(s space.Slice, t space.Slice) bool {
	return !slices.ContainsFunc(s, func(p space.Predicate) bool { return p.Run > 0 && !slices.Contains(t, p) })
}

// growRuns extends the runs of a slice one level at a time, at either end. A level is added if its rows fail
// significantly more (5 %, Bonferroni-corrected for the run ends examined) and it raises the slice's z-score.
// Slices that were counted with runs are returned unchanged.
func (t *SliceCounts) growRuns(c Cell, rate float64) Cell {
	if t.Settings.Runs < 2 || c.runs != nil || t.runs.has(c.Slice) {
		return c
	}

	numEnds := 2 * lists.Count(c.Slice, func(p space.Predicate) bool {
		return space.AllowsRuns(&t.space.Factors[p.Factor])
	})
	for grown := true; grown; {
		grown = false
		for _, p := range c.Slice {
			f := &t.space.Factors[p.Factor]
			if !space.AllowsRuns(f) {
				continue
			}

			for _, next := range []int{p.Level - 1, p.Last() + 1} {
				p = *c.Slice.Of(p.Factor)

				// Skip a level that does not exist, or that would make the run too long or span all levels. p.Run
				// counts the levels after the first, so the longer run would have p.Run+2.
				if next < 0 || next >= len(f.Levels) || p.Run+2 > min(t.Settings.Runs, len(f.Levels)-1) {
					continue
				}
				neighbour := t.CountSlice(c.Slice.With(space.Predicate{Factor: p.Factor, Level: next}))
				if neighbour.N == 0 {
					continue
				}

				t.test(&neighbour, rate)
				if neighbour.P > .05/float64(numEnds) {
					continue
				}

				wider := t.CountSlice(c.Slice.With(space.Predicate{
					Factor: p.Factor,
					Level:  min(p.Level, next),
					Run:    p.Run + 1,
				}))
				t.test(&wider, rate)

				if wider.Z > c.Z {
					wider.Q = c.Q
					c = wider
					grown = true
				}
			}
		}
	}

	return c
}

// deepen is the counterpart of descend for slices that were counted with single levels only. The best
// narrower slice may then need a run that has not been grown yet, and none of whose levels holds enough of
// the excess alone.
func (t *SliceCounts) deepen(c Cell, significant []Cell, rate float64, fit DescentRule) Cell {
	for t.Settings.Runs > 1 {
		next := -1
		for i := range significant {
			child := &significant[i]
			if len(child.Slice) > len(c.Slice) && child.Within(c.Slice) &&
				narrows(child.Slice, c.Slice) && !t.runs.has(child.Slice) &&
				(next < 0 || child.Z > significant[next].Z) {
				next = i
			}
		}

		if next < 0 {
			break
		}
		grown := t.growRuns(significant[next], rate)
		if len(grown.Slice) <= len(c.Slice) || grown.Excess(rate) < t.Settings.Descent*c.Excess(rate) ||
			(fit != nil && !fit(&c, &grown, rate)) {
			break
		}
		c = grown
	}

	return c
}

// closeTo reports whether the cell's z-score is within sampling error of best, the best cell on the same
// factors. The ends of a run are uncertain: squared z-scores are twice the log-likelihood ratios, and they
// may differ by less than the 95 % quantile of χ² with two degrees of freedom.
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
		if c.runs == nil && len(c.Slice) == len(best.Slice) && c.Within(best.Slice) &&
			c.closeTo(&best) && (out.runs != nil || c.Z > out.Z) {
			out = *c
		}
	}
	return out
}

// preferRemembered replaces a slice with a nearly identical remembered slice: one that shares at least half
// of the level combinations and has a close z-score. Otherwise noise would move the ends of a run from round
// to round, and damping would lose track of the slice each time.
func (t *SliceCounts) preferRemembered(c Cell, remembered []space.Slice, rate float64) Cell {
	best := c
	if t.Settings.Runs < 2 || slices.ContainsFunc(remembered, c.Slice.Equal) {
		return c
	}

	for _, slice := range remembered {
		if sharedLevels(c.Slice, slice) < .5 {
			continue
		}

		previous := t.CountSlice(slice)
		if previous.N == 0 {
			continue
		}

		t.test(&previous, rate)
		if previous.closeTo(&c) && (previous.Z > best.Z || best.Slice.Equal(c.Slice)) {
			previous.Q = c.Q
			best = previous
		}
	}

	return best
}

// sharedLevels returns the Jaccard index of the two slices' sets of level combinations.
func sharedLevels(s space.Slice, t space.Slice) float64 {
	if !space.Overlaps(s, t) {
		return 0
	}

	sizeS := 1.0
	sizeT := 1.0
	intersection := 1.0
	for _, p := range s {
		q := t.Of(p.Factor)
		sizeS = sizeS * float64(p.Run+1)
		sizeT = sizeT * float64(q.Run+1)
		intersection *= float64(min(p.Last(), q.Last()) - max(p.Level, q.Level) + 1)
	}
	return intersection / (sizeS + sizeT - intersection)
}

// has reports whether slices on the same factors as slice are counted with runs.
func (x *runCounts) has(slice space.Slice) bool {
	return x != nil && slices.ContainsFunc(x.tables, func(table *runTable) bool {
		return len(table.factors) == len(slice) && !slices.ContainsFunc(slice, func(p space.Predicate) bool {
			return !slices.Contains(table.factors, p.Factor)
		})
	})
}

// CountSlice builds the cell of a slice by scanning all remaining lines.
func (t *SliceCounts) CountSlice(slice space.Slice) Cell {
	lanes := make([]uint64, t.lanes)
	spread := groupSpread{}
	rows := uint64(0)
	for _, batch := range t.batches {
		lines := batch.linesInSlice(slice, t.executor)
		if t.grouped {
			slices.SortStableFunc(lines, func(a, b uint32) int { return cmp.Compare(batch.group[a], batch.group[b]) })
		}

		for _, i := range lines {
			s := batch.lines.stratumOf(batch.inputIndex(int(i)))
			for lane, values := range t.lanesOf(batch, s) {
				lanes[t.strata[s].lane+lane] += values[i]
			}
			rows += t.rowsOf(batch, int(i))
			if t.grouped {
				t.addGroupRows(&spread, batch, int(i))
			}
		}
	}

	groupSize := 1.0
	if t.grouped && rows > 0 {
		groupSize = spread.squares / float64(rows)
	}
	c := t.cellFromSums(lanes, groupSize)
	c.Slice = slice
	return c
}
