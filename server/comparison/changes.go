package comparison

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
	"hone/loop"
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
	// A criterion is the measure that replaces accuracy. Each slice is measured by its metric alone: the worst of
	// several slices (WorstOf) and a figure of the whole set (WholeSet) say nothing about one slice.
	request := *r
	if c := r.Criterion; c != nil {
		request.Criterion = &loop.Criterion{Metric: c.Metric, Quantile: c.Quantile}
		if c.WholeSet {
			request.Criterion = nil // the outcomes of single examples, if there are any, show their accuracy
		}
	}
	var figure Result // holds only the metric and its direction
	figure.Metric, figure.Direction = request.describeFigure()
	out.ChangeMetric = figure.Metric

	changes, err := request.measureSlices(ctx, &out.Set, &figure)
	if err != nil {
		return err
	}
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

// measureSlices sums the seeds' figures in each label and level that has enough examples. The largest changes come first.
func (r *Request) measureSlices(ctx context.Context, set *Set, figure *Result) ([]change, error) {
	factors := space.FactorNames(r.Space)
	factors = lists.AppendUnique(factors, space.CriterionLabel)

	byName := map[string]change{}
	// Measure several factors per query, but fewer for a larger set, so that the rows stay within maxMeasuredRows.
	for batch := range slices.Chunk(factors, max(1, maxMeasuredRows/set.Rows)) {
		bySeed, err := r.measure(ctx, set, batch, 0) // no folds: there is no interval
		// Factors with too many levels to measure are left out.
		if _, fatal := Obstacle(err); fatal != nil {
			return nil, fatal
		}

		for _, cell := range slices.Concat(bySeed...) {
			// A cell has both sides' values for one slice and one seed.
			if cell.Slice == allExamples || cell.Groups < minSliceGroups {
				continue
			}

			gain := figure.gainOf(cell.values())
			c := byName[cell.Slice]
			c.Slice = cell.Slice
			c.Control += cell.Control
			c.Value += cell.Model
			c.gains = append(c.gains, gain)
			c.weight += gain * math.Sqrt(float64(cell.Groups))
			byName[cell.Slice] = c
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b change) int {
		return cmp.Or(cmp.Compare(math.Abs(b.weight), math.Abs(a.weight)), cmp.Compare(a.Slice, b.Slice))
	}), nil
}

// findShifts lists the factors whose distribution differs between the sides' samples, the largest difference first. It
// omits the factors of a camera, which the control lacks.
func (r *Request) findShifts(ctx context.Context, out *Result) error {
	type row struct {
		api.LevelShares
		Factor   int
		Distance float64
	}
	query := queries.Text("shifts", r.Schema, r.campaignList(0), r.campaignList(1), r.levels(), maxChanges)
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

	out.addFinding("The levels whose share of the samples moved most from the control's: %s.", largest...)
	return err
}
