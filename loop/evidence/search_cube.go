package evidence

import (
	"slices"

	"hone/loop/statistics"
)

// This file plans cubes and maps lines to their cells; search_cube_tables.go sums the lines and derives the tables. See
// the package's terms for line, place, table and prefix.

// A cube counts lines over more factors than a single table has. Tables are then derived as its marginals, so
// one addition per line serves several tables.
type cube struct {
	// factors and tuples are in ascending order. A tuple is a set of adjacent factors whose places are read
	// as one column.
	factors []int
	tuples  [][]int
	cells   int
	tables  []wantedTable
}

// wantedTable is a table that has yet to be counted: the one that adds factor to prefix.
type wantedTable struct {
	prefix *cellTable
	factor int
}

const (
	// maxCube limits the cells of a cube so that it fits in the CPU cache. A cube also needs cubeLines lines
	// per sum: with fewer, marginalising would take as long as counting the lines.
	maxCube   = 1 << 19
	cubeLines = 4
	// cubeBlock is the number of lines counted at a time.
	cubeBlock = 1 << 12
)

// planCubes plans the cubes that count the batches into the wanted tables. Each cube starts from a table that no
// cube covers yet, and greedily adds the factors that cover the most other tables, up to the size limit. The
// tables that it covers are no longer marked as wanted. A cube for a single table saves nothing, and is
// skipped unless rows have groups.
func (t *SliceCounts) planCubes(prefixes []*cellTable, batches []*lineBatch) (out []cube) {
	maxCells := min(maxCube, batches[0].len()/cubeLines/max(1, t.lanes))
	tuples := t.tuples(maxCells)

	var factors [][]int // singleton sets
	for f := range t.levels {
		if len(t.levels[f]) > 0 {
			factors = append(factors, []int{f})
		}
	}

	for _, prefix := range prefixes {
		for f, wanted := range prefix.wanted {
			if !wanted {
				continue
			}

			order := prefix.order + 1
			c := cube{cells: t.extent(f), factors: []int{f}, tuples: tuples}
			for at := prefix; at != t.root && c.cells <= maxCells; at = at.prefix {
				c.factors = append(c.factors, at.factor)
				c.cells *= t.extent(at.factor)
			}

			if c.cells > maxCells {
				continue
			}

			slices.Sort(c.factors)
			for t.growCube(&c, tuples, maxCells, order) || t.growCube(&c, factors, maxCells, order) {
			}

			t.visitMarginals(c.factors, nil, order, func(m wantedTable) { c.tables = append(c.tables, m) })
			if len(c.tables) == 1 && !t.grouped {
				continue
			}
			for _, m := range c.tables {
				m.prefix.wanted[m.factor] = false
			}
			out = append(out, c)
		}
	}

	if len(out) > 0 {
		for _, batch := range batches {
			t.buildTupleColumns(batch, tuples)
		}
	}
	return out
}

// growCube extends a cube by the factor set that covers the most uncounted tables of an order. It returns false
// if no set both fits and covers a new table.
func (t *SliceCounts) growCube(c *cube, sets [][]int, maxCells, order int) bool {
	best := *c
	bestGain := 0
	for _, set := range sets {
		cells := c.cells
		for _, f := range set {
			if !slices.Contains(c.factors, f) {
				cells *= t.extent(f)
			}
		}

		if cells > maxCells {
			continue
		}
		factors := union(c.factors, set)
		if len(factors) == len(c.factors) {
			continue
		}

		n := 0
		t.visitMarginals(factors, set, order, func(wantedTable) { n++ })
		if n > bestGain {
			best.cells = cells
			best.factors = factors
			bestGain = n
		}

		if float64(n) == statistics.Choose(len(factors), order)-statistics.Choose(len(c.factors), order) {
			break // this set gains all it can; in a wide space, trying the others would cost more than counting
		}
	}

	*c = best
	return bestGain > 0
}

// union returns the sorted union of two factor lists.
func union(a, b []int) []int {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// visitMarginals visits the wanted tables of an order whose factors are a subset of factors. If required is not empty,
// a table must also include one of its factors.
func (t *SliceCounts) visitMarginals(factors, required []int, order int, visit func(wantedTable)) {
	var walk func(prefix *cellTable, factors []int, hasRequired bool)
	walk = func(prefix *cellTable, factors []int, hasRequired bool) {
		for i, f := range factors {
			last := prefix.order == order-1
			switch hasRequired := hasRequired || slices.Contains(required, f); {
			case last && hasRequired && prefix.wanted[f]:
				visit(wantedTable{prefix, f})
			case !last && prefix.next[f] != nil:
				walk(prefix.next[f], factors[i+1:], hasRequired)
			}
			if !hasRequired && len(required) > 0 && f >= required[len(required)-1] {
				return
			}
		}
	}
	walk(t.root, factors, len(required) == 0)
}

// width returns the number of places of a factor: one per frequent level, and one for all other codes.
func (t *SliceCounts) width(factor int) int { return len(t.levels[factor]) + 1 }

// firstPlace returns the lowest place of a factor in use: 0 if some line has no frequent level, otherwise 1.
func (t *SliceCounts) firstPlace(factor int) uint32 {
	if t.hasOther[factor] {
		return 0
	}
	return 1
}

// extent returns the size of a factor's dimension in a cube.
func (t *SliceCounts) extent(factor int) int { return t.width(factor) - int(t.firstPlace(factor)) }

// tuples partitions the factors into sets of adjacent factors that a cube reads as one column. The sets are
// sized so that four multi-factor tuples fit in a cube of maxCells cells.
func (t *SliceCounts) tuples(maxCells int) (tuples [][]int) {
	cells := maxCells + 1 // of the last tuple
	for f := range t.levels {
		if len(t.levels[f]) == 0 {
			continue
		}

		// Start a new tuple once the fourth power of this one's cells would exceed maxCells.
		cells *= t.extent(f)
		if cells > maxCells || cells*cells > maxCells/cells/cells {
			tuples = append(tuples, nil)
			cells = t.extent(f)
		}
		last := len(tuples) - 1
		tuples[last] = append(tuples[last], f)
	}

	return tuples
}

// buildTupleColumns gives a batch one column for each multi-factor tuple, holding the combined cube coordinate.
func (t *SliceCounts) buildTupleColumns(batch *lineBatch, tuples [][]int) {
	if slices.EqualFunc(batch.tupleFactors, tuples, slices.Equal) {
		return
	}

	batch.tupleFactors = tuples
	batch.tuples = make([][]uint16, len(tuples))
	t.executor.run(len(tuples), func(i int) {
		if len(tuples[i]) < 2 {
			return
		}

		column := make([]uint16, batch.len())
		for _, f := range tuples[i] {
			extent := uint16(t.extent(f))
			first := uint16(t.firstPlace(f))
			for i, place := range batch.places[f] {
				column[i] = column[i]*extent + place - first
			}
		}
		batch.tuples[i] = column
	})
}

// cubeColumn holds the lines' coordinates along one dimension of a cube.
type cubeColumn struct {
	places []uint16
	extent uint32
}

// columns returns a cube's columns, and the offset to subtract from the cell index computed from them.
func (t *SliceCounts) columns(batch *lineBatch, c *cube) (columns []cubeColumn, offset uint32) {
	for i := 0; i < len(c.factors); i++ {
		f := c.factors[i]
		extent := uint32(t.extent(f))
		column := cubeColumn{batch.places[f], extent}
		bias := t.firstPlace(f)
		for at, tuple := range c.tuples {
			n := len(tuple)
			if n > 1 && tuple[0] == f && i+n <= len(c.factors) && slices.Equal(tuple, c.factors[i:i+n]) {
				column.places = batch.tuples[at]
				bias = 0
				for _, f := range tuple[1:] {
					column.extent *= uint32(t.extent(f))
				}
				i += n - 1
				break
			}
		}

		columns = append(columns, column)
		offset = offset*column.extent + bias
	}

	return columns, offset
}

// forEachBlock calls f with ranges of the batches' lines and their cells in a cube.
func (t *SliceCounts) forEachBlock(
	batches []*lineBatch, c *cube, f func(batch *lineBatch, r lineRange, cells []uint32),
) {
	cells := make([]uint32, cubeBlock)
	for _, batch := range batches {
		columns, offset := t.columns(batch, c)
		for _, r := range batch.ranges {
			for from := r.from; from < r.to; from += cubeBlock {
				to := min(r.to, from+cubeBlock)
				locate(cells[:to-from], columns, from, offset)
				f(batch, lineRange{r.stratum, from, to}, cells[:to-from])
			}
		}
	}
}

// locate computes the cube cell of each line, starting at line from. It dominates the time of a large search,
// so it is unrolled to read up to four columns at a time.
func locate(cells []uint32, columns []cubeColumn, from int, offset uint32) {
	n := len(cells)
	column := func(i int) ([]uint16, uint32) { return columns[i].places[from:][:n], columns[i].extent }
	switch a, _ := column(0); len(columns) {
	case 1:
		for i := range cells {
			cells[i] = uint32(a[i]) - offset
		}
	case 2:
		b, eb := column(1)
		for i := range cells {
			cells[i] = uint32(a[i])*eb + uint32(b[i]) - offset
		}
	case 3:
		b, eb := column(1)
		c, ec := column(2)
		for i := range cells {
			cells[i] = (uint32(a[i])*eb+uint32(b[i]))*ec + uint32(c[i]) - offset
		}
	default:
		b, eb := column(1)
		c, ec := column(2)
		d, ed := column(3)
		bias := offset
		if len(columns) > 4 {
			bias = 0
		}

		for i := range cells {
			cells[i] = ((uint32(a[i])*eb+uint32(b[i]))*ec+uint32(c[i]))*ed + uint32(d[i]) - bias
		}

		for at := 4; at < len(columns); at++ {
			if at == len(columns)-1 {
				bias = offset
			}
			places, extent := column(at)
			for i, place := range places {
				cells[i] = cells[i]*extent + uint32(place) - bias
			}
		}
	}
}
