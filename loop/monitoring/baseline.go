package monitoring

import (
	"math"

	"hone/loop/statistics"
)

// Real results swing from night to night by more than their sampling error. A dispersion is the variance of a night's
// mean, as a multiple of the variance that independent rows would give. This file learns it, and tests against it.

const (
	// memoryNights is the time constant with which a baseline forgets.
	memoryNights = 60
	// Until the swings have been measured, their standard deviation in log odds is taken to be assumedSwing. That
	// assumption weighs as much as assumedNights.
	assumedSwing  = .15
	assumedNights = 3.
	// A baseline with fewer than youngNights relies much on that assumption.
	youngNights = 10
	// A night is left out if extreme values give a metric maxVarianceRatio times its usual variance.
	maxVarianceRatio = 300
	// Swings last, so the mean of many nights has up to persistence times the variance that independent nights give.
	persistence = 2.
	// For the same reason, the dispersion may be up to maxLastingRatio times that between successive nights.
	maxLastingRatio = 1.5
	// One night counts as at most outlierScore standard deviations, so that a real change does not hide the next one.
	outlierScore = 3.
	// A larger dispersion than swings of maxSkewedSwing give is probably due to groups, and not to changing odds.
	maxSkewedSwing = .8
	// At least minUncertainShare of a dispersion counts as estimated, since a few nights may not show their swings.
	minUncertainShare = .15
)

// tally sums a slice's outcomes over some nights.
type tally struct {
	Count
	nights float64
	// grouped sums the rows times their night's design effect, and squaredRows the square of each night's rows.
	grouped, squaredRows float64
	// repeated counts the rows whose examples an earlier night has, and firstRepeated those of the first night.
	repeated, firstRepeated float64
}

// tallyOf returns the tally of a part of one night's results.
func tallyOf(r *Results, part Count) tally {
	if part.Rows == 0 {
		return tally{}
	}
	repeated := part.Rows * r.Repeated / r.Rows
	return tally{
		Count:         part,
		nights:        1,
		grouped:       part.Rows * max(1, min(r.DesignEffect, part.Rows)),
		squaredRows:   square(part.Rows),
		repeated:      repeated,
		firstRepeated: repeated,
	}
}

// followedBy returns the sum with a tally of later nights.
func (t tally) followedBy(later tally) tally {
	if t.Rows == 0 {
		return later
	}
	t.Count = t.Plus(later.Count)
	t.nights += later.nights
	t.grouped += later.grouped
	t.squaredRows += later.squaredRows
	t.repeated += later.repeated
	return t
}

// weighted returns the tally with less weight, and without a record of repeated rows.
func (t tally) weighted(weight float64) tally {
	return tally{
		Count:       t.times(weight),
		nights:      weight * t.nights,
		grouped:     weight * t.grouped,
		squaredRows: weight * t.squaredRows,
	}
}

// designEffect returns the number of rows that say as much as one independent row. It makes an example count once,
// however many of the nights have it.
func (t *tally) designEffect() float64 { return t.grouped / (t.Rows - t.repeated + t.firstRepeated) }

// swings has sums over past nights.
type swings struct {
	nights, rows, information float64
	// fromUsual is their dispersion beyond sampling around the usual loss, and fromPrevious around the night before.
	fromUsual, fromPrevious float64
}

// excess returns the summed dispersion beyond sampling. A change that has not been found yet inflates fromUsual, and
// would hide itself. It hardly affects fromPrevious, which therefore gives a bound.
func (s *swings) excess() float64 {
	return max(0, min(s.fromUsual, maxLastingRatio*max(s.fromPrevious, s.nights/2)))
}

func (s swings) plus(weight float64, other swings) swings {
	return swings{
		nights:       s.nights + weight*other.nights,
		fromUsual:    s.fromUsual + weight*other.fromUsual,
		fromPrevious: s.fromPrevious + weight*other.fromPrevious,
		rows:         s.rows + weight*other.rows,
		information:  s.information + weight*other.information,
	}
}

// baseline is what a slice's earlier nights predict for the next night.
type baseline struct {
	usual tally
	// usualNights are the positions of the nights in usual. Baselines share the list.
	usualNights []int
	// own are the slice's swings, and related those of all slices of the same factors.
	own, related swings
	// previous is the last night in usual.
	previous Count
}

// excess returns the dispersion that the swings add to a tally.
func (b *baseline) excess(m Measure, t *tally) float64 {
	rows := t.squaredRows / t.Rows // of a typical night
	information := rows * m.information(b.usual.Count)

	// The dispersion of swings grows with a night's size, whereas that of undeclared groups is constant. The past
	// cannot tell them apart, so the larger one counts.
	growth := max(1, information*(b.own.nights+1)/(b.own.information+information))
	assumed := square(assumedSwing) * information
	excess := (growth*b.own.excess() + assumedNights*assumed) / (b.own.nights + assumedNights)

	// A class with a few scenes may not have shown yet that their frames fail together, but the other classes have.
	perNight := statistics.Ratio(b.related.excess(), b.related.nights)
	perRow := statistics.Ratio(b.related.excess(), b.related.rows)
	excess = max(excess, min(perNight, 2*rows*perRow))

	if m.isRate() {
		excess = min(excess, max(0, rows-t.grouped/t.Rows)) // at worst, all rows of a night agree
	}
	return excess * persistence * t.nights / (t.nights + persistence - 1)
}

// dispersion returns the two parts of the dispersion of the difference between some nights and the usual ones.
func (b *baseline) dispersion(m Measure, now *tally) (sampling, excess float64) {
	weight := b.usual.Rows / (b.usual.Rows + now.Rows)
	designEffect := weight*now.designEffect() + (1-weight)*b.usual.grouped/b.usual.Rows
	excess = weight*b.excess(m, now) + (1-weight)*b.excess(m, &b.usual)
	return designEffect * m.sampling(b.usual.Count, now.Count), excess
}

// difference is the result of a comparison with a baseline. Both fields are positive if the loss has risen.
type difference struct {
	// score has about a standard normal distribution if nothing has changed.
	score float64
	// effect is that of [Measure.effect].
	effect float64
}

func (d difference) exceeds(least difference) bool {
	return d.score > least.score && d.effect > least.effect
}

// compare tests some nights against the usual ones, by their quasi-likelihood ratio.
func (b *baseline) compare(m Measure, now tally) difference {
	if b.usual.Rows == 0 || now.Rows == 0 {
		return difference{}
	}
	sampling, excess := b.dispersion(m, &now)
	deviance := m.deviance(b.usual.Count, now.Count)
	effect := m.effect(b.usual.Count, now.Count)

	// Swings multiply the odds, so the bad nights of a low failure rate reach further than its deviance expects.
	information := max(m.information(b.usual.Count), excess*now.nights/now.Rows/square(maxSkewedSwing))
	inLogOdds := square(effect) * information / (1/b.usual.Rows + 1/now.Rows)
	skew := max(1, statistics.Ratio(deviance, inLogOdds))
	squared := deviance / (sampling + skew*excess)

	// The swings are estimated, so the statistic has Student's distribution. Wallace (1959) converts it.
	degrees := (b.own.nights + assumedNights) / max(excess/(sampling+excess), minUncertainShare)
	score := math.Sqrt((degrees - .5) * math.Log1p(squared/degrees))
	return difference{math.Copysign(score, now.Mean()-b.usual.Mean()), effect}
}

// compareNights is like compare. If the baseline has too few nights to know its swings, the compared nights can show
// that the swings are small.
func (b *baseline) compareNights(m Measure, points []point) difference {
	now := total(points)
	d := b.compare(m, now)
	if b.own.nights >= youngNights || len(points) <= shownNights || d.score <= 0 {
		return d
	}

	informed := b.withUsual(tally{})
	for i := range points {
		informed.learn(m, points[i].night, points[i].tally)
	}
	informed.usual = b.usual
	d.score = max(d.score, informed.compare(m, now).score)
	return d
}

// withUsual returns a baseline with the same swings, and other usual outcomes.
func (b baseline) withUsual(usual tally) *baseline {
	b.usual = usual
	b.usualNights = nil
	b.previous = usual.Count
	return &b
}

// learn adds a night.
func (b *baseline) learn(m Measure, night int, now tally) {
	isVarianceKnown := !m.isRate() && b.usual.Rows >= shownRows && b.usual.variance() > 0
	if isVarianceKnown && now.variance() > maxVarianceRatio*b.usual.variance() {
		return
	}

	retained := 1 - 1./memoryNights
	if b.usual.Rows > 0 {
		sampling, excess := b.dispersion(m, &now)
		squared := m.pearson(b.usual.Count, now.Count)

		// The first nights may show that the assumed swings are far too small.
		bound := square(outlierScore*(1+assumedNights/(b.own.nights+assumedNights))) * (sampling + excess)
		step := square(now.Mean()-b.previous.Mean()) / (1/now.Rows + 1/b.previous.Rows)
		observed := swings{
			nights:       1,
			fromUsual:    min(squared, bound) - sampling,
			fromPrevious: min(step/m.rowVariance(b.usual.Count, now.Count), bound) - sampling,
			rows:         now.Rows,
			information:  now.Rows * m.information(b.usual.Plus(now.Count)),
		}
		b.own = observed.plus(retained, b.own)
	}

	b.previous = now.Count
	b.usual = b.usual.weighted(retained).followedBy(now)
	b.usualNights = append(lastOf(b.usualNights, memoryNights), night)
}
