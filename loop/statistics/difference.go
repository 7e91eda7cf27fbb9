package statistics

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/mathext"

	"hone/internal/lists"
)

// Difference compares the failure rates of two sets of training runs, called sides. Examples are clustered:
// groups are independent, but the examples within a group are not. An example that both sides were evaluated
// on is a paired observation, so its difficulty cancels out.
type Difference struct {
	// Groups is the number of groups that each side was evaluated on.
	Groups [2]float64
	// N and K are each side's examples and failures, summed over groups. If a side has several runs, an
	// example that half of them fail counts as half a failure.
	N, K [2]float64
	// Products holds the cross products of the per-group vector (n and k of the first side, n and k of the
	// second), summed over groups.
	Products [4][4]float64
	// Runs holds the counts of each side's individual training runs.
	Runs [2][]Count
}

// Count is a number of examples, N, and the number that a model failed, K.
type Count struct{ N, K float64 }

// Add merges the counts of other groups from the same training runs into d.
func (d *Difference) Add(other *Difference) {
	for side := range d.N {
		d.Groups[side] += other.Groups[side]
		d.N[side] += other.N[side]
		d.K[side] += other.K[side]

		// Give d as many runs as other has. That changes the length only if d is still empty.
		d.Runs[side] = slices.Grow(d.Runs[side], len(other.Runs[side]))[:len(other.Runs[side])]
		for i, run := range other.Runs[side] {
			d.Runs[side][i].N += run.N
			d.Runs[side][i].K += run.K
		}
	}

	for i := range d.Products {
		for j := range d.Products[i] {
			d.Products[i][j] += other.Products[i][j]
		}
	}
}

// Interval returns the second side's failure rate minus the first's, with a 1-alpha confidence interval. If a
// side has several runs, the interval describes the effect of its training data; otherwise it describes these
// two models on similar examples.
//
// As in multi-reader, multi-case studies (Obuchowski and Rockette 1995), the variance has two components:
// sampling of examples, estimated from the groups, and run-to-run variation, estimated from the runs. Both
// include the noise of individual predictions, so the interval is slightly conservative. The variance
// estimate is poor when failures are few, so z²/4 discordant pseudo-failures are added to each side,
// following Agresti and Min (2005).
func (d *Difference) Interval(alpha float64) (lower, expected, upper float64) {
	if d.N[0] <= 0 || d.N[1] <= 0 {
		return -1, 0, 1
	}

	rates := [2]float64{d.K[0] / d.N[0], d.K[1] / d.N[1]}
	expected = rates[1] - rates[0]

	// A group with n examples and k failures moves its side's rate by (k - rate·n)/N, so its contribution to the
	// difference is linear in its four counts. The sum of the squared contributions is the cluster-robust variance, and
	// groups/(groups-1) its correction for few groups.
	exampleVariance := d.quadratic([4]float64{rates[0] / d.N[0], -1 / d.N[0], -rates[1] / d.N[1], 1 / d.N[1]})
	groups := max(min(d.Groups[0], d.Groups[1]), 2)
	exampleVariance *= groups / (groups - 1)

	// Add the pseudo-failures.
	z := NormalQuantile(alpha / 2)
	for side, rate := range rates {
		n := d.effectiveSize(side, rate)
		exampleVariance += z * z / 4 / (n * n)
	}

	// Each component has its own degrees of freedom, and so its own critical value.
	t := studentCritical(alpha, groups-1)
	halfWidthSquared := t * t * exampleVariance
	if runVariance, df := d.runVariance(); df > 0 {
		t := studentCritical(alpha, df)
		halfWidthSquared += t * t * runVariance
	}
	halfWidth := math.Sqrt(halfWidthSquared)
	return max(-1, expected-halfWidth), expected, min(1, expected+halfWidth)
}

// quadratic returns the sum over groups of the square of a linear combination of their four counts.
func (d *Difference) quadratic(coefficients [4]float64) (sum float64) {
	for i := range coefficients {
		for j := range coefficients {
			sum += coefficients[i] * coefficients[j] * d.Products[i][j]
		}
	}
	return max(sum, 0)
}

// effectiveSize returns a side's effective sample size, which lies between its numbers of groups and examples. It is
// the number of independent examples whose rate would have the variance that the groups show.
func (d *Difference) effectiveSize(side int, rate float64) float64 {
	var coefficients [4]float64
	coefficients[2*side] = -rate / d.N[side]
	coefficients[2*side+1] = 1 / d.N[side]
	n := d.Groups[side]
	if variance := d.quadratic(coefficients); variance > 0 {
		n = max(n, rate*(1-rate)/variance)
	}
	return min(n, d.N[side])
}

// Discoveries returns the alpha to use when many differences are examined together. Of the intervals that
// exclude 0, at most 5 % are then wrong on average (false coverage rate; Benjamini and Yekutieli 2005).
func Discoveries(all []Difference) (alpha float64) {
	const falseCoverageRate = .05

	// Find the largest number of discoveries whose alpha does yield that many intervals that exclude 0.
	for discoveries := len(all); discoveries > 1; discoveries-- {
		alpha := falseCoverageRate * float64(discoveries) / float64(len(all))
		count := lists.Count(all, func(d Difference) bool {
			lower, _, upper := d.Interval(alpha)
			return lower > 0 || upper < 0
		})
		if count >= discoveries {
			return alpha
		}
	}
	return falseCoverageRate / float64(max(len(all), 1))
}

// runVariance returns the run-to-run variance of the difference and its degrees of freedom. Both are 0 if each side
// has a single run. The two sides are assumed to have equal variance.
func (d *Difference) runVariance() (variance, df float64) {
	squares := 0.0
	sumInverseRuns := 0.0
	for _, runs := range d.Runs {
		if len(runs) == 0 {
			return 0, 0
		}
		mean := lists.SumOf(runs, func(run Count) float64 { return run.K / max(run.N, 1) / float64(len(runs)) })
		for _, run := range runs {
			rate := run.K / max(run.N, 1)
			squares += (rate - mean) * (rate - mean)
		}
		df += float64(len(runs) - 1)
		sumInverseRuns += 1 / float64(len(runs))
	}

	if df == 0 {
		return 0, 0
	}
	return squares / df * sumInverseRuns, df
}

// studentCritical returns the two-sided critical value of Student's t for a tail probability.
func studentCritical(probability, df float64) float64 {
	x := mathext.InvRegIncBeta(df/2, .5, probability)
	return math.Sqrt(df * (1/x - 1))
}
