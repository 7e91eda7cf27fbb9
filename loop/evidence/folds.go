package evidence

import "hone/loop/sample"

// MaxFolds is the number of cross-validation folds. If the newest model has more than maxFoldedRows rows, a
// single fold is used, because the choice of slices then barely depends on individual rows.
const (
	MaxFolds      = 5
	maxFoldedRows = 20_000
)

// NumFolds returns the number of cross-validation folds of the evidence. Only the newest model's rows, those of age 0,
// are divided into folds.
func NumFolds(e *Evidence) int {
	rows := int64(0)
	for i := range e.Len() {
		if e.Age[i] == 0 {
			rows += e.Rows[i]
		}
	}
	if rows > maxFoldedRows {
		return 1
	}
	return MaxFolds
}

// foldPart is the portion of a line that falls into one fold.
type foldPart struct{ Rows, Failures int64 }

// SplitFolds assigns the rows of line i to folds by hashing, so the split is deterministic. A group stays in one fold.
// The first e.Failures[i] rows of the line count as its failures.
func SplitFolds(e *Evidence, i, folds int) []foldPart {
	out := make([]foldPart, folds)
	if folds == 1 {
		out[0] = foldPart{e.Rows[i], e.Failures[i]}
		return out
	}
	if g := e.Group[i]; g != 0 {
		out[sample.Mix64(sample.Mix64(uint64(g)))%uint64(folds)] = foldPart{e.Rows[i], e.Failures[i]}
		return out
	}

	for row := range e.Rows[i] {
		fold := &out[sample.Mix64(sample.Mix64(uint64(i))^uint64(row))%uint64(folds)]
		fold.Rows++
		if row < e.Failures[i] {
			fold.Failures++
		}
	}
	return out
}

// Views returns the full evidence followed by one view per fold, which omits the newest model's rows in that
// fold. Rows of earlier models are kept, because they were evaluated on other samples. With a single fold,
// only the full evidence is returned.
func (e *Evidence) Views() []*Evidence {
	views := []*Evidence{e}
	if n := NumFolds(e); n > 1 {
		for fold := range n {
			views = append(views, e.withoutFold(fold))
		}
	}
	return views
}

// withoutFold returns a copy of the evidence without the newest model's rows in one fold.
func (e *Evidence) withoutFold(fold int) *Evidence {
	out := e.withoutLines()
	n := NumFolds(e)
	for i := range e.Len() {
		l := LineAt(e, i)
		if l.Age == 0 && n > 1 {
			heldOut := SplitFolds(e, i, n)[fold]
			if l.Rows == heldOut.Rows {
				continue
			}

			// A line's loss and severity sums are divided evenly among its rows.
			remaining := l.Rows - heldOut.Rows
			l.Loss = portion(l.Loss, remaining, l.Rows)
			l.Severity = portion(l.Severity, remaining, l.Rows)
			l.Squares = portion(l.Squares, remaining, l.Rows)
			l.Rows = remaining
			l.Failures -= heldOut.Failures
		}
		out.Append(l)
	}

	return out
}

// portion returns the part k/n of sum.
func portion(sum, k, n int64) int64 { return int64(float64(sum) / float64(n) * float64(k)) }
