package web

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report"
	"hone/server/report/describe"
)

// timeAxis is the horizontal axis of a history: dates, or the numbers of the nights if many of them share a date. A
// night is an index into nights, and a place is a percentage of the chart's width.
type timeAxis struct {
	nights []api.HistoryPoint
	times  []time.Time
	// first is the first night that is shown.
	first   int
	isDated bool
	// bySet has the night of each evaluation set, or -1 if several nights share the set.
	bySet map[string]int
	// A dated axis runs from start to end.
	start, end time.Time
}

const (
	day = 24 * time.Hour
	// minDistinctDates is the share of the nights that need a date of their own for a dated axis. A rerun shares one.
	minDistinctDates = .75
)

// newTimeAxis returns the axis of the latest shown nights. There must be at least one.
func newTimeAxis(nights []api.HistoryPoint, shown int) *timeAxis {
	a := &timeAxis{nights: nights, first: max(0, len(nights)-shown), bySet: map[string]int{}}
	dates := map[time.Time]bool{}
	for i := range nights {
		a.times = append(a.times, parseTime(nights[i].At))
		if i >= a.first {
			dates[a.times[i].Truncate(day)] = true
		}

		set := strings.Join(nights[i].EvalSets, " ")
		if _, isShared := a.bySet[set]; isShared {
			a.bySet[set] = -1
		} else {
			a.bySet[set] = i
		}
	}

	a.isDated = len(dates) > 1 && float64(len(dates)) >= minDistinctDates*float64(len(nights)-a.first)
	a.start = a.times[a.first].Add(-day / 2)
	a.end = a.times[len(nights)-1].Add(day / 2)
	return a
}

// parseTime reads a time of the API. An empty one is the zero time.
func parseTime(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t.UTC()
}

// nightAt returns the last night up to a time, or -1. An empty time is the present.
func (a *timeAxis) nightAt(text string) int {
	t := parseTime(text)
	return sort.Search(len(a.times), func(i int) bool { return text != "" && a.times[i].After(t) }) - 1
}

// nightOf returns the shown night that a point of any line belongs to, or -1. The point may have been posted at another
// time than that night's own, so its examples and its version count too.
func (a *timeAxis) nightOf(p *api.HistoryPoint) int {
	night, hasSet := a.bySet[strings.Join(p.EvalSets, " ")]
	if !hasSet || night < 0 {
		night = a.nearestNight(p)
	}
	if night < a.first {
		return -1
	}
	return night
}

// nearestNight returns the nearest night within half a day of a point, or -1. Those of the same version are preferred.
func (a *timeAxis) nearestNight(p *api.HistoryPoint) int {
	at := parseTime(p.At)
	nearest := -1
	least := day
	for i, t := range a.times {
		distance := t.Sub(at).Abs()
		if distance >= day/2 {
			continue
		}

		if a.nights[i].ModelVersion != p.ModelVersion {
			distance += day / 2
		}
		if distance < least {
			nearest = i
			least = distance
		}
	}
	return nearest
}

// firstNightWith returns the first night whose model was trained after a change. It may be the one still to come.
func (a *timeAxis) firstNightWith(c *api.HistoryChange) int {
	night := slices.IndexFunc(a.nights, func(p api.HistoryPoint) bool {
		return p.Campaign == c.Campaign && p.Round == c.Round
	})
	if night < 0 {
		return a.nightAt(c.At) + 1
	}
	return night
}

func (a *timeAxis) placeOfTime(t time.Time) float64 {
	return percentWithin(float64(t.Sub(a.start)) / float64(a.end.Sub(a.start)))
}

func (a *timeAxis) placeOfNight(night int) float64 {
	if a.isDated {
		return a.placeOfTime(a.times[night])
	}
	return percentWithin((float64(night-a.first) + .5) / float64(len(a.nights)-a.first))
}

// percentWithin converts a fraction to a percentage from 0 to 100, with two decimals.
func percentWithin(fraction float64) float64 { return math.Round(1e4*min(max(fraction, 0), 1)) / 100 }

const dateLayout = "2 Jan 2006"

// name returns a night's date, or its number.
func (a *timeAxis) name(night int) string {
	if a.isDated {
		return a.times[night].Format(dateLayout)
	}
	return fmt.Sprintf("night %d", night+1)
}

// place sets an event's place and period, given its times and its nights. until is empty while the event lasts. It
// reports false if the event ended before the nights that are shown.
func (a *timeAxis) place(e *historyEvent, since, until string, firstNight, lastNight int) (isShown bool) {
	var begin, end string
	if a.isDated {
		begin = parseTime(since).Format(dateLayout)
		end = parseTime(until).Format(dateLayout)
		e.from = a.placeOfTime(parseTime(since))
		e.to = a.placeOfTime(parseTime(until))
	} else {
		begin = a.name(max(0, firstNight))
		end = a.name(max(0, lastNight))
		e.from = a.placeOfNight(firstNight)
		e.to = a.placeOfNight(lastNight)
	}

	switch {
	case until == "":
		e.When = "since " + begin
		e.to = 100
	case begin == end:
		e.When = begin
	default:
		e.When = begin + " to " + end
	}
	return a.first == 0 || lastNight >= a.first
}

// ticks returns a few round dates or numbers.
func (a *timeAxis) ticks() (ticks []axisTick) {
	if !a.isDated {
		const minSpan = 6 // a shorter one has ticks between the nights
		low := float64(a.first + 1)
		for _, number := range report.Ticks(low, max(float64(len(a.nights)), low+minSpan)) {
			if int(number) <= len(a.nights) {
				ticks = append(ticks, axisTick{a.placeOfNight(int(number) - 1), count(number)})
			}
		}
		return ticks
	}

	const maxTicks = 6
	days := int(a.end.Sub(a.start) / day)
	date := a.start.Truncate(day)
	next := func() time.Time { return date.AddDate(0, 0, days/maxTicks+1) }
	layout := "2 Jan"
	if days > 120 {
		date = date.AddDate(0, 0, 1-date.Day())
		next = func() time.Time { return date.AddDate(0, days/31/maxTicks+1, 0) }
		layout = "Jan 2006"
	}

	for ; date.Before(a.end); date = next() {
		if date.After(a.start) {
			ticks = append(ticks, axisTick{a.placeOfTime(date), date.Format(layout)})
		}
	}
	return ticks
}

type axisTick struct {
	At   float64
	Text string
}

// valueAxis is the vertical axis of a chart. Its metric is "" for accuracy.
type valueAxis struct {
	metric    string
	low, high float64
}

// newValueAxis returns an axis with a margin around some values. That of a share, such as an mAP, stays within 0 and 1.
func newValueAxis(metric string, low, high float64) valueAxis {
	a := valueAxis{metric: metric}
	if metric == "" {
		a.low, a.high = report.RoundRange(low, high)
		return a
	}

	margin := cmp.Or(high-low, math.Abs(high), 1) / 10
	a.low = low - margin
	a.high = high + margin
	if low >= 0 && high <= 1 {
		a.low = max(a.low, 0)
		a.high = min(a.high, 1)
	}
	return a
}

// place returns the distance of a value from the top, in pixels.
func (a valueAxis) place(value float64) float64 {
	return math.Round(10*plotHeight*(a.high-value)/(a.high-a.low)) / 10
}

func (a valueAxis) ticks() []axisTick {
	return lists.Map(report.Ticks(a.low, a.high), func(value float64) axisTick {
		if a.metric == "" {
			return axisTick{a.place(value), count(100*value) + "%"}
		}
		return axisTick{a.place(value), describe.Figure(a.metric, value)}
	})
}

// plottedPoint is a point of a history in a [timeline].
type plottedPoint struct {
	*api.HistoryPoint
	// Model is LINE@VERSION, and URL leads to its failures.
	Model, URL, When string
	// Metric is empty if the point is an accuracy.
	Metric string
	X, Y   float64
	night  int
}

// Figure formats the point's value, or an end of its interval.
func (p *plottedPoint) Figure(value float64) string { return describe.Figure(p.Metric, value) }

// Title describes the point.
func (p *plottedPoint) Title() string {
	title := fmt.Sprintf("%s, %s: %s (%s to %s) of %s", p.Model, p.When, p.Figure(p.Accuracy),
		p.Figure(p.Lower), p.Figure(p.Upper), humanize.Count(p.Rows, "outcome"))
	if p.SliceSamples != nil && *p.SliceSamples < p.Samples {
		title += fmt.Sprintf("; the slice has %s of %s",
			humanize.Thousands(*p.SliceSamples), humanize.Count(p.Samples, "new sample"))
	}
	return title
}

// timeline is a chart of accuracy over time, with a row of marks below it for each kind of event. Horizontal
// coordinates are percentages and vertical ones pixels, so the text has the same size at any width.
type timeline struct {
	IsDated bool
	// IsDense is set if the points are too close together for dots.
	IsDense                 bool
	PlotHeight, Height      int
	Own, Control            []plottedPoint
	Line, ControlLine, Band string
	// Column is the width of the area around a point that links to its failures.
	Column         float64
	XTicks, YTicks []axisTick
	// Samples is nil unless a slice is shown.
	Samples *sampleBars
	Rows    []markRow
	// Guides are the places of lines through the plot: those of the changes other than targets, if they are few.
	Guides []float64
}

// sampleBars shows how many samples of a slice each round added. Path has a rectangle for each.
type sampleBars struct {
	Bottom int
	Most   int64
	Path   string
}

type markRow struct {
	Kind  badge
	Y     int
	Marks []mark
}

type mark struct {
	*historyEvent
	X, Width float64
}

// The heights of a timeline's parts, in pixels.
const (
	plotHeight    = 260
	axisHeight    = 30
	samplesHeight = 44
	markRowHeight = 22
)

const (
	maxDots   = 100
	maxGuides = 8
)

// newTimeline lays out a line's points, those of its control, and the events.
func newTimeline(axis *timeAxis, own, control []plottedPoint, events []historyEvent, isSlice bool) *timeline {
	nights := len(axis.nights) - axis.first
	t := &timeline{
		IsDated:    axis.isDated,
		IsDense:    nights > maxDots,
		PlotHeight: plotHeight,
		Height:     plotHeight + axisHeight,
		Own:        own,
		Control:    control,
		Column:     percentWithin(1 / float64(nights)),
		XTicks:     axis.ticks(),
	}
	if axis.isDated {
		t.Column = min(t.Column, percentWithin(float64(day)/float64(axis.end.Sub(axis.start))))
	}

	t.drawCurves(axis)
	if isSlice {
		t.drawSamples()
	}
	t.drawMarks(events)
	return t
}

// ColumnX returns the left edge of a point's column.
func (t *timeline) ColumnX(p plottedPoint) float64 { return percentWithin((p.X - t.Column/2) / 100) }

func (t *timeline) drawCurves(axis *timeAxis) {
	low := math.Inf(1)
	high := math.Inf(-1)
	for _, p := range t.Own {
		low = min(low, p.Lower)
		high = max(high, p.Upper)
	}
	for _, p := range t.Control {
		low = min(low, p.Accuracy)
		high = max(high, p.Accuracy)
	}

	values := newValueAxis(t.Own[0].Metric, low, high)
	y := values.place
	t.YTicks = values.ticks()

	draw := func(points []plottedPoint) string {
		var line strings.Builder
		for i := range points {
			p := &points[i]
			p.X = axis.placeOfNight(p.night)
			p.Y = y(p.Accuracy)
			fmt.Fprintf(&line, "%g,%g ", p.X, p.Y)
		}
		return line.String()
	}
	t.Line = draw(t.Own)
	t.ControlLine = draw(t.Control)

	// The band runs along the upper bounds, and back along the lower ones. That of a single point is a bar.
	offsets := []float64{0}
	if len(t.Own) == 1 {
		offsets = []float64{-.5, .5}
	}
	var upper, lower []string
	for _, p := range t.Own {
		for _, offset := range offsets {
			upper = append(upper, fmt.Sprintf("%g,%g", p.X+offset, y(p.Upper)))
			lower = append(lower, fmt.Sprintf("%g,%g", p.X+offset, y(p.Lower)))
		}
	}
	slices.Reverse(lower)
	t.Band = strings.Join(slices.Concat(upper, lower), " ")
}

func (t *timeline) drawSamples() {
	counted := lists.Filter(t.Own, func(p plottedPoint) bool { return p.SliceSamples != nil })
	if len(counted) == 0 {
		return
	}

	bars := &sampleBars{Bottom: t.Height + samplesHeight}
	for _, p := range counted {
		bars.Most = max(bars.Most, *p.SliceSamples)
	}

	var path strings.Builder
	width := min(.8*t.Column, 2)
	for _, p := range counted {
		height := samplesHeight * float64(*p.SliceSamples) / float64(max(1, bars.Most))
		fmt.Fprintf(&path, "M%.2f %dv%.1fh%.2fV%[2]dz", p.X-width/2, bars.Bottom, -height, width)
	}
	bars.Path = path.String()
	t.Samples = bars
	t.Height = bars.Bottom + markRowHeight/2
}

// drawMarks adds a row for each rule of alerts, and then for each kind of change.
func (t *timeline) drawMarks(events []historyEvent) {
	rows := map[string]*markRow{}
	for i := range events {
		e := &events[i]
		if e.isElsewhere {
			continue
		}

		key := "alert " + e.Kind.Text
		if e.Change != nil {
			key = "change " + e.Kind.Text
		}
		if e.Change != nil && e.Change.Kind != targetChange {
			t.Guides = append(t.Guides, e.from)
		}

		if rows[key] == nil {
			rows[key] = &markRow{Kind: e.Kind}
		}
		rows[key].Marks = append(rows[key].Marks, mark{e, e.from, percentWithin((e.to - e.from) / 100)})
	}

	for _, row := range lists.SortedValues(rows) {
		// A short mark is drawn after a long one, which would otherwise cover it.
		lists.SortByDescending(row.Marks, func(m mark) float64 { return m.Width })
		row.Y = t.Height + markRowHeight/2
		t.Height += markRowHeight
		t.Rows = append(t.Rows, *row)
	}
	if len(t.Guides) > maxGuides {
		t.Guides = nil
	}
}
