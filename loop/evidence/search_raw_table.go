package evidence

import (
	"cmp"
	"slices"

	"hone/internal/lists"
)

// This file counts a table line by line, where no cube covers it: in a dense array (tabulate) or, if that would be too
// large, by sorting the lines (tabulateBySorting). buildTable then prunes the result.

// rawTable holds a table's counts before its cells are pruned. If keys is nil, it is dense and indexed by key.
type rawTable struct {
	// cube is set if cells are indexed by cube coordinate instead of by key.
	cube       bool
	keys       []uint32
	sums       [][]uint64 // by lane, then by cell
	spreads    []groupSpread
	groupTerms []uint64 // sums of SliceCounts.groupTerms; replaces spreads
}

// spread returns the number of groups in a cell and the sum of the squared group sizes. If computed from
// groupTerms, the number of groups is only an upper bound.
func (c *rawTable) spread(cell int) (groups uint64, squares float64) {
	if c.groupTerms != nil {
		return c.groupTerms[cell] >> rowShift, float64(c.groupTerms[cell] & (1<<rowShift - 1))
	}
	m := &c.spreads[cell]
	return uint64(m.groups), m.squares
}

func (t *SliceCounts) newRaw(cells int) rawTable {
	c := rawTable{sums: t.newSums(cells)}
	if t.grouped {
		c.spreads = make([]groupSpread, cells)
	}
	return c
}

func (t *SliceCounts) newSums(cells int) [][]uint64 {
	return lists.Tabulate(t.lanes, func(int) []uint64 { return make([]uint64, cells) })
}

// forEachRankBlock calls f for each range of at most countBlockLines lines, with the lines' ranks in prefix.
func (t *SliceCounts) forEachRankBlock(
	batches []*lineBatch, prefix *cellTable, f func(batch *lineBatch, r lineRange, ranks []uint32),
) {
	ranks := make([]uint32, countBlockLines)
	for _, batch := range batches {
		for _, r := range batch.ranges {
			for from := r.from; from < r.to; from += countBlockLines {
				to := min(r.to, from+countBlockLines)
				t.ranks(ranks[:to-from], prefix, batch, from)
				f(batch, lineRange{r.stratum, from, to}, ranks[:to-from])
			}
		}
	}
}

// tabulate counts the tables that add one of factors to a prefix.
func (t *SliceCounts) tabulate(prefix *cellTable, factors []int) {
	counts := lists.Map(factors, func(f int) rawTable {
		return t.newRaw((len(prefix.keys) + 1) * (len(t.levels[f]) + 1))
	})
	if t.sparse && t.lanes == 1 && len(t.removed) == 0 {
		t.tabulateSparse(prefix, factors, counts)
	} else {
		t.tabulateLanes(prefix, factors, counts)
	}

	if t.grouped {
		t.countGroupSizes(prefix, factors, counts)
	}
	for j, f := range factors {
		prefix.next[f] = t.buildTable(prefix, f, counts[j])
	}
}

func (t *SliceCounts) tabulateLanes(prefix *cellTable, factors []int, counts []rawTable) {
	t.forEachRankBlock(t.batches, prefix, func(batch *lineBatch, r lineRange, ranks []uint32) {
		first := t.strata[r.stratum].lane
		for j, f := range factors {
			width := uint32(len(t.levels[f]) + 1)
			places := batch.places[f][r.from:r.to]
			for lane, values := range t.lanesOf(batch, r.stratum) {
				addToCells(counts[j].sums[first+lane], ranks, width, places, values[r.from:r.to])
			}
		}
	})
}

// tabulateSparse is the fast path of tabulate for when t.sparse is set.
func (t *SliceCounts) tabulateSparse(prefix *cellTable, factors []int, counts []rawTable) {
	rows := lists.Map(counts, func(c rawTable) []uint32 { return make([]uint32, len(c.sums[0])) })
	t.forEachRankBlock(t.batches, prefix, func(batch *lineBatch, r lineRange, ranks []uint32) {
		for j, f := range factors {
			incrementCells(rows[j], ranks, uint32(len(t.levels[f])+1), batch.places[f][r.from:r.to])
		}
	})

	for j := range rows {
		for key, n := range rows[j] {
			counts[j].sums[0][key] = uint64(n) << rowShift
		}
	}

	t.forEachRankBlock(t.corrections, prefix, func(batch *lineBatch, r lineRange, ranks []uint32) {
		for j, f := range factors {
			addToCells(counts[j].sums[0], ranks, uint32(len(t.levels[f])+1),
				batch.places[f][r.from:r.to], batch.lanes[0][r.from:r.to])
		}
	})
}

// incrementCells adds one row to the cell of each line.
func incrementCells(rows, ranks []uint32, width uint32, places []uint16) {
	places = places[:len(ranks)]
	for i, rank := range ranks {
		rows[rank*width+uint32(places[i])]++
	}
}

// tabulateBySorting counts a table with far more cells than lines, by sorting the lines.
func (t *SliceCounts) tabulateBySorting(prefix *cellTable, factor int) rawTable {
	width := uint32(len(t.levels[factor]) + 1)
	type entry struct {
		key     uint32
		line    uint32
		stratum int
		batch   *lineBatch
	}
	var entries []entry
	t.forEachRankBlock(t.batches, prefix, func(batch *lineBatch, r lineRange, ranks []uint32) {
		for i, place := range batch.places[factor][r.from:r.to] {
			if ranks[i] > 0 && place > 0 && batch.lanes[0][r.from+i] > 0 {
				entries = append(entries, entry{ranks[i]*width + uint32(place), uint32(r.from + i), r.stratum, batch})
			}
		}
	})

	slices.SortStableFunc(entries, func(a, b entry) int {
		if a.key == b.key && t.grouped {
			return cmp.Compare(a.batch.group[a.line], b.batch.group[b.line])
		}
		return cmp.Compare(a.key, b.key)
	})

	c := t.newRaw(0)
	for i, e := range entries {
		if i == 0 || e.key != entries[i-1].key {
			c.keys = append(c.keys, e.key)
			for lane := range c.sums {
				c.sums[lane] = append(c.sums[lane], 0)
			}
			if t.grouped {
				c.spreads = append(c.spreads, groupSpread{})
			}
		}

		cell := len(c.keys) - 1
		for lane, values := range t.lanesOf(e.batch, e.stratum) {
			c.sums[t.strata[e.stratum].lane+lane][cell] += values[e.line]
		}
		if t.grouped {
			t.addGroupRows(&c.spreads[cell], e.batch, int(e.line))
		}
	}

	return c
}

// rowsIn returns the number of rows in a cell.
func (t *SliceCounts) rowsIn(c *rawTable, cell int) (rows uint64) {
	for s := range t.strata {
		v := c.sums[t.strata[s].lane][cell]
		if t.strata[s].packed {
			v >>= rowShift
		}
		rows += v
	}
	return rows
}

// addToCells adds each line's value to its cell. This is the hot loop of counting.
func addToCells(sum []uint64, ranks []uint32, width uint32, places []uint16, values []uint64) {
	places = places[:len(ranks)]
	values = values[:len(ranks)]
	for i, rank := range ranks {
		sum[rank*width+uint32(places[i])] += values[i]
	}
}
