package web

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/verdicts/promotion"
)

// loopChart shows the figures of the model that was in production after each night, in one metric. Coordinates run from
// 0 to 100.
type loopChart struct {
	// Fixed, Random and Intervals, those of Random, are paths.
	Fixed, Random, Intervals string
	// Changes has the places of the nights on which the photographs changed.
	Changes             []float64
	Low, High           string
	First, Last, Metric string
}

// newLoopCharts returns a chart for the metric of the newest figure from answers, and one for that of the fixed set if it
// differs, as a detector's may. There is none until two nights have figures.
func newLoopCharts(entries []api.LoopEntry) []*loopChart {
	curve := lists.Filter(promotion.Curve(entries), func(p promotion.Point) bool { return p.Fixed != nil || p.Random != nil })
	if len(curve) < 2 {
		return nil
	}

	var random, fixed []string // each has at most the newest metric
	for _, p := range curve {
		if p.Random != nil {
			random = []string{p.Random.Metric}
		}
		if p.Fixed != nil {
			fixed = []string{p.Fixed.Metric}
		}
	}
	metrics := slices.Compact(slices.Concat(random, fixed))
	return lists.Map(metrics, func(metric string) *loopChart { return newLoopChart(curve, metric) })
}

func newLoopChart(curve []promotion.Point, metric string) *loopChart {
	inMetric := func(f *api.ModelFigure) *api.ModelFigure {
		if f == nil || f.Metric != metric {
			return nil
		}
		return f
	}
	fixed := lists.Map(curve, func(p promotion.Point) *api.ModelFigure { return inMetric(p.Fixed) })
	random := lists.Map(curve, func(p promotion.Point) *api.ModelFigure { return inMetric(p.Random) })
	low, high := chartRange(slices.Concat(fixed, random))

	x := func(i int) float64 { return math.Round(1e4*float64(i)/float64(len(curve)-1)) / 100 }
	point := func(i int, value float64) string { return fmt.Sprintf("%g,%.1f", x(i), 100*(high-value)/(high-low)) }
	draw := func(figures []*api.ModelFigure) string {
		var path strings.Builder
		for i, f := range figures {
			if f == nil {
				continue
			}
			if i == 0 || figures[i-1] == nil {
				path.WriteString("M" + point(i, f.Value))
			}
			path.WriteString("L" + point(i, f.Value))
		}
		return path.String()
	}

	c := &loopChart{
		Fixed:  draw(fixed),
		Random: draw(random),
		Low:    promotion.Format(metric, low),
		High:   promotion.Format(metric, high),
		First:  curve[0].Night.Day,
		Last:   curve[len(curve)-1].Night.Day,
		Metric: metric,
	}
	for i, p := range curve {
		if f := random[i]; f != nil && f.Interval != nil {
			c.Intervals += "M" + point(i, f.Interval[0]) + "L" + point(i, f.Interval[1])
		}
		if p.Night.Photographs != nil && p.Night.Photographs.Changed {
			c.Changes = append(c.Changes, x(i))
		}
	}
	return c
}

// chartRange returns the ends of an axis for some figures, of which at least one is not nil. The axis of shares, such as
// accuracies or mAPs, stays within 0 and 1.
func chartRange(figures []*api.ModelFigure) (low, high float64) {
	var values []float64
	for _, f := range figures {
		if f == nil {
			continue
		}
		values = append(values, f.Value)
		if f.Random && f.Interval != nil {
			values = append(values, f.Interval[:]...)
		}
	}

	low = slices.Min(values)
	high = slices.Max(values)
	margin := max(.05*(high-low), .005)
	if low >= 0 && high <= 1 {
		return max(0, low-margin), min(1, high+margin)
	}
	return low - margin, high + margin
}
