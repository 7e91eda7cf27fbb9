package evidence

import (
	"math"
	"slices"
)

// cellTable is the contingency table of one set of factors. A cell holds the integer sums (lanes) of one slice, such
// as weather=fog ∧ light=low. The table keeps the cells that have the minimum support and are not redundant. A cell is
// redundant if it has nearly all rows of a wider cell, one with a predicate fewer.
//
// Tables form a prefix tree: each adds one factor to the factors of its prefix. A cell is stored as the key
//
//	rank·width + place
//
// where rank is the 1-based position of the prefix's cell (weather=fog), and place the 1-based position of the last
// factor's level (low) among that factor's frequent levels. width is the number of those levels plus 1. A rank or a
// place of 0 means "none", and occurs in no cell's key. The tree's root, sc.root, has no factors and a single cell.
//
// For example, if fog is the second cell of the table {weather}, and low the first of three frequent levels of light,
// the cell's key is 2·4 + 1. In a table of one factor every frequent level is a cell, so its ranks equal its places.
//
// That cell is addressed in four ways. If it is the fifth of its table:
//
//	key         9        rank·width + place
//	index       4        in keys, rowCounts and groupSize; its rank is index + 1
//	position    9 or 4   in sums: the key if indexedByKey, otherwise the index
//	coordinate           in a cube over the same factors
type cellTable struct {
	prefix *cellTable
	// factor is the last factor, and order the number of factors.
	factor int
	order  int
	// next holds the child tables, indexed by the factor that they add.
	next []*cellTable
	// wanted marks the factors whose child table has yet to be counted.
	wanted []bool

	// keys holds the cells' keys in ascending order.
	keys []uint32
	// sums holds the lanes of each cell, cell by cell. With indexedByKey, it has an entry for
	// every possible key, because nearly all keys are cells.
	sums         []uint64
	indexedByKey bool
	// rowCounts is each cell's row count when it was counted, which tables of the next order need. groupSize is
	// each cell's mean group size, as in Cell.
	rowCounts []uint32
	groupSize []float32

	// rankByKey maps keys to ranks, with 0 for no cell. It is nil if it would need too much memory.
	rankByKey []uint32
}

// rank returns the rank of the cell with the given key, or 0 if there is none.
func (table *cellTable) rank(key uint32) uint32 {
	if table.rankByKey != nil {
		return table.rankByKey[key]
	}
	if at, ok := slices.BinarySearch(table.keys, key); ok {
		return uint32(at + 1)
	}
	return 0
}

// buildTable builds a table of the cells that have the minimum support and are not redundant with a wider
// cell. Both filters use row counts only, not failures, so they do not bias the tests. raw holds the unfiltered sums.
// It returns nil if no cell remains.
func (sc *SliceCounts) buildTable(prefix *cellTable, factor int, raw rawTable) *cellTable {
	table := &cellTable{prefix: prefix, factor: factor, order: prefix.order + 1}
	filter := cellFilter{
		sc:      sc,
		table:   table,
		raw:     raw,
		width:   uint32(sc.width(factor)),
		support: sc.minRows(),
	}

	// Find the wider tables: those that omit one factor of the prefix. Each ancestor skip stands for its last factor.
	for skip := prefix; skip != sc.root; skip = skip.prefix {
		subset := sc.tableWithout(prefix, skip)
		filter.parentPrefixes = append(filter.parentPrefixes, subset)
		filter.parents = append(filter.parents, subset.next[factor])
	}

	filter.prefixRanks = make([]uint32, len(filter.parents))

	// A raw table with keys lists only the cells that occur. In a dense one, visit every place of every prefix cell:
	// firstKey is the key of its place 0, and firstIndex is the index of that place in the raw table.
	if raw.keys != nil {
		for i, key := range raw.keys {
			filter.keepIfValid(i, key)
		}
	} else {
		for prefixCell := range len(prefix.keys) {
			firstKey := uint32(prefixCell+1) * filter.width
			firstIndex := firstKey
			if raw.cube {
				// A cube is indexed by coordinates, not by keys. It omits place 0 if no line has it: firstPlace is
				// then 1, and extent is one less than width. firstIndex may then wrap below 0; adding a place undoes it.
				firstIndex = sc.coordinate(prefix, prefixCell)*uint32(sc.extent(factor)) - sc.firstPlace(factor)
			}
			for place := uint32(1); place < filter.width; place++ {
				filter.keepIfValid(int(firstIndex+place), firstKey+place)
			}
		}
	}

	if len(table.keys) == 0 {
		return nil
	}
	table.layOut(&filter, sc)
	return table
}

// cellFilter selects the cells of a raw table to keep.
type cellFilter struct {
	sc      *SliceCounts
	table   *cellTable
	raw     rawTable
	width   uint32
	support uint64
	// A parent of a cell is a cell with one predicate fewer. parents holds the tables that omit one of the prefix's
	// factors, and parentPrefixes their prefixes. For the table {a, b, c} they are {a, c} and {b, c}, and {a} and {b}.
	// The remaining parent table, {a, b}, is the table's own prefix.
	parents, parentPrefixes []*cellTable
	// The cached fields describe the prefix cell of the last key. prefixRanks holds the rank of the
	// cell that contains it in each of parentPrefixes.
	prefixRanks      []uint32
	cachedPrefixRank uint32
	cachedPrefixRows uint64
	// rawIndices holds each kept cell's index in the raw table.
	rawIndices []int
}

// keepIfValid keeps the raw cell at index i if it passes the filters.
func (filter *cellFilter) keepIfValid(i int, key uint32) {
	rows := filter.sc.rowsIn(&filter.raw, i)
	rank := key / filter.width
	place := key % filter.width
	if rows < filter.support || rank == 0 || place == 0 {
		return
	}

	// Drop the cell if it is redundant with its smallest parent. A cell of one factor has none.
	table := filter.table
	if table.order > 1 {
		// Keys arrive in order, so the prefix cell seldom changes.
		if rank != filter.cachedPrefixRank {
			filter.cachedPrefixRank = rank
			filter.cachedPrefixRows = uint64(table.prefix.rowCounts[rank-1])
			for j, subset := range filter.parentPrefixes {
				filter.prefixRanks[j] = filter.sc.project(table.prefix, int(rank)-1, subset)
			}
		}

		parentRows := filter.sc.minParentRows(
			filter.cachedPrefixRows, filter.parents, filter.prefixRanks, filter.width, place)
		if redundant(rows, parentRows) {
			return
		}
	}

	// Correlated rows must come from enough groups.
	if filter.sc.grouped {
		groups, squares := filter.raw.spread(i)
		if groups < minSliceGroups {
			return
		}
		table.groupSize = append(table.groupSize, float32(squares/float64(rows)))
	}

	table.keys = append(table.keys, key)
	filter.rawIndices = append(filter.rawIndices, i)
	if table.order < filter.sc.Settings.Order { // the table will be a prefix or a parent
		table.rowCounts = append(table.rowCounts, uint32(min(rows, math.MaxUint32)))
	}
}

// layOut chooses the table's storage layout and copies in the sums of the kept cells.
func (table *cellTable) layOut(filter *cellFilter, sc *SliceCounts) {
	numKeys := sc.numKeys(table.prefix, table.factor)

	// Index the table by key if that wastes little memory: a quarter of the cells, plus 256 entries.
	table.indexedByKey = numKeys <= len(table.keys)+len(table.keys)/4+256

	// A table that will be a prefix gets a lookup table of ranks, unless that would be both large and sparse. A table
	// of one factor needs none, because its ranks are its places.
	needsRanks := table.order > 1 && table.order < sc.Settings.Order
	if needsRanks && numKeys <= max(1<<16, 8*len(table.keys)) {
		table.rankByKey = make([]uint32, numKeys)
		for i, key := range table.keys {
			table.rankByKey[key] = uint32(i + 1)
		}
	}

	size := len(table.keys)
	if table.indexedByKey {
		size = numKeys
	}

	table.sums = make([]uint64, size*sc.lanesPerCell)
	for i := range table.keys {
		at := table.position(i)
		for lane, sums := range filter.raw.sums {
			table.sums[at*sc.lanesPerCell+lane] = sums[filter.rawIndices[i]]
		}
	}
}

// position returns the position of the i-th cell in sums, in units of cells.
func (table *cellTable) position(i int) int {
	if table.indexedByKey {
		return int(table.keys[i])
	}
	return i
}

// coordinate returns the position of a table's cell in a cube: a dense, row-major array over the same factors.
func (sc *SliceCounts) coordinate(table *cellTable, cell int) uint32 {
	if table == sc.root {
		return 0
	}
	width := uint32(sc.width(table.factor))
	key := table.keys[cell]
	prefixCoordinate := sc.coordinate(table.prefix, int(key/width)-1)
	return prefixCoordinate*uint32(sc.extent(table.factor)) + key%width - sc.firstPlace(table.factor)
}

// redundant reports whether a cell holds nearly all the rows of a wider one.
func redundant(rows, wider uint64) bool { return float64(rows) >= redundantShare*float64(wider) }

// minParentRows returns the smallest row count among a cell's parent cells, or fewest if that is smaller. It returns 0
// if a parent was dropped as redundant, which makes the cell redundant too. See cellFilter for parents and prefixRanks.
func (sc *SliceCounts) minParentRows(
	fewest uint64, parents []*cellTable, prefixRanks []uint32, width, place uint32,
) uint64 {
	for j, parent := range parents {
		rank := place
		if parent.order > 1 {
			rank = parent.rank(prefixRanks[j]*width + place)
		}
		if rank == 0 {
			return 0
		}
		fewest = min(fewest, uint64(parent.rowCounts[rank-1]))
	}
	return fewest
}

// project returns the rank of the cell that contains the given prefix cell in the table subset, whose factors are a
// subset of the prefix's. cell counts from 0. It decodes the cell's key one factor at a time, from the last, skips the
// factors that subset lacks, and encodes the others again as a key of subset.
// For example, fog ∧ low ∧ night projects onto {weather, time} as fog ∧ night.
func (sc *SliceCounts) project(prefix *cellTable, cell int, subset *cellTable) uint32 {
	if subset == sc.root {
		return 1
	}

	width := uint32(sc.width(prefix.factor))
	key := prefix.keys[cell]
	rank := key / width
	place := key % width
	if prefix.factor != subset.factor {
		return sc.project(prefix.prefix, int(rank)-1, subset)
	}
	if subset.order == 1 {
		return place
	}
	subsetPrefixRank := sc.project(prefix.prefix, int(rank)-1, subset.prefix)
	return subset.rank(subsetPrefixRank*width + place)
}
