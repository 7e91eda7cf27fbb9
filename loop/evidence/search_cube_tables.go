package evidence

import (
	"slices"

	"hone/internal/lists"
)

// tabulateCube counts a cube and derives its tables.
func (t *SliceCounts) tabulateCube(c *cube) {
	var sums [][]uint64
	if t.sparse && len(t.removed) == 0 {
		rows := make([]uint32, c.cells*t.lanes)
		t.cells(t.batches, c, func(_ *lineBatch, r lineRange, cells []uint32) {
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
		scenes := make([]uint64, c.cells)
		t.cells(t.groupTerms, c, func(p *lineBatch, r lineRange, cells []uint32) { addTo(scenes, cells, p.lanes[0][r.from:r.to]) })
		sums = append(sums, scenes)
	}
	t.readCube(c, sums, func(w wantedTable, sums [][]uint64) {
		one := rawTable{cube: true, sums: sums[:t.lanes]}
		if t.grouped {
			one.groupTerms = sums[t.lanes]
		}
		if t.groupCountUncertain(&one) {
			w.prefix.wanted[w.factor] = true // fall back to counting line by line
			return
		}
		w.prefix.next[w.factor] = t.buildTable(w.prefix, w.factor, one)
	})
}

// sumCells adds the lines' lane values to the cells of a cube.
func (t *SliceCounts) sumCells(sums [][]uint64, batches []*lineBatch, c *cube) {
	t.cells(batches, c, func(p *lineBatch, r lineRange, cells []uint32) {
		for lane, values := range t.lanesOf(p, r.stratum) {
			addTo(sums[t.strata[r.stratum].lane+lane], cells, values[r.from:r.to])
		}
	})
}

// readCube calls f with each table of a cube and its sums, by lane. Tables share intermediate marginals.
func (t *SliceCounts) readCube(c *cube, sums [][]uint64, f func(w wantedTable, sums [][]uint64)) {
	var read func(factors []int, sums [][]uint64, tables []wantedTable, at int)
	read = func(factors []int, sums [][]uint64, tables []wantedTable, at int) {
		if at == len(factors) {
			f(tables[0], sums) // no two tables have the same factors
			return
		}
		has, lacks := partitionTables(tables, func(w wantedTable) bool { return w.has(factors[at]) })
		if len(has) > 0 {
			read(factors, sums, has, at+1)
		}
		if len(lacks) > 0 {
			fewer := lists.Map(sums, func(lane []uint64) []uint64 { return t.fold(lane, factors, at) })
			read(slices.Delete(slices.Clone(factors), at, at+1), fewer, lacks, at)
		}
	}
	read(c.factors, sums, c.tables, 0)
}

// subtractCube removes lines from the tables of a cube.
func (t *SliceCounts) subtractCube(q *lineBatch, c *cube) {
	sums := t.newSums(c.cells)
	t.sumCells(sums, []*lineBatch{q}, c)
	t.readCube(c, sums, func(w wantedTable, sums [][]uint64) {
		o := w.prefix.next[w.factor]
		if t.restorable {
			o.save()
		}
		for i := range o.keys {
			from, to := t.coordinate(o, i), o.sums[o.place(i)*t.lanes:]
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
func partitionTables(tables []wantedTable, has func(wantedTable) bool) (those, others []wantedTable) {
	for _, w := range tables {
		if has(w) {
			those = append(those, w)
		} else {
			others = append(others, w)
		}
	}
	return those, others
}

// fold marginalises sums over the factor at index without.
func (t *SliceCounts) fold(sums []uint64, factors []int, without int) []uint64 {
	extent, inner := t.extent(factors[without]), 1
	for _, f := range factors[without+1:] {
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
