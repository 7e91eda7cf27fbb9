package evidence

import (
	"slices"

	"hone/loop/statistics"
)

// This file counts the tables order by order, as Apriori does: countNext derives the tables of k+1 factors from those
// of k factors. It counts as many as possible in cubes (search_cube.go), and the rest line by line
// (search_raw_table.go). See the package's terms for line, rank, table and prefix.

// Limits on a search's time (lines times factor sets) and memory (cells in all tables).
const (
	maxWork      = 2e10
	maxKeptCells = 4e7
	// setWork is the fixed cost of a factor set, in lines.
	setWork = 2000
)

// searchable reports whether the tables of the given order fit within the limits.
func (t *SliceCounts) searchable(order int) bool {
	factors := 0
	n := float64(t.batches[0].len())
	maxCells := t.rowsLeft() / max(1, t.Settings.MinimumSupport)

	// elementary[k] is the sum, over all sets of k factors, of the product of their level counts.
	elementary := make([]float64, order+1)
	widest := 0.0
	elementary[0] = 1
	for f := range t.space.Factors {
		if t.space.Factors[f].Pin != nil {
			continue
		}
		factors++
		levels := min(float64(len(t.space.Factors[f].Levels)), maxCells) + 1
		widest = max(widest, levels)
		for k := order; k > 0; k-- {
			elementary[k] += elementary[k-1] * levels
		}
	}

	// No table has more than maxCells cells with the minimum support.
	// The three limits are on time, on keys (which must fit 32 bits), and on the cells of all tables.
	return statistics.Choose(factors, order)*(n+setWork) <= maxWork && min(n, maxCells)*widest < 1<<32 &&
		min(elementary[order], statistics.Choose(factors, order)*maxCells) <= maxKeptCells
}

// rowsLeft returns the number of rows that have not been removed.
func (t *SliceCounts) rowsLeft() (rows float64) {
	for s := range t.strata {
		n, _ := t.decodeStratum(t.total, s)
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

// dense reports whether a table with the given number of cells is counted in a dense array.
func (t *SliceCounts) dense(cells int) bool {
	return cells <= maxDense && cells <= denseCells*(t.batches[0].len()+1<<8)
}

// count returns the tables of an order, counting them on first use.
func (t *SliceCounts) count(order int) []*cellTable {
	if t.root == nil {
		t.indexLevels()
	}

	// Before the first table, prepare the shortcuts. Corrections need every stratum to be packed into one lane.
	if t.tables == nil && len(t.removed) == 0 {
		if t.lanes == len(t.strata) {
			t.splitCorrections()
		}
		if t.grouped {
			t.makeGroupTerms()
		}
	}

	for len(t.tables) < order {
		t.countNext()
	}
	return t.tables[order-1]
}

// countNext counts the tables of the next order.
func (t *SliceCounts) countNext() {
	prefixes := []*cellTable{t.root}
	if n := len(t.tables); n > 0 {
		prefixes = t.tables[n-1]
	}

	t.markWanted(prefixes)
	batches := slices.Concat(t.batches, t.corrections, t.groupTerms)

	// With groups, cubes need the group terms, and those do not reflect removed rows.
	if !t.grouped || (t.groupTerms != nil && len(t.removed) == 0) {
		cubes := t.planCubes(prefixes, batches)
		t.executor.run(len(cubes), func(i int) { t.tabulateCube(&cubes[i]) })
	}

	t.executor.run(len(prefixes), func(i int) { t.countWanted(prefixes[i]) })
	var tables []*cellTable
	for _, p := range prefixes {
		p.wanted = nil
		for _, next := range p.next {
			if next != nil {
				tables = append(tables, next)
			}
		}
	}

	t.tables = append(t.tables, tables)
	if len(t.tables) == t.Settings.Order {
		for _, p := range batches {
			// Frees 200 MB at ten million lines.
			p.tuples = nil
			p.tupleFactors = nil
		}
	}
}

// markWanted marks, for each prefix, the factors for which a child table must be counted.
func (t *SliceCounts) markWanted(prefixes []*cellTable) {
	for _, p := range prefixes {
		p.next = make([]*cellTable, len(t.levels))
		p.wanted = make([]bool, len(t.levels))
		for f := p.factor + 1; f < len(t.levels); f++ {
			p.wanted[f] = len(t.levels[f]) > 0 && t.subsetsHaveCells(p, f)
		}
	}
}

// countWanted counts, line by line, the child tables of a prefix that are still wanted.
func (t *SliceCounts) countWanted(prefix *cellTable) {
	var chunk []int
	cells := 0
	for f, wanted := range prefix.wanted {
		if !wanted {
			continue
		}

		n := (len(prefix.keys) + 1) * (len(t.levels[f]) + 1)
		if !t.dense(n) {
			prefix.next[f] = t.buildTable(prefix, f, t.tabulateBySorting(prefix, f))
			continue
		}

		if len(chunk) > 0 && cells+n > chunkCells {
			t.tabulate(prefix, chunk)
			chunk = chunk[:0]
			cells = 0
		}
		chunk = append(chunk, f)
		cells = cells + n
	}

	if len(chunk) > 0 {
		t.tabulate(prefix, chunk)
	}
}

// subsetsHaveCells reports whether every table that omits one of the factors has cells. If one has none, no
// slice over all the factors has the minimum support (Apriori pruning).
func (t *SliceCounts) subsetsHaveCells(prefix *cellTable, factor int) bool {
	for skip := prefix; skip != t.root; skip = skip.prefix {
		if subset := t.tableWithout(prefix, skip); subset.next == nil || subset.next[factor] == nil {
			return false
		}
	}
	return true
}

// tableWithout returns the table over the prefix's factors except the one that skip adds. That table exists
// whenever the prefix has cells.
func (t *SliceCounts) tableWithout(prefix, skip *cellTable) *cellTable {
	if prefix == skip {
		return prefix.prefix
	}
	return t.tableWithout(prefix.prefix, skip).next[prefix.factor]
}

// splitCorrections finds the lines that are not a single row without an error. If they are few, tables count
// every line as such a row, which needs half the memory, and then apply corrections for those few.
func (t *SliceCounts) splitCorrections() {
	batch := t.batches[0]
	numLines := 0
	var exceptions []uint32
	for _, r := range batch.ranges {
		numLines += r.to - r.from
	}

	for _, r := range batch.ranges {
		for i, v := range batch.lanes[0][r.from:r.to] {
			if v == 1<<rowShift {
				continue
			}
			exceptions = append(exceptions, uint32(r.from+i))
			if len(exceptions) >= numLines/4 {
				return
			}
		}
	}

	corrections := t.gather(batch, exceptions)
	for i := range corrections.lanes[0] {
		corrections.lanes[0][i] -= 1 << rowShift
	}
	t.sparse = true
	t.corrections = []*lineBatch{corrections}
}

// ranks writes to out the rank of each line's cell in prefix, starting at line from of the batch. A rank is
// the cell's 1-based position in its table; 0 means no cell.
func (t *SliceCounts) ranks(out []uint32, prefix *cellTable, batch *lineBatch, from int) {
	switch prefix.order {
	case 0:
		for i := range out {
			out[i] = 1
		}
	case 1:
		// Every frequent level is a cell, so the place of a level is its rank.
		for i, place := range batch.places[prefix.factor][from : from+len(out)] {
			out[i] = uint32(place)
		}
	default:
		t.ranks(out, prefix.prefix, batch, from)
		width := uint32(len(t.levels[prefix.factor]) + 1)
		places := batch.places[prefix.factor][from : from+len(out)]
		for i, place := range places {
			if prefix.ranks != nil {
				out[i] = prefix.ranks[out[i]*width+uint32(place)]
			} else {
				out[i] = prefix.rank(out[i]*width + uint32(place))
			}
		}
	}
}
