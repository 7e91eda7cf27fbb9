package ranges

import (
	"math"

	"hone/internal/lists"
)

// Histogram is a distribution over a factor's positions. A position is a value in units of levels (bins): level l spans
// the positions from l to l+1. Each level is divided into equal parts, within which the density is constant.
type Histogram struct {
	// masses has parts entries per level, and sums to 1.
	masses []float64
	parts  int
}

// newHistogram divides the weight of each level among its parts, in proportion to shape, or equally if that is nil.
func newHistogram(weights, shape []float64, parts int) Histogram {
	h := Histogram{masses: make([]float64, len(weights)*parts), parts: parts}
	total := lists.Sum(weights)
	for i := range h.masses {
		level := i / parts
		within := 1 / float64(parts)
		if shape != nil {
			within = shape[i] / lists.Sum(shape[level*parts:][:parts])
		}
		h.masses[i] = within * weights[level] / total
	}
	return h
}

// add adds a multiple of another histogram. h may be the zero value.
func (h *Histogram) add(other Histogram, weight float64) {
	if h.masses == nil {
		*h = Histogram{masses: make([]float64, len(other.masses)), parts: other.parts}
	}
	for i, mass := range other.masses {
		h.masses[i] += weight * mass
	}
}

// Mass returns the probability between two positions. That of level l is Mass(l, l+1).
func (h Histogram) Mass(from, to float64) (mass float64) {
	from *= float64(h.parts)
	to *= float64(h.parts)
	for i := int(from); i < len(h.masses) && float64(i) < to; i++ {
		mass += h.masses[i] * (min(to, float64(i+1)) - max(from, float64(i)))
	}
	return mass
}

// quantile returns the position below which the probability is p, for p > 0.
func (h Histogram) quantile(p float64) float64 {
	for i, mass := range h.masses {
		if p <= mass {
			return (float64(i) + p/mass) / float64(h.parts)
		}
		p -= mass
	}
	return float64(len(h.masses) / h.parts)
}

// distance returns the total variation distance to another histogram of the same factor.
func (h Histogram) distance(other Histogram) (distance float64) {
	for i, mass := range h.masses {
		distance += math.Abs(mass-other.masses[i]) / 2
	}
	return distance
}
