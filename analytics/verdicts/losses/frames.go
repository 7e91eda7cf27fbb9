package losses

import (
	"math"
	"slices"

	"hone/internal/lists"
)

// Example is the difference between the models on an example that names no group.
type Example struct {
	// Position is its place in the order of posting. Stratum is equal for examples of the same class and levels.
	Position, Stratum int
	Loss              float64
}

const (
	// minStratum is the number of examples from which a stratum has its own mean. A smaller one may be a single scene.
	minStratum = 30
	// Neighbours are dependent if their correlation reaches minCorrelation, and minScore standard errors.
	minCorrelation = 0.15
	minScore       = 3.5
)

// LookLikeFrames reports whether neighbouring examples gain and lose together, as the frames of a scene do. It tries
// the given order, which is that of their names, and the order of posting.
func LookLikeFrames(examples []Example) bool {
	sums := map[int]float64{}
	sizes := map[int]float64{}
	mean := 0.0
	for _, e := range examples {
		sums[e.Stratum] += e.Loss
		sizes[e.Stratum]++
		mean += e.Loss / float64(len(examples))
	}

	// Examples are often sorted by class, and a loss in one class is no sign of frames.
	residual := func(e Example) float64 {
		if sizes[e.Stratum] < minStratum {
			return e.Loss - mean
		}
		return e.Loss - sums[e.Stratum]/sizes[e.Stratum]
	}
	posted := slices.Clone(examples)
	lists.SortBy(posted, func(e Example) int { return e.Position })
	return isAutocorrelated(lists.Map(examples, residual)) || isAutocorrelated(lists.Map(posted, residual))
}

func isAutocorrelated(residuals []float64) bool {
	var squares, products, squaredProducts float64
	for i := 1; i < len(residuals); i++ {
		product := residuals[i-1] * residuals[i]
		squares += residuals[i] * residuals[i]
		products += product
		squaredProducts += product * product
	}
	varies := squares > roundingError*roundingError
	return varies && products > minCorrelation*squares && products > minScore*math.Sqrt(squaredProducts)
}
