package evidence

import "hone/loop/space"

// WeightedLines holds the rows to be counted, as columns of equal length. A line represents one row, or
// several identical rows.
type WeightedLines struct {
	// codes has a column per factor. A line whose code is not a level belongs to no slice on that factor.
	codes [][]space.Code
	// rows is the number of rows in each line; nil means one each.
	rows []int64
	// weight is the importance weight of each row of a line, above 0; nil means 1.
	weight []float64
	// errors is the sum of the errors of a line's rows, each between 0 and 1, and squares the sum of their
	// squares. squares is nil if errors are binary.
	errors  []float64
	squares []float64
	// group is the group of a line's rows; rows in a group are correlated. 0 means that the line's rows are
	// independent, and nil that all rows are.
	group []uint32
	// stratum is the stratum of each line, and discount the discount factor of each stratum. nil means a
	// single, undiscounted stratum.
	stratum  []uint16
	discount []float64
}

// NewWeightedLines prepares evidence for counting. Each combination of age, source and origin is a stratum, with the
// discount factor memory^age. Lines that are window or more versions old get no rows.
func NewWeightedLines(e *Evidence, memory float64, window int) *WeightedLines {
	l := &WeightedLines{
		codes:  e.Codes,
		rows:   make([]int64, e.Len()),
		weight: make([]float64, e.Len()),
		errors: make([]float64, e.Len()),
	}
	l.stratum, l.discount = Strata(e, memory, window)
	if e.Graded() {
		l.squares = make([]float64, e.Len())
	}

	for i := range e.Len() {
		l.weight[i] = float64(e.Weight[i]) / MicroUnits
		if l.discount[l.stratum[i]] <= 0 {
			continue
		}
		if e.Group[i] != 0 {
			l.group = e.Group
		}

		l.errors[i] = float64(e.Failures[i])
		l.rows[i] = e.Rows[i]

		// A graded row counts by its severity.
		if e.Graded() {
			l.errors[i] = float64(e.Severity[i]) / MicroUnits
			l.squares[i] = min(l.errors[i], float64(e.Squares[i])/MicroUnits)
		}
	}

	return l
}

// rowsAndWeight returns the number of rows in line i and the weight of each.
func (l *WeightedLines) rowsAndWeight(i int) (rows, weight float64) {
	rows = 1
	weight = 1
	if l.rows != nil {
		rows = float64(l.rows[i])
	}
	if l.weight != nil {
		weight = l.weight[i]
	}
	return rows, weight
}

// stratumOf returns the stratum of line i.
func (l *WeightedLines) stratumOf(i int) int {
	if l.stratum == nil {
		return 0
	}
	return int(l.stratum[i])
}
