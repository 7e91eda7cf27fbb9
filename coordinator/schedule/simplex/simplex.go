// Package simplex solves linear programs whose origin is feasible, which is all that the scheduler needs. It is fast
// for a few hundred constraints and always returns a feasible solution, which is suboptimal if the step limit is hit.
// gonum's solver takes about 100 times as long for the scheduler's smallest programs, and more for larger ones
// (BenchmarkAgainstGonum). It also has no step limit, and had not solved one program of 22 rows after a minute.
//
// It implements the bounded-variable primal simplex method on a condensed tableau. Each step picks the nonbasic
// variable with the greatest gain and increases it until it, or a basic variable, reaches a bound. Upper bounds need no
// rows: a variable x that reaches its bound u is complemented, that is, replaced by u-x, which is then 0. Because the
// origin is feasible, there is no first phase.
package simplex

import (
	"math"

	"gonum.org/v1/gonum/floats"
)

// Programme is a linear program: maximise Objective·x subject to Rows·x <= Limits and 0 <= x <= Upper. Limits must not
// be negative.
type Programme struct {
	Objective []float64
	Upper     []float64 // upper bounds; may be infinite
	Rows      [][]float64
	Limits    []float64
}

// AddVariable adds a variable with its gain and upper bound, and returns its index. Add all variables before any row.
func (p *Programme) AddVariable(gain, upperBound float64) int {
	p.Objective = append(p.Objective, gain)
	p.Upper = append(p.Upper, upperBound)
	return len(p.Objective) - 1
}

// AddRow adds a constraint, and returns its coefficients for the caller to set.
func (p *Programme) AddRow(limit float64) []float64 {
	row := make([]float64, len(p.Objective))
	p.Rows = append(p.Rows, row)
	p.Limits = append(p.Limits, limit)
	return row
}

const (
	// epsilon is the tolerance below which a coefficient counts as 0.
	epsilon = 1e-9
	// perturbation makes the limits differ slightly, to prevent cycling at degenerate vertices.
	perturbation = 1e-8
)

// Solve runs at most steps iterations. It returns a feasible x and whether x is optimal.
func (p *Programme) Solve(steps int) (x []float64, optimal bool) {
	t := newTableau(p)
	for range steps {
		enter := t.entering()
		if enter < 0 {
			return t.solution(), true
		}
		if !t.step(enter) {
			return t.solution(), false // unbounded
		}
	}
	return t.solution(), false
}

// tableau expresses the basic variables (rows, initially the slacks) in terms of the nonbasic ones (columns, which are
// 0): the variable of row i is limit[i] - Σ a[i][j]·(the variable of column j). The program's variables are numbered
// first, then the slacks.
type tableau struct {
	columns, rows []int       // the variable of each
	a             [][]float64 // coefficients by row; an extra last row is the objective, and has the negated gains
	limit         []float64   // by row: the current value of its variable
	upperBound    []float64   // upper bounds, by variable
	complemented  []bool      // by variable: it is complemented (upper bound minus value)
	nonzero       []nonzero   // the entries of the pivot row; kept only to reuse the memory
}

// nonzero is an entry of a sparse row.
type nonzero struct {
	column int
	value  float64
}

// newTableau returns the tableau at the origin, where all of the program's variables are nonbasic.
func newTableau(p *Programme) *tableau {
	n := len(p.Objective)
	m := len(p.Rows)
	t := &tableau{
		columns:      make([]int, n),
		rows:         make([]int, m),
		a:            make([][]float64, m+1),
		limit:        make([]float64, m+1),
		upperBound:   make([]float64, n+m),
		complemented: make([]bool, n+m),
	}

	// All rows share one allocation.
	cells := make([]float64, (m+1)*n)
	for i := range t.a {
		t.a[i] = cells[:n:n]
		cells = cells[n:]
	}

	largest := 0.0
	for _, limit := range p.Limits {
		largest = math.Max(largest, limit)
	}

	for j := range n {
		t.columns[j] = j
		t.upperBound[j] = p.Upper[j]
		t.a[m][j] = -p.Objective[j]
	}

	for i := range m {
		t.rows[i] = n + i
		t.upperBound[n+i] = math.Inf(1)
		// Each limit is raised by a different tiny amount, relative to the largest.
		t.limit[i] = p.Limits[i] + perturbation*math.Max(largest, 1)*float64(i+1)/float64(m)
		copy(t.a[i], p.Rows[i])
	}
	return t
}

// entering returns the column with the greatest gain (Dantzig's rule); -1 if no column improves the objective.
func (t *tableau) entering() int {
	column := -1
	maxGain := epsilon
	for j, g := range t.a[len(t.rows)] {
		if -g > maxGain && t.upperBound[t.columns[j]] > 0 {
			column = j
			maxGain = -g
		}
	}
	return column
}

// step increases the entering variable as far as is feasible. It returns false if the variable is unbounded.
func (t *tableau) step(enter int) bool {
	// The ratio test: find how far the variable can increase, and the row whose basic variable stops it by reaching 0
	// or its upper bound. If no row does, the variable reaches its own upper bound.
	distance := t.upperBound[t.columns[enter]]
	leave := -1
	leavesAtUpperBound := false
	for i, row := range t.a[:len(t.rows)] {
		coefficient := row[enter]
		switch {
		case coefficient > epsilon:
			if d := t.limit[i] / coefficient; d < distance {
				distance = d
				leave = i
				leavesAtUpperBound = false
			}
		case coefficient < -epsilon:
			if d := (t.upperBound[t.rows[i]] - t.limit[i]) / -coefficient; d < distance {
				distance = d
				leave = i
				leavesAtUpperBound = true
			}
		}
	}

	if math.IsInf(distance, 1) {
		return false
	}
	if leave < 0 {
		t.complementColumn(enter)
		return true
	}
	if leavesAtUpperBound {
		t.complementRow(leave)
	}

	t.pivot(leave, enter)
	return true
}

// complementColumn complements a column's variable: it substitutes the distance from the upper bound.
func (t *tableau) complementColumn(j int) {
	v := t.columns[j]
	for i, row := range t.a {
		t.limit[i] -= row[j] * t.upperBound[v]
		row[j] = -row[j]
	}
	t.complemented[v] = !t.complemented[v]
}

// complementRow complements a row's variable.
func (t *tableau) complementRow(i int) {
	v := t.rows[i]
	t.limit[i] = t.upperBound[v] - t.limit[i]
	for j := range t.a[i] {
		t.a[i][j] = -t.a[i][j]
	}
	t.complemented[v] = !t.complemented[v]
}

// pivot exchanges the variables of a row and a column.
func (t *tableau) pivot(pivotRow, pivotColumn int) {
	row := t.a[pivotRow]
	scale := 1 / row[pivotColumn]
	for j := range row {
		row[j] *= scale
	}

	row[pivotColumn] = scale
	t.limit[pivotRow] *= scale
	t.nonzero = t.nonzero[:0] // at first most coefficients are 0
	for j, v := range row {
		if v != 0 {
			t.nonzero = append(t.nonzero, nonzero{j, v})
		}
	}

	// Eliminate the column from the other rows. Above a third of nonzeros, the vectorised loop is faster.
	dense := 3*len(t.nonzero) > len(row)
	for i, other := range t.a {
		factor := other[pivotColumn]
		if i == pivotRow || factor == 0 {
			continue
		}

		other[pivotColumn] = 0
		if dense {
			floats.AddScaled(other, -factor, row)
		} else {
			for _, entry := range t.nonzero {
				other[entry.column] -= factor * entry.value
			}
		}

		t.limit[i] -= factor * t.limit[pivotRow]
		if t.limit[i] < 0 && i < len(t.rows) {
			t.limit[i] = 0 // rounding error
		}
	}
	t.rows[pivotRow], t.columns[pivotColumn] = t.columns[pivotColumn], t.rows[pivotRow]
}

// solution returns the values of the program's variables at the current vertex.
func (t *tableau) solution() []float64 {
	x := make([]float64, len(t.columns))
	for i, v := range t.rows {
		if v < len(x) { // not a slack
			x[v] = t.limit[i]
		}
	}

	for v := range x {
		if t.complemented[v] {
			x[v] = t.upperBound[v] - x[v]
		}
	}
	return x
}
