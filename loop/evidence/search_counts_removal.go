package evidence

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// Greedy covering picks the best slice, removes its rows, and searches the remaining rows for the next slice. This file
// removes rows by subtracting them from the counted tables, which costs time in proportion to the slice and not to all
// rows. The sums are integers, so the subtraction is exact.
//
// A batch holds lines (identical rows) in columns, and a table the cells (slices) of one set of factors. Both have
// integer sums, called lanes: see search_batch.go. A line's cell has the key rank·width + place: see cellTable.

// Remove subtracts the rows of a slice from every counted cell, except rows that also lie in a slice of except.
// Mean group sizes are not updated: they describe a whole slice, not its remainder after removals.
func (sc *SliceCounts) Remove(slice space.Slice, except ...space.Slice) {
	batch := sc.batch
	lines := slices.DeleteFunc(batch.linesInSlice(slice, sc.executor), func(line uint32) bool {
		return slices.ContainsFunc(except, func(excepted space.Slice) bool {
			return lineInSlice(batch.input.codes, excepted, batch.inputIndex(int(line)))
		})
	})
	sc.hasRemoved = true
	if len(lines) == 0 {
		return
	}

	// Lines that an overlapping slice has already removed subtract zero.
	if sc.root != nil { // tables have been counted
		sc.subtractFromTables(sc.gather(batch, lines))
	}
	if sc.runs != nil { // slices that span several adjacent levels are counted apart
		sc.runs.addOrSubtract(batch, lines, true /* subtract */)
	}
	sc.zeroLines(lines)
}

// zeroLines subtracts lines from the totals and sets their lanes to zero, so that tables counted later omit them.
func (sc *SliceCounts) zeroLines(lines []uint32) {
	batch := sc.batch
	for _, line := range lines {
		stratum := batch.stratumAt(line)
		for lane, values := range sc.lanesOf(batch, stratum) {
			sc.total[sc.strata[stratum].lane+lane] -= values[line]
			values[line] = 0
		}
		if sc.graded {
			sc.squaredErrors[stratum] -= batch.squaredErrors[line]
			batch.squaredErrors[line] = 0
		}
	}
}

// minCubeRemovalLines is the number of lines per factor from which removal uses cubes. With fewer lines,
// planning the cubes costs as much as it saves.
const minCubeRemovalLines = 64

// subtractFromTables subtracts a batch from every counted table. A large batch is first summed in cubes, each of which
// serves several tables in one pass over the lines. The tables that no cube covers stay marked as wanted, and are then
// updated one by one.
func (sc *SliceCounts) subtractFromTables(batch *lineBatch) {
	// sc.tables has the tables of one factor, then of two, and so on. Those of each order are the prefixes of the next.
	// sc.levels has an entry for each factor.
	prefixes := []*cellTable{sc.root}
	for _, tables := range sc.tables {
		for _, prefix := range prefixes {
			prefix.wanted = lists.Map(prefix.next, func(next *cellTable) bool { return next != nil })
		}
		if batch.len() >= minCubeRemovalLines*len(sc.levels) {
			cubes := sc.planCubes(prefixes, batch) // unmarks the tables that they cover
			sc.executor.run(len(cubes), func(i int) { sc.subtractCube(batch, &cubes[i]) })
		}

		tasks := slices.Collect(slices.Chunk(prefixes, prefixesPerTask))
		sc.executor.run(len(tasks), func(i int) { sc.subtractFromWanted(tasks[i], batch) })
		prefixes = tables
	}
}

// prefixesPerTask is the number of prefix tables that one executor task handles with a shared rank buffer.
const prefixesPerTask = 8

// subtractFromWanted subtracts a batch from the child tables of the prefixes that are marked as wanted.
func (sc *SliceCounts) subtractFromWanted(prefixes []*cellTable, batch *lineBatch) {
	var ranks []uint32
	for _, prefix := range prefixes {
		if !slices.Contains(prefix.wanted, true) {
			continue
		}
		if ranks == nil {
			ranks = make([]uint32, batch.len())
		}

		sc.fillRanks(ranks, prefix, batch, 0)
		for factor, table := range prefix.next {
			if !prefix.wanted[factor] {
				continue
			}

			// Summing first avoids a lookup for each line, but needs an array with an entry for every key.
			numKeys := sc.numKeys(prefix, factor)
			if !table.indexedByKey && sc.dense(numKeys) {
				sc.subtractSummed(table, batch, ranks, make([]uint64, numKeys))
			} else {
				sc.subtractLineByLine(table, batch, ranks)
			}
		}
	}
}

// subtractLineByLine subtracts each line of a batch from its cell. ranks holds each line's rank in the table's prefix,
// from which the cell's key follows (see cellTable.keys). A table not indexed by key needs a lookup.
func (sc *SliceCounts) subtractLineByLine(table *cellTable, batch *lineBatch, ranks []uint32) {
	width := uint32(sc.width(table.factor))
	places := batch.places[table.factor]
	for _, span := range batch.ranges {
		from := span.from
		to := span.to
		for lane, values := range sc.lanesOf(batch, span.stratum) {
			offset := sc.strata[span.stratum].lane + lane // of this lane within a cell
			if table.indexedByKey {
				subtractFromCells(table.sums[offset:], sc.lanesPerCell,
					ranks[from:to], width, places[from:to], values[from:to])
				continue
			}
			for line := from; line < to; line++ {
				if rank := table.rank(ranks[line]*width + uint32(places[line])); rank > 0 {
					table.sums[int(rank-1)*sc.lanesPerCell+offset] -= values[line]
				}
			}
		}
	}
}

// subtractFromCells subtracts values from one lane of a table indexed by key. That lane of the cell with key k is
// sums[k*lanes].
func subtractFromCells(sums []uint64, lanes int, ranks []uint32, width uint32, places []uint16, values []uint64) {
	// Lets the compiler drop two bounds checks.
	places = places[:len(ranks)]
	values = values[:len(ranks)]
	for i, rank := range ranks {
		sums[int(rank*width+uint32(places[i]))*lanes] -= values[i]
	}
}

// subtractSummed subtracts a batch from a table not indexed by key, without a lookup for each line. One lane at a time,
// it sums the lines in byKey, a zeroed array with an entry for every possible key, and subtracts these sums.
func (sc *SliceCounts) subtractSummed(table *cellTable, batch *lineBatch, ranks []uint32, byKey []uint64) {
	width := uint32(sc.width(table.factor))
	places := batch.places[table.factor]
	for _, span := range batch.ranges {
		from := span.from
		to := span.to
		for lane, values := range sc.lanesOf(batch, span.stratum) {
			addToCells(byKey, ranks[from:to], width, places[from:to], values[from:to])
			offset := sc.strata[span.stratum].lane + lane
			for cell, key := range table.keys {
				table.sums[cell*sc.lanesPerCell+offset] -= byKey[key]
			}
			clear(byKey)
		}
	}
}
