package verdicts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/space"
)

// This file finds where the two sides differ: their models by class and level, and their training samples by factor.

// maxChanges limits the slices of each direction in [Result].Changes, and the levels of a [api.FactorShift].
const maxChanges = 12

// change is a slice's figures while they are summed and ranked.
type change struct {
	api.SliceChange
	gains []float64 // by seed
	// weight ranks the changes. It sums each seed's gain times the square root of its groups of examples, so that the
	// noise of small slices does not lead.
	weight float64
}

// SplitChanges returns the changes for the worse, and those for the better.
func SplitChanges(all []api.SliceChange) (worse, better []api.SliceChange) {
	return lists.Filter(all, func(c api.SliceChange) bool { return c.Gain < 0 }),
		lists.Filter(all, func(c api.SliceChange) bool { return c.Gain > 0 })
}

// findChanges lists the classes and levels in which the sides differ most.
func (r *Request) findChanges(ctx context.Context, out *Result) error {
	cells, figure, err := r.sliceFigures(ctx, out)
	if err != nil {
		return err
	}

	out.ChangeMetric = figure.Metric
	changes := rankChanges(cells, figure)
	if len(changes) == 0 {
		out.Findings = append(out.Findings,
			"To see which classes and slices changed, post each example's outcome with its label or scenario.")
		out.ChangeMetric = ""
	}

	listed := map[bool]int{} // by whether the gain is positive
	for i, c := range changes {
		// A class is often both the label and a factor's level, and is named once.
		_, level, _ := strings.Cut(c.Slice, "=")
		isRepeated := i > 0 && strings.HasSuffix(changes[i-1].Slice, "="+level) &&
			slices.Equal(changes[i-1].gains, c.gains)

		c.Seeds = len(c.gains)
		c.Control /= float64(c.Seeds)
		c.Value /= float64(c.Seeds)
		c.Gain = figure.gainOf([2]float64{c.Control, c.Value})
		c.Agreeing = lists.Count(c.gains, func(gain float64) bool { return gain*c.Gain > 0 })

		isVisible := FormatValue(figure.Metric, c.Control) != FormatValue(figure.Metric, c.Value)
		if isVisible && !isRepeated && listed[c.Gain > 0] < maxChanges {
			listed[c.Gain > 0]++
			out.Changes = append(out.Changes, c.SliceChange)
		}
	}

	describe := func(c api.SliceChange) string {
		text := fmt.Sprintf("%s, %s against %s",
			c.Slice, FormatValue(figure.Metric, c.Value), FormatValue(figure.Metric, c.Control))
		if c.Seeds > 1 {
			text += fmt.Sprintf(" (%d of %d seeds)", c.Agreeing, c.Seeds)
		}
		return text
	}
	worse, better := SplitChanges(out.Changes)
	out.addFinding("Furthest behind the control in "+figure.Metric+", perhaps by chance: %s.", lists.Map(worse, describe)...)
	out.addFinding("Furthest ahead of the control in "+figure.Metric+", perhaps by chance: %s.", lists.Map(better, describe)...)
	return nil
}

// sliceFigures returns each seed's cells of the classes and levels, and a result that has only their metric and its
// direction.
func (r *Request) sliceFigures(ctx context.Context, out *Result) (cells []cell, figure *Result, err error) {
	request := *r
	figure = &Result{}
	if out.wholeSet {
		// A trainer may name the classes' metric differently from the whole set's, as with AP and mAP.
		for _, metric := range append([]string{r.Criterion.Metric}, space.MetricNames(r.Space, *r.Task)...) {
			request.Criterion = &space.Criterion{Metric: metric}
			cells, err = request.classCells(ctx, &out.Set)
			if err != nil || len(cells) > 0 {
				_, figure.Direction = request.describeFigure()
				figure.Metric = metric
				return cells, figure, err
			}
		}
		request.Criterion = nil // the outcomes of single examples, if there are any, show their accuracy
	} else if c := r.Criterion; c != nil {
		request.Criterion = &space.Criterion{Metric: c.Metric, Quantile: c.Quantile} // one slice has no worst level
	}

	figure.Metric, figure.Direction = request.describeFigure()
	cells, err = request.measureSlices(ctx, &out.Set)
	return cells, figure, err
}

// measureSlices returns each seed's cells of the labels and levels that have enough examples.
func (r *Request) measureSlices(ctx context.Context, set *Set) (cells []cell, _ error) {
	factors, err := r.knownFactors(ctx, set)
	if err != nil {
		return nil, err
	}

	// Measure several factors per query, but fewer for a larger set, so that the rows stay within maxMeasuredRows.
	for batch := range slices.Chunk(factors, max(1, min(maxFactors, maxMeasuredRows/set.Rows))) {
		bySeed, err := r.measure(ctx, set, batch, 0) // no folds: there is no interval
		// Factors with too many levels to measure are left out.
		if _, fatal := Obstacle(err); fatal != nil {
			return nil, fatal
		}
		cells = append(cells, slices.Concat(bySeed...)...)
	}
	return lists.Filter(cells, func(c cell) bool { return c.Slice != allExamples && c.Groups >= minSliceGroups }), nil
}

// rankChanges sums the seeds' figures in each slice. The largest changes come first.
func rankChanges(cells []cell, figure *Result) []change {
	byName := map[string]change{}
	for _, cell := range cells {
		gain := figure.gainOf(cell.values())
		c := byName[cell.Slice]
		c.Slice = cell.Slice
		c.Control += cell.Control
		c.Value += cell.Model
		c.gains = append(c.gains, gain)
		c.weight += gain * math.Sqrt(float64(cell.Groups))
		byName[cell.Slice] = c
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b change) int {
		return cmp.Or(cmp.Compare(math.Abs(b.weight), math.Abs(a.weight)), cmp.Compare(a.Slice, b.Slice))
	})
}

// findShifts lists the factors whose distribution differs between the sides' samples, the largest difference first. It
// omits the factors of a camera, which the control lacks.
func (r *Request) findShifts(ctx context.Context, out *Result) error {
	type row struct {
		api.LevelShares
		Factor   int
		Distance float64
	}

	controls := r.campaignList(0)
	isControl := "campaign IN (" + controls + ")"
	origin := "the control's"
	if r.HasBefore {
		controls = r.campaignList(1)
		isControl = "round = 1"
		origin = "the first round's"
	}
	query := queries.Text("shifts", r.Schema, controls, r.campaignList(1), isControl, r.levels(), maxChanges)
	rows, err := Rows[row](ctx, &r.Source, query)

	// The rows of a factor are adjacent, and begin with the level that moved most.
	var largest []string
	for i, level := range rows {
		factor := &r.Space.Factors[level.Factor]
		if factor.Camera != "" {
			continue
		}
		if i == 0 || rows[i-1].Factor != level.Factor {
			out.Shifts = append(out.Shifts, api.FactorShift{Factor: factor.Name, Distance: level.Distance})
			largest = append(largest, fmt.Sprintf("%s=%s, %.0f %% against %.0f %%",
				factor.Name, level.Level, 100*level.Share, 100*level.Control))
		}

		shift := &out.Shifts[len(out.Shifts)-1]
		shift.Levels = append(shift.Levels, level.LevelShares)
		lists.SortBy(shift.Levels, func(l api.LevelShares) int { return factor.Level(l.Level) })
	}

	out.addFinding("The levels whose share of the samples moved most from "+origin+": %s.", largest...)
	return err
}
