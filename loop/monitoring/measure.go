package monitoring

import (
	"fmt"
	"math"
	"strconv"

	"hone/loop/statistics"
)

// Measure is what a series measures. The zero value is the failure rate.
type Measure struct {
	// Metric names a metric, whose mean is measured.
	Metric         string
	IsHigherBetter bool
	// IsTotal is set if a trainer reports one value for the whole set, and perhaps one for each class.
	IsTotal bool
}

func (m Measure) isRate() bool { return m.Metric == "" }

// Estimate returns the accuracy of some results, or the metric's mean, with its 95 % confidence interval. The interval
// of a total has no width, because its sampling error is unknown.
func (m Measure) Estimate(r *Results) (lower, value, upper float64) {
	rows := r.Rows / max(1, r.DesignEffect)
	if m.isRate() {
		value = 1 - r.Mean()
		lower, upper = statistics.Wilson(value*rows, rows)
		return min(lower, value), value, max(upper, value) // rounding may leave 0 or 1 just outside
	}

	value = m.value(r.Mean())
	if m.IsTotal {
		return value, value, value
	}
	degrees := max(1, rows-1)
	margin := statistics.StudentQuantile(degrees) * math.Sqrt(r.variance()/degrees)
	return value - margin, value, value + margin
}

// value converts a mean loss to the metric's value.
func (m Measure) value(loss float64) float64 {
	if m.IsHigherBetter && loss != 0 {
		return -loss
	}
	return loss
}

// format prints a mean loss as a failure rate, or as the metric's value.
func (m Measure) format(loss float64) string {
	switch {
	case m.isRate() && loss > 0 && loss < .005:
		return fmt.Sprintf("%.2g%%", max(100*loss, 1e-4))
	case m.isRate():
		return fmt.Sprintf("%.1f%%", 100*loss)
	case math.Abs(loss) >= 100:
		return fmt.Sprintf("%.0f", m.value(loss))
	}
	return strconv.FormatFloat(m.value(loss), 'g', 3, 64)
}

// unit returns the change of a metric that counts like a change of the log odds by 1. That is 0.55 standard deviations
// (Chinn 2000), but at least a tenth of the mean, since a tiny change of a nearly constant metric is of no interest.
func (m Measure) unit(usual Count) float64 {
	unit := max(math.Abs(usual.Mean())/10, 1e-12)
	if m.IsTotal {
		return unit
	}
	return max(unit, .55*math.Sqrt(usual.variance()))
}

// effect returns the size of a change, as a logarithm of the odds ratio. It is positive if the loss has risen.
func (m Measure) effect(usual, now Count) float64 {
	if !m.isRate() {
		return (now.Mean() - usual.Mean()) / m.unit(usual)
	}

	// Each side gets one further row at the common rate, which keeps the odds finite and preserves their order.
	common := usual.Plus(now).Mean()
	if common < 1e-9 || common > 1-1e-9 {
		return 0
	}
	return logit((now.Loss+common)/(now.Rows+1)) - logit((usual.Loss+common)/(usual.Rows+1))
}

func smoothedRate(c Count) float64 { return (c.Loss + .01) / (c.Rows + .02) }

func logit(rate float64) float64 { return math.Log(rate / (1 - rate)) }

// pearson returns the squared difference of two means, over its variance if each row had a dispersion of 1.
func (m Measure) pearson(usual, now Count) float64 {
	return square(now.Mean()-usual.Mean()) / (m.rowVariance(usual, now) * (1/usual.Rows + 1/now.Rows))
}

// rowVariance returns the variance of a row that has a dispersion of 1.
func (m Measure) rowVariance(usual, now Count) float64 {
	if m.isRate() {
		return m.information(usual.Plus(now))
	}
	return square(m.unit(usual))
}

// deviance is like pearson, but uses the likelihood ratio, which stays valid for a few failures.
func (m Measure) deviance(usual, now Count) float64 {
	if !m.isRate() {
		return m.pearson(usual, now)
	}
	common := usual.Plus(now).Mean()
	return binomialDeviance(usual, common) + binomialDeviance(now, common)
}

func binomialDeviance(c Count, rate float64) float64 {
	term := func(observed, expected float64) float64 {
		if observed < 1e-9 {
			return 0
		}
		return observed * math.Log(observed/max(expected, 1e-9))
	}
	return max(0, 2*(term(c.Loss, c.Rows*rate)+term(c.Rows-c.Loss, c.Rows*(1-rate))))
}

// sampling returns the dispersion of independent rows. For a metric, an outlier among them raises it.
func (m Measure) sampling(usual, now Count) float64 {
	switch {
	case m.isRate():
		return 1
	case m.IsTotal:
		return 0
	}
	return max(usual.variance(), now.variance()) / square(m.unit(usual))
}

// information returns how much one row says about an effect.
func (m Measure) information(c Count) float64 {
	if !m.isRate() {
		return 1
	}
	rate := smoothedRate(c)
	return rate * (1 - rate)
}

func square(x float64) float64 { return x * x }
