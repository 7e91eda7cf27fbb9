package losses

import (
	"math"

	"gonum.org/v1/gonum/stat/distuv"

	"hone/loop/evidence"
	"hone/loop/statistics"
)

// Kind says what a cell's results are.
type Kind int

// The kinds of results.
const (
	// Failures are failures on the same examples.
	Failures Kind = iota
	// Counts are failures on examples that are known only by their number, and so have no pairs.
	Counts
	// Values are those of a metric on the same examples.
	Values
	// Total is one value of a metric for a whole set or class. Its sampling error is unknown.
	Total
)

// Tally stands for some groups with equal results. Index 0 is the old model, and 1 the new one.
type Tally struct {
	Groups int
	// Rows is the number of outcomes in each of the groups. Cost is the number of failures among them, or the sum of a
	// metric, with the sign that makes a higher cost worse.
	Rows, Cost [2]float64
	// Missing counts further outcomes that the new model lacks. For Failures, only those where the old one is right.
	Missing float64
}

// Cell has the results on one slice.
type Cell struct {
	Kind Kind
	// IsOverall is set if the slice is a whole set.
	IsOverall bool
	Tallies   []Tally
	// Tolerance is the largest loss that a Total may have.
	Tolerance float64
}

// Sums returns the sums over the cell's groups.
func (c *Cell) Sums() (d statistics.Difference) {
	for _, t := range c.Tallies {
		groups := float64(t.Groups)
		for side, rows := range t.Rows {
			d.Groups[side] += groups * min(1, rows)
			d.N[side] += groups * rows
			d.K[side] += groups * t.Cost[side]
		}

		terms := [4]float64{t.Rows[0], t.Cost[0], t.Rows[1], t.Cost[1]}
		for i := range terms {
			for j := range terms {
				if isOfOneSide := i/2 == j/2; isOfOneSide || c.Kind != Counts {
					d.Products[i][j] += groups * terms[i] * terms[j]
				}
			}
		}
	}
	return d
}

// Groups returns the number of groups, for the model that has fewer.
func (c *Cell) Groups() int {
	sums := c.Sums()
	return int(min(sums.Groups[0], sums.Groups[1]))
}

// Loss returns the rise of the mean cost, with a 1-alpha confidence interval. The cell must have a group. For a metric
// of only one group, both ends are the estimate.
func (c *Cell) Loss(alpha float64) evidence.Interval {
	sums := c.Sums()
	if c.Kind == Failures || c.Kind == Counts {
		lower, expected, upper := sums.Interval(alpha)
		return evidence.Interval{Lower: lower, Expected: expected, Upper: upper}
	}

	mean := (sums.K[1] - sums.K[0]) / sums.N[0]
	squares := 0.0
	for _, t := range c.Tallies {
		residual := t.Cost[1] - t.Cost[0] - mean*t.Rows[0]
		squares += float64(t.Groups) * residual * residual
	}

	margin := 0.0
	if groups := sums.Groups[0]; groups > 1 {
		critical := distuv.StudentsT{Sigma: 1, Nu: groups - 1}.Quantile(1 - alpha/2)
		margin = critical * math.Sqrt(squares*groups/(groups-1)) / sums.N[0]
	}
	return evidence.Interval{Lower: mean - margin, Expected: mean, Upper: mean + margin}
}

// WithMissingAsFailures returns the cell as if the new model had failed wherever it lacks an outcome. A metric has no
// such worst case, and stays as it is.
func WithMissingAsFailures(c Cell) Cell {
	tallies := make([]Tally, len(c.Tallies))
	for i, t := range c.Tallies {
		if c.Kind == Failures {
			t.Rows[0] += t.Missing
			t.Rows[1] += t.Missing
			t.Cost[1] += t.Missing
		}
		tallies[i] = t
	}

	if sums := c.Sums(); c.Kind == Counts && sums.N[1] < sums.N[0] {
		failure := [2]float64{0, 1}
		tallies = append(tallies, Tally{Groups: int(sums.N[0] - sums.N[1]), Rows: failure, Cost: failure})
	}
	c.Tallies = tallies
	return c
}
