package evidence

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file adds rows to tables that are already counted, so that a repeated survey (CountedRows) need not recount.
//
// The fast path only updates the sums of existing cells. It gives up if the new rows would create a cell or make one
// redundant: a cell is redundant if it has nearly all rows of a wider cell, one with a predicate fewer.
//
// A table holds the cells of one set of factors, and its prefix is the table without the last factor. A line falls into
// the cell with the key rank·width + place, where rank identifies its cell in the prefix, and place its level of the
// last factor (see cellTable).

// tryAdd counts more lines into the existing tables, exactly. It returns false if the lines have weights, groups
// or graded errors, or if they change the set of cells. The tables may then be partly updated, so the caller must
// discard them and recount all lines.
func (sc *SliceCounts) tryAdd(input *WeightedLines) bool {
	arePlainRows := input.rows == nil && input.group == nil && input.squares == nil
	allTablesCounted := len(sc.tables) >= sc.Settings.Order
	fitPackedLane := sc.rowsLeft()+float64(len(input.errors)) <= maxPackedRows
	if !sc.extendable() || !arePlainRows || !allTablesCounted || !fitPackedLane {
		return false
	}

	batch := sc.newBatch(input)

	if !sc.encodePlaces(batch) || !sc.hasEveryTable() {
		return false
	}

	// Add the lines to every table. eachWantedTable visits the marked children of each prefix, so mark them all.
	// The marks stay set, which is harmless: each pass over the tables sets its own first.
	wantExistingTables([]*cellTable{sc.root})
	for _, tables := range sc.tables[:sc.Settings.Order-1] {
		wantExistingTables(tables)
	}

	extended := sc.eachWantedTable(batch, func(table *cellTable, ranks []uint32) bool {
		return sc.extend(table, batch, ranks)
	})
	if !extended {
		return false
	}

	// cachedLines keeps the lines of the slices that the previous search found.
	for _, cached := range sc.cachedLines {
		if cached.compact != nil {
			// Invalidate the columns that were built for cubes: a change of hasOther changes the cubes' dimensions.
			cached.compact.tupleFactors = nil
		}
	}
	sc.batches = append(sc.batches, batch)
	sc.addToTotals(batch)
	sc.runs.extend(batch)
	return true
}

// encodePlaces encodes a new batch with the existing places, and records the factors of which some line has no level.
// It returns false if a line has a level without a place.
func (sc *SliceCounts) encodePlaces(batch *lineBatch) bool {
	batch.places = make([][]uint16, len(sc.levels))
	for f := range sc.levels {
		placeOf := sc.placesByLevel(f)
		batch.places[f] = make([]uint16, batch.len())
		for i, code := range batch.input.codes[f] {
			// Absent and Unknown are larger than any level. They, and all codes of a pinned factor, keep the place 0.
			if int(code) >= len(placeOf) || sc.space.Factors[f].Pin != nil {
				sc.unknown[f] = true
				sc.hasOther[f] = true
				continue
			}
			batch.places[f][i] = placeOf[code]
			if placeOf[code] == 0 {
				return false // this level may now be frequent enough to be counted
			}
		}
	}
	return true
}

// hasEveryTable reports whether every set of counted factors has a table. New rows might give a missing table its
// first cell.
func (sc *SliceCounts) hasEveryTable() bool {
	countedFactors := lists.Count(sc.levels, func(levels []int) bool { return len(levels) > 0 })
	for order, tables := range sc.tables[:sc.Settings.Order] {
		if float64(len(tables)) != statistics.Choose(countedFactors, order+1) {
			return false
		}
	}
	return true
}

// extendable reports whether lines can be added to the tables incrementally: a cell must be a single packed lane, and
// the lines counted so far must be single rows, without groups or graded errors.
func (sc *SliceCounts) extendable() bool {
	return sc.lanesPerCell == 1 && !sc.grouped && !sc.graded && sc.batches[0].input.rows == nil
}

// prefixesPerTask is the number of prefix tables that one executor task handles with a shared rank buffer.
const prefixesPerTask = 8

// wantExistingTables marks the existing child tables of each prefix as wanted.
func wantExistingTables(prefixes []*cellTable) {
	for _, p := range prefixes {
		p.wanted = lists.Map(p.next, func(next *cellTable) bool { return next != nil })
	}
}

// eachWantedTable calls visit with every counted table that is marked as wanted, and with the ranks of the
// batch's lines in that table's prefix. It proceeds order by order, and stops when visit returns false.
func (sc *SliceCounts) eachWantedTable(batch *lineBatch, visit func(table *cellTable, ranks []uint32) bool) bool {
	prefixes := []*cellTable{sc.root}
	for _, tables := range sc.tables {
		succeeded := make([]bool, (len(prefixes)+prefixesPerTask-1)/prefixesPerTask)
		sc.executor.run(len(succeeded), func(task int) {
			var ranks []uint32
			succeeded[task] = true
			first := task * prefixesPerTask
			for _, prefix := range prefixes[first:min(len(prefixes), first+prefixesPerTask)] {
				if !slices.Contains(prefix.wanted, true) {
					continue
				}
				if ranks == nil {
					ranks = make([]uint32, batch.len())
				}
				sc.fillRanks(ranks, prefix, batch, 0)
				for factor, table := range prefix.next {
					if succeeded[task] && prefix.wanted[factor] {
						succeeded[task] = visit(table, ranks)
					}
				}
			}
		})

		if slices.Contains(succeeded, false) {
			return false
		}
		prefixes = tables
	}

	return true
}

// extend adds a batch to a table. It returns false if a line falls into a cell that the table lacks, or makes
// a cell redundant with a wider one.
func (sc *SliceCounts) extend(table *cellTable, batch *lineBatch, ranks []uint32) bool {
	if table.dropped {
		return false // a dropped cell may no longer be redundant
	}

	width := uint32(sc.width(table.factor))
	places := batch.places[table.factor]
	values := batch.lanes[0]
	for i, rank := range ranks {
		// The slot in table.sums is the line's key if the table is indexed by key, and otherwise its cell's index.
		slot := rank*width + uint32(places[i])
		if !table.indexedByKey {
			if rank == 0 || places[i] == 0 {
				continue // the line belongs to no slice over the table's factors
			}
			cell := table.rank(slot)
			if cell == 0 {
				return false
			}
			slot = cell - 1
		}

		table.sums[slot] += values[i]
		// The upper bits of the sum are the row count. redundantAt is 0 where the table has no cell, so that fails too.
		if table.sums[slot]>>rowShift >= uint64(table.redundantAt[slot]) {
			return false
		}
	}

	return true
}
