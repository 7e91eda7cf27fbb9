package evidence

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file counts and tests slices with runs: ranges of adjacent levels of an ordered factor. Each factor or pair of
// factors has a two-dimensional table of sums by level. A slice is a rectangle (box) in that table, and a summed-area
// table gives its sums in constant time. search_run_ends.go adjusts the ends of the runs that were found.
//
// A slot is an index along one side of the table: a level plus 1, or 0 for a row without a level. A table of one
// factor has a dummy second factor with the single slot 1. Each entry has several integer sums, called lanes. A line
// is one or more identical input rows. Unlike in the other tables, every level has a slot here, however rare it is.
// The entry of the slots a and b is at a·numSecond + b.

// Limits on the search over runs of levels. If there would be more than maxBoxes slices, or counting them
// would take more than maxRunWork additions, the maximum run length is reduced. A factor with more than
// MaxPairedLevels levels gets runs only on its own, not in pairs of factors.
const (
	maxBoxes        = 1 << 20
	maxRunWork      = 2e9
	MaxPairedLevels = 64
)

// runFDRShare is the share of the false discovery rate allotted to slices with runs. They are numerous and
// strongly correlated: tested in one family with single-level slices, they would cost those most of their
// power. This is the p-value weighting of Genovese, Roeder and Wasserman (2006).
const runFDRShare = .1

// runCounts counts the slices of one or two predicates of which at least one is a run of
// adjacent levels.
type runCounts struct {
	counter *SliceCounts
	tables  []*runTable
}

// runTable holds the counts of one or two factors by level, and the slices with runs (boxes) to be tested.
type runTable struct {
	factors []int
	// maxRun is the maximum run length. numFirst and numSecond are the numbers of slots of the first and the
	// second factor: slot 0 for codes that are not levels, then one per level.
	maxRun              int
	numFirst, numSecond int
	// sums is indexed by lane and slot.
	sums  [][]uint64
	boxes []box
}

// box is an inclusive range of slots for each factor.
type box struct {
	first, last [2]uint16
	// groupSize is as in Cell, and 1 if rows have no groups.
	groupSize float32
}

// countPredicates returns the number of predicates on a factor (levels and runs), and the most that hold for one row.
func countPredicates(f *space.Factor, maxRun int) (boxes, containing float64) {
	levels := len(f.Levels)
	boxes = float64(levels)
	containing = 1
	for length := 2; space.AllowsRuns(f) && length <= min(maxRun, levels-1); length++ {
		boxes += float64(levels - length + 1)
		containing += float64(length)
	}
	return boxes, containing
}

// countRuns counts the remaining lines into run tables.
func (sc *SliceCounts) countRuns() *runCounts {
	runs := &runCounts{counter: sc}

	// sets[0] lists the single factors that allow runs, and sets[1] the pairs in which at least one factor does.
	var sets [2][][]int
	unpinned := func(f int) bool { return sc.space.Factors[f].Pin == nil }
	for f := range sc.space.Factors {
		if !unpinned(f) {
			continue
		}
		if space.AllowsRuns(&sc.space.Factors[f]) {
			sets[0] = append(sets[0], []int{f})
		}

		for g := range f {
			first := &sc.space.Factors[g]
			second := &sc.space.Factors[f]
			hasRuns := space.AllowsRuns(first) || space.AllowsRuns(second)
			if unpinned(g) && hasRuns && max(len(first.Levels), len(second.Levels)) <= MaxPairedLevels {
				sets[1] = append(sets[1], []int{g, f})
			}
		}
	}

	// Give the tables of each order the longest runs that fit the limits.
	for orderIndex := range min(2, sc.Settings.Order) {
		maxRun := sc.Settings.Runs
		for maxRun > 1 && !sc.countable(sets[orderIndex], maxRun) {
			maxRun--
		}
		for i := 0; i < len(sets[orderIndex]) && maxRun > 1; i++ {
			runs.tables = append(runs.tables, sc.newRunTable(sets[orderIndex][i], maxRun))
		}
	}

	runs.addOrSubtract(sc.batch, nil, false) // add all lines
	sc.executor.run(len(runs.tables), func(i int) { sc.listBoxes(runs.tables[i]) })
	return runs
}

// countable reports whether the boxes of the given factor sets fit within the limits.
func (sc *SliceCounts) countable(sets [][]int, maxRun int) bool {
	totalBoxes := 0.0
	work := 0.0
	for _, set := range sets {
		boxes := 1.0
		containing := 1.0
		for _, f := range set {
			factorBoxes, factorContaining := countPredicates(&sc.space.Factors[f], maxRun)
			boxes *= factorBoxes
			containing *= factorContaining
		}

		// A line costs one addition per table. Only group sizes need an addition for each box that contains the line.
		if !sc.grouped {
			containing = 1
		}
		totalBoxes += boxes
		work += containing * float64(sc.batch.len())
	}

	return totalBoxes <= maxBoxes && work <= maxRunWork
}

// newRunTable returns an empty table of one or two factors. With one, numSecond of 2 is that of the dummy factor.
func (sc *SliceCounts) newRunTable(factors []int, maxRun int) *runTable {
	table := &runTable{
		factors:   factors,
		maxRun:    maxRun,
		numFirst:  len(sc.space.Factors[factors[0]].Levels) + 1,
		numSecond: 2,
	}
	if len(factors) > 1 {
		table.numSecond = len(sc.space.Factors[factors[1]].Levels) + 1
	}

	table.sums = sc.newSums(table.numFirst * table.numSecond)
	return table
}

// slot returns a line's level plus 1, or 0 if its code is not a level.
func (batch *lineBatch) slot(factor, line int) uint16 {
	code := batch.input.codes[factor][batch.inputIndex(line)]
	if !code.IsLevel() {
		return 0
	}
	return uint16(code) + 1
}

// addOrSubtract adds the selected lines of a batch to every table, or subtracts them. A nil selection means all lines.
func (runs *runCounts) addOrSubtract(batch *lineBatch, selected []uint32, subtract bool) {
	// One task handles consecutive tables with the same first factor, so that they share its column. starts holds the
	// index of each task's first table.
	var starts []int
	for i, table := range runs.tables {
		previous := runs.tables[max(0, i-1)]
		if i == 0 || table.factors[0] != previous.factors[0] || len(table.factors) != len(previous.factors) {
			starts = append(starts, i)
		}
	}

	runs.counter.executor.run(len(starts), func(i int) {
		tables := runs.tables[starts[i]:]
		if i+1 < len(starts) {
			tables = runs.tables[starts[i]:starts[i+1]]
		}

		firstSlots := make([]uint32, countBlockLines)
		secondSlots := make([]uint16, countBlockLines)
		values := lists.Tabulate(laneCount, func(int) []uint64 { return make([]uint64, countBlockLines) })

		runs.counter.forEachChunk(batch, selected, func(stratum int, lines []uint32) {
			// Gather the lines' values. Negated values subtract, because unsigned sums wrap around.
			lanes := runs.counter.lanesOf(batch, stratum)
			for j, line := range lines {
				firstSlots[j] = uint32(batch.slot(tables[0].factors[0], int(line)))
				for lane := range lanes {
					values[lane][j] = lanes[lane][line]
					if subtract {
						values[lane][j] = -values[lane][j]
					}
				}
			}

			for _, table := range tables {
				for j, line := range lines {
					secondSlots[j] = 1
					if len(table.factors) > 1 {
						secondSlots[j] = batch.slot(table.factors[1], int(line))
					}
				}

				// Each stratum has its own lanes in a table, starting at strata[stratum].lane.
				for lane := range lanes {
					addToCells(table.sums[runs.counter.strata[stratum].lane+lane],
						firstSlots[:len(lines)], uint32(table.numSecond), secondSlots, values[lane])
				}
			}
		})
	})
}

// forEachChunk calls f with the selected lines of a batch in order, in chunks of at most countBlockLines from one
// stratum. A nil selection means all lines.
func (sc *SliceCounts) forEachChunk(batch *lineBatch, selected []uint32, f func(stratum int, lines []uint32)) {
	if selected != nil {
		for from, to := 0, 0; from < len(selected); from = to {
			s := batch.stratumAt(selected[from])
			limit := min(len(selected), from+countBlockLines)
			for to < limit && batch.stratumAt(selected[to]) == s {
				to++
			}
			f(s, selected[from:to])
		}
		return
	}

	lines := make([]uint32, countBlockLines)
	for _, block := range batch.blocks(countBlockLines) {
		blockLines := lines[:block.to-block.from]
		for i := range blockLines {
			blockLines[i] = uint32(block.from + i)
		}
		f(block.stratum, blockLines)
	}
}

// forEachRun calls f with the first and last slot of every level and run of the i-th factor, in slice order.
func (sc *SliceCounts) forEachRun(table *runTable, i int, f func(first, last int)) {
	if i == len(table.factors) {
		f(1, 1) // the dummy second factor
		return
	}

	factor := &sc.space.Factors[table.factors[i]]
	levels := len(factor.Levels)
	maxRun := 1
	if space.AllowsRuns(factor) {
		maxRun = min(table.maxRun, levels-1)
	}

	for first := 1; first <= levels; first++ {
		for last := first; last <= min(levels, first+maxRun-1); last++ {
			f(first, last)
		}
	}
}

// listBoxes lists the boxes of a table that have the minimum support and are not redundant with a wider or a
// shorter box. Both filters use row counts only, not failures, so they do not bias the tests.
func (sc *SliceCounts) listBoxes(table *runTable) {
	// Sum the row counts of all strata. Each is in its stratum's first lane, above the errors if that lane is packed.
	rows := make([]uint64, table.numFirst*table.numSecond)
	for s := range sc.strata {
		for i, v := range table.sums[sc.strata[s].lane] {
			rows[i] += v >> sc.rowCountShift(s)
		}
	}

	// summedArea is a summed-area table of rows, including the slots of codes that are not levels.
	// before(a, b) is the number of rows whose slots are less than a and b.
	stride := table.numSecond + 1
	summedArea := make([]uint64, (table.numFirst+1)*stride)
	before := func(a, b int) uint64 { return summedArea[a*stride+b] }
	for a := range table.numFirst {
		for b := range table.numSecond {
			summedArea[(a+1)*stride+b+1] = rows[a*table.numSecond+b] + before(a, b+1) + before(a+1, b) - before(a, b)
		}
	}

	// rowsIn counts the rows in the box with the slots a0 to a1 of the first factor, and b0 to b1 of the second.
	rowsIn := func(a0, a1, b0, b1 int) uint64 {
		return before(a1+1, b1+1) - before(a0, b1+1) - before(a1+1, b0) + before(a0, b0)
	}

	lastA := table.numFirst - 1
	lastB := table.numSecond - 1
	sc.forEachRun(table, 0, func(a0, a1 int) {
		sc.forEachRun(table, 1, func(b0, b1 int) {
			n := rowsIn(a0, a1, b0, b1)

			// Skip a box of single levels, which the ordinary tables count, and one without the minimum support.
			if (a0 == a1 && b0 == b1) || n < sc.minRows() {
				return
			}

			// Skip a box that has nearly all rows of the slice that omits one of its predicates. A box of one factor is
			// compared with the rows that have any level of it.
			wider := []uint64{rowsIn(1, lastA, 1, lastB)}
			if len(table.factors) > 1 {
				wider = []uint64{rowsIn(a0, a1, 0, lastB), rowsIn(0, lastA, b0, b1)}
			}

			for _, w := range wider {
				if redundant(n, w) {
					return
				}
			}

			// Skip a box that keeps nearly all its rows without the first or the last level of a run.
			if a0 < a1 && redundant(n-min(rowsIn(a0, a0, b0, b1), rowsIn(a1, a1, b0, b1)), n) {
				return
			}
			if b0 < b1 && redundant(n-min(rowsIn(a0, a1, b0, b0), rowsIn(a0, a1, b1, b1)), n) {
				return
			}

			table.boxes = append(table.boxes, box{
				first:     [2]uint16{uint16(a0), uint16(b0)},
				last:      [2]uint16{uint16(a1), uint16(b1)},
				groupSize: 1,
			})
		})
	})

	if sc.grouped {
		sc.countBoxGroups(table)
	}
}

// countBoxGroups computes each box's mean group size, and drops boxes with too few groups.
func (sc *SliceCounts) countBoxGroups(table *runTable) {
	// containing lists, for each slot, the boxes that contain it.
	containing := make([][]uint32, table.numFirst*table.numSecond)
	for i, b := range table.boxes {
		for x := b.first[0]; x <= b.last[0]; x++ {
			for y := b.first[1]; y <= b.last[1]; y++ {
				at := int(x)*table.numSecond + int(y)
				containing[at] = append(containing[at], uint32(i))
			}
		}
	}

	// Add each line, group by group, to the boxes that contain it.
	spreads := make([]groupSpread, len(table.boxes))
	batch := sc.batch
	for _, line := range sc.linesByGroup {
		secondSlot := 1 // of the dummy factor
		if len(table.factors) > 1 {
			secondSlot = int(batch.slot(table.factors[1], int(line)))
		}
		at := int(batch.slot(table.factors[0], int(line)))*table.numSecond + secondSlot
		for _, i := range containing[at] {
			sc.addGroupRows(&spreads[i], int(line))
		}
	}

	// The mean size of a row's group is the sum of the squared group sizes, divided by the number of rows.
	kept := table.boxes[:0]
	lanes := make([]uint64, sc.lanesPerCell)
	prefix := sc.prefixSums(table)
	for i, b := range table.boxes {
		if spreads[i].groups >= minSliceGroups {
			table.read(prefix, &b, lanes)
			b.groupSize = float32(spreads[i].squares / sc.decodeRows(lanes))
			kept = append(kept, b)
		}
	}
	table.boxes = kept
}

// prefixSums returns a summed-area table over the levels, for each lane: the entry of the slots a and b sums the
// slots 1 to a and 1 to b. The entries of slot 0 stay 0, so that read needs no special case for the first level.
func (sc *SliceCounts) prefixSums(table *runTable) [][]uint64 {
	prefix := make([][]uint64, sc.lanesPerCell)
	for lane, sums := range table.sums {
		prefix[lane] = make([]uint64, len(sums))
		for a := 1; a < table.numFirst; a++ {
			row := uint64(0)
			for b := 1; b < table.numSecond; b++ {
				row += sums[a*table.numSecond+b]
				prefix[lane][a*table.numSecond+b] = row + prefix[lane][(a-1)*table.numSecond+b]
			}
		}
	}
	return prefix
}

// read writes the sums of a box to lanes. prefix is the result of prefixSums.
func (table *runTable) read(prefix [][]uint64, b *box, lanes []uint64) {
	high := int(b.last[0]) * table.numSecond
	low := int(b.first[0]-1) * table.numSecond
	right := int(b.last[1])
	left := int(b.first[1]) - 1
	for lane, sums := range prefix {
		lanes[lane] = sums[high+right] - sums[low+right] - sums[high+left] + sums[low+left]
	}
}

// testBoxes tests the boxes of a table. It returns those that reach the minimum z-score, and the number that
// have the minimum support and an effective size of minRows or more.
func (table *runTable) testBoxes(sc *SliceCounts, rate, minRows float64) (found []Cell, supported int) {
	prefix := sc.prefixSums(table)
	lanes := make([]uint64, sc.lanesPerCell)
	for i := range table.boxes {
		table.read(prefix, &table.boxes[i], lanes)
		c := sc.cellFromSums(lanes, float64(table.boxes[i].groupSize))
		if !(c.Effective >= sc.Settings.MinimumSupport) || c.N/c.designBeforeTest < minRows {
			continue
		}

		supported++
		sc.setZAndP(&c, rate)
		if c.Z >= sc.Settings.MinimumZ {
			c.runs = table
			c.index = i
			found = append(found, c)
		}
	}

	return found, supported
}

// slice returns the slice that box i counts.
func (table *runTable) slice(i int) space.Slice {
	var slice space.Slice
	for j, f := range table.factors {
		first := int(table.boxes[i].first[j])
		last := int(table.boxes[i].last[j])
		slice = append(slice, space.Predicate{Factor: f, Level: first - 1, Run: last - first})
	}
	return slice
}

// runHitsAndTestCount returns the slices with runs that reach the minimum z-score, and the number of
// tests. The p-value of n rows is at least rate^n, so a slice needs minRows rows to reach the strictest threshold. A
// first pass counts the tests, which gives minRows. If that exceeds the minimum support, a second pass applies it.
func (sc *SliceCounts) runHitsAndTestCount(order int, rate float64) (found []Cell, tests int) {
	found, tests = sc.TestRuns(order, rate, 0)
	minRows := math.Log(runFDRShare*sc.Settings.FalseDiscovery/float64(max(tests, 1))) / math.Log(rate)
	if minRows > sc.Settings.MinimumSupport/sc.dispersion {
		return sc.TestRuns(order, rate, minRows)
	}
	return found, tests
}

// TestRuns applies testBoxes to every table with order factors. It counts the tables on first use.
func (sc *SliceCounts) TestRuns(order int, rate, minRows float64) (found []Cell, supported int) {
	if sc.Settings.Runs < 2 {
		return nil, 0
	}
	if sc.runs == nil {
		sc.runs = sc.countRuns()
	}

	tables := slices.DeleteFunc(slices.Clone(sc.runs.tables), func(table *runTable) bool {
		return len(table.factors) != order
	})
	cells := make([][]Cell, len(tables))
	counts := make([]int, len(tables))
	sc.executor.run(len(tables), func(i int) { cells[i], counts[i] = tables[i].testBoxes(sc, rate, minRows) })
	return slices.Concat(cells...), lists.Sum(counts)
}
