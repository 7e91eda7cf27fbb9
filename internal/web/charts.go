package web

import (
	"cmp"
	"context"
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/internal/report"
	"hone/loop"
)

// throughput is a chart of stacked bars. In its coordinates, a step is 10 wide and the top is 1,000 high.
type throughput struct {
	By    string
	Width int
	// Top is the rate at the top of the chart, and Mean the rate of all committed samples; both are per second.
	Top, Mean float64
	Span      time.Duration
	End       time.Time
	Series    []series
}

// series is one colour of the chart.
type series struct {
	Name, Class, Path string
	Mean              float64
}

const (
	// minBars is how many bars fill the chart, so that the first few are not wide.
	minBars = 40
	// seriesColours is the number of colours. Later series are grey.
	seriesColours = 8
)

func newThroughput(rates *api.Rates) throughput {
	steps := len(rates.Rejected)
	bars, step := max(steps, minBars), time.Duration(rates.Step)*time.Second
	start, _ := time.Parse(time.RFC3339, rates.Start) // without samples there is no chart
	t := throughput{By: rates.By, Width: 10 * bars, Span: time.Duration(bars) * step, End: start.Add(time.Duration(steps) * step)}
	if steps == 0 {
		return t
	}
	all := append(slices.Clone(rates.Series), api.RateSeries{Level: "rejected", Samples: rates.Rejected})
	totals := make([]int64, steps)
	for _, s := range all {
		for i, n := range s.Samples {
			totals[i] += n
		}
	}
	t.Top = roundUp(float64(slices.Max(totals)) / step.Seconds())
	clear(totals)
	y := func(n int64) int { return 1000 - int(math.Round(1000*float64(n)/step.Seconds()/t.Top)) }
	for number, s := range all {
		var path strings.Builder
		drawn := series{Name: s.Level, Class: fmt.Sprintf("series%d", min(number, seriesColours))}
		for i, n := range s.Samples {
			if n > 0 {
				fmt.Fprintf(&path, "M%d %dV%d", 10*(bars-steps+i)+5, y(totals[i]), y(totals[i]+n))
			}
			totals[i] += n
			drawn.Mean += float64(n) / step.Seconds() / float64(steps)
		}
		if drawn.Path = path.String(); number == len(rates.Series) {
			drawn.Class = "rejected"
		} else {
			t.Mean += drawn.Mean
		}
		t.Series = append(t.Series, drawn)
	}
	return t
}

// roundUp returns the first round number from x on. Its half is round too.
func roundUp(x float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(x)))
	for _, digits := range []float64{1, 1.2, 1.6, 2, 3, 4, 5, 6, 8} {
		if digits*unit >= x {
			return digits * unit
		}
	}
	return 10 * unit
}

// coverageMap is a coverage response as the rows of a table.
type coverageMap struct {
	*api.Coverage
	Grid []coverageRow
}

type coverageRow struct {
	Level string
	Cells []coverageCell
}

type coverageCell struct {
	api.Covered
	Class, URL string
}

func (f *campaignFrame) coverageMap(c *api.Coverage) coverageMap {
	m := coverageMap{Coverage: c}
	for i, cells := range c.Cells {
		row := coverageRow{Level: c.RowLevels[i]}
		for j, covered := range cells {
			cell := coverageCell{Covered: covered, Class: "m0"}
			if covered.Target+covered.Made == 0 {
				cell.Class = "none"
			} else if f.Committed > 0 {
				cell.Class = report.HeatClass(report.CoverageCell{Samples: covered.Made, Target: float64(covered.Target), Ratio: covered.Ratio})
			}
			slice := map[string]string{}
			for factor, level := range map[string]string{c.Rows: row.Level, c.Columns: c.ColumnLevels[j]} {
				if level != report.OtherLevels && level != loop.AbsentName {
					slice[factor] = level
				}
			}
			cell.URL = f.SliceURL(slice)
			row.Cells = append(row.Cells, cell)
		}
		m.Grid = append(m.Grid, row)
	}
	return m
}

// Bounds that keep a page small for any number of model versions and slices.
const (
	maxCurvePoints, maxSmallCurvePoints = 30, 10
	maxSmallCharts                      = 6
	maxOrigins                          = 8
	maxCurveRows                        = 20
)

// accuracyCharts is an accuracy response, drawn.
type accuracyCharts struct {
	*api.Accuracy
	// Main is the whole space, or the slice in the request's URL. It has no chart if no model was evaluated on it.
	Main    accuracyChart
	Small   []accuracyChart
	Rows    []accuracyRow
	Origins []origins
	Filters filters
}

type accuracyChart struct {
	Name, URL string
	SVG       template.HTML
	// Now and Other are the latest point of the campaign, and the control's of the same round, if any.
	Now, Other *api.AccuracyPoint
}

// accuracyRow is a model version beside the control's of the same round.
type accuracyRow struct {
	api.AccuracyPoint
	Other *api.AccuracyPoint
}

// origins compares the failure rates of a slice on real and on synthetic examples.
type origins struct {
	*api.SliceCurves
	URL     string
	Verdict badge
}

// accuracy loads the curves that the request's URL selects.
func (f *campaignFrame) accuracy(ctx context.Context) (a accuracyCharts, _ error) {
	o := api.AccuracyOptions{Selection: api.Selection{Where: f.r.where()}, Control: f.r.query("control"), Exam: f.r.query("exam")}
	curves, err := f.r.API.Accuracy(ctx, f.Name, o)
	if err != nil {
		return a, err
	}
	var choices []choice
	if len(curves.Controls) > 0 {
		choices = append(choices, newChoice("control", "Control", cmp.Or(curves.Control, api.None), curves.Controls, option{Value: api.None, Text: "none"}))
	}
	if len(curves.Exams) > 1 || curves.Exam != "" {
		choices = append(choices, newChoice("exam", "On", cmp.Or(curves.Exam, api.None), curves.Exams, option{Value: api.None, Text: "what it learns from"}))
	}
	a.Accuracy, a.Filters = &curves, f.r.filters("accuracy", choices...)
	main, others := &curves.Slices[0], curves.Slices[1:]
	if len(o.Where) > 0 {
		main, others = &others[0], nil
	}
	if a.Main, err = f.accuracyChart(main, curves.Control, maxCurvePoints, 640, 210); err != nil {
		return a, err
	}
	for i := range others {
		if len(others[i].Campaign) > 0 && len(a.Small) < maxSmallCharts {
			chart, err := f.accuracyChart(&others[i], curves.Control, maxSmallCurvePoints, 220, 110)
			if a.Small = append(a.Small, chart); err != nil {
				return a, err
			}
		}
	}
	for _, p := range slices.Backward(main.Campaign[max(0, len(main.Campaign)-maxCurveRows):]) {
		a.Rows = append(a.Rows, accuracyRow{p, atRound(main.Control, p.Round)})
	}
	for i := range curves.Slices {
		if s := &curves.Slices[i]; s.Real != nil {
			a.Origins = append(a.Origins, origins{s, f.SliceURL(s.Slice), compareOrigins(s.Real, s.Synthetic)})
		}
	}
	if len(a.Origins) > maxOrigins { // keep the whole space, and then the slices with a clear difference
		slices.SortStableFunc(a.Origins[1:], func(x, y origins) int { return strings.Compare(y.Verdict.Tone, x.Verdict.Tone) })
		a.Origins = a.Origins[:maxOrigins]
	}
	return a, nil
}

func (f *campaignFrame) accuracyChart(s *api.SliceCurves, control string, points, width, height int) (c accuracyChart, err error) {
	c = accuracyChart{Name: s.Name, URL: f.SliceURL(s.Slice)}
	if len(s.Campaign) == 0 {
		return c, nil
	}
	c.Now = &s.Campaign[len(s.Campaign)-1]
	c.Other = atRound(s.Control, c.Now.Round)
	thinned := api.SliceCurves{Name: s.Name, Campaign: thin(s.Campaign, points), Control: thin(s.Control, points)}
	c.SVG, err = report.Chart(&thinned, control, width, height, points == maxCurvePoints)
	return c, err
}

// atRound returns the last point of a round, or nil.
func atRound(points []api.AccuracyPoint, round int) *api.AccuracyPoint {
	for i, p := range slices.Backward(points) {
		if p.Round == round {
			return &points[i]
		}
	}
	return nil
}

// thin returns at most n evenly spaced entries of a list, including the first and the last.
func thin[T any](list []T, n int) []T {
	if len(list) <= n {
		return list
	}
	out := make([]T, n)
	for i := range out {
		out[i] = list[i*(len(list)-1)/(n-1)]
	}
	return out
}

// compareOrigins names the difference between two failure rates, if their intervals do not overlap.
func compareOrigins(onReal, onSynthetic *api.FailureRate) badge {
	switch {
	case onSynthetic == nil:
	case onReal.Lower > onSynthetic.Upper:
		return badge{"real is harder", "warn"}
	case onReal.Upper < onSynthetic.Lower:
		return badge{"synthetic is harder", "info"}
	}
	return badge{}
}

// shift draws a share as a bar, with a mark at the share that it is compared with. Show both numbers next to it.
func shift(from, to float64) template.HTML {
	return template.HTML(fmt.Sprintf(`<svg class="shift" aria-hidden="true"><rect width="100%%"/><rect width="%.1f%%"/><line x1="%.1f%%" x2="%.1[2]f%%" y2="100%%"/></svg>`, 100*to, 100*from))
}

// interval draws a failure rate and its confidence interval into an SVG, at the height y.
func interval(r *api.FailureRate, class string, y int) template.HTML {
	if r == nil {
		return ""
	}
	return template.HTML(fmt.Sprintf(`<g class="%s"><line x1="%.1f%%" x2="%.1f%%" y1="%d" y2="%[4]d"/><circle cx="%.1f%%" cy="%[4]d" r="3.5"/></g>`,
		template.HTMLEscapeString(class), 100*r.Lower, 100*r.Upper, y, 100*r.Rate))
}
