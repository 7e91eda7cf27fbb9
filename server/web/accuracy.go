package web

import (
	"cmp"
	"context"
	"fmt"
	"html/template"
	"maps"
	"net/url"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/server/report"
)

// Bounds that keep a page small for any number of model versions and slices.
const (
	maxCurvePoints      = 20
	maxSmallCurvePoints = 7
	maxSmallCharts      = 6
	maxOrigins          = 8
	maxCurveRows        = 20
)

// accuracyCharts is an accuracy response with its rendered charts.
type accuracyCharts struct {
	*api.Accuracy
	// Key has the headline figures: the overall accuracy, and that of the worst slice.
	Key report.Figures
	// VerdictURL leads to the examples on which the verdict's models differ. The verdict is the result of comparing the
	// campaign's model with that of its control, another campaign that serves as the baseline.
	// In an experiment, it leads to the experiment's page instead, which has the notes too.
	VerdictURL string
	// Main is the whole space, or the slice in the request's URL. It has no chart if no model was evaluated on it.
	Main accuracyChart
	// Worst is the slice with the lowest accuracy, if there is one, and Small are the next.
	Worst   *accuracyChart
	Small   []accuracyChart
	Rows    []accuracyRow
	Origins []originComparison
	Filters filters
}

type accuracyChart struct {
	// Figure is nil if there is no chart.
	*report.Figure
	// URL leads to the slice's page, and Against names the control campaign.
	URL, Against string
	SVG          template.HTML
	// Quarantine says why the campaign has stopped boosting the slice, if it has.
	Quarantine string
}

// accuracyRow is a model version (Now) beside the control's (Other, or nil) of the same round.
type accuracyRow struct {
	Now, Other *api.AccuracyPoint
}

// originComparison compares the failure rates of a slice on real and on synthetic examples.
type originComparison struct {
	*api.SliceCurves
	URL, Failures string
	Verdict       badge
}

// modelURL returns the URL of the examples on which a model version, LINE@VERSION, was evaluated. The query may have
// set, where, vs and result. Empty values are left out.
func modelURL(model string, query url.Values) string {
	return withQuery("/models/"+url.PathEscape(model), query)
}

// failuresURL returns the URL of the examples in a slice that the model of a point got wrong.
func failuresURL(p *api.AccuracyPoint, slice map[string]string) string {
	return modelURL(modelOf(p), url.Values{"set": {p.EvalSet}, "where": api.Where(slice), "result": {"wrong"}})
}

// examplesURL returns the URL of the examples behind a point: beside those of the control's point, or without one its
// failures.
func examplesURL(p, control *api.AccuracyPoint, slice map[string]string) string {
	if control == nil {
		return failuresURL(p, slice)
	}
	return modelURL(modelOf(p), url.Values{"set": {p.EvalSet}, "where": api.Where(slice), "vs": {modelOf(control)}})
}

func modelOf(p *api.AccuracyPoint) string { return p.ModelLine + "@" + p.ModelVersion }

// accuracyOptions reads the slice, the control and the evaluation set from the request's URL.
func (r *request) accuracyOptions() api.AccuracyOptions {
	return api.AccuracyOptions{
		Selection:  api.Selection{Where: r.where()},
		Control:    r.query("control"),
		Exam:       r.query("exam"),
		PreferReal: true,
	}
}

// accuracy loads the curves that the request's URL selects.
func (f *campaignFrame) accuracy(ctx context.Context) (charts accuracyCharts, _ error) {
	options := f.r.accuracyOptions()
	curves, err := f.r.API.Accuracy(ctx, f.Name, options)
	if err != nil {
		return charts, err
	}

	// Offer the controls and the evaluation sets (exams) to choose from.
	var choices []choice
	if len(curves.Controls) > 0 {
		choices = append(choices, newChoice("control", "Control", cmp.Or(curves.Control, api.None),
			curves.Controls, option{Value: api.None, Text: "none"}))
	}

	if len(curves.Exams) > 1 || curves.Exam != "" {
		choices = append(choices, newChoice("exam", "On", cmp.Or(curves.Exam, api.None),
			curves.Exams, option{Value: api.None, Text: "what it learns from"}))
	}

	charts.Accuracy = &curves
	charts.Filters = f.r.filters("accuracy", choices...)
	// Compared is the campaign's model and then the control's, if there is a verdict.
	if len(curves.Compared) == 2 && len(curves.Slices[0].Campaign) > 0 {
		charts.VerdictURL = modelURL(curves.Compared[0], url.Values{
			"set": {cmp.Or(curves.ComparedOn, curves.Exam, loop.NoEvalSet)},
			"vs":  curves.Compared[1:],
		})
	}

	isOfProject := len(curves.Runs) > 1 || f.Membership.Arm == arms.Hone
	if isOfProject && curves.Verdict != "" && curves.Control == f.control() && options.Exam == "" {
		charts.VerdictURL = armURL(f.Membership)
		curves.Notes = []string{"The figures below are those of this campaign alone."}

		usesOtherSet := curves.ComparedOn != "" && curves.ComparedOn != cmp.Or(curves.Exam, loop.NoEvalSet)
		if figure := report.NewFigure(&curves.Slices[0]); figure != nil && usesOtherSet {
			curves.Notes = append(curves.Notes,
				"The accuracy is that of "+modelOf(figure.Now)+" on real examples. The verdict uses another set.")
		}
	}

	// Chart the curves, and tabulate the main one, newest first. The first curve is the whole space's. If the URL names
	// a slice, its curve is the last, and the only one shown.
	shown := curves.Slices
	if len(options.Where) > 0 {
		shown = shown[len(shown)-1:]
	}
	if err := charts.draw(f, shown); err != nil {
		return charts, err
	}

	points := shown[0].Campaign
	for _, p := range slices.Backward(points[max(0, len(points)-maxCurveRows):]) {
		charts.Rows = append(charts.Rows, accuracyRow{&p, report.Counterpart(shown[0].Control, &p)})
	}

	charts.Origins = f.originComparisons(&curves)
	return charts, nil
}

// originComparisons compares real with synthetic examples in each slice that has outcomes on real ones.
func (f *campaignFrame) originComparisons(curves *api.Accuracy) (origins []originComparison) {
	for i := range curves.Slices {
		if s := &curves.Slices[i]; s.Real != nil {
			origins = append(origins, originComparison{
				SliceCurves: s,
				URL:         f.SliceURL(s.Slice),
				Failures:    modelURL(curves.Model, url.Values{"where": api.Where(s.Slice), "result": {"wrong"}}),
				Verdict:     compareOrigins(s.Real, s.Synthetic),
			})
		}
	}

	if len(origins) > maxOrigins {
		// Keep the first, normally the whole space. Prefer "real is harder" (warn) to "synthetic is harder" (info).
		severity := map[string]int{"warn": 2, "info": 1}
		slices.SortStableFunc(origins[1:], func(x, y originComparison) int {
			return severity[y.Verdict.Tone] - severity[x.Verdict.Tone]
		})
		origins = origins[:maxOrigins]
	}
	return origins
}

// draw draws the first curve as the main chart, the worst slice beside it, and further slices as small charts. Only the
// main chart's axis is zoomed.
func (a *accuracyCharts) draw(f *campaignFrame, curves []api.SliceCurves) (err error) {
	a.Key = report.KeyFigures(curves)
	size := chartSize{640, 210, maxCurvePoints}
	if a.Key.Worst != nil {
		size = chartSize{320, 160, maxCurvePoints} // the main chart shares its row with this one
		a.Worst = new(accuracyChart)
		*a.Worst, err = f.accuracyChart(a.Key.Worst, a.Control, size, false)
		if err != nil {
			return err
		}
	}

	for i := range curves[1:] {
		figure := report.NewFigure(&curves[i+1])
		if figure == nil || len(a.Small) == maxSmallCharts {
			continue
		}
		if a.Worst != nil && figure.Now == a.Worst.Now { // both point into the same curve
			continue // the worst slice already has a chart
		}

		chart, err := f.accuracyChart(figure, a.Control, chartSize{220, 100, maxSmallCurvePoints}, false)
		if err != nil {
			return err
		}
		a.Small = append(a.Small, chart)
	}

	if a.Key.Overall != nil {
		a.Main, err = f.accuracyChart(a.Key.Overall, a.Control, size, true)
	}
	return err
}

// chartSize is the size of a chart in SVG units, and the most points that it has.
type chartSize struct{ width, height, points int }

// accuracyChart draws a slice's curves, with each point linked to its failures. control names the control campaign.
// The y axis runs from 0 to 1, or with zoom around the curves.
func (f *campaignFrame) accuracyChart(
	s *report.Figure, control string, size chartSize, zoom bool,
) (c accuracyChart, err error) {
	c = accuracyChart{Figure: s, Against: control, URL: f.SliceURL(s.Slice)}
	latest, err := f.decision(f.Round)
	if err != nil {
		return c, err
	}
	if latest != nil {
		remembered, _ := lists.First(latest.Memory, func(m api.Memory) bool { return m.Quarantined && maps.Equal(m.Slice, s.Slice) })
		c.Quarantine = remembered.Sentence
	}

	thinned := api.SliceCurves{
		Name:     s.Name,
		Campaign: downsample(s.Campaign, size.points),
		Control:  downsample(s.Control, size.points),
	}
	c.SVG, err = report.Chart(&thinned, control, size.width, size.height, zoom, func(p *api.AccuracyPoint) string {
		return failuresURL(p, s.Slice)
	})
	return c, err
}

// downsample returns at most n evenly spaced entries of a list, including the first and the last.
func downsample[T any](list []T, n int) []T {
	if len(list) <= n {
		return list
	}
	return lists.Tabulate(n, func(i int) T { return list[i*(len(list)-1)/(n-1)] })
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

// intervalSVG draws a failure rate and its confidence interval into an SVG, at the height y.
func intervalSVG(r *api.FailureRate, class string, y int) template.HTML {
	if r == nil {
		return ""
	}
	return template.HTML(fmt.Sprintf(
		`<g class="%s"><line x1="%.1f%%" x2="%.1f%%" y1="%d" y2="%[4]d"/><circle cx="%.1f%%" cy="%[4]d" r="3.5"/></g>`,
		template.HTMLEscapeString(class), 100*r.Lower, 100*r.Upper, y, 100*r.Rate))
}
