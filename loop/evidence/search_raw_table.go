package evidence

import (
	"cmp"
	"slices"

	"hone/internal/lists"
)

// This file computes a contingency table in one pass over the input. In SQL, the table of two factors would be
//
//	SELECT weather, light, count(*), sum(error) FROM lines GROUP BY weather, light
//
// A line is one entry of the input (one or more identical rows), and a cell is one row of the result. Each cell has
// several integer sums, called lanes, to which each of its lines adds a value.
//
// A table extends a smaller one, its prefix, by one factor: above, {weather} by light. Two small integers therefore
// determine a line's cell:
//
//   - its rank: the 1-based position of the line's cell in the prefix, or 0 if the prefix has no such cell
//   - its place: the 1-based position of its level among the new factor's frequent levels, or 0 for any other level
//
// The cell's key is rank·width + place, where width is the number of places. If fog is the second cell of {weather},
// and low is the first of three frequent levels of light, then fog ∧ low has the key 2·4 + 1 = 9.
//
// tabulate adds the lines to an array that is indexed by key. If that array would be too large, tabulateBySorting sorts
// the lines by key instead. Both produce a rawTable, from which buildTable keeps the cells that are worth testing.

// rawTable holds a table's counts before its cells are pruned. It has one of three layouts:
//
//   - from tabulate: an entry for every key, indexed by key
//   - from tabulateBySorting: an entry for each element of keys
//   - from tabulateCube, which sets cube: an entry for every combination of places, in row-major order
type rawTable struct {
	cube bool
	keys []uint32
	// sums is indexed by lane, then by cell.
	sums [][]uint64
	// If rows belong to correlated groups, such as the frames of a clip, either spreads or groupTerms describes the
	// groups in each cell: see spread. A group term packs two numbers, as groups<<rowShift | squares.
	spreads    []groupSpread
	groupTerms []uint64
}

// spread returns the number of groups in a cell and the sum of the squared group sizes. If computed from
// groupTerms, the number of groups is only an upper bound.
func (raw *rawTable) spread(cell int) (groups uint64, squares float64) {
	if raw.groupTerms != nil {
		return raw.groupTerms[cell] >> rowShift, float64(raw.groupTerms[cell] & errorMask)
	}
	return uint64(raw.spreads[cell].groups), raw.spreads[cell].squares
}

// newRaw allocates a rawTable with the given number of cells.
func (sc *SliceCounts) newRaw(cells int) rawTable {
	raw := rawTable{sums: sc.newSums(cells)}
	if sc.grouped {
		raw.spreads = make([]groupSpread, cells)
	}
	return raw
}

// newSums allocates the lanes of the given number of cells.
func (sc *SliceCounts) newSums(cells int) [][]uint64 {
	return lists.Tabulate(sc.lanesPerCell, func(int) []uint64 { return make([]uint64, cells) })
}

// forEachRankBlock splits the lines into blocks that fit the CPU cache, and calls visit with each block and with the
// ranks of its lines in prefix. The lines of a block belong to one stratum, a set of rows with lanes of its own.
func (sc *SliceCounts) forEachRankBlock(prefix *cellTable, visit func(r lineRange, ranks []uint32)) {
	ranks := make([]uint32, countBlockLines)
	for _, block := range sc.batch.blocks(countBlockLines) {
		blockRanks := ranks[:block.to-block.from]
		sc.fillRanks(blockRanks, prefix, sc.batch, block.from)
		visit(block, blockRanks)
	}
}

// tabulate counts one table for each of factors, and attaches the tables to prefix. Counting them together saves
// computing the ranks again for each.
func (sc *SliceCounts) tabulate(prefix *cellTable, factors []int) {
	counts := lists.Map(factors, func(f int) rawTable { return sc.newRaw(sc.numKeys(prefix, f)) })
	batch := sc.batch
	sc.forEachRankBlock(prefix, func(block lineRange, ranks []uint32) {
		firstLane := sc.strata[block.stratum].lane
		for j, factor := range factors {
			width := uint32(sc.width(factor))
			places := batch.places[factor][block.from:block.to]
			for lane, values := range sc.lanesOf(batch, block.stratum) {
				addToCells(counts[j].sums[firstLane+lane], ranks, width, places, values[block.from:block.to])
			}
		}
	})

	if sc.grouped {
		sc.countGroupSizes(prefix, factors, counts)
	}
	for j, f := range factors {
		prefix.next[f] = sc.buildTable(prefix, f, counts[j])
	}
}

// tabulateBySorting counts a table with far more cells than lines, by sorting the lines.
func (sc *SliceCounts) tabulateBySorting(prefix *cellTable, factor int) rawTable {
	type entry struct {
		key     uint32
		line    uint32
		stratum int
	}

	// List the lines that belong to a cell. A line whose first lane is zero has no rows, or was removed.
	width := uint32(sc.width(factor))
	var entries []entry
	sc.forEachRankBlock(prefix, func(block lineRange, ranks []uint32) {
		for i, place := range sc.batch.places[factor][block.from:block.to] {
			if ranks[i] > 0 && place > 0 && sc.batch.lanes[0][block.from+i] > 0 {
				entries = append(entries, entry{
					key:     ranks[i]*width + uint32(place),
					line:    uint32(block.from + i),
					stratum: block.stratum,
				})
			}
		}
	})

	// Sort by cell and, within a cell, by group, as addGroupRows requires.
	slices.SortStableFunc(entries, func(a, b entry) int {
		if a.key == b.key && sc.grouped {
			return cmp.Compare(sc.batch.group[a.line], sc.batch.group[b.line])
		}
		return cmp.Compare(a.key, b.key)
	})

	// Each run of equal keys becomes a cell.
	raw := sc.newRaw(0)
	for i, e := range entries {
		if i == 0 || e.key != entries[i-1].key {
			raw.keys = append(raw.keys, e.key)
			for lane := range raw.sums {
				raw.sums[lane] = append(raw.sums[lane], 0)
			}
			if sc.grouped {
				raw.spreads = append(raw.spreads, groupSpread{})
			}
		}

		cell := len(raw.keys) - 1
		for lane, values := range sc.lanesOf(sc.batch, e.stratum) {
			raw.sums[sc.strata[e.stratum].lane+lane][cell] += values[e.line]
		}
		if sc.grouped {
			sc.addGroupRows(&raw.spreads[cell], int(e.line))
		}
	}

	return raw
}

// rowsIn returns the number of rows in a cell, over all strata. A stratum's first lane holds its rows, above its errors
// if the lane is packed.
func (sc *SliceCounts) rowsIn(raw *rawTable, cell int) (rows uint64) {
	for stratum := range sc.strata {
		rows += raw.sums[sc.strata[stratum].lane][cell] >> sc.rowCountShift(stratum)
	}
	return rows
}

// addToCells adds each line's value to its cell. This is the hot loop of counting.
func addToCells(sum []uint64, ranks []uint32, width uint32, places []uint16, values []uint64) {
	// Reslicing lets the compiler drop two bounds checks from the loop.
	places = places[:len(ranks)]
	values = values[:len(ranks)]
	for i, rank := range ranks {
		sum[rank*width+uint32(places[i])] += values[i]
	}
}
