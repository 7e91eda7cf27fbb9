package loop

import (
	"fmt"
	"math"

	"hone/loop/evidence"
	"hone/loop/internal/display"
)

// CurvePoint is one point of a learning curve: a model version's results on a slice after Samples training
// samples of that slice.
type CurvePoint struct {
	Samples uint64
	// Rows counts the evaluated examples, Groups the independent groups that they form, and Failures the failed rows.
	Rows     int64
	Groups   int64
	Failures int64
}

// Outlook tells whether more samples of a slice are worth generating.
type Outlook string

// The outlooks. Unlearnable means that the failure rate is high and has not fallen
// although there were enough samples: labels or the renderer may be wrong, or the task
// impossible there. Unclear means that there is too little evidence to tell.
const (
	Pays         Outlook = "pays"
	NoLongerPays Outlook = "no longer pays"
	Unlearnable  Outlook = "looks unlearnable"
	Unclear      Outlook = "too little evidence"
)

// Forecast extrapolates a slice's learning curve: its current failure rate, and its rate after more samples,
// assuming a power law.
type Forecast struct {
	Outlook Outlook
	// Now and Then are the failure rates before and after More samples of the slice, and Gain is the
	// decrease. Gain is never negative, because the fitted curve never rises. Best is the rate after
	// BestSamples more samples, which determines Outlook. All are 90 % credible intervals, and zero if Enough
	// is false.
	Now, Then, Gain, Best evidence.Interval
	More                  uint64
	// Enough says whether there is enough evidence for a curve.
	Enough bool
}

// BestSamples is the number of additional samples that an outlook assumes, in the best case that all new
// samples go to the slice.
const BestSamples = 1000

// The thresholds of an outlook.
const (
	// More samples pay if BestSamples of them remove at least minRelativeGain of the
	// remaining failures, and lower the failure rate by at least minAbsoluteGain.
	minRelativeGain = .05
	minAbsoluteGain = .005
	// A slice looks unlearnable if its failure rate is at least unlearnableRate and has fallen by less than
	// the fraction unlearnableFall since the first version, over at least unlearnableSamples samples.
	unlearnableRate    = .3
	unlearnableFall    = .2
	unlearnableSamples = 150
	// forecastCertainty is the posterior probability required to report Unlearnable or NoLongerPays.
	forecastCertainty = .9
	// A fit needs at least this many versions and rows.
	curveVersions = 3
	curveRows     = 30
)

// Extrapolate fits err(n) = c + a·(n+1)^-b to the versions of a model line, oldest first, and predicts the
// effect of more samples of the slice.
//
// It computes the posterior on a fixed grid of (current rate, floor, exponent) with a binomial likelihood, so
// few rows give wide intervals and there is no division by zero. The current rate has Jeffreys' prior. The
// floor c is a uniform fraction of that rate or, with probability 0.2, equal to it (a flat curve). b is
// log-uniform in [.05, 2]. Rows within a group are dependent, so the sample size is the number of groups.
// Older versions are down-weighted. If the versions are overdispersed, as repeated training runs often are,
// the likelihood is tempered. The result is deterministic.
//
// The intervals are calibrated if the power law holds. A model that suddenly learns something new falls
// outside them.
func Extrapolate(points []CurvePoint, extraSamples uint64) Forecast {
	f := Forecast{Outlook: Unclear, More: extraSamples}
	curve := newCurve(points)
	if curve == nil {
		return f
	}
	f.Enough = true
	curve.fit()

	// The functions below take the parameters of one curve: the current rate r, the floor as a fraction of r, and the
	// exponent b. gain is how much that curve falls over more samples: the part of r above the floor, times
	// 1 - (new total / current total)^-b. curve.first and curve.last are the samples of the oldest and newest versions.
	gain := func(samples uint64) func(r, floor, b float64) float64 {
		logRatio := math.Log((curve.last + 1 + float64(samples)) / (curve.last + 1))
		return func(r, floor, b float64) float64 { return r * (1 - floor) * -math.Expm1(-b*logRatio) }
	}

	expectedGain := gain(extraSamples)
	f.Now = curve.credibleInterval(func(r, _, _ float64) float64 { return r })
	f.Gain = curve.credibleInterval(expectedGain)
	f.Then = curve.credibleInterval(func(r, floor, b float64) float64 { return r - expectedGain(r, floor, b) })

	// The outlook does not depend on extraSamples: it always assumes BestSamples.
	bestGain := gain(BestSamples)
	f.Best = curve.credibleInterval(func(r, floor, b float64) float64 { return r - bestGain(r, floor, b) })
	probPays := curve.probability(func(r, floor, b float64) bool {
		return bestGain(r, floor, b) >= max(minAbsoluteGain, minRelativeGain*r)
	})

	probUnlearnable := curve.probability(func(r, floor, b float64) bool {
		// The curve's rate at the oldest version. curve.x[0] is the logarithm of its samples relative to the newest's.
		oldestRate := min(1, r*(floor+(1-floor)*math.Exp(-b*curve.x[0])))
		return r >= unlearnableRate && oldestRate-r < unlearnableFall*oldestRate
	})

	switch {
	case probUnlearnable >= forecastCertainty && curve.last-curve.first >= unlearnableSamples:
		f.Outlook = Unlearnable
	case probPays >= .5:
		f.Outlook = Pays
	case probPays <= 1-forecastCertainty:
		f.Outlook = NoLongerPays
	}
	return f
}

// Sentence describes the forecast in prose.
func (f *Forecast) Sentence(name string) string {
	if !f.Enough {
		return fmt.Sprintf(
			"%s: too little evidence for a curve, which takes %d sealed versions with ever more samples, and %d rows.",
			name, curveVersions, curveRows)
	}

	sentence := fmt.Sprintf(
		"%s fails %s of the time now (90%% interval %s to %s). If it goes on so, %d more samples of it make that %s, and %d would make it %s (%s to %s).",
		name, display.Percent(f.Now.Expected), display.Percent(f.Now.Lower),
		display.Percent(f.Now.Upper), f.More, display.Percent(f.Then.Expected),
		BestSamples, display.Percent(f.Best.Expected), display.Percent(f.Best.Lower), display.Percent(f.Best.Upper))

	switch f.Outlook {
	case Pays:
		sentence += " More of it pays."
	case NoLongerPays:
		sentence += " More of it no longer pays."
	case Unlearnable:
		sentence += " It looks unlearnable, for samples have not helped so far: look at its labels, and at what the generator makes."
	case Unclear:
		sentence += " Whether more of it would pay, the evidence does not tell."
	}
	return sentence
}
