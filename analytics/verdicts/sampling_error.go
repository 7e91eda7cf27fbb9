package verdicts

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"

	"hone/internal/lists"
	"hone/loop/space"
)

// This file accounts for the sampling of the evaluation examples, in figures other than accuracy.

// jackknifeMargin returns the half-width of a confidence interval, given the estimates without each fold.
func jackknifeMargin(replicates []float64) float64 {
	if len(replicates) < 2 {
		return 0
	}
	return criticalValue(alpha, len(replicates)) * jackknifeError(replicates)
}

// jackknifeError returns the standard error of an estimate, given the estimates without each fold.
func jackknifeError(replicates []float64) float64 {
	n := float64(len(replicates))
	if n < 2 {
		return 0
	}
	return stat.StdDev(replicates, nil) * (n - 1) / math.Sqrt(n)
}

// wholeSetError is the assumed standard error that the choice of a set's examples gives to a gain, as a multiple of the
// standard deviation of the seeds' gains.
const wholeSetError = 0.6

// summariseWholeSet is like summariseRuns for a metric of the whole set, whose examples' margin cannot be measured. The
// same examples favour the same side in every seed, so a part of the interval must not shrink as seeds are added.
//
// Two errors stand in for that part. One is wholeSetError. The other matters if the seeds hardly vary: a lead of k
// examples has a standard error of at least √k examples, as in McNemar's test. The smallest difference between any two
// values stands for one example.
func (r *Result) summariseWholeSet() {
	const z95 = 1.96
	var values []float64
	gain := 0.0
	for _, run := range r.Runs {
		values = append(values, run.Control, run.Value)
		gain += run.Gain / float64(len(r.Runs))
	}

	slices.Sort(values)
	step := values[len(values)-1] - values[0]
	if step == 0 { // nothing hints at the set's size, so assume a hundred examples
		step = max(1, math.Abs(values[0])) / 100
	}
	for i := range values[1:] {
		// Equal values can differ in their last bits, if a job has summed them in single precision.
		if difference := values[i+1] - values[i]; difference > 1e-6*math.Abs(values[i]) {
			step = min(step, difference)
		}
	}

	r.wholeSet = true
	r.summariseRuns(z95 * math.Sqrt(max(math.Abs(gain), step)*step))
}

// worstValues returns both sides' values in their worst slices, keyed by the omitted fold or noFold. The cells are
// those of one seed.
func worstValues(cells []cell, direction space.Direction) map[int][2]float64 {
	sign := 1.0 // turns the worst value into the lowest
	if direction == space.Lower {
		sign = -1
	}

	values := map[int][2]float64{}
	for side := range 2 {
		replicates := map[string][]float64{} // by slice
		for _, c := range cells {
			if c.Omitted != noFold {
				replicates[c.Slice] = append(replicates[c.Slice], c.values()[side])
			}
		}
		standardErrors := map[string]float64{}
		for slice, without := range replicates {
			standardErrors[slice] = jackknifeError(without)
		}

		estimates := map[int][]estimate{} // by omitted fold
		for _, c := range cells {
			ofSlice := estimate{sign * c.values()[side], standardErrors[c.Slice]}
			estimates[c.Omitted] = append(estimates[c.Omitted], ofSlice)
		}
		for omitted, ofSlices := range estimates {
			both := values[omitted]
			both[side] = sign * lowest(ofSlices)
			values[omitted] = both
		}
	}
	return values
}

// estimate is a measured value with its standard error.
type estimate struct{ value, standardError float64 }

// softness is the temperature of the soft minimum, in standard errors. With more, slices that are not the worst raise
// the result. With less, the result varies more.
const softness = 0.35

// lowest estimates the lowest of several true values.
//
// The lowest measured value is too low, because chance decides which of several similar values is lowest. So this takes
// a soft minimum, whose weights fall with the distance from the lowest value. The weights depend smoothly on the
// values, and so Stein's lemma gives the bias of their weighted mean: the sum of each variance times its weight's
// derivative. Equal true values thus get no penalty for their number, and a value far below the others is returned as
// it is.
func lowest(estimates []estimate) float64 {
	values := lists.Map(estimates, func(e estimate) float64 { return e.value })
	variances := lists.Map(estimates, func(e estimate) float64 { return e.standardError * e.standardError })
	minimum := slices.Min(values)
	temperature := softness * math.Sqrt(stat.Mean(variances, nil))
	if temperature == 0 {
		return minimum
	}

	weights := lists.Map(values, func(value float64) float64 { return math.Exp((minimum - value) / temperature) })
	floats.Scale(1/floats.Sum(weights), weights)

	corrected := floats.Dot(weights, values)
	for i, weight := range weights {
		corrected += variances[i] * weight * (1 - weight) / temperature
	}
	return min(corrected, stat.Mean(values, nil)) // the lowest true value cannot exceed their mean
}
