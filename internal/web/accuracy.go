package web

import (
	"cmp"
	"context"
	"fmt"
	"html/template"
	"math"
	"net/url"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/report"
)

// Bounds that keep a page small for any number of model versions and slices.
const (
	maxCurvePoints, maxSmallCurvePoints = 20, 10
	maxSmallCharts                      = 6
	maxOrigins                          = 8
	maxCurveRows                        = 20
)

// minWorstRows is the number of outcomes that a slice needs to be called the worst.
const minWorstRows = 30

// accuracyCharts is an accuracy response, drawn.
type accuracyCharts struct {
	*api.Accuracy
	// Main is the whole space, or the slice in the request's URL. It has no chart if no model was evaluated on it.
	Main accuracyChart
	// Worst is the slice with the lowest accuracy, if there is one, and Small are the next.
	Worst   *accuracyChart
	Small   []accuracyChart
	Rows    []accuracyRow
	Origins []origins
	Filters filters
}

type accuracyChart struct {
	Name, URL, Control string
	Pinned             bool
	SVG                template.HTML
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

// modelURL returns the URL of the examples on which a model version, LINE@VERSION, was evaluated. The query may have
// set, where, vs and result. Empty values are left out.
func modelURL(model string, query url.Values) string {
	kept := url.Values{}
	for name, values := range query {
		kept[name] = slices.DeleteFunc(slices.Clone(values), func(v string) bool { return v == "" })
	}
	return strings.TrimSuffix("/models/"+url.PathEscape(model)+"?"+kept.Encode(), "?")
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
	if err := a.draw(f, main, others); err != nil {
		return a, err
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

// draw draws the main curve and those of other slices.
func (a *accuracyCharts) draw(f *campaignFrame, main *api.SliceCurves, others []api.SliceCurves) (err error) {
	others = slices.DeleteFunc(slices.Clone(others), func(s api.SliceCurves) bool { return len(s.Campaign) == 0 })
	size := chartSize{640, 210, maxCurvePoints}
	if at := worstSlice(others); at >= 0 {
		size, a.Worst = chartSize{320, 160, maxCurvePoints}, new(accuracyChart)
		if *a.Worst, err = f.accuracyChart(&others[at], a.Control, size, false); err != nil {
			return err
		}
		others = slices.Delete(others, at, at+1)
	}
	a.Small = make([]accuracyChart, min(len(others), maxSmallCharts))
	for i := range a.Small {
		if a.Small[i], err = f.accuracyChart(&others[i], a.Control, chartSize{220, 100, maxSmallCurvePoints}, false); err != nil {
			return err
		}
	}
	a.Main, err = f.accuracyChart(main, a.Control, size, true)
	return err
}

// worstSlice returns the index of the slice in which the newest model is least accurate, or -1. As in a report, only
// the slices that the exam pins count, if it pins any. A slice with few outcomes does not.
func worstSlice(curves []api.SliceCurves) int {
	worst, lowest, pinned := -1, math.Inf(1), slices.ContainsFunc(curves, func(s api.SliceCurves) bool { return s.Pinned })
	for i, s := range curves {
		if now := s.Campaign[len(s.Campaign)-1]; s.Pinned == pinned && now.Rows >= minWorstRows && now.Accuracy < lowest {
			worst, lowest = i, now.Accuracy
		}
	}
	return worst
}

// chartSize is the size of a chart in SVG units, and the most points that it has.
type chartSize struct{ width, height, points int }

func (f *campaignFrame) accuracyChart(s *api.SliceCurves, control string, size chartSize, zoom bool) (c accuracyChart, err error) {
	c = accuracyChart{Name: s.Name, Pinned: s.Pinned, Control: control, URL: f.SliceURL(s.Slice)}
	if len(s.Campaign) == 0 {
		return c, nil
	}
	c.Now = &s.Campaign[len(s.Campaign)-1]
	c.Other = atRound(s.Control, c.Now.Round)
	thinned := api.SliceCurves{Name: s.Name, Campaign: thin(s.Campaign, size.points), Control: thin(s.Control, size.points)}
	c.SVG, err = report.Chart(&thinned, control, size.width, size.height, zoom)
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

// interval draws a failure rate and its confidence interval into an SVG, at the height y.
func interval(r *api.FailureRate, class string, y int) template.HTML {
	if r == nil {
		return ""
	}
	return template.HTML(fmt.Sprintf(`<g class="%s"><line x1="%.1f%%" x2="%.1f%%" y1="%d" y2="%[4]d"/><circle cx="%.1f%%" cy="%[4]d" r="3.5"/></g>`,
		template.HTMLEscapeString(class), 100*r.Lower, 100*r.Upper, y, 100*r.Rate))
}
