package loop

import (
	"math"
	"slices"

	"hone/internal/lists"
	"hone/loop/evidence"
)

// This file fits a learning curve: a failure rate that falls with the number n of training samples, as a power law,
//
//	rate(n) = r·(floor + (1-floor)·((n+1)/(N+1))^-b)
//
// where N is the latest number of samples, r the current rate, floor the fraction of r that no number of samples
// removes, and b the speed of learning. Each model version gives one observation. The fit is Bayesian and needs no
// optimiser: it evaluates the likelihood of the observed failures at every cell of a grid over r, floor and b.

// The grid's axes. The current rate is sin²θ with evenly spaced θ, which is Jeffreys' prior.
const (
	gridRates     = 48
	gridFloors    = 21
	gridExponents = 12
	// flatPrior is the prior probability that the curve is flat.
	flatPrior = .2
	// curveWindow is the number of most recent versions that are fitted. Each has curveMemory times the
	// weight of its successor, because training does not follow a single power law indefinitely.
	curveWindow = 32
	curveMemory = .85
)

// curve is the Bayesian fit of one learning curve, on the grid that [Extrapolate] describes. Each cell of the grid has
// three parameters: the current failure rate r, the floor as a fraction of r, and the exponent b.
type curve struct {
	// x is log((n+1)/(N+1)) of each version, where n is its number of samples and N that of the latest. successes and
	// failures are effective rows. A cell predicts the failure rate r·(floor + (1-floor)·exp(-b·x)) for a version.
	x, failures, successes []float64
	// first and last are the smallest and the largest number of samples.
	first, last float64
	// low and high bound θ to the range in which the posterior has mass.
	low, high float64
	// weight is the posterior of each cell of the grid; it sums to 1.
	weight []float64
}

// newCurve prepares a fit from the points that have rows. It returns nil if they are insufficient.
func newCurve(points []CurvePoint) *curve {
	c := &curve{}
	var samples []float64
	rows := 0.0
	for _, p := range points {
		if p.Rows <= 0 || p.Failures < 0 || p.Failures > p.Rows {
			continue
		}
		// Rows of one group are not independent, so the effective number of rows is the number of groups.
		effective := float64(min(max(p.Groups, 1), p.Rows))
		rate := float64(p.Failures) / float64(p.Rows)
		samples = append(samples, float64(p.Samples))
		c.failures = append(c.failures, effective*rate)
		c.successes = append(c.successes, effective*(1-rate))
		rows += effective
	}

	if cut := len(samples) - curveWindow; cut > 0 {
		samples = samples[cut:]
		c.failures = c.failures[cut:]
		c.successes = c.successes[cut:]
	}

	if len(samples) < curveVersions || rows < curveRows {
		return nil
	}

	c.first = slices.Min(samples)
	c.last = slices.Max(samples)

	// Versions trained on nearly the same number of samples do not show the effect of more samples.
	if c.last+1 < 1.5*(c.first+1) {
		return nil
	}

	// Down-weight the older versions.
	weight := 1.0
	for j := range slices.Backward(samples) {
		c.failures[j] *= weight
		c.successes[j] *= weight
		weight *= curveMemory
	}
	c.x = lists.Map(samples, func(n float64) float64 { return math.Log((n + 1) / (c.last + 1)) })
	return c
}

// rates returns the grid's values of the current rate.
func (c *curve) rates() (rates [gridRates]float64) {
	for t := range rates {
		sin := math.Sin(c.low + (c.high-c.low)*(float64(t)+.5)/gridRates)
		rates[t] = sin * sin
	}
	return rates
}

// cells calls visit with every cell of the grid: its index in c.weight, its parameters and its prior, which is not
// normalised. r varies fastest, so i%gridRates is the cell's position on the rate axis.
func (c *curve) cells(visit func(i int, r, floor, b, prior float64)) {
	rates := c.rates()
	i := 0
	for exponentIndex := range gridExponents {
		// b is log-uniform from .05 to 2. The floors are evenly spaced below 1, and the last is 1: the flat curve.
		b := .05 * math.Pow(40, (float64(exponentIndex)+.5)/gridExponents)
		for floorIndex := range gridFloors {
			floor := (float64(floorIndex) + .5) / (gridFloors - 1)
			prior := (1 - flatPrior) / (gridFloors - 1)
			if floorIndex == gridFloors-1 {
				floor = 1
				prior = flatPrior
			}
			for _, r := range rates {
				visit(i, r, floor, b, prior)
				i++
			}
		}
	}
}

// fit computes the posterior. With many rows it is much narrower than one step of the rate axis, so fit narrows that
// axis, up to four times, to where the posterior has mass.
func (c *curve) fit() {
	c.low = 0
	c.high = math.Pi / 2
	for range 4 {
		c.computePosterior()
		const negligible = 1e-6 // relative to the peak of the rate's marginal
		var marginal [gridRates]float64
		peak := 0.0
		for i, w := range c.weight {
			marginal[i%gridRates] += w
			peak = max(peak, marginal[i%gridRates])
		}

		// Find the range of rates with mass. If it and a margin of one step on each side span half of the axis, the
		// resolution is good enough. Otherwise zoom in on it.
		first := gridRates
		last := 0
		for t, w := range marginal {
			if w > negligible*peak {
				first = min(first, t)
				last = t
			}
		}

		stepsWithMargin := last - first + 3
		if 2*stepsWithMargin >= gridRates {
			return
		}
		width := (c.high - c.low) / gridRates
		c.high = min(math.Pi/2, c.low+width*float64(last+2))
		c.low = max(0, c.low+width*float64(first-1))
	}
	c.computePosterior()
}

// computePosterior computes the posterior on the current grid.
func (c *curve) computePosterior() {
	c.weight = make([]float64, gridExponents*gridFloors*gridRates)

	// First pass: store each cell's log-likelihood in weight, and take χ² at the best cell. powers holds exp(-b·x) of
	// each version, and is recomputed only when b changes.
	powers := make([]float64, len(c.x))
	lastExponent := math.NaN()
	maxLogLikelihood := math.Inf(-1)
	chiSquared := 0.0
	c.cells(func(i int, r, floor, b, _ float64) {
		if b != lastExponent {
			for j, x := range c.x {
				powers[j] = math.Exp(-b * x)
			}
			lastExponent = b
		}

		logLikelihood := 0.0
		for j, power := range powers {
			p := min(r*(floor+(1-floor)*power), almostOne)
			logLikelihood += c.failures[j]*math.Log(p) + c.successes[j]*math.Log1p(-p)
		}

		c.weight[i] = logLikelihood
		if logLikelihood > maxLogLikelihood {
			maxLogLikelihood = logLikelihood
			chiSquared = c.chiSquared(r, floor, powers)
		}
	})

	// Training runs vary more than binomial noise explains. Estimate that overdispersion as χ² per degree of freedom:
	// the versions, less the three fitted parameters. Adding 1 to both pulls the estimate towards 1, the binomial
	// value, which stabilises it when there are as few as four versions.
	dispersion := max(1, (chiSquared+1)/(max(0, float64(len(c.x)-3))+1))

	// Second pass: turn the log-likelihoods, tempered by the dispersion, into the posterior.
	total := 0.0
	c.cells(func(i int, _, _, _, prior float64) {
		c.weight[i] = prior * math.Exp((c.weight[i]-maxLogLikelihood)/dispersion)
		total += c.weight[i]
	})
	for i := range c.weight {
		c.weight[i] /= total
	}
}

// almostOne bounds the failure rates of a curve, so that one success among a thousand
// failures does not refute it.
const almostOne = 1 - 1e-4

// chiSquared is Pearson's χ² of one cell's curve. powers holds exp(-b·x) of each version.
func (c *curve) chiSquared(r, floor float64, powers []float64) float64 {
	chi := 0.0
	for j, power := range powers {
		p := min(r*(floor+(1-floor)*power), almostOne)
		n := c.failures[j] + c.successes[j]
		d := c.failures[j] - n*p
		// The variance floor keeps a single failure from inflating χ² where almost none is expected.
		chi += d * d / max(n*p*(1-p), .25)
	}
	return chi
}

// probability returns the posterior probability that predicate is true.
func (c *curve) probability(predicate func(r, floor, b float64) bool) float64 {
	sum := 0.0
	c.cells(func(i int, r, floor, b, _ float64) {
		if predicate(r, floor, b) {
			sum += c.weight[i]
		}
	})
	return sum
}

// bins is the histogram resolution with which credibleInterval computes quantiles.
const bins = 2000

// credibleInterval returns the posterior mean of a function of the parameters, with its central 90 % interval.
func (c *curve) credibleInterval(f func(r, floor, b float64) float64) evidence.Interval {
	mean := 0.0
	lowest := math.Inf(1)
	highest := math.Inf(-1)
	c.cells(func(i int, r, floor, b, _ float64) {
		v := f(r, floor, b)
		mean += c.weight[i] * v
		lowest = min(lowest, v)
		highest = max(highest, v)
	})

	// Find the quantiles in a histogram of the values, weighted by the posterior.
	width := max(highest-lowest, math.SmallestNonzeroFloat32) / bins
	var histogram [bins + 1]float64
	c.cells(func(i int, r, floor, b, _ float64) {
		histogram[int((f(r, floor, b)-lowest)/width+.5)] += c.weight[i]
	})

	const tail = .05
	out := evidence.Interval{Expected: mean, Upper: highest}
	sum := 0.0
	lowerFound := false
	for i, w := range histogram {
		sum += w
		if !lowerFound && sum > tail {
			out.Lower = lowest + float64(i)*width
			lowerFound = true
		}
		if sum >= 1-tail {
			out.Upper = lowest + float64(i)*width
			break
		}
	}

	// A long tail may put the mean outside the interval.
	out.Lower = min(out.Lower, mean)
	out.Upper = max(out.Upper, mean)
	return out
}
