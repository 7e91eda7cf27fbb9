package evidence

import (
	"math"
	"slices"
	"sync/atomic"

	"hone/loop/space"
)

// Sort puts the lines into canonical order and merges lines with equal keys by adding their counts. The same
// outcomes therefore encode to the same bytes, regardless of arrival order.
func (e *Evidence) Sort() {
	k := e.keys()
	if k.strictlySorted() {
		return
	}
	k.sortInto(e, nil)
}

// sortInto sorts and merges the keyed lines and writes them into e. On entry, e's count columns must be in the
// same order as the keys.
func (k *evidenceKeys) sortInto(e *Evidence, each Executor) {
	lines := k.order(each)
	starts := k.starts(lines, each)
	for _, column := range []*[]int64{&e.Rows, &e.Failures, &e.Loss, &e.Severity, &e.Squares} {
		if *column != nil {
			*column = sum(*column, lines, starts, each)
		}
	}
	if starts != nil {
		for i, start := range starts {
			lines[i] = lines[start]
		}
		lines = lines[:len(starts)]
	}
	k.unpack(e, lines, each)
}

// starts returns the first index of each run of equal keys in the sorted lines. It returns nil if there are
// no duplicates, as is usual with millions of lines.
func (k *evidenceKeys) starts(lines []keyedLine, each Executor) []uint32 {
	var twice atomic.Bool
	inParts(len(lines), each, func(from, to int) {
		for i := max(1, from); i < to; i++ {
			if k.compare(&lines[i-1], &lines[i]) == 0 {
				twice.Store(true)
				return
			}
		}
	})
	if !twice.Load() {
		return nil
	}
	starts := make([]uint32, 1, len(lines))
	for i := 1; i < len(lines); i++ {
		if k.compare(&lines[i-1], &lines[i]) != 0 {
			starts = append(starts, uint32(i))
		}
	}
	return starts
}

// linesPerTask is the number of lines per parallel task.
const linesPerTask = 1 << 16

// inParts splits the lines into ranges of linesPerTask and runs do on each range through the executor.
func inParts(lines int, each Executor, do func(from, to int)) {
	each.run((lines+linesPerTask-1)/linesPerTask, func(part int) {
		do(part*linesPerTask, min(lines, (part+1)*linesPerTask))
	})
}

// sum reorders a count column and adds up the values of merged lines. If no lines are merged and the column
// is constant, as Rows often is, it is returned without copying.
func sum(column []int64, lines []keyedLine, starts []uint32, each Executor) []int64 {
	if starts == nil {
		if !slices.ContainsFunc(column, func(v int64) bool { return v != column[0] }) {
			return column
		}
		out := make([]int64, len(lines))
		inParts(len(out), each, func(from, to int) {
			for i, l := range lines[from:to] {
				out[from+i] = column[l.line]
			}
		})
		return out
	}
	out := make([]int64, len(starts))
	inParts(len(out), each, func(from, to int) {
		for i := from; i < to; i++ {
			end := len(lines)
			if i+1 < len(starts) {
				end = int(starts[i+1])
			}
			for _, l := range lines[starts[i]:end] {
				out[i] = plus(out[i], column[l.line])
			}
		}
	})
	return out
}

// plus is saturating addition.
func plus(a, b int64) int64 {
	switch sum := a + b; {
	case a > 0 && b > 0 && sum < 0:
		return math.MaxInt64
	case a < 0 && b < 0 && sum >= 0:
		return math.MinInt64
	default:
		return sum
	}
}

// Gather copies the given lines of a column.
func Gather[T any](column []T, lines []int) []T {
	out := make([]T, len(lines))
	for at, i := range lines {
		out[at] = column[i]
	}
	return out
}

// Filter returns the lines for which wanted returns true: a copy, or e itself if that is all of them.
func Filter(e *Evidence, wanted func(i int) bool) *Evidence {
	first := 0 // the first unwanted line; usually there is none, which saves the copy
	for first < e.Len() && wanted(first) {
		first++
	}
	if first == e.Len() {
		return e
	}
	var lines []int
	for i := range e.Len() {
		if i < first || i > first && wanted(i) {
			lines = append(lines, i)
		}
	}
	out := &Evidence{Learned: e.Learned, Made: e.Made, Codes: make([][]space.Code, len(e.Codes)),
		From: Gather(e.From, lines), Age: Gather(e.Age, lines), Source: Gather(e.Source, lines), Origin: Gather(e.Origin, lines),
		Weight: Gather(e.Weight, lines), Group: Gather(e.Group, lines), Rows: Gather(e.Rows, lines),
		Failures: Gather(e.Failures, lines), Loss: Gather(e.Loss, lines)}
	for f := range e.Codes {
		out.Codes[f] = Gather(e.Codes[f], lines)
	}
	if e.Graded() {
		out.Severity, out.Squares = Gather(e.Severity, lines), Gather(e.Squares, lines)
	}
	return out
}
