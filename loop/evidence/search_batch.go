package evidence

import (
	"math"
	"slices"

	"hone/loop/space"
)

// This file converts the input of the slice search to the integer columns that counting reads.
//
//   - A line is one entry of the input: one or more identical rows. A batch is the lines that were added together.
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
	// lines is the input, in its original order.
	lines *WeightedLines
	// order maps each position in the batch to an index into lines. It is nil if the order is the same.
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
	// tuples has a combined column for each tuple of several factors (see cube); tupleFactors lists the tuples.
	tuples       [][]uint16
	tupleFactors [][]int
}

// lineRange is the half-open range [from, to) of lines in one stratum.
type lineRange struct{ stratum, from, to int }

func (batch *lineBatch) len() int { return len(batch.lanes[0]) }

// column returns the codes of a factor in batch order.
func (batch *lineBatch) column(factor int) []space.Code {
	codes := batch.lines.codes[factor]
	if batch.order == nil {
		return codes
	}
	out := make([]space.Code, batch.len())
	for i, line := range batch.order {
		out[i] = codes[line]
	}
	return out
}

// inputIndex maps position i in the batch to an index into batch.lines.
func (batch *lineBatch) inputIndex(i int) int {
	if batch.order == nil {
		return i
	}
	return int(batch.order[i])
}

// stratumAt returns the stratum of the line at position i in the batch.
func (batch *lineBatch) stratumAt(i uint32) int {
	return batch.lines.stratumOf(batch.inputIndex(int(i)))
}

// extendRanges adds the line at position i, which must follow the lines added before, to the ranges.
func (batch *lineBatch) extendRanges(stratum, i int) {
	if n := len(batch.ranges); n == 0 || batch.ranges[n-1].stratum != stratum {
		batch.ranges = append(batch.ranges, lineRange{stratum: stratum, from: i})
	}
	batch.ranges[len(batch.ranges)-1].to = i + 1
}

// newBatch sorts lines by stratum and converts their counts to lanes.
func (sc *SliceCounts) newBatch(input *WeightedLines) *lineBatch {
	batch := &lineBatch{lines: input}
	n := len(input.errors)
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
		batch.group = make([]uint32, n)
		for position, line := range batch.order {
			batch.group[position] = input.group[line]
		}
	}

	// One lane suffices unless some stratum is not packed.
	batch.lanes = make([][]uint64, 1, laneCount)
	for _, layout := range sc.strata {
		if !layout.packed {
			batch.lanes = batch.lanes[:laneCount]
		}
	}

	for i := range batch.lanes {
		batch.lanes[i] = make([]uint64, n)
	}

	if sc.graded {
		batch.squaredErrors = make([]uint64, n)
	}

	// Fill in the lanes, and record the range of each stratum.
	for position := range n {
		i := batch.inputIndex(position)
		stratum := input.stratumOf(i)
		if sc.strata[stratum].discount <= 0 {
			continue
		}

		batch.extendRanges(stratum, position)
		if rows, weight := input.rowsAndWeight(i); rows > 0 {
			batch.setLanes(sc, position, &sc.strata[stratum], rows, weight, input.errors[i])
			if sc.graded {
				batch.squaredErrors[position] = batch.squaredErrorsOf(sc, i, stratum, weight)
			}
		}
	}

	return batch
}

// squaredErrorsOf returns the sum of a line's squared errors in fixed-point units. line is an index in the input.
func (batch *lineBatch) squaredErrorsOf(sc *SliceCounts, line, stratum int, weight float64) uint64 {
	return uint64(math.Round(batch.lines.squares[line] * sc.strata[stratum].unitOfErrors(sc, weight)))
}

// unitOfErrors returns the amount that an error of 1 adds to a lane, for a row with the given weight. The rows of a
// packed stratum all have the same weight, so its lane leaves the weight out.
func (layout *stratumLanes) unitOfErrors(sc *SliceCounts, weight float64) float64 {
	if layout.packed {
		return sc.unit
	}
	return layout.unit * weight
}

// setLanes writes the lanes of a line that has the given number of rows, weight per row, and sum of errors.
func (batch *lineBatch) setLanes(sc *SliceCounts, position int, layout *stratumLanes, rows, weight, errors float64) {
	units := layout.unitOfErrors(sc, weight)
	if layout.packed {
		batch.lanes[0][position] = uint64(rows)<<rowShift | uint64(math.Round(errors*units))
		return
	}

	// A line with rows has a weight of at least one unit, so that no cell divides by zero.
	batch.lanes[laneRows][position] = uint64(rows)
	batch.lanes[laneWeight][position] = max(1, uint64(math.Round(rows*units)))
	batch.lanes[laneErrors][position] = uint64(math.Round(errors * units))
	batch.lanes[laneSquare][position] = max(1, uint64(math.Round(rows*weight*weight*layout.squareUnit)))
}

// lanesOf returns the lanes that a stratum uses.
func (sc *SliceCounts) lanesOf(batch *lineBatch, stratum int) [][]uint64 {
	if sc.strata[stratum].packed {
		return batch.lanes[:1]
	}
	return batch.lanes
}

// rowsOf returns the number of rows in the line at position i, or 0 if the line has been removed.
func (sc *SliceCounts) rowsOf(batch *lineBatch, i int) uint64 {
	return batch.lanes[laneRows][i] >> sc.rowCountShift(batch.lines.stratumOf(batch.inputIndex(i)))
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
func (sc *SliceCounts) gather(batch *lineBatch, lines []uint32) *lineBatch {
	compact := &lineBatch{
		lines:  batch.lines,
		lanes:  make([][]uint64, len(batch.lanes)),
		places: make([][]uint16, len(batch.places)),
	}

	for lane := range batch.lanes {
		compact.lanes[lane] = make([]uint64, len(lines))
	}

	compact.copyLanes(batch, lines)
	sc.executor.run(len(batch.places), func(f int) {
		if batch.places[f] != nil {
			compact.places[f] = make([]uint16, len(lines))
			for i, line := range lines {
				compact.places[f][i] = batch.places[f][line]
			}
		}
	})

	for i, line := range lines {
		compact.extendRanges(batch.stratumAt(line), i)
	}
	return compact
}

// copyLanes copies the current lane values of the given lines from another batch.
func (batch *lineBatch) copyLanes(from *lineBatch, lines []uint32) {
	for lane, values := range from.lanes {
		for i, line := range lines {
			batch.lanes[lane][i] = values[line]
		}
	}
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
			found[chunk] = linesInSlice(batch.lines.codes, slice, from, to)
			return
		}

		for i := from; i < to; i++ {
			if lineInSlice(batch.lines.codes, slice, batch.inputIndex(i)) {
				found[chunk] = append(found[chunk], uint32(i))
			}
		}
	})

	return slices.Concat(found...)
}

// lineInSlice reports whether a line lies in a slice.
func lineInSlice(codes [][]space.Code, slice space.Slice, line int) bool {
	for _, predicate := range slice {
		if !predicate.Holds(codes[predicate.Factor][line]) {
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
