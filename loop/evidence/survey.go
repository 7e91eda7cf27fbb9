package evidence

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/space"
)

// Rows holds outcomes from a user's table, with one column per factor.
type Rows struct {
	// Space names the factors and levels. It need not be valid: a column may have any name.
	Space *space.Space
	// Codes has a column per factor. A code that is not a level is unknown, and its row belongs to no slice
	// on that factor.
	Codes [][]space.Code
	// Error is 1 for each row that failed and 0 otherwise, or a non-negative loss.
	Error []float64
	// Group is the group of each row, numbered from 0. Rows in a group are correlated. Nil means that all
	// rows are independent.
	Group []uint32
	// Told holds the columns that the errors were computed from, with a value for each row, or is nil. A
	// column that duplicates one of them is unfit as a factor.
	Told *Rows
	// Each runs the tasks of a survey, possibly in parallel; nil runs them sequentially. The result is the same.
	Each Executor
	// Listed is the number of findings that a report shows before those of these rows. It offsets the finding
	// numbers that sentences refer to.
	Listed int

	// bounded is set if errors already lie between 0 and 1 and must not be capped.
	bounded bool
	// unnumbered is set if the findings will be merged with others, so that sentences cannot refer to them by number.
	unnumbered bool
}

// Survey is the result of slice discovery on a table: the failing slices, and the smallest detectable ones.
type Survey struct {
	Rows int
	// Groups is 0 if all rows are independent.
	Groups int
	// Rate is the failure rate, or the mean loss, of all rows.
	Rate float64
	// Loss is set if errors are losses, not all 0 or 1. The search clips losses to Cap; reported values use
	// the unclipped losses.
	Loss bool
	Cap  float64
	// Correlation is the intraclass correlation of errors, after removing the rows of all findings.
	Correlation float64
	// Tested is the number of slices of each order with enough rows to reach significance.
	Tested []int
	// Order is the maximum number of predicates searched. It is lower than requested if the search would have
	// taken too long.
	Order int
	// Findings are the slices likely to replicate on new rows. Uncertain slices are significant too, but may
	// well not replicate on a new table of the same size.
	Findings, Uncertain []Finding
	// Detectable lists the smallest slices that a table of this size can detect.
	Detectable []Detectable
	// More is the number of additional rows that would halve the shares in Detectable.
	More int

	maxGroup uint32 // the highest group number
}

// Detectable is the smallest slice that a survey finds with 80 % probability if the
// slice fails Lift times as often as the rest.
type Detectable struct {
	Lift  float64
	Rows  int
	Share float64
}

// Survey runs slice discovery. It finds the slices that fail more than the rest, with the tests that
// decisions use, and reports those likely to replicate on new rows. It also reports which slices are too
// small to detect.
//
// A loss is tested by its mean, with its measured variance. If rows have groups, a slice of n rows counts as
// n/(1 + (m-1)·ρ) rows, where ρ is the measured intraclass correlation and m the mean number of rows that a
// row's group has in the slice.
func (r *Rows) Survey(search Search) (Survey, error) {
	c, err := r.Count(search)
	if err != nil {
		return Survey{}, err
	}
	return c.Survey(), nil
}

// newSliceCounts prepares the rows for counting. It scales losses to 0..1, and records their limit in s.Cap. It numbers
// groups from 1, because the search takes group 0 to mean none.
func (r *Rows) newSliceCounts(s *Survey, search Search) *SliceCounts {
	lines := &WeightedLines{codes: r.Codes, errors: r.Error}
	if s.Loss {
		s.Cap = 1
		if !r.bounded {
			lines.errors, s.Cap = clipLosses(r.Error)
		}
		lines.squares = lists.Map(lines.errors, func(e float64) float64 { return e * e })
	}

	if r.Group != nil {
		lines.group = lists.Map(r.Group, func(g uint32) uint32 { return g + 1 })
	}
	counts := CountSlices(r.Space, search, lines, r.Each)

	// A finding should replicate on new rows, so favour wider slices: rank them by their empirical Bayes rates.
	counts.shrinks = true
	return counts
}

// restFailsLess is the DescentRule of surveys: it says whether the search may replace a slice (parent) by a narrower
// one (child). The rest of the parent must fail clearly less: its excess failures per row, those above the overall
// rate, must be below half of the parent's. Otherwise the new predicate would be one that most rows satisfy anyway.
func restFailsLess(parent, child *Cell, rate float64) bool {
	restRows := parent.N - child.N
	restFailures := parent.K - child.K
	restExcess := restFailures - restRows*rate
	return restExcess < restRows/parent.N*parent.Excess(rate)/2
}

// clipLosses clips losses at the 99th percentile of the positive ones and scales them to 0..1, so that a few
// outliers neither create a slice nor mask all others.
func clipLosses(losses []float64) (scaled []float64, limit float64) {
	positive := lists.Filter(losses, func(l float64) bool { return l > 0 })
	slices.Sort(positive)
	limit = positive[(len(positive)-1)*99/100]
	return lists.Map(losses, func(l float64) float64 { return min(1, l/limit) }), limit
}
