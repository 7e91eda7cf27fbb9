package evidence

import (
	"hone/internal/lists"
	"hone/loop/statistics"
)

// This file counts the tables order by order, as Apriori does: countNext derives the tables of k+1 factors from those
// of k factors. It counts as many as possible in cubes (search_cube.go), and the rest line by line
// (search_raw_table.go).
//
// A table holds the counts (cells) of all slices over one set of factors, and its order is the number of factors. The
// tables form a tree: the table of {weather, light} is a child of its prefix, the table of {weather}. A cube is a dense
// table of more factors, from which several tables follow by summation. A line is one or more identical input rows.

// Limits on a search's time (lines times factor sets) and memory (cells in all tables).
const (
	maxWork      = 2e10
	maxKeptCells = 4e7
	// setWork is the fixed cost of a factor set, in lines.
	setWork = 2000
)

// searchable reports whether the tables of the given order fit within the limits.
func (sc *SliceCounts) searchable(order int) bool {
	factors := 0
	lines := float64(sc.batch.len())
	// No table has more than maxCells cells with the minimum support.
	maxCells := sc.rowsLeft() / max(1, sc.Settings.MinimumSupport)

	// possibleCells[k] is the sum, over all sets of k factors, of the product of their level counts. A pinned factor
	// is not counted. Any other has at most maxCells frequent levels, plus place 0 for the rest.
	possibleCells := make([]float64, order+1)
	widest := 0.0
	possibleCells[0] = 1
	for f := range sc.space.Factors {
		if sc.space.Factors[f].Pin != nil {
			continue
		}
		factors++
		levels := min(float64(len(sc.space.Factors[f].Levels)), maxCells) + 1
		widest = max(widest, levels)
		for k := order; k > 0; k-- {
			possibleCells[k] += possibleCells[k-1] * levels
		}
	}

	tables := statistics.Choose(factors, order)
	fitsTime := tables*(lines+setWork) <= maxWork
	keysFit32Bits := min(lines, maxCells)*widest < 1<<32 // a key is a rank times a factor's width, plus a place
	fitsMemory := min(possibleCells[order], tables*maxCells) <= maxKeptCells
	return fitsTime && keysFit32Bits && fitsMemory
}

// rowsLeft returns the number of rows that have not been removed.
func (sc *SliceCounts) rowsLeft() float64 { return sc.decodeRows(sc.total) }

// decodeRows returns the number of rows, over all strata, in the lanes of a cell or in the totals.
func (sc *SliceCounts) decodeRows(lanes []uint64) (rows float64) {
	for s := range sc.strata {
		n, _ := sc.decodeStratum(lanes, s)
		rows += n
	}
	return rows
}

// countBlockLines is the number of lines counted at a time, so that their keys stay in the CPU cache.
const countBlockLines = 1 << 14

const (
	// chunkCells is the number of cells counted at a time, so that they stay in the CPU cache.
	chunkCells = 1 << 17
	// A table with more than denseCells cells per line, or more than maxDense cells, is counted by sorting
	// the lines. Other tables are counted in a dense array.
	denseCells = 16
	maxDense   = 1 << 22
)

// dense reports whether a table with the given number of cells is counted in a dense array. The lines are counted as
// 256 more than they are, so that a small table is dense however few they are.
func (sc *SliceCounts) dense(cells int) bool {
	return cells <= maxDense && cells <= denseCells*(sc.batch.len()+256)
}

// tablesOfOrder returns the tables of an order, counting them on first use.
func (sc *SliceCounts) tablesOfOrder(order int) []*cellTable {
	if sc.root == nil {
		sc.indexLevels()
	}

	// Before the first table, and only if no rows have been removed, prepare two optimisations. Each builds a batch of
	// auxiliary lines that are counted with the input: sc.corrections and sc.groupTerms.
	if sc.tables == nil && !sc.hasRemoved {
		if sc.allStrataPacked() {
			sc.splitCorrections()
		}
		if sc.grouped {
			sc.makeGroupTerms()
		}
	}

	for len(sc.tables) < order {
		sc.countNext()
	}
	return sc.tables[order-1]
}

// allStrataPacked reports whether every stratum has a single lane.
func (sc *SliceCounts) allStrataPacked() bool { return sc.lanesPerCell == len(sc.strata) }

// countNext counts the tables of the next order. The flags prefix.wanted are its list of work:
//
//	markWanted    sets the flag of every table to count
//	planCubes     clears those of the tables that a cube covers
//	tabulateCube  sets a flag again if the cube cannot tell which of the table's cells to keep
//	countWanted   counts the tables whose flags are still set
func (sc *SliceCounts) countNext() {
	prefixes := []*cellTable{sc.root}
	if n := len(sc.tables); n > 0 {
		prefixes = sc.tables[n-1]
	}

	sc.markWanted(prefixes)
	batches := lists.Filter([]*lineBatch{sc.batch, sc.corrections, sc.groupTerms},
		func(batch *lineBatch) bool { return batch != nil })

	// With groups, cubes need the group terms, and those do not reflect removed rows.
	if !sc.grouped || (sc.groupTerms != nil && !sc.hasRemoved) {
		cubes := sc.planCubes(prefixes, batches...)
		sc.executor.run(len(cubes), func(i int) { sc.tabulateCube(&cubes[i]) })
	}

	// Count the tables that no cube has covered.
	sc.executor.run(len(prefixes), func(i int) { sc.countWanted(prefixes[i]) })

	var tables []*cellTable
	for _, prefix := range prefixes {
		prefix.wanted = nil
		for _, next := range prefix.next {
			if next != nil {
				tables = append(tables, next)
			}
		}
	}

	sc.tables = append(sc.tables, tables)
	if len(sc.tables) == sc.Settings.Order {
		// Drop the columns that were built for cubes. They take 200 MB at ten million lines.
		for _, batch := range batches {
			batch.tupleColumns = nil
			batch.tupleFactors = nil
		}
	}
}

// markWanted marks, for each prefix, the factors for which a child table must be counted. Only factors after the
// prefix's last one qualify, so that each set of factors is counted once.
func (sc *SliceCounts) markWanted(prefixes []*cellTable) {
	for _, prefix := range prefixes {
		prefix.next = make([]*cellTable, len(sc.levels))
		prefix.wanted = make([]bool, len(sc.levels))
		for f := prefix.factor + 1; f < len(sc.levels); f++ {
			prefix.wanted[f] = len(sc.levels[f]) > 0 && sc.subsetsHaveCells(prefix, f)
		}
	}
}

// countWanted counts, line by line, the child tables of a prefix that are still wanted.
func (sc *SliceCounts) countWanted(prefix *cellTable) {
	// Dense tables are counted several at a time. chunk holds their last factors, and cells their total size.
	var chunk []int
	cells := 0
	for f, wanted := range prefix.wanted {
		if !wanted {
			continue
		}

		tableCells := sc.numKeys(prefix, f)
		if !sc.dense(tableCells) {
			prefix.next[f] = sc.buildTable(prefix, f, sc.tabulateBySorting(prefix, f))
			continue
		}

		if len(chunk) > 0 && cells+tableCells > chunkCells {
			sc.tabulate(prefix, chunk)
			chunk = chunk[:0]
			cells = 0
		}
		chunk = append(chunk, f)
		cells += tableCells
	}

	if len(chunk) > 0 {
		sc.tabulate(prefix, chunk)
	}
}

// subsetsHaveCells reports whether every table that omits one of the factors has cells. If one has none, no
// slice over all the factors has the minimum support (Apriori pruning). For the prefix {a, b} and the factor c, it
// checks {a, c} and {b, c}.
func (sc *SliceCounts) subsetsHaveCells(prefix *cellTable, factor int) bool {
	// Each table on the path from the prefix to the root adds one factor, and so stands for the factor to omit.
	for omitted := prefix; omitted != sc.root; omitted = omitted.prefix {
		if subset := sc.tableWithout(prefix, omitted); subset.next == nil || subset.next[factor] == nil {
			return false
		}
	}
	return true
}

// tableWithout returns the table over the prefix's factors except the one that skip adds. That table exists
// whenever the prefix has cells.
func (sc *SliceCounts) tableWithout(prefix, skip *cellTable) *cellTable {
	if prefix == skip {
		return prefix.prefix
	}
	return sc.tableWithout(prefix.prefix, skip).next[prefix.factor]
}

// splitCorrections exploits that most lines are usually plain: a single row without an error. If fewer than a quarter
// are exceptions, it sets sc.corrections. Cubes then count every line as plain, which needs half the memory, and add
// the corrections to make up for the exceptions.
func (sc *SliceCounts) splitCorrections() {
	batch := sc.batch
	numLines := 0
	var exceptions []uint32
	for _, r := range batch.ranges {
		numLines += r.to - r.from
	}

	for _, r := range batch.ranges {
		for i, v := range batch.lanes[0][r.from:r.to] {
			if v == plainRow {
				continue
			}
			exceptions = append(exceptions, uint32(r.from+i))
			if len(exceptions) >= numLines/4 {
				return
			}
		}
	}

	// A correction is a line's difference from a plainRow. For a line without rows it wraps around, as the sums do.
	corrections := sc.gather(batch, exceptions)
	for i := range corrections.lanes[0] {
		corrections.lanes[0][i] -= plainRow
	}
	sc.corrections = corrections
}

// fillRanks writes to out the rank of each line's cell in prefix, starting at line from of the batch. A rank is
// the cell's 1-based position in its table; 0 means no cell.
func (sc *SliceCounts) fillRanks(out []uint32, prefix *cellTable, batch *lineBatch, from int) {
	switch prefix.order {
	case 0: // the root has a single cell, with all lines
		for i := range out {
			out[i] = 1
		}
	case 1:
		// Every frequent level is a cell, so the place of a level is its rank.
		for i, place := range batch.places[prefix.factor][from : from+len(out)] {
			out[i] = uint32(place)
		}
	default:
		// A line's rank in the parent table and its place give its key. prefix.rankByKey is a lookup array from key to
		// rank, which is nil if it would need too much memory.
		sc.fillRanks(out, prefix.prefix, batch, from)
		width := uint32(sc.width(prefix.factor))
		places := batch.places[prefix.factor][from : from+len(out)]
		for i, place := range places {
			if prefix.rankByKey != nil {
				out[i] = prefix.rankByKey[out[i]*width+uint32(place)]
			} else {
				out[i] = prefix.rank(out[i]*width + uint32(place))
			}
		}
	}
}
