package evidence

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file adds rows to tables that are already counted, so that a repeated survey (CountedRows) need not recount.

// add counts more lines into the existing tables, exactly. It returns false if the lines have weights, groups
// or graded errors, or if they change the set of cells; the caller must then recount all lines.
func (t *SliceCounts) add(l *WeightedLines) bool {
	// The tables must all have been counted, and the packed lanes must have room for the new rows.
	if !t.extendable() || l.rows != nil || l.group != nil || l.squares != nil ||
		len(t.tables) < t.Settings.Order || t.rowsLeft()+float64(len(l.errors)) > maxSurveyRows {
		return false
	}

	batch := t.newBatch(l)

	// Encode the new lines with the existing places.
	factors := 0
	batch.places = make([][]uint16, len(t.levels))
	for f, levels := range t.levels {
		placeOf := t.placesByLevel(f)
		batch.places[f] = make([]uint16, batch.len())
		for i, code := range l.codes[f] {
			if int(code) >= len(placeOf) || t.space.Factors[f].Pin != nil {
				t.unknown[f] = true
				t.hasOther[f] = true
				continue
			}
			batch.places[f][i] = placeOf[code]
			if placeOf[code] == 0 {
				return false // this level may now be frequent enough to be counted
			}
		}

		if len(levels) > 0 {
			factors++
		}
	}

	// Every set of factors must have a table: the new rows might give a missing one its first cell.
	for order, tables := range t.tables[:t.Settings.Order] {
		if float64(len(tables)) != statistics.Choose(factors, order+1) {
			return false
		}
	}

	// Add the lines to every table.
	wantExistingTables([]*cellTable{t.root})
	for _, tables := range t.tables[:t.Settings.Order-1] {
		wantExistingTables(tables)
	}

	if !t.eachWantedTable(batch, func(table *cellTable, ranks []uint32) bool { return t.extend(table, batch, ranks) }) {
		return false
	}

	for _, cached := range t.cachedLines {
		if cached.compact != nil {
			cached.compact.tupleFactors = nil // hasOther may have changed, which increases a factor's extent
		}
	}
	t.batches = append(t.batches, batch)
	t.addToTotals(batch)
	t.runs.extend(batch)
	return true
}

// extendable reports whether lines can be added to the tables incrementally.
func (t *SliceCounts) extendable() bool {
	return t.lanes == 1 && !t.grouped && !t.graded && t.batches[0].lines.rows == nil
}

// prefixesPerTask is the number of prefix tables that one executor task handles with a shared rank buffer.
const prefixesPerTask = 8

// wantExistingTables marks the existing child tables of each prefix as wanted.
func wantExistingTables(prefixes []*cellTable) {
	for _, p := range prefixes {
		p.wanted = lists.Map(p.next, func(next *cellTable) bool { return next != nil })
	}
}

// eachWantedTable calls f with every counted table that is marked as wanted, and with the ranks of the
// batch's lines in that table's prefix. It proceeds order by order, and stops when f returns false.
func (t *SliceCounts) eachWantedTable(batch *lineBatch, f func(table *cellTable, ranks []uint32) bool) bool {
	prefixes := []*cellTable{t.root}
	for _, tables := range t.tables {
		ok := make([]bool, (len(prefixes)+prefixesPerTask-1)/prefixesPerTask)
		t.executor.run(len(ok), func(i int) {
			var ranks []uint32
			ok[i] = true
			for _, prefix := range prefixes[i*prefixesPerTask : min(len(prefixes), (i+1)*prefixesPerTask)] {
				if !slices.Contains(prefix.wanted, true) {
					continue
				}
				if ranks == nil {
					ranks = make([]uint32, batch.len())
				}
				t.ranks(ranks, prefix, batch, 0)
				for factor, table := range prefix.next {
					ok[i] = ok[i] && (!prefix.wanted[factor] || f(table, ranks))
				}
			}
		})

		if slices.Contains(ok, false) {
			return false
		}
		prefixes = tables
	}

	return true
}

// extend adds a batch to a table. It returns false if a line falls into a cell that the table lacks, or makes
// a cell redundant with a wider one.
func (t *SliceCounts) extend(table *cellTable, batch *lineBatch, ranks []uint32) bool {
	if table.dropped {
		return false // a dropped cell may no longer be redundant
	}

	width := uint32(t.width(table.factor))
	places := batch.places[table.factor]
	values := batch.lanes[0]
	for i, rank := range ranks {
		// at is the line's key, which indexes a direct table. In any other table, it is replaced by the cell's
		// position.
		at := rank*width + uint32(places[i])
		if !table.direct {
			if rank == 0 || places[i] == 0 {
				continue
			}
			cell := table.rank(at)
			if cell == 0 {
				return false
			}
			at = cell - 1
		}

		table.sums[at] += values[i]
		if table.sums[at]>>rowShift >= uint64(table.limit[at]) {
			return false
		}
	}

	return true
}
