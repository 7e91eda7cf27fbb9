package evidence

import (
	"math"
	"slices"

	"hone/loop/space"
)

// A stratum is the evidence of one age, source and origin. Its rows were drawn together, from the target or
// from a mixture, and their importance weights reweight them to deployment. Each stratum gives its own
// estimate of a slice's failure rate in deployment. If a slice was boosted as a whole, its rows have equal
// weights and no precision is lost. If only part of it was boosted, the weights scale that part back to its
// share in deployment.

// Stratum sums the importance weights of rows and of failures, and the squares of
// weights.
type Stratum struct{ Weight, Fails, Squares float64 }

// Add adds the sums of one line.
func (s *Stratum) Add(weight, fails, squares float64) {
	s.Weight += weight
	s.Fails += fails
	s.Squares += squares
}

// effectiveCounts returns the stratum's discounted effective sample size n and failure count k. Before the discount, n
// is (Σw)²/Σw² (Kish 1965), which is the number of rows if all weights are equal.
func (s *Stratum) effectiveCounts(discount float64) (n, k float64) {
	if s.Squares <= 0 {
		return 0, 0
	}
	scale := discount * (s.Weight / s.Squares)
	return scale * s.Weight, scale * s.Fails
}

// PoolStrata sums the strata's effective sample sizes n and failure counts k.
func PoolStrata(strata []Stratum, discount []float64) (n, k float64) {
	for i := range strata {
		rows, fails := strata[i].effectiveCounts(discount[i])
		n += rows
		k += fails
	}
	return n, min(k, n)
}

// Strata returns each line's stratum index, and each stratum's discount: memory^age, or 0 outside the window.
func Strata(e *Evidence, memory float64, window int) (stratumOf []uint16, discount []float64) {
	type stratumKey struct {
		age    uint8
		source space.Source
		origin Origin
	}
	var keys []stratumKey
	stratumOf = make([]uint16, e.Len())
	for i := range stratumOf {
		key := stratumKey{e.Age[i], e.Source[i], e.Origin[i]}
		if int(key.age) >= window {
			key = stratumKey{age: math.MaxUint8} // lines outside the window have no weight, so they share a stratum
		}

		at := slices.Index(keys, key)
		if at < 0 {
			at = len(keys)
			keys = append(keys, key)
			factor := 0.0
			if int(key.age) < window {
				factor = math.Pow(memory, float64(key.age))
			}
			discount = append(discount, factor)
		}
		stratumOf[i] = uint16(at)
	}

	return stratumOf, discount
}

// LineSums returns a line's contribution to its stratum's sums. A graded row counts by its severity.
func LineSums(e *Evidence, i int) (weight, fails, squares float64) {
	w := float64(e.Weight[i]) / MicroUnits
	rows := float64(e.Rows[i])
	return w * rows, w * SeveritySum(e, i), w * w * rows
}
