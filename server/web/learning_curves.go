package web

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hone/analytics/verdicts"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/loop/statistics"
	"hone/server/report"
	"hone/server/report/describe"
)

// maxEpochPoints is the number of points to which a long learning curve is thinned.
const maxEpochPoints = 100

// curveSeries is a metric on an evaluation set. Diverged has the versions whose last value is not finite.
type curveSeries struct {
	Task, EvalSet, Metric string
	Diverged              []string
}

func (s curveSeries) name() string { return humanize.Optional("%s: ", s.Task) + s.Metric }

func (s curveSeries) set() string { return cmp.Or(s.EvalSet, loop.NoEvalSet) }

// sweepCurves has the curves of one of a sweep's series, by version.
type sweepCurves struct {
	all    []curveSeries
	shown  curveSeries
	points map[string][]epochPoint
}

type epochPoint struct{ Epoch, Value float64 }

// Name formats the epoch, which may be a step or a fraction.
func (p epochPoint) Name() string { return strconv.FormatFloat(p.Epoch, 'f', -1, 32) }

// learningChart has a curve for each trial. As in a [timeline], horizontal coordinates are percentages.
type learningChart struct {
	Name, Set      string
	Height         int
	XTicks, YTicks []axisTick
	// Curves are in the order of drawing, so the marked ones are last.
	Curves []learningCurve
	// HasOutliers says that some values are far from the others. They are outside the axis unless the visitor objects.
	HasOutliers bool
	axis        valueAxis
}

type learningCurve struct {
	*trial
	// Path has a gap wherever a value is not finite. X and Y are the place of the last finite point.
	Path string
	X, Y float64
	// Readings has a line for each point: its place, epoch and value.
	Readings string
}

// Figure formats a value.
func (c *learningChart) Figure(value float64) string { return describe.Figure(c.axis.metric, value) }

// lossName matches the figures that are usually better if they are lower. The space declares that only for its metrics.
var lossName = regexp.MustCompile(`(?i)loss|err|perplexity|\b(r?mse|mae|[cw]er)\b`)

// addCurves draws the series that the request chooses, and returns the choices.
func (v *trainingsView) addCurves(ctx context.Context, r *request) ([]choice, error) {
	models := lists.Map(v.Trials, func(t *trial) modelRow { return t.modelRow })
	posting, exists := lists.First(models, func(m modelRow) bool { return len(m.Spaces) > 0 })
	if !exists {
		return nil, nil
	}
	source, err := r.tables(ctx, posting.Spaces[0])
	if err != nil {
		return nil, err
	}
	curves, err := v.cachedCurves(ctx, r, &source, models)
	if err != nil {
		return nil, err
	}

	var metrics, sets []string
	for _, s := range curves.all {
		metrics = lists.AppendUnique(metrics, s.name())
		if s.name() == curves.shown.name() {
			sets = append(sets, s.set())
		}
	}
	for _, t := range v.Trials {
		t.IsDiverged = slices.ContainsFunc(curves.all, func(s curveSeries) bool { return slices.Contains(s.Diverged, t.Version) })
		t.points = curves.points[t.Version]
		for i := range t.points {
			if t.Result == nil || t.BestEpoch == nil || t.Result.Epoch != *t.BestEpoch {
				t.Result = &t.points[i]
			}
		}
	}

	isLowerBetter := lossName.MatchString(curves.shown.Metric)
	if declared, ok := lists.First(source.Space.Metrics(), func(m space.Metric) bool { return m.Name == curves.shown.Metric }); ok {
		isLowerBetter = declared.Better == space.Lower
	}
	v.sortTrials(isLowerBetter)
	if len(metrics) == 0 {
		return nil, nil
	}

	v.Chart = newLearningChart(curves.shown, v.Trials, r.query("outliers") != "")
	choices := []choice{newChoice("curve", "Metric", v.Chart.Name, metrics)}
	if len(sets) > 1 {
		choices = append(choices, newChoice("curve-set", "On", v.Chart.Set, sets))
	}
	if v.Chart.HasOutliers {
		choices = append(choices, newChoice("outliers", "Outliers", r.query("outliers"), []string{"shown"}, option{Text: "cut off"}))
	}
	return choices, nil
}

// cachedCurves is readCurves with a cache. A post of epochs does not advance a version's sequence, so the curves of a
// running training depend on the node's.
func (v *trainingsView) cachedCurves(ctx context.Context, r *request, s *verdicts.Source, models []modelRow) (sweepCurves, error) {
	read := func(ctx context.Context) (sweepCurves, error) {
		return v.readCurves(ctx, s, models, r.query("curve"), r.query("curve-set"))
	}
	key := []any{v.sweep, r.query("curve"), r.query("curve-set")}
	if slices.ContainsFunc(models, func(m modelRow) bool { return m.State == loop.TrainingRunning }) {
		states := lists.Map(models, func(m modelRow) string { return m.Name + string(m.State) })
		return cachedCurrent(ctx, r, append(key, states), read)
	}
	return cachedForModels(ctx, r, models, append(key, lists.Map(models, func(m modelRow) string { return m.HeardAt })), read)
}

// readCurves reads the curves of a metric on a set or, if the trials lack that series, of the most similar one.
func (s sweep) readCurves(ctx context.Context, source *verdicts.Source, models []modelRow, metric, set string) (c sweepCurves, err error) {
	ofModels := verdicts.OfModels(modelNames(models)...)
	fixedSet := loop.EvaluationSet(loop.FixedCampaign(s.Campaign))
	c.all, err = verdicts.Rows[curveSeries](ctx, source, queries.Text("curve_series", source.Schema, ofModels, s.Line, s.Campaign, fixedSet))
	if err != nil || len(c.all) == 0 {
		return c, err
	}
	ofMetric := lists.Prefer(c.all, func(s curveSeries) bool { return s.name() == metric })
	c.shown = lists.Prefer(ofMetric, func(s curveSeries) bool { return s.set() == set })[0]

	bestEpochs := []string{}
	for _, m := range models {
		if m.BestEpoch != nil {
			bestEpochs = append(bestEpochs, fmt.Sprint(*m.BestEpoch))
		}
	}
	rows, err := verdicts.Rows[struct {
		Version string
		Epochs  []float64
		Values  []string // JSON has no NaN
	}](ctx, source, queries.Text("curve_points",
		source.Schema, ofModels, c.shown.Task, c.shown.EvalSet, c.shown.Metric, maxEpochPoints, bestEpochs))

	c.points = map[string][]epochPoint{}
	for _, row := range rows {
		for i, text := range row.Values {
			value, _ := strconv.ParseFloat(strings.Replace(text, "-nan", "nan", 1), 64)
			c.points[row.Version] = append(c.points[row.Version], epochPoint{row.Epochs[i], value})
		}
	}
	return c, err
}

// newLearningChart lays out the trials' points.
func newLearningChart(s curveSeries, trials []*trial, showsOutliers bool) *learningChart {
	var epochs, values, starts []float64
	for _, t := range trials {
		for i, p := range t.points {
			epochs = append(epochs, p.Epoch)
			if statistics.Finite(p.Value) {
				values = append(values, p.Value)
				if i == 0 {
					starts = append(starts, p.Value)
				}
			}
		}
	}
	if len(values) == 0 {
		values = []float64{0, 1}
	}
	if len(epochs) == 0 {
		epochs = []float64{0}
	}

	c := &learningChart{Name: s.name(), Set: s.set(), Height: plotHeight}
	metric := s.Metric
	if strings.Contains(metric, "accuracy") && slices.Min(values) >= 0 && slices.Max(values) <= 1 {
		metric = "" // a share
	} else {
		usual := withoutOutliers(values, starts)
		c.HasOutliers = len(usual) < len(values)
		if !showsOutliers {
			values = usual
		}
	}
	c.axis = newValueAxis(metric, slices.Min(values), slices.Max(values))
	if slices.Min(values) >= 0 {
		c.axis.low = max(c.axis.low, 0)
	}
	c.YTicks = c.axis.ticks()

	first := slices.Min(epochs)
	span := cmp.Or(slices.Max(epochs)-first, 1)
	x := func(epoch float64) float64 { return percentWithin((epoch - first) / span) }
	hasFractions := slices.ContainsFunc(epochs, func(epoch float64) bool { return epoch != math.Round(epoch) })
	for _, epoch := range report.Ticks(first, first+span) {
		if hasFractions || math.Abs(epoch-math.Round(epoch)) < 1e-6 {
			c.XTicks = append(c.XTicks, axisTick{x(epoch), epochPoint{Epoch: epoch}.Name()})
		}
	}

	for _, t := range slices.Backward(trials) {
		c.draw(t, x)
	}
	return c
}

// draw adds a trial's curve, unless it has no finite value. An outlier leaves the plot.
func (c *learningChart) draw(t *trial, x func(epoch float64) float64) {
	curve := learningCurve{trial: t}
	var path, readings strings.Builder
	pen := "M"
	for _, p := range t.points {
		if !statistics.Finite(p.Value) {
			pen = "M"
			continue
		}

		y := min(max(c.axis.place(p.Value), -10*plotHeight), 10*plotHeight)
		curve.X = x(p.Epoch)
		curve.Y = min(max(y, 0), plotHeight)
		fmt.Fprintf(&path, "%s%g %g", pen, curve.X, y)
		fmt.Fprintf(&readings, "%g %g %s %s\n", curve.X, curve.Y, p.Name(), c.Figure(p.Value))
		pen = "L"
	}

	curve.Path = path.String()
	curve.Readings = readings.String()
	if curve.Path != "" {
		c.Curves = append(c.Curves, curve)
	}
}

// withoutOutliers returns the values that are near the median, which nearly half of the trials may diverge from without
// moving it. starts are the curves' first values: the usual descent from there is never cut off.
func withoutOutliers(values, starts []float64) []float64 {
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[(len(all)-1)/2] }
	centre := median(values)
	distance := func(value float64) float64 { return math.Abs(value - centre) }

	reach := 10 * median(lists.Map(values, distance))
	if len(starts) > 0 {
		reach = max(reach, 3*distance(median(starts)))
	}
	reach = max(reach, math.Abs(centre))
	return lists.Filter(values, func(value float64) bool { return reach == 0 || distance(value) <= reach })
}
