package evidence

import (
	"slices"

	"hone/loop/statistics"
)

// This file plans cubes and maps lines to their cells; search_cube_tables.go sums the lines and derives the tables.
//
// The search needs a contingency table for every small set of factors, and each would cost a pass over all lines (the
// input rows). A cube saves passes: one pass fills a dense array over the factors {a, b, c, d}, and summing out two of
// them at a time yields six tables, {a, b} to {c, d}.
//
// A line's coordinate along a factor is its place, a dictionary-encoded level, less firstPlace. The number of
// coordinates is the factor's extent. Cells are in row-major order: (a·extent(b) + b)·extent(c) + c, and so on. A table
// is identified by its last factor and its prefix, the table of its other factors.

// A cube counts lines over more factors than a single table has. Tables are then derived as its marginals, so
// one addition per line serves several tables.
type cube struct {
	// factors and tuples are in ascending order. A tuple is a set of adjacent factors whose places are read
	// as one column.
	factors []int
	tuples  [][]int
	// cells is the product of the factors' extents, and tables lists the tables to derive from the cube.
	cells  int
	tables []wantedTable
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
// skipped unless rows have groups: without a cube, the group sizes would take another pass over the lines.
func (sc *SliceCounts) planCubes(prefixes []*cellTable, batches ...*lineBatch) (out []cube) {
	// The first batch is the initial input. Each cell has sc.lanesPerCell sums.
	maxCells := min(maxCube, batches[0].len()/cubeLines/max(1, sc.lanesPerCell))
	tuples := sc.partitionIntoTuples(maxCells)

	// singles has a set for each factor that has frequent levels.
	var singles [][]int
	for f := range sc.levels {
		if len(sc.levels[f]) > 0 {
			singles = append(singles, []int{f})
		}
	}

	for _, prefix := range prefixes {
		for f, wanted := range prefix.wanted {
			if !wanted {
				continue
			}

			// Seed the cube with the factors of the wanted table: f, and those on the path from prefix to the root.
			order := prefix.order + 1
			c := cube{cells: sc.extent(f), factors: []int{f}, tuples: tuples}
			for at := prefix; at != sc.root && c.cells <= maxCells; at = at.prefix {
				c.factors = append(c.factors, at.factor)
				c.cells *= sc.extent(at.factor)
			}

			if c.cells > maxCells {
				continue
			}

			// Add whole tuples where possible, because a tuple is read as one column, and single factors otherwise.
			slices.Sort(c.factors)
			for grown := true; grown; {
				grown = sc.growCube(&c, tuples, maxCells, order) || sc.growCube(&c, singles, maxCells, order)
			}

			// Claim the tables that the cube covers.
			sc.visitMarginals(c.factors, nil, order, func(m wantedTable) { c.tables = append(c.tables, m) })
			if len(c.tables) == 1 && !sc.grouped {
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
			sc.buildTupleColumns(batch, tuples)
		}
	}
	return out
}

// growCube extends a cube by the factor set that covers the most uncounted tables of an order. It returns false
// if no set both fits and covers a new table.
func (sc *SliceCounts) growCube(c *cube, sets [][]int, maxCells, order int) bool {
	best := *c
	bestGain := 0
	for _, set := range sets {
		cells := c.cells
		for _, f := range set {
			if !slices.Contains(c.factors, f) {
				cells *= sc.extent(f)
			}
		}

		if cells > maxCells {
			continue
		}
		factors := union(c.factors, set)
		if len(factors) == len(c.factors) {
			continue
		}

		// The gain is the number of wanted tables that include a factor of the set. maxGain is that of all new tables.
		gain := 0
		sc.visitMarginals(factors, set, order, func(wantedTable) { gain++ })
		if gain > bestGain {
			best.cells = cells
			best.factors = factors
			bestGain = gain
		}

		maxGain := statistics.Choose(len(factors), order) - statistics.Choose(len(c.factors), order)
		if float64(gain) == maxGain {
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
func (sc *SliceCounts) visitMarginals(factors, required []int, order int, visit func(wantedTable)) {
	// walk descends the tree of tables. hasRequired is set once prefix includes a required factor.
	var walk func(prefix *cellTable, factors []int, hasRequired bool)
	walk = func(prefix *cellTable, factors []int, hasRequired bool) {
		for i, f := range factors {
			isLastFactor := prefix.order == order-1
			childHasRequired := hasRequired || slices.Contains(required, f)
			switch {
			case isLastFactor && childHasRequired && prefix.wanted[f]:
				visit(wantedTable{prefix, f})
			case !isLastFactor && prefix.next[f] != nil:
				walk(prefix.next[f], factors[i+1:], childHasRequired)
			}

			// The factors are sorted, so no required one follows.
			if !hasRequired && len(required) > 0 && f >= required[len(required)-1] {
				return
			}
		}
	}
	walk(sc.root, factors, len(required) == 0)
}

// width returns the number of places of a factor: one per frequent level, and one for all other codes.
func (sc *SliceCounts) width(factor int) int { return len(sc.levels[factor]) + 1 }

// numKeys returns the number of possible keys in the table that adds factor to prefix: see cellTable.keys.
func (sc *SliceCounts) numKeys(prefix *cellTable, factor int) int {
	return (len(prefix.keys) + 1) * sc.width(factor)
}

// firstPlace returns the lowest place of a factor in use: 0 if some line has no frequent level, otherwise 1.
func (sc *SliceCounts) firstPlace(factor int) uint32 {
	if sc.hasOther[factor] {
		return 0
	}
	return 1
}

// extent returns the size of a factor's dimension in a cube.
func (sc *SliceCounts) extent(factor int) int { return sc.width(factor) - int(sc.firstPlace(factor)) }

// partitionIntoTuples makes sets of adjacent factors that a cube reads as one column. The sets are
// sized so that four multi-factor tuples fit in a cube of maxCells cells.
// Four is the number of columns that locate reads at once. Such a tuple has at most ⁴√maxCube < 27 cells, so its
// coordinates fit a uint16.
func (sc *SliceCounts) partitionIntoTuples(maxCells int) (tuples [][]int) {
	cells := maxCells + 1 // of the last tuple; too many at first, so that the first factor starts a tuple
	for f := range sc.levels {
		if len(sc.levels[f]) == 0 {
			continue
		}

		// Start a new tuple once the fourth power of this one's cells would exceed maxCells. Dividing avoids overflow.
		cells *= sc.extent(f)
		if cells > maxCells || cells*cells > maxCells/cells/cells {
			tuples = append(tuples, nil)
			cells = sc.extent(f)
		}
		last := len(tuples) - 1
		tuples[last] = append(tuples[last], f)
	}

	return tuples
}

// buildTupleColumns gives a batch one column for each multi-factor tuple, holding the combined cube coordinate.
func (sc *SliceCounts) buildTupleColumns(batch *lineBatch, tuples [][]int) {
	if slices.EqualFunc(batch.tupleFactors, tuples, slices.Equal) {
		return
	}

	batch.tupleFactors = tuples
	batch.tupleColumns = make([][]uint16, len(tuples))
	sc.executor.run(len(tuples), func(i int) {
		if len(tuples[i]) < 2 {
			return
		}

		column := make([]uint16, batch.len())
		for _, f := range tuples[i] {
			extent := uint16(sc.extent(f))
			first := uint16(sc.firstPlace(f))
			for line, place := range batch.places[f] {
				column[line] = column[line]*extent + place - first
			}
		}
		batch.tupleColumns[i] = column
	})
}

// cubeColumn holds the lines' coordinates along one dimension of a cube.
type cubeColumn struct {
	places []uint16
	extent uint32
}

// columns returns a cube's columns, and the offset to subtract from the cell index computed from them. A factor's
// column holds places, not coordinates; the offset subtracts firstPlace for all of them at once. A tuple's column holds
// coordinates already.
//
// For two factors with extent 3 and firstPlace 1, the offset is 1·3 + 1, and the places (2, 1) give the cell
// 2·3 + 1 - 4 = 3, that of the coordinates (1, 0).
func (sc *SliceCounts) columns(batch *lineBatch, c *cube) (columns []cubeColumn, offset uint32) {
	for i := 0; i < len(c.factors); i++ {
		f := c.factors[i]
		extent := uint32(sc.extent(f))
		column := cubeColumn{batch.places[f], extent}
		firstPlace := sc.firstPlace(f)

		// If a whole tuple starts here, its combined column replaces the columns of its factors.
		for at, tuple := range c.tuples {
			size := len(tuple)
			if size > 1 && tuple[0] == f && i+size <= len(c.factors) && slices.Equal(tuple, c.factors[i:i+size]) {
				column.places = batch.tupleColumns[at]
				firstPlace = 0
				for _, f := range tuple[1:] {
					column.extent *= uint32(sc.extent(f))
				}
				i += size - 1
				break
			}
		}

		columns = append(columns, column)
		offset = offset*column.extent + firstPlace
	}

	return columns, offset
}

// forEachBlock calls f with ranges of a batch's lines and their cells in a cube.
func (sc *SliceCounts) forEachBlock(batch *lineBatch, c *cube, f func(r lineRange, cells []uint32)) {
	cells := make([]uint32, cubeBlock)
	columns, offset := sc.columns(batch, c)
	for _, block := range batch.blocks(cubeBlock) {
		blockCells := cells[:block.to-block.from]
		locate(blockCells, columns, block.from, offset)
		f(block, blockCells)
	}
}

// locate computes the cube cell of each line, starting at line from. It dominates the time of a large search,
// so it is unrolled to read up to four columns at a time.
func locate(cells []uint32, columns []cubeColumn, from int, offset uint32) {
	n := len(cells)
	column := func(i int) ([]uint16, uint32) { return columns[i].places[from:][:n], columns[i].extent }

	// a to d are the places in the first four columns, and extentB to extentD their extents.
	a, _ := column(0)
	switch len(columns) {
	case 1:
		for i := range cells {
			cells[i] = uint32(a[i]) - offset
		}
	case 2:
		b, extentB := column(1)
		for i := range cells {
			cells[i] = uint32(a[i])*extentB + uint32(b[i]) - offset
		}
	case 3:
		b, extentB := column(1)
		c, extentC := column(2)
		for i := range cells {
			cells[i] = (uint32(a[i])*extentB+uint32(b[i]))*extentC + uint32(c[i]) - offset
		}
	default:
		b, extentB := column(1)
		c, extentC := column(2)
		d, extentD := column(3)

		// The offset is subtracted once, with the last column.
		bias := offset
		if len(columns) > 4 {
			bias = 0
		}

		for i := range cells {
			cells[i] = ((uint32(a[i])*extentB+uint32(b[i]))*extentC+uint32(c[i]))*extentD + uint32(d[i]) - bias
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
