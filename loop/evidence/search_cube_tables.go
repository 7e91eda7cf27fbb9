package evidence

import (
	"slices"

	"hone/internal/lists"
)

// This file counts a cube and derives contingency tables from it. A cube is a dense, row-major array of sums over
// several factors, such as {a, b, c}. Summing out c gives the table of {a, b} without another pass over the input
// lines. search_cube.go chooses the cubes. Each cell has several integer sums, called lanes, such as its rows and its
// errors; they are stored as sums[lane][cell].

// tabulateCube counts a cube and derives its tables.
func (sc *SliceCounts) tabulateCube(c *cube) {
	sums := sc.newSums(c.cells)
	if sc.corrections != nil && !sc.hasRemoved {
		sc.sumAsPlainRows(sums, c)
		sc.sumCells(sums, sc.corrections, c)
	} else {
		sc.sumCells(sums, sc.batch, c)
	}

	// Grouped rows need an extra lane, from which the group sizes follow: see makeGroupTerms.
	groupTermLane := len(sums)
	if sc.grouped {
		groupTerms := make([]uint64, c.cells)
		sc.forEachBlock(sc.groupTerms, c, func(r lineRange, cells []uint32) {
			addTo(groupTerms, cells, sc.groupTerms.lanes[0][r.from:r.to])
		})
		sums = append(sums, groupTerms)
	}

	// Prune each derived table, and attach it to the tree of tables. A wantedTable is the table that adds a factor to a
	// prefix, and belongs in prefix.next[factor]. A cube only bounds a cell's number of groups, which may not be enough
	// to tell whether to keep the cell.
	sc.readCube(c, sums, func(table wantedTable, sums [][]uint64) {
		raw := rawTable{cube: true, sums: sums[:sc.lanesPerCell]}
		if sc.grouped {
			raw.groupTerms = sums[groupTermLane]
		}
		if sc.groupCountUncertain(&raw) {
			table.prefix.wanted[table.factor] = true // countNext will then count it line by line
			return
		}
		table.prefix.next[table.factor] = sc.buildTable(table.prefix, table.factor, raw)
	})
}

// sumAsPlainRows sets the sums of a cube as if every line were a plainRow. It requires sc.corrections, which implies
// that every stratum has one packed lane. It does not read the lines' lanes, so it would also count removed lines.
func (sc *SliceCounts) sumAsPlainRows(sums [][]uint64, c *cube) {
	// rows holds 32-bit counters, lane after lane.
	rows := make([]uint32, c.cells*sc.lanesPerCell)
	sc.forEachBlock(sc.batch, c, func(r lineRange, cells []uint32) {
		stratumRows := rows[sc.strata[r.stratum].lane*c.cells:][:c.cells]
		for _, cell := range cells {
			stratumRows[cell]++
		}
	})

	for lane, laneSums := range sums {
		for i, n := range rows[lane*c.cells:][:c.cells] {
			laneSums[i] = uint64(n) << rowShift // a packed lane is rows<<rowShift | errors
		}
	}
}

// sumCells adds the lines' lane values to the cells of a cube.
func (sc *SliceCounts) sumCells(sums [][]uint64, batch *lineBatch, c *cube) {
	sc.forEachBlock(batch, c, func(r lineRange, cells []uint32) {
		for lane, values := range sc.lanesOf(batch, r.stratum) {
			addTo(sums[sc.strata[r.stratum].lane+lane], cells, values[r.from:r.to])
		}
	})
}

// readCube calls visit with each table of a cube and its sums, by lane. Tables share intermediate marginals.
func (sc *SliceCounts) readCube(c *cube, sums [][]uint64, visit func(w wantedTable, sums [][]uint64)) {
	// read takes sums over factors, and decides about factors[axis]: it keeps that factor for the tables that have it,
	// and sums it out for the others. When all factors are decided, the sums are those of one table.
	var read func(factors []int, sums [][]uint64, tables []wantedTable, axis int)
	read = func(factors []int, sums [][]uint64, tables []wantedTable, axis int) {
		if axis == len(factors) {
			visit(tables[0], sums) // no two tables have the same factors
			return
		}

		keeping, omitting := partitionTables(tables, func(w wantedTable) bool { return w.has(factors[axis]) })
		if len(keeping) > 0 {
			read(factors, sums, keeping, axis+1)
		}
		if len(omitting) > 0 {
			marginal := lists.Map(sums, func(lane []uint64) []uint64 { return sc.sumOut(lane, factors, axis) })
			read(slices.Delete(slices.Clone(factors), axis, axis+1), marginal, omitting, axis)
		}
	}
	read(c.factors, sums, c.tables, 0)
}

// subtractCube removes lines from the tables of a cube.
func (sc *SliceCounts) subtractCube(batch *lineBatch, c *cube) {
	sums := sc.newSums(c.cells)
	sc.sumCells(sums, batch, c)
	sc.readCube(c, sums, func(w wantedTable, sums [][]uint64) {
		table := w.prefix.next[w.factor]

		// The table keeps only some of the cube's cells, and stores the lanes of each cell together.
		for i := range table.keys {
			from := sc.coordinate(table, i)
			to := table.sums[table.position(i)*sc.lanesPerCell:]
			for lane := range sums {
				to[lane] -= sums[lane][from]
			}
		}
	})
}

// addTo adds the values of lines to their cells.
func addTo(sums []uint64, cells []uint32, values []uint64) {
	values = values[:len(cells)]
	for i, cell := range cells {
		sums[cell] += values[i]
	}
}

// partitionTables splits tables into those that satisfy has and the others.
func partitionTables(tables []wantedTable, has func(wantedTable) bool) (matching, others []wantedTable) {
	for _, w := range tables {
		if has(w) {
			matching = append(matching, w)
		} else {
			others = append(others, w)
		}
	}
	return matching, others
}

// sumOut marginalises sums over factors[axis].
func (sc *SliceCounts) sumOut(sums []uint64, factors []int, axis int) []uint64 {
	extent := sc.extent(factors[axis]) // the length of the axis
	inner := 1                         // the stride of the axis
	for _, f := range factors[axis+1:] {
		inner *= sc.extent(f)
	}

	out := make([]uint64, len(sums)/extent)
	if inner == 1 {
		for i := range out {
			for _, v := range sums[i*extent : (i+1)*extent] {
				out[i] += v
			}
		}
		return out
	}

	// Each run of inner cells in out is the sum of extent consecutive runs in sums.
	for from := 0; from < len(out); from += inner {
		to := out[from : from+inner]
		for place := range extent {
			for j, v := range sums[from*extent+place*inner:][:inner] {
				to[j] += v
			}
		}
	}
	return out
}

// has reports whether the table includes factor f.
func (w wantedTable) has(f int) bool {
	for table := w.prefix; table.order > 0; table = table.prefix {
		if table.factor == f {
			return true
		}
	}
	return w.factor == f
}
