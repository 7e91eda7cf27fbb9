package ingest

import (
	"encoding/json/jsontext"
	"fmt"
	"math"

	"hone/internal/lists"
	"hone/loop"
	loopspace "hone/loop/space"
	"hone/loop/statistics"
)

// A diverged model gives infinities and NaN. To leave those out would improve its means, so they count as the worst
// value that can be stored. But tables also use NaN for a value that was not measured:
//
//	an example's loss or metric is       and                                 it counts as
//	infinite, in the worse direction                                         the worst value
//	infinite, in the better direction                                        unknown, but within any threshold
//	NaN                                  nothing else judges the example     the worst value
//	NaN                                  something does, such as correct     unknown
//
// The figure of a whole set or a class keeps its value in the learning curve, and is no outcome.

// nonFiniteNames are the strings that stand for these numbers in JSON.
var nonFiniteNames = map[string]float64{`"NaN"`: math.NaN(), `"Infinity"`: math.Inf(1), `"-Infinity"`: math.Inf(-1)}

// resultOf returns the number in a loss, a metric or a figure.
func resultOf(value jsontext.Value) (_ float64, isNumber bool) {
	if value.Kind() == '0' {
		return numberOf(value), true
	}
	number, isNamed := nonFiniteNames[string(value)]
	return number, isNamed
}

// nonFiniteMetric is the value of the metric with that index in the space.
type nonFiniteMetric struct {
	index int
	value float64
}

// replaceNonFinite applies the table above to the draft of an example.
func (b *builder) replaceNonFinite() {
	d := &b.draft
	loss := &d.raw[lossIndex]
	if len(d.nonFinite) == 0 && statistics.Finite(loss.Number) {
		return
	}

	isJudged := d.raw[correctIndex].Known || d.out.Prediction != "" || d.raw[rewardIndex].Known || d.hasThresholdMetric
	var hasWorst, hasUnknown bool
	isWorst := func(value float64, worse int) bool {
		is := math.IsInf(value, worse) || (math.IsNaN(value) && !isJudged)
		hasWorst = hasWorst || is
		hasUnknown = hasUnknown || (!is && math.IsNaN(value))
		return is
	}

	if !statistics.Finite(loss.Number) {
		*loss = loop.OutcomeValue{Number: loop.MaxLoss, Known: isWorst(loss.Number, 1)}
	}
	for _, m := range d.nonFinite {
		metric := &b.metricSet.all[m.index]
		worse := -1
		if metric.Better == loopspace.Lower {
			worse = 1
		}
		if isWorst(m.value, worse) {
			b.setMetric(m.index, float64(worse)*loop.WorstMetric)
		} else if !math.IsNaN(m.value) && metric.Fail != nil {
			d.hasThresholdMetric = true
		}
	}
	b.worstRows += lists.OneIf(hasWorst)
	b.unmeasuredRows += lists.OneIf(hasUnknown)
}

func (b *builder) nonFiniteWarnings() (lines []string) {
	if b.worstRows > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d rows have a loss or a metric that is infinite or NaN. "+
			"It counts as the worst value: %g for a loss, and ±%g for a metric.",
			b.worstRows, len(b.outcomes), loop.MaxLoss, loop.WorstMetric))
	}
	if b.unmeasuredRows > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d rows have a loss or a metric that is NaN. "+
			"Other columns judge these examples, so the means leave it out.", b.unmeasuredRows, len(b.outcomes)))
	}
	return lines
}
