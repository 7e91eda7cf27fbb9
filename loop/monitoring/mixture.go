package monitoring

import (
	"encoding/binary"
	"math"
	"slices"

	"hone/internal/lists"
)

// A night with more hard examples has a higher loss, although the model is no worse. This file predicts that loss.

const (
	// fitSweeps is the number of passes of coordinate descent, and ridge the penalty on a squared coefficient.
	fitSweeps = 20
	ridge     = 1.
	// The regression weighs as much as cellInformation in the prediction for a cell: about that many failures.
	cellInformation = 5.
	// maxFittedCells bounds the cost of a fit. Older nights are left out.
	maxFittedCells = 10_000
)

// mixture predicts the usual loss of any cell of a slice. One regression on all factors gives a first estimate, so
// factors that describe the same condition count once. A cell's own results then correct it, which allows for
// interactions. The regression is logistic for failures, and linear for a metric.
type mixture struct {
	Measure
	nights []Night
	slice  Slice

	// usual has all fitted outcomes, and fitted is the mean of their predictions.
	usual  Count
	fitted float64
	// numbers has the index of each level's coefficient. The index 0 is the intercept's.
	numbers      map[Level]int
	coefficients []float64
	cells        map[string]*fittedCell
}

type fittedCell struct {
	Count
	terms []int
	// predictor is the sum of the terms' coefficients.
	predictor float64
}

// fitMixture fits a slice's outcomes on the usual nights.
func fitMixture(measure Measure, nights []Night, usual []int, s Slice) *mixture {
	m := &mixture{Measure: measure, nights: nights, slice: s}
	m.numbers = map[Level]int{}
	m.cells = map[string]*fittedCell{}

	// The share of a detector's rows without a true class is a result, and no property of the examples.
	isDetector := slices.ContainsFunc(usual, func(night int) bool { return nights[night].HasFalseDetections })

	var cells []*fittedCell
	for i := len(usual) - 1; i >= 0 && len(cells) < maxFittedCells; i-- {
		for _, l := range nights[usual[i]].Levels {
			if isResult := isDetector && l.Factor == ClassFactor; m.numbers[l.Level] == 0 && !isResult {
				m.numbers[l.Level] = len(m.numbers) + 1
			}
		}
		m.visit(usual[i], func(c *Cell, terms []int) {
			key := cellKey(terms)
			if m.cells[key] == nil {
				m.cells[key] = &fittedCell{terms: terms}
				cells = append(cells, m.cells[key])
			}
			m.cells[key].Count = m.cells[key].Plus(c.Count)
			m.usual = m.usual.Plus(c.Count)
		})
	}

	m.regress(cells)
	m.fitted = lists.SumOf(cells, func(c *fittedCell) float64 { return c.Rows / m.usual.Rows * m.predict(c.terms) })
	return m
}

// visit calls a function with each of a night's cells in the slice, and with the indices of the cell's coefficients.
// A level that the usual nights lack has no coefficient.
func (m *mixture) visit(night int, do func(c *Cell, terms []int)) {
	n := &m.nights[night]
	numbers := lists.Map(n.Levels, func(l LevelCount) int { return m.numbers[l.Level] })
	isInSlice := n.matcher(m.slice)
	for i, c := range n.Cells {
		if !isInSlice(c) {
			continue
		}

		terms := make([]int, 1, 1+len(c.Levels))
		for _, level := range c.Levels {
			if numbers[level] > 0 {
				terms = append(terms, numbers[level])
			}
		}
		do(&n.Cells[i], terms)
	}
}

func cellKey(terms []int) string {
	key := make([]byte, 0, 64)
	for _, term := range terms {
		key = binary.AppendUvarint(key, uint64(term))
	}
	return string(key)
}

func (m *mixture) regress(cells []*fittedCell) {
	m.coefficients = make([]float64, len(m.numbers)+1)
	withTerm := make([][]*fittedCell, len(m.coefficients))
	for _, c := range cells {
		for _, term := range c.terms {
			withTerm[term] = append(withTerm[term], c)
		}
	}

	for range fitSweeps {
		for term, cells := range withTerm {
			gradient := -ridge * m.coefficients[term]
			curvature := ridge
			for _, c := range cells {
				mean := m.shifted(m.usual.Mean(), c.predictor)
				gradient += c.Loss - c.Rows*mean
				curvature += c.Rows * m.slope(mean)
			}

			step := m.newtonStep(gradient, curvature)
			m.coefficients[term] += step
			for _, c := range cells {
				c.predictor += step
			}
		}
	}
}

// shifted adds a shift to a metric's mean, or to the log odds of a rate.
func (m Measure) shifted(mean, shift float64) float64 {
	if !m.isRate() {
		return mean + shift
	}
	rate := min(max(mean, 1e-4), 1-1e-4)
	return rate / (rate + (1-rate)*math.Exp(-shift))
}

// slope returns the derivative of a shifted mean by the shift.
func (m Measure) slope(mean float64) float64 {
	if !m.isRate() {
		return 1
	}
	return max(mean*(1-mean), 1e-6)
}

// newtonStep bounds the steps of a logistic fit, which would overshoot near a rate of 0 or 1.
func (m Measure) newtonStep(gradient, curvature float64) float64 {
	if !m.isRate() {
		return gradient / curvature
	}
	return min(max(gradient/curvature, -1), 1)
}

// predict returns the usual mean loss of a cell.
func (m *mixture) predict(terms []int) float64 {
	mean := m.shifted(m.usual.Mean(), lists.SumOf(terms, func(term int) float64 { return m.coefficients[term] }))
	own := m.cells[cellKey(terms)]
	if own == nil {
		return mean
	}
	weight := cellInformation / m.slope(mean)
	return (own.Loss + weight*mean) / (own.Rows + weight)
}

// expectedMean returns a usual mean loss, adjusted to the mixture of some nights.
func (m *mixture) expectedMean(usual Count, nights []int) float64 {
	var expected Count
	for _, night := range nights {
		m.visit(night, func(c *Cell, terms []int) { expected = expected.Plus(c.withMean(m.predict(terms))) })
	}

	switch {
	case expected.Rows == 0 || m.usual.Rows == 0:
		return usual.Mean()
	case m.isRate():
		return m.shifted(usual.Mean(), logit(expected.Mean())-logit(m.fitted))
	}
	return usual.Mean() + expected.Mean() - m.fitted
}
