package web

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
)

// defaultDays is the period of a loop's chart, unless the visitor chooses another.
const defaultDays = 365

// loopChart shows production's figures in one metric, by date. Its coordinates are those of a [timeline].
type loopChart struct {
	Metric, First, Last string
	PlotHeight, Height  int
	XTicks, YTicks      []axisTick
	Fixed, Random       loopSeries
	// Columns explain the figures of each day. IsDense is set if they are too close together for dots.
	Columns []loopMark
	Width   float64
	IsDense bool
	Rows    []loopMarkRow
}

// loopSeries is one kind of figure. Line and Band, which has the intervals, are paths.
type loopSeries struct {
	Line, Band string
	// Dots are the points, unless the chart is dense. Last is the newest figure, and nil for an empty series.
	Dots []chartPoint
	Last *api.ModelFigure
}

type chartPoint struct{ X, Y float64 }

type loopMarkRow struct {
	Kind  badge
	Y     int
	Marks []loopMark
}

type loopMark struct {
	X          float64
	Title, URL string
}

// datedPoint is a point of the curve with its place on the axis.
type datedPoint struct {
	promotion.Point
	at time.Time
	x  float64
}

// loopCharts returns the links to the periods, and a chart for each metric of the newest figures. A detector's fixed set
// may have another metric than its answers. There is no chart until two points have figures.
func (r *request) loopCharts(l *nightlyLoop, days int) (periods []link, charts []*loopChart) {
	points := datePoints(l.curve)
	if len(points) == 0 {
		return nil, nil
	}
	end := points[len(points)-1].at
	span := int(end.Sub(points[0].at) / day)
	if span > 30 {
		periods = []link{{Text: "30 days", URL: "30"}, {Text: "90 days", URL: "90"}, {Text: "A year"}}
		if span > defaultDays {
			periods = append(periods, link{Text: "Ten years", URL: strconv.Itoa(10 * defaultDays)})
		}
	}

	start := end.AddDate(0, 0, -cmp.Or(days, defaultDays))
	points = lists.Filter(points, func(p datedPoint) bool { return p.at.After(start) })
	var random, fixed []string // each has at most the newest metric
	measured := 0
	for _, p := range points {
		if p.Random != nil {
			random = []string{p.Random.Metric}
		}
		if p.Fixed != nil {
			fixed = []string{p.Fixed.Metric}
		}
		if p.Fixed != nil || p.Random != nil {
			measured++
		}
	}
	if measured > 1 {
		metrics := slices.Compact(slices.Concat(random, fixed))
		charts = lists.Map(metrics, func(metric string) *loopChart { return l.chart(points, metric) })
	}
	return r.segments("days", periods...), charts
}

// datePoints gives each point its time. An action has the server's date, whereas a loop may replay the past. An action
// therefore stays after the night before it, before the next night, and within two days of the last one.
func datePoints(curve []promotion.Point) []datedPoint {
	points := lists.Map(curve, func(p promotion.Point) datedPoint {
		at, _ := time.Parse(time.DateOnly, p.Day) // the server has checked it
		return datedPoint{Point: p, at: at}
	})

	var previous time.Time
	for i, p := range points {
		if p.Entry.Night != nil {
			previous = p.at
			continue
		}
		latest := previous.Add(2 * day)
		if next := lists.Find(points[i:], func(later *datedPoint) bool { return later.Entry.Night != nil }); next != nil {
			latest = next.at.Add(-day / 4)
		}
		points[i].at = previous.Add(min(max(p.at.Sub(previous), 0)+day/2, latest.Sub(previous)))
	}
	slices.SortStableFunc(points, func(a, b datedPoint) int { return a.at.Compare(b.at) }) // a night may have had a wrong clock
	return points
}

func (l *nightlyLoop) chart(points []datedPoint, metric string) *loopChart {
	points = slices.Clone(points)
	axis := &timeAxis{isDated: true, start: points[0].at.Add(-day / 2), end: points[len(points)-1].at.Add(day / 2)}
	low := math.Inf(1)
	high := math.Inf(-1)
	for i := range points {
		p := &points[i]
		p.x = axis.placeOfTime(p.at)
		p.Fixed = inMetric(p.Fixed, metric)
		p.Random = inMetric(p.Random, metric)
		for _, f := range []*api.ModelFigure{p.Fixed, p.Random} {
			if f != nil {
				low = min(low, intervalOf(f)[0])
				high = max(high, intervalOf(f)[1])
			}
		}
	}

	values := newValueAxis(metric, low, high)
	c := &loopChart{
		Metric:     metric,
		First:      points[0].Day,
		Last:       points[len(points)-1].Day,
		PlotHeight: plotHeight,
		Height:     plotHeight + axisHeight,
		XTicks:     axis.ticks(),
		YTicks:     values.ticks(),
		Width:      percentWithin(float64(day) / float64(axis.end.Sub(axis.start))),
		IsDense:    axis.end.Sub(axis.start) > maxDots*day,
	}
	c.Fixed = c.draw(points, values, func(p datedPoint) *api.ModelFigure { return p.Fixed })
	nights := lists.Filter(points, func(p datedPoint) bool { return p.Entry.Night != nil && promotion.IsDecided(p.Entry.Night) })
	c.Random = c.draw(nights, values, func(p datedPoint) *api.ModelFigure { return p.Random })
	c.addColumns(points)
	c.addMarks(l, points)
	return c
}

// inMetric returns a figure if it is in the given metric, and otherwise nil. f may be nil.
func inMetric(f *api.ModelFigure, metric string) *api.ModelFigure {
	if f == nil || f.Metric != metric {
		return nil
	}
	return f
}

// intervalOf returns a figure's interval, or twice its value if it has none.
func intervalOf(f *api.ModelFigure) [2]float64 {
	if f.Interval == nil {
		return [2]float64{f.Value, f.Value}
	}
	return *f.Interval
}

// draw draws a series. Its line breaks where a figure is missing, and where the fixed set has changed.
func (c *loopChart) draw(points []datedPoint, values valueAxis, figureOf func(datedPoint) *api.ModelFigure) (s loopSeries) {
	var line, upper, lower []string
	finish := func() {
		if len(line) > 0 {
			slices.Reverse(lower)
			s.Line += "M" + strings.Join(line, " ")
			s.Band += "M" + strings.Join(slices.Concat(upper, lower), " ") + "Z"
		}
		line = nil
		upper = nil
		lower = nil
	}
	add := func(x float64, f *api.ModelFigure) {
		at := func(value float64) string { return fmt.Sprintf("%.2f,%g", x, values.place(value)) }
		line = append(line, at(f.Value))
		lower = append(lower, at(intervalOf(f)[0]))
		upper = append(upper, at(intervalOf(f)[1]))
	}

	for _, p := range points {
		f := figureOf(p)
		if len(line) > 0 && !s.Last.Random { // a model stays in production until the next one replaces it
			add(p.x, s.Last)
		}
		if f == nil || (s.Last != nil && !f.Random && f.EvalSet != s.Last.EvalSet) {
			finish()
		}
		if f == nil {
			continue
		}

		if len(line) == 0 { // a single figure needs a width for its interval
			add(p.x-min(c.Width/4, .5), f)
		}
		add(p.x, f)
		if !c.IsDense && f != s.Last {
			s.Dots = append(s.Dots, chartPoint{p.x, values.place(f.Value)})
		}
		s.Last = f
	}
	finish()
	return s
}

// addColumns gives each night a column that states its figures, and leads to the model that was then in production.
func (c *loopChart) addColumns(points []datedPoint) {
	for _, p := range points {
		if p.Entry.Night == nil || p.Production == nil {
			continue
		}
		title := p.Day + ": " + p.Production.Model.Name + " is in production."
		for _, f := range []*api.ModelFigure{p.Fixed, p.Random} {
			if f != nil {
				title += "\n" + promotion.DescribeFigure(f)
			}
		}
		c.Columns = append(c.Columns, loopMark{percentWithin((p.x - c.Width/2) / 100), title, modelURL(p.Production.Model.Name, nil)})
	}
}

// markKinds are the rows of marks below a chart.
var markKinds = []badge{
	{"changed", "changed"},
	{"edited", "edited"},
	{"refused", "warn"},
	{"failed", "bad"},
	{"rollback", "info"},
	{"by hand", "info"},
}

func (c *loopChart) addMarks(l *nightlyLoop, points []datedPoint) {
	marks := map[string][]loopMark{}
	for _, p := range points {
		row := l.row(p.Point)
		add := func(kind, title string) {
			marks[kind] = append(marks[kind], loopMark{p.x, p.Day + ": " + title, row.URL})
		}
		explained := row.Badge.Text + ". " + row.Text

		n := p.Entry.Night
		switch {
		case p.Entry.Action == api.LoopRollback:
			add("rollback", explained)
		case p.Entry.Action == api.LoopDeployFailed:
			add("failed", explained)
		case n == nil && !p.Entry.IsAutomatic:
			add("by hand", explained)
		case n != nil && (n.State == api.NightRefused || n.State == api.NightFailed):
			add(n.State, explained)
		}
		if n != nil && n.Photographs != nil && n.Photographs.Changed {
			add("changed", "the photographs have changed.")
		}
		if n != nil && n.Edit != "" {
			add("edited", "edited "+n.Edit)
		}
	}

	for _, kind := range markKinds {
		if own := marks[kind.Text]; len(own) > 0 {
			c.Rows = append(c.Rows, loopMarkRow{kind, c.Height + markRowHeight/2, own})
			c.Height += markRowHeight
		}
	}
}
