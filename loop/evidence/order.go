package evidence

import (
	"math"
	"slices"
	"sync/atomic"

	"hone/loop/space"
)

// Sort puts the lines into canonical order and merges lines with equal keys by adding their counts. The same
// outcomes therefore encode to the same bytes, regardless of arrival order. A line's key is its values in the columns
// that are not counts: its objective, age, source, origin, weight, group and codes.
func (e *Evidence) Sort() {
	k := e.keys()
	if k.strictlySorted() {
		return
	}
	k.sortInto(e, nil)
}

// sortInto sorts and merges the keyed lines and writes them into e. On entry, e's count columns must be in the
// same order as the keys. A nil executor does the work serially.
func (k *evidenceKeys) sortInto(e *Evidence, executor Executor) {
	lines := k.sortedLines(executor)
	starts := k.starts(lines, executor)
	for _, column := range []*[]int64{&e.Rows, &e.Failures, &e.Loss, &e.Severity, &e.Squares} {
		if *column != nil {
			*column = mergeColumn(*column, lines, starts, executor)
		}
	}

	// Keep one line of each run of equal keys, and rebuild the key columns from these lines.
	if starts != nil {
		for i, start := range starts {
			lines[i] = lines[start]
		}
		lines = lines[:len(starts)]
	}
	k.unpack(e, lines, executor)
}

// starts returns the first index of each run of equal keys in the sorted lines. It returns nil if there are
// no duplicates, as is usual with millions of lines.
func (k *evidenceKeys) starts(lines []keyedLine, executor Executor) []uint32 {
	var hasDuplicate atomic.Bool
	forEachChunk(len(lines), executor, func(from, to int) {
		for i := max(1, from); i < to; i++ {
			if k.compare(&lines[i-1], &lines[i]) == 0 {
				hasDuplicate.Store(true)
				return
			}
		}
	})

	if !hasDuplicate.Load() {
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

// forEachChunk splits the lines into ranges of linesPerTask and runs do on each range through the executor.
func forEachChunk(lines int, executor Executor, do func(from, to int)) {
	executor.run((lines+linesPerTask-1)/linesPerTask, func(chunk int) {
		do(chunk*linesPerTask, min(lines, (chunk+1)*linesPerTask))
	})
}

// mergeColumn reorders a count column and adds up the values of merged lines. starts is the result of
// evidenceKeys.starts: it is nil if no lines are merged. If no lines are merged and the column is constant, as Rows
// often is, it is returned without copying.
func mergeColumn(column []int64, lines []keyedLine, starts []uint32, executor Executor) []int64 {
	if starts == nil {
		if !slices.ContainsFunc(column, func(v int64) bool { return v != column[0] }) {
			return column
		}
		out := make([]int64, len(lines))
		forEachChunk(len(out), executor, func(from, to int) {
			for i, l := range lines[from:to] {
				out[from+i] = column[l.line]
			}
		})
		return out
	}

	out := make([]int64, len(starts))
	forEachChunk(len(out), executor, func(from, to int) {
		for i := from; i < to; i++ {
			end := len(lines)
			if i+1 < len(starts) {
				end = int(starts[i+1])
			}
			for _, l := range lines[starts[i]:end] {
				out[i] = saturatingAdd(out[i], column[l.line])
			}
		}
	})
	return out
}

// saturatingAdd returns a+b, clamped to the range of int64.
func saturatingAdd(a, b int64) int64 {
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
func Gather[T any, L int | uint32](column []T, lines []L) []T {
	out := make([]T, len(lines))
	for at, i := range lines {
		out[at] = column[i]
	}
	return out
}

// Filter returns the lines for which keep returns true: a copy, or e itself if that is all of them. Use the result
// only for its lines: a copy has no Scores or Labels.
func Filter(e *Evidence, keep func(i int) bool) *Evidence {
	first := 0 // the first line to drop; usually there is none, which saves the copy
	for first < e.Len() && keep(first) {
		first++
	}

	if first == e.Len() {
		return e
	}

	var lines []int
	for i := range e.Len() {
		if i < first || (i > first && keep(i)) {
			lines = append(lines, i)
		}
	}

	out := &Evidence{
		Learned:  e.Learned,
		Made:     e.Made,
		Codes:    make([][]space.Code, len(e.Codes)),
		From:     Gather(e.From, lines),
		Age:      Gather(e.Age, lines),
		Source:   Gather(e.Source, lines),
		Origin:   Gather(e.Origin, lines),
		Weight:   Gather(e.Weight, lines),
		Group:    Gather(e.Group, lines),
		Rows:     Gather(e.Rows, lines),
		Failures: Gather(e.Failures, lines),
		Loss:     Gather(e.Loss, lines),
	}

	for f := range e.Codes {
		out.Codes[f] = Gather(e.Codes[f], lines)
	}

	if e.Graded() {
		out.Severity = Gather(e.Severity, lines)
		out.Squares = Gather(e.Squares, lines)
	}
	return out
}
