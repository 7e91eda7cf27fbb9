package evidence

import (
	"slices"

	"hone/loop/space"
)

// Greedy covering picks the best slice, removes its rows, and searches the remaining rows for the next slice. This file
// removes rows by subtracting them from the counted tables, which costs time in proportion to the slice and not to all
// rows. The sums are integers, so the subtraction is exact. restore undoes all removals before the next search.
//
// Repeated searches set sc.restorable, and follow this sequence:
//
//	Remove   saves each table before its first change, subtracts the slice's lines, zeroes them, and records them in
//	         sc.removed (to undo) and sc.nextCachedLines (to reuse)
//	restore  puts back the saved sums and the lines; nextCachedLines becomes cachedLines
//	Remove   in the next search, finds a slice's lines in cachedLines without a scan
//
// A batch holds lines (identical rows) in columns, and a table the cells (slices) of one set of factors. Both have
// integer sums, called lanes: see search_batch.go. A line's cell has the key rank·width + place: see cellTable.

// sliceLines are the lines of a batch that lie in a slice.
type sliceLines struct {
	slice space.Slice
	batch *lineBatch

	positions []uint32
	// compact is a contiguous copy of the lines, which is faster to read once for every table. It is nil if no table
	// has been counted yet. It is never nil in a cached entry: a search counts tables before it removes any slice.
	compact *lineBatch
}

// removedLines are the positions in a batch of the lines that one removal set to zero.
type removedLines struct {
	batch     *lineBatch
	positions []uint32
}

// Remove subtracts the rows of a slice from every counted cell, except rows that also lie in a slice of except.
// Mean group sizes are not updated: they describe a whole slice, not its remainder after removals.
func (sc *SliceCounts) Remove(slice space.Slice, except ...space.Slice) {
	for _, found := range sc.linesIn(slice) {
		// After restore, the next search usually removes the same slices, so keep their lines for it.
		if sc.restorable {
			sc.nextCachedLines = append(sc.nextCachedLines, found)
		}
		if len(except) > 0 {
			found = sc.excluding(found, except)
		}

		if found.compact != nil {
			// Refresh the copy, so that lines which an overlapping slice has already removed subtract zero.
			found.compact.copyLanes(found.batch, found.positions)
			sc.subtractFromTables(found.compact)
		}

		// Slices that span several adjacent levels are counted apart, in sc.runs. Zeroing the lines must come last.
		sc.runs.remove(found.batch, found.positions)
		sc.removed = append(sc.removed, sc.zeroLines(found.batch, found.positions))
	}
}

// linesIn returns the lines that lie in a slice, batch by batch, including lines that were removed. It scans a batch
// only if the previous search has not cached the result.
func (sc *SliceCounts) linesIn(slice space.Slice) (all []*sliceLines) {
	for _, batch := range sc.batches {
		cached := slices.IndexFunc(sc.cachedLines, func(c *sliceLines) bool {
			return c.batch == batch && c.slice.Equal(slice)
		})
		if cached >= 0 {
			all = append(all, sc.cachedLines[cached])
			continue
		}

		found := &sliceLines{slice: slice, batch: batch, positions: batch.linesInSlice(slice, sc.executor)}
		if sc.root != nil { // tables have been counted
			found.compact = sc.gather(batch, found.positions)
		}
		all = append(all, found)
	}

	return all
}

// excluding returns a copy of found without the lines that lie in any of the excluded slices.
func (sc *SliceCounts) excluding(found *sliceLines, excluded []space.Slice) *sliceLines {
	batch := found.batch
	rest := &sliceLines{slice: found.slice, batch: batch}
	for _, line := range found.positions {
		isExcluded := slices.ContainsFunc(excluded, func(s space.Slice) bool {
			return lineInSlice(batch.input.codes, s, batch.inputIndex(int(line)))
		})
		if !isExcluded {
			rest.positions = append(rest.positions, line)
		}
	}

	if found.compact != nil {
		rest.compact = sc.gather(batch, rest.positions)
	}
	return rest
}

// zeroLines subtracts lines from the totals and sets their lanes to zero, so that tables counted later omit them. It
// returns the lines that it changed.
func (sc *SliceCounts) zeroLines(batch *lineBatch, lines []uint32) removedLines {
	removed := removedLines{batch: batch}
	for _, line := range lines {
		if batch.lanes[laneRows][line] == 0 {
			continue // the line has no rows, or was removed earlier
		}

		removed.positions = append(removed.positions, line)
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

	return removed
}

// minCubeRemovalLines is the number of lines per factor from which removal uses cubes. With fewer lines,
// planning the cubes costs as much as it saves.
const minCubeRemovalLines = 64

// subtractFromTables subtracts a batch from every counted table. A large batch is first summed in cubes, each of which
// serves several tables in one pass over the lines. The tables that no cube covers stay marked as wanted, and are then
// updated one by one.
func (sc *SliceCounts) subtractFromTables(batch *lineBatch) {
	if batch.len() == 0 {
		return
	}

	// sc.tables has the tables of one factor, then of two, and so on. Those of each order are the prefixes of the next.
	// sc.levels has an entry for each factor.
	prefixes := []*cellTable{sc.root}
	for _, tables := range sc.tables {
		wantExistingTables(prefixes)
		if batch.len() >= minCubeRemovalLines*len(sc.levels) {
			cubes := sc.planCubes(prefixes, []*lineBatch{batch}) // unmarks the tables that they cover
			sc.executor.run(len(cubes), func(i int) { sc.subtractCube(batch, &cubes[i]) })
		}
		prefixes = tables
	}

	sc.eachWantedTable(batch, func(table *cellTable, ranks []uint32) bool {
		if sc.restorable {
			table.save()
		}

		// Summing first avoids a lookup for each line, but needs an array with an entry for every key.
		numKeys := sc.numKeys(table.prefix, table.factor)
		if !table.indexedByKey && sc.dense(numKeys) {
			sc.subtractSummed(table, batch, ranks, make([]uint64, numKeys))
		} else {
			sc.subtractLineByLine(table, batch, ranks)
		}
		return true // continue with the next table
	})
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

// save copies a table's sums before its first removal, for restore.
func (table *cellTable) save() {
	if !table.hasSaved {
		table.saved = append(table.saved[:0], table.sums...)
		table.hasSaved = true
	}
}

// restore undoes all removals. It requires that sc.restorable was set during them: the lines are recomputed from the
// input, but the tables get back their saved sums.
func (sc *SliceCounts) restore() {
	for _, removed := range sc.removed {
		for _, line := range removed.positions {
			sc.restoreLine(removed.batch, int(line))
		}
	}

	sc.removed = nil
	sc.cachedLines = sc.nextCachedLines
	sc.nextCachedLines = nil
	sc.runs.restore()

	for _, tables := range sc.tables {
		for _, table := range tables {
			if table.hasSaved {
				table.sums, table.saved = table.saved, table.sums // keeps the buffer for the next save
				table.hasSaved = false
			}
		}
	}
}

// restoreLine undoes zeroLines for one line: it recomputes the line's lanes and adds them to the totals.
func (sc *SliceCounts) restoreLine(batch *lineBatch, position int) {
	inputIndex := batch.inputIndex(position)
	stratum := batch.input.stratumOf(inputIndex)
	rows, weight := batch.input.rowsAndWeight(inputIndex)
	batch.setLanes(sc, position, &sc.strata[stratum], rows, weight, batch.input.errors[inputIndex])
	for lane, values := range sc.lanesOf(batch, stratum) {
		sc.total[sc.strata[stratum].lane+lane] += values[position]
	}

	if sc.graded {
		batch.squaredErrors[position] = batch.squaredErrorsOf(sc, inputIndex, stratum, weight)
		sc.squaredErrors[stratum] += batch.squaredErrors[position]
	}
}
