package evidence

import (
	"math"
	"slices"
)

// cellTable is the contingency table of one set of factors. It keeps the cells that have the minimum support
// and are not redundant with a wider cell. Tables form a prefix tree: each adds one factor to the factors of
// its prefix.
type cellTable struct {
	prefix *cellTable
	factor int
	order  int
	// next holds the child tables, indexed by the factor that they add.
	next []*cellTable
	// wanted marks the factors whose child table has yet to be counted.
	wanted []bool
	// keys holds the cells' keys in ascending order. A key is rank·width + place, where rank identifies the
	// prefix's cell and place the last factor's level. A rank is a cell's 1-based position in its table.
	keys []uint32
	// sums holds the lanes of each cell, cell by cell. A direct table is indexed by key and has an entry for
	// every possible key, because nearly all keys are cells.
	sums   []uint64
	direct bool
	// counted is each cell's row count when it was counted, which tables of the next order need. groupSize is
	// each cell's mean group size, as in cell.
	counted   []uint32
	groupSize []float32
	// limit is the row count at which a cell would become redundant with a wider one. It is 0 where there is
	// no cell, and nil if lines cannot be added. dropped is set if some cell was dropped as redundant.
	limit   []uint32
	dropped bool
	// saved is a snapshot of sums from before rows were removed, taken only if they will be restored. changed
	// is set while it is valid.
	saved   []uint64
	changed bool
	// ranks maps keys to ranks, with 0 for no cell. It is nil if it would need too much memory.
	ranks []uint32
}

// rank returns the rank of the cell with the given key, or 0 if there is none.
func (o *cellTable) rank(key uint32) uint32 {
	if o.ranks != nil {
		return o.ranks[key]
	}
	if at, ok := slices.BinarySearch(o.keys, key); ok {
		return uint32(at + 1)
	}
	return 0
}

// buildTable builds a table of the cells that have the minimum support and are not redundant with a wider
// cell. Both filters use row counts only, not failures, so they do not bias the tests.
func (t *SliceCounts) buildTable(prefix *cellTable, factor int, c rawTable) *cellTable {
	o := &cellTable{prefix: prefix, factor: factor, order: prefix.order + 1}
	k := cellChooser{t: t, table: o, counted: c, width: uint32(t.width(factor)), support: t.minRows()}
	for skip := prefix; skip != t.root; skip = skip.prefix {
		of := t.without(prefix, skip)
		k.less, k.wider = append(k.less, of), append(k.wider, of.next[factor])
	}
	k.above = make([]uint32, len(k.wider))
	if c.keys != nil {
		for i, key := range c.keys {
			k.take(i, key)
		}
	} else {
		for rank := range len(prefix.keys) {
			first, from := uint32(rank+1)*k.width, uint32(rank+1)*k.width
			if c.cube {
				from = t.coordinate(prefix, rank)*uint32(t.extent(factor)) - t.first(factor)
			}
			for place := uint32(1); place < k.width; place++ {
				k.take(int(from+place), first+place)
			}
		}
	}
	if len(o.keys) == 0 {
		return nil
	}
	o.layOut(&k, t)
	return o
}

// cellChooser selects the cells of a raw table to keep.
type cellChooser struct {
	t       *SliceCounts
	table   *cellTable
	counted rawTable
	width   uint32
	support uint64
	// wider holds the tables that omit one of the prefix's factors, and less those that also omit the last
	// factor. rank and rows describe the current prefix cell, and above holds the ranks of the cells in less
	// that contain it.
	wider, less []*cellTable
	above       []uint32
	rank        uint32
	rows        uint64
	// from holds each kept cell's index in the raw table; limit is as in cellTable.
	from  []int
	limit []uint32
}

// take keeps the raw cell at index i if it passes the filters.
func (k *cellChooser) take(i int, key uint32) {
	rows, rank, place := k.t.rowsIn(&k.counted, i), key/k.width, key%k.width
	if rows < k.support || rank == 0 || place == 0 {
		return
	}
	o, room := k.table, ^uint64(0)
	if o.order > 1 {
		if rank != k.rank {
			k.rank, k.rows = rank, uint64(o.prefix.counted[rank-1])
			for j, of := range k.less {
				k.above[j] = k.t.project(o.prefix, int(rank)-1, of)
			}
		}
		if room = k.t.minParentRows(k.rows, k.wider, k.above, k.width, place); redundant(rows, room) {
			o.dropped = true
			return
		}
	}
	if k.t.grouped {
		groups, squares := k.counted.spread(i)
		if groups < minSliceGroups {
			return
		}
		o.groupSize = append(o.groupSize, float32(squares/float64(rows)))
	}
	o.keys, k.from = append(o.keys, key), append(k.from, i)
	if o.order < k.t.Settings.Order {
		o.counted = append(o.counted, uint32(min(rows, math.MaxUint32)))
	}
	if k.t.extendable() {
		k.limit = append(k.limit, minRedundantRows(room))
	}
}

// layOut chooses the table's storage layout and copies in the sums of the kept cells.
func (o *cellTable) layOut(k *cellChooser, t *SliceCounts) {
	cells := (len(o.prefix.keys) + 1) * int(k.width)
	o.direct = cells <= len(o.keys)+len(o.keys)/4+1<<8
	if o.order > 1 && o.order < t.Settings.Order && cells <= max(1<<16, 8*len(o.keys)) {
		o.ranks = make([]uint32, cells)
		for i, key := range o.keys {
			o.ranks[key] = uint32(i + 1)
		}
	}
	places := len(o.keys)
	if o.direct {
		places = cells
	}
	o.sums = make([]uint64, places*t.lanes)
	if t.extendable() {
		o.limit = make([]uint32, places)
	}
	for i := range o.keys {
		at := o.place(i)
		for lane, sums := range k.counted.sums {
			o.sums[at*t.lanes+lane] = sums[k.from[i]]
		}
		if o.limit != nil {
			o.limit[at] = k.limit[i]
		}
	}
	// Lines with an unknown or rare level belong to no cell, so their keys have no limit.
	for key := uint32(0); o.direct && o.limit != nil && key < uint32(cells); key++ {
		if key < k.width || key%k.width == 0 {
			o.limit[key] = math.MaxUint32
		}
	}
}

// place returns the position of the i-th cell in sums, in units of cells.
func (o *cellTable) place(i int) int {
	if o.direct {
		return int(o.keys[i])
	}
	return i
}

// coordinate returns the position of a table's cell in a cube over the same factors.
func (t *SliceCounts) coordinate(o *cellTable, cell int) uint32 {
	if o == t.root {
		return 0
	}
	width := uint32(t.width(o.factor))
	key := o.keys[cell]
	return t.coordinate(o.prefix, int(key/width)-1)*uint32(t.extent(o.factor)) + key%width - t.first(o.factor)
}

// redundant reports whether a cell holds nearly all the rows of a wider one.
func redundant(rows, wider uint64) bool { return float64(rows) >= redundantShare*float64(wider) }

// minRedundantRows returns the smallest row count that is redundant with a wider cell.
func minRedundantRows(wider uint64) uint32 {
	rows := uint64(redundantShare * float64(wider))
	for !redundant(rows, wider) {
		rows++
	}
	return uint32(min(rows, math.MaxUint32))
}

// minParentRows returns the smallest row count among a cell's parent cells, capped at most. It returns 0 if a
// parent was dropped as redundant.
func (t *SliceCounts) minParentRows(most uint64, wider []*cellTable, above []uint32, width, place uint32) uint64 {
	for j, of := range wider {
		rank := place
		if of.order > 1 {
			rank = of.rank(above[j]*width + place)
		}
		if rank == 0 {
			return 0
		}
		most = min(most, uint64(of.counted[rank-1]))
	}
	return most
}

// project returns the rank of the cell that contains the given prefix cell in table of, whose factors are a
// subset of the prefix's.
func (t *SliceCounts) project(prefix *cellTable, cell int, of *cellTable) uint32 {
	if of == t.root {
		return 1
	}
	width := uint32(len(t.levels[prefix.factor]) + 1)
	key := prefix.keys[cell]
	rank, place := key/width, key%width
	if prefix.factor != of.factor {
		return t.project(prefix.prefix, int(rank)-1, of)
	}
	if of.order == 1 {
		return place
	}
	return of.rank(t.project(prefix.prefix, int(rank)-1, of.prefix)*width + place)
}
