package evidence

import (
	"math"
	"slices"

	"hone/loop/space"
)

// This file converts the input of the slice search to the integer columns that counting reads.
//
//   - A line is one entry of the input: one or more identical rows. A batch holds lines in columns.
//   - A stratum is a set of rows that were drawn together, and whose sums are kept apart from the others.
//   - A lane is a fixed-point sum, such as the weight of a slice's rows. Each line has a term for each lane, so
//     counting a slice is integer addition. A stratum has four lanes (rows, weight, errors, squared weight) or, if its
//     rows have equal weights, a single packed lane: rows<<rowShift | errors.
//   - A place is a level of a factor, dictionary-encoded.
//   - A stratum's discount is its weight, which falls with the age of its model version. At 0 its lines are ignored.
//
// A line has two numbers: its position in the batch, and its index in the input (see inputIndex). Lanes, places, ranges
// and the []uint32 lists of lines all use positions.

// lineBatch holds lines in the columnar form used for counting, sorted by stratum.
type lineBatch struct {
	// input holds the lines in their original order.
	input *WeightedLines
	// order maps each position in the batch to an index into input. It is nil if the order is the same.
	order []uint32
	// lanes holds the values that each line adds to a cell's sums; they are zeroed when the line is removed.
	// A packed stratum uses only the first lane. squaredErrors holds the squared errors of graded lines.
	lanes         [][]uint64
	squaredErrors []uint64
	// group holds each line's group of correlated rows. It is nil if the rows are independent.
	group []uint32
	// ranges are the ranges of lines that share a stratum. Strata with a discount factor of 0 are omitted.
	ranges []lineRange
	// places has a column per factor. A place is the 1-based index of the line's level among the factor's
	// frequent levels, or 0 for any other code.
	places [][]uint16
	// tupleColumns has a column for each tuple of several factors (see cube); tupleFactors lists the tuples.
	tupleColumns [][]uint16
	tupleFactors [][]int
}

// lineRange is the half-open range [from, to) of lines in one stratum.
type lineRange struct{ stratum, from, to int }

func (batch *lineBatch) len() int { return len(batch.lanes[0]) }

// blocks splits the ranges of the batch into blocks of at most size lines.
func (batch *lineBatch) blocks(size int) (blocks []lineRange) {
	for _, r := range batch.ranges {
		for from := r.from; from < r.to; from += size {
			blocks = append(blocks, lineRange{r.stratum, from, min(r.to, from+size)})
		}
	}
	return blocks
}

// column returns the codes of a factor in batch order.
func (batch *lineBatch) column(factor int) []space.Code {
	codes := batch.input.codes[factor]
	if batch.order == nil {
		return codes
	}
	return Gather(codes, batch.order)
}

// inputIndex maps a position in the batch to an index into batch.input.
func (batch *lineBatch) inputIndex(position int) int {
	if batch.order == nil {
		return position
	}
	return int(batch.order[position])
}

// stratumAt returns the stratum of the line at a position in the batch.
func (batch *lineBatch) stratumAt(position uint32) int {
	return batch.input.stratumOf(batch.inputIndex(int(position)))
}

// extendRanges adds the line at a position, which must follow the lines added before, to the ranges.
func (batch *lineBatch) extendRanges(stratum, position int) {
	if n := len(batch.ranges); n == 0 || batch.ranges[n-1].stratum != stratum {
		batch.ranges = append(batch.ranges, lineRange{stratum: stratum, from: position})
	}
	batch.ranges[len(batch.ranges)-1].to = position + 1
}

// newBatch sorts lines by stratum and converts their counts to lanes.
func (sc *SliceCounts) newBatch(input *WeightedLines) *lineBatch {
	batch := &lineBatch{input: input}
	n := len(input.errors)

	// Order the lines by stratum, and their groups with them.
	if !slices.IsSorted(input.stratum) {
		batch.order = make([]uint32, n)
		for i := range batch.order {
			batch.order[i] = uint32(i)
		}
		slices.SortStableFunc(batch.order, func(a, b uint32) int {
			return input.stratumOf(int(a)) - input.stratumOf(int(b))
		})
	}

	batch.group = input.group
	if input.group != nil && batch.order != nil {
		batch.group = Gather(input.group, batch.order)
	}

	// One lane suffices unless some stratum is not packed.
	numLanes := laneCount
	if sc.allStrataPacked() {
		numLanes = 1
	}

	batch.lanes = make([][]uint64, numLanes)
	for index := range batch.lanes {
		batch.lanes[index] = make([]uint64, n)
	}

	if sc.graded {
		batch.squaredErrors = make([]uint64, n)
	}

	// Fill in the lanes, and record the range of each stratum.
	for position := range n {
		index := batch.inputIndex(position)
		stratum := input.stratumOf(index)
		if sc.strata[stratum].discount <= 0 {
			continue
		}

		batch.extendRanges(stratum, position)
		if rows, weight := input.rowsAndWeight(index); rows > 0 {
			batch.setLanes(sc, position, &sc.strata[stratum], rows, weight, input.errors[index])
			if sc.graded {
				batch.squaredErrors[position] = batch.squaredErrorsOf(sc, index, stratum, weight)
			}
		}
	}

	return batch
}

// squaredErrorsOf returns the sum of a line's squared errors in fixed-point units.
func (batch *lineBatch) squaredErrorsOf(sc *SliceCounts, inputIndex, stratum int, weight float64) uint64 {
	return uint64(math.Round(batch.input.squares[inputIndex] * sc.strata[stratum].errorScale(sc, weight)))
}

// errorScale returns the amount that an error of 1 adds to a lane, for a row with the given weight. The rows of a
// packed stratum all have the same weight, so its lane leaves the weight out.
func (layout *stratumLanes) errorScale(sc *SliceCounts, weight float64) float64 {
	if layout.packed {
		return sc.packedErrorScale
	}
	return layout.weightScale * weight
}

// setLanes writes the lanes of a line that has the given number of rows, weight per row, and sum of errors.
// For 3 rows of weight 2 with one failure, they are:
//
//	packed      3<<rowShift | 1·packedErrorScale
//	not packed  rows 3, weight 6·weightScale, errors 2·weightScale, squared weight 12·squareScale
func (batch *lineBatch) setLanes(sc *SliceCounts, position int, layout *stratumLanes, rows, weight, errors float64) {
	units := layout.errorScale(sc, weight)
	if layout.packed {
		batch.lanes[0][position] = uint64(rows)<<rowShift | uint64(math.Round(errors*units))
		return
	}

	// A line with rows has a weight of at least one unit, so that no cell divides by zero.
	batch.lanes[laneRows][position] = uint64(rows)
	batch.lanes[laneWeight][position] = max(1, uint64(math.Round(rows*units)))
	batch.lanes[laneErrors][position] = uint64(math.Round(errors * units))
	batch.lanes[laneSquare][position] = max(1, uint64(math.Round(rows*weight*weight*layout.squareScale)))
}

// lanesOf returns the lanes that a stratum uses.
func (sc *SliceCounts) lanesOf(batch *lineBatch, stratum int) [][]uint64 {
	if sc.strata[stratum].packed {
		return batch.lanes[:1]
	}
	return batch.lanes
}

// rowsOf returns the number of rows in the line at a position, or 0 if the line has been removed.
func (sc *SliceCounts) rowsOf(position int) uint64 {
	return sc.batch.lanes[laneRows][position] >> sc.rowCountShift(sc.batch.stratumAt(uint32(position)))
}

// rowCountShift returns the bit offset of the row count in a stratum's first lane.
func (sc *SliceCounts) rowCountShift(stratum int) int {
	if sc.strata[stratum].packed {
		return rowShift
	}
	return 0
}

// gather copies the given lines into a new batch, for memory locality when they are used repeatedly. The copy has
// only the lanes, places and ranges that counting needs: its positions cannot be mapped back to the input.
func (sc *SliceCounts) gather(batch *lineBatch, positions []uint32) *lineBatch {
	compact := &lineBatch{
		input:  batch.input,
		lanes:  make([][]uint64, len(batch.lanes)),
		places: make([][]uint16, len(batch.places)),
	}

	for lane, values := range batch.lanes {
		compact.lanes[lane] = Gather(values, positions)
	}

	sc.executor.run(len(batch.places), func(f int) {
		if batch.places[f] != nil {
			compact.places[f] = Gather(batch.places[f], positions)
		}
	})

	for i, position := range positions {
		compact.extendRanges(batch.stratumAt(position), i)
	}
	return compact
}

// scanChunkLines is the number of lines that one executor task scans.
const scanChunkLines = 1 << 18

// linesInSlice lists the lines of a batch that lie in a slice.
func (batch *lineBatch) linesInSlice(slice space.Slice, executor Executor) []uint32 {
	found := make([][]uint32, (batch.len()+scanChunkLines-1)/scanChunkLines)
	executor.run(len(found), func(chunk int) {
		from := chunk * scanChunkLines
		to := min(batch.len(), (chunk+1)*scanChunkLines)

		// If positions equal input indices, the input's columns can be scanned directly, which is faster.
		if batch.order == nil && len(slice) > 0 {
			found[chunk] = linesInSlice(batch.input.codes, slice, from, to)
			return
		}

		for i := from; i < to; i++ {
			if lineInSlice(batch.input.codes, slice, batch.inputIndex(i)) {
				found[chunk] = append(found[chunk], uint32(i))
			}
		}
	})

	return slices.Concat(found...)
}

// lineInSlice reports whether a line lies in a slice.
func lineInSlice(codes [][]space.Code, slice space.Slice, inputIndex int) bool {
	for _, predicate := range slice {
		if !predicate.Holds(codes[predicate.Factor][inputIndex]) {
			return false
		}
	}
	return true
}

// linesInSlice lists the lines in [from, to) that lie in a slice, filtering one column at a time.
func linesInSlice(codes [][]space.Code, slice space.Slice, from, to int) []uint32 {
	var matching []uint32
	for i, code := range codes[slice[0].Factor][from:to] {
		if slice[0].Holds(code) {
			matching = append(matching, uint32(from+i))
		}
	}

	for _, predicate := range slice[1:] {
		column := codes[predicate.Factor]
		matching = slices.DeleteFunc(matching, func(i uint32) bool { return !predicate.Holds(column[i]) })
	}
	return matching
}
