package evidence

import (
	"slices"

	"hone/internal/lists"
)

// tabulateCube counts a cube and derives its tables.
func (t *SliceCounts) tabulateCube(c *cube) {
	var sums [][]uint64

	// In sparse mode, count each line as one row without an error, and then add the corrections for the other lines.
	if t.sparse && len(t.removed) == 0 {
		rows := make([]uint32, c.cells*t.lanes)
		t.forEachBlock(t.batches, c, func(_ *lineBatch, r lineRange, cells []uint32) {
			rows := rows[t.strata[r.stratum].lane*c.cells:][:c.cells]
			for _, cell := range cells {
				rows[cell]++
			}
		})

		sums = t.newSums(c.cells)
		for lane, sums := range sums {
			for i, n := range rows[lane*c.cells:][:c.cells] {
				sums[i] = uint64(n) << rowShift
			}
		}
		t.sumCells(sums, t.corrections, c)
	} else {
		sums = t.newSums(c.cells)
		t.sumCells(sums, t.batches, c)
	}

	if t.grouped { // an extra lane for group sizes
		groupTerms := make([]uint64, c.cells)
		t.forEachBlock(t.groupTerms, c, func(p *lineBatch, r lineRange, cells []uint32) {
			addTo(groupTerms, cells, p.lanes[0][r.from:r.to])
		})
		sums = append(sums, groupTerms)
	}

	t.readCube(c, sums, func(w wantedTable, sums [][]uint64) {
		raw := rawTable{cube: true, sums: sums[:t.lanes]}
		if t.grouped {
			raw.groupTerms = sums[t.lanes]
		}
		if t.groupCountUncertain(&raw) {
			w.prefix.wanted[w.factor] = true // fall back to counting line by line
			return
		}
		w.prefix.next[w.factor] = t.buildTable(w.prefix, w.factor, raw)
	})
}

// sumCells adds the lines' lane values to the cells of a cube.
func (t *SliceCounts) sumCells(sums [][]uint64, batches []*lineBatch, c *cube) {
	t.forEachBlock(batches, c, func(p *lineBatch, r lineRange, cells []uint32) {
		for lane, values := range t.lanesOf(p, r.stratum) {
			addTo(sums[t.strata[r.stratum].lane+lane], cells, values[r.from:r.to])
		}
	})
}

// readCube calls f with each table of a cube and its sums, by lane. Tables share intermediate marginals.
func (t *SliceCounts) readCube(c *cube, sums [][]uint64, f func(w wantedTable, sums [][]uint64)) {
	// read takes sums over factors, and decides about factors[at]: it keeps that factor for the tables that have it,
	// and sums it out for the others. When all factors are decided, the sums are those of one table.
	var read func(factors []int, sums [][]uint64, tables []wantedTable, at int)
	read = func(factors []int, sums [][]uint64, tables []wantedTable, at int) {
		if at == len(factors) {
			f(tables[0], sums) // no two tables have the same factors
			return
		}

		with, without := partitionTables(tables, func(w wantedTable) bool { return w.has(factors[at]) })
		if len(with) > 0 {
			read(factors, sums, with, at+1)
		}
		if len(without) > 0 {
			marginal := lists.Map(sums, func(lane []uint64) []uint64 { return t.sumOut(lane, factors, at) })
			read(slices.Delete(slices.Clone(factors), at, at+1), marginal, without, at)
		}
	}
	read(c.factors, sums, c.tables, 0)
}

// subtractCube removes lines from the tables of a cube.
func (t *SliceCounts) subtractCube(batch *lineBatch, c *cube) {
	sums := t.newSums(c.cells)
	t.sumCells(sums, []*lineBatch{batch}, c)
	t.readCube(c, sums, func(w wantedTable, sums [][]uint64) {
		table := w.prefix.next[w.factor]
		if t.restorable {
			table.save()
		}

		for i := range table.keys {
			from := t.coordinate(table, i)
			to := table.sums[table.position(i)*t.lanes:]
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
func (t *SliceCounts) sumOut(sums []uint64, factors []int, axis int) []uint64 {
	extent := t.extent(factors[axis])
	inner := 1
	for _, f := range factors[axis+1:] {
		inner *= t.extent(f)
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
func (m wantedTable) has(f int) bool {
	for at := m.prefix; f != m.factor; at = at.prefix {
		if at.order == 0 {
			return false
		}
		if at.factor == f {
			return true
		}
	}
	return true
}
