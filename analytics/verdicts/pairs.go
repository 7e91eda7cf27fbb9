package verdicts

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/analytics/verdicts/losses"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file reads the cells that the deployment gate tests.

const (
	classPrefix  = space.CriterionLabel + "="
	sourcePrefix = "captured_by="
	// pairedRows is the approximate number of rows per model in one query; more would exceed its memory limit.
	pairedRows = 1 << 16

	// A total has no known error, so it may fall by a share of its value. The figures of classes vary more.
	totalTolerance = 0.05
	classTolerance = 0.25
)

// pairing has two models' results in one measure on one set.
type pairing struct {
	set Set
	// metric is nil for accuracy.
	metric *space.Metric
	// cells is keyed by the slice's name, and always has allExamples.
	cells map[string]*losses.Cell
	// unpaired counts the examples that only one model has.
	examples, unpaired int64
	// unmatched counts those of each model, apart from the days on which the other has no results.
	unmatched [2]int64
	hasFrames bool
	// isOffTarget says that some examples were not drawn from the target.
	isOffTarget bool
}

func newPairing(set Set, metric *space.Metric, kind losses.Kind) *pairing {
	cells := map[string]*losses.Cell{allExamples: {Kind: kind, IsOverall: true}}
	return &pairing{set: set, metric: metric, cells: cells}
}

func (p *pairing) overall() *losses.Cell { return p.cells[allExamples] }

func (p *pairing) add(slice string, tallies ...losses.Tally) *losses.Cell {
	if p.cells[slice] == nil {
		p.cells[slice] = &losses.Cell{Kind: p.overall().Kind}
	}
	cell := p.cells[slice]
	cell.Tallies = append(cell.Tallies, tallies...)
	return cell
}

// suffices reports whether a model may pass on these results alone.
func (p *pairing) suffices() bool {
	return p.overall().Kind == losses.Total || p.overall().Groups() >= MinGroups
}

// costSign returns the factor that makes a higher value of a metric the worse one.
func costSign(metric *space.Metric) float64 {
	if metric == nil || metric.Better == space.Lower {
		return 1
	}
	return -1
}

// gatedMetrics returns the metric of each task's verdict, or all its metrics if it has none. A metric keeps its
// threshold only if that stands for it.
func gatedMetrics(s *loop.Space) (metrics []space.Metric) {
	for _, task := range s.Tasks {
		switch {
		case task.Verdict == nil:
			metrics = append(metrics, task.Metrics...)
		case task.Verdict.Metric != space.CriterionCorrect:
			r := Request{Source: Source{Space: s}, Criterion: task.Verdict}
			_, better := r.describeFigure()
			metrics = append(metrics, space.Metric{Name: task.Verdict.Metric, Better: better})
		}
	}
	return metrics
}

// pairings returns the measures in which the models can be compared on a set. Totals count only if there are too few
// examples.
func (r *Request) pairings(ctx context.Context, set Set) (all []*pairing, _ error) {
	metrics := gatedMetrics(r.Space)
	ofExamples := []*space.Metric{nil}
	for _, metric := range metrics {
		if metric.Fail == nil && !r.isWholeSet(&metric) {
			ofExamples = append(ofExamples, &metric)
		}
	}

	for _, metric := range ofExamples {
		// Beside an accuracy, a metric without a threshold or a verdict is only reported, such as a latency.
		hasAccuracy := len(all) > 0 && all[0].metric == nil
		if hasAccuracy && r.criterionOf(metric) == nil {
			continue
		}

		p, err := r.pairExamples(ctx, set, metric, true /* onlyTarget */)
		if err == nil && !p.suffices() {
			onTarget := p.examples
			p, err = r.pairExamples(ctx, set, metric, false /* onlyTarget */)
			p.isOffTarget = p.examples > onTarget
		}
		if err != nil {
			return nil, err
		}
		if p.overall().Groups() > 0 {
			all = append(all, p)
		}
	}
	if slices.ContainsFunc(all, (*pairing).suffices) {
		return all, nil
	}

	for _, metric := range metrics {
		p, err := r.pairTotals(ctx, set, &metric)
		if err != nil {
			return nil, err
		}
		if p.overall().Groups() > 0 {
			all = append(all, p)
		}
	}
	return all, nil
}

// criterionOf returns the verdict's criterion, if it compares a metric.
func (r *Request) criterionOf(metric *space.Metric) *space.Criterion {
	if task := space.VerdictTask(r.Space); task != nil && task.Verdict.Metric == metric.Name {
		return task.Verdict
	}
	return nil
}

func (r *Request) isWholeSet(metric *space.Metric) bool {
	criterion := r.criterionOf(metric)
	return criterion != nil && criterion.WholeSet
}

// pairedCells is the row of the query paired_cells.
type pairedCells struct {
	Cells []struct {
		Slice   string
		Tallies []losses.Tally
		// Fingerprint is equal for slices with the same outcomes.
		Fingerprint string
	}
	Ungrouped          []losses.Example
	Examples, Unpaired int64
	Unmatched          [2]int64
	SpansVersions      bool
}

// pairExamples pairs the examples of all versions of a set, unless the request names one.
func (r *Request) pairExamples(ctx context.Context, set Set, metric *space.Metric, onlyTarget bool) (*pairing, error) {
	kind := losses.Failures
	cost := "_failed"
	if metric != nil {
		kind = losses.Values
		cost = fmt.Sprint(costSign(metric), " * ", api.SQLName(metric.Name))
	} else if set.HasCounts {
		kind = losses.Counts
	}
	p := newPairing(set, metric, kind)

	set.Name = humanize.Unversioned(set.Name) + versionOf(r.EvalSet)
	outcomes := sqlfile.UnionAll(lists.Tabulate(2, func(side int) string {
		return queries.Text("gated_outcomes", side, r.identifiedOutcomes(r.Sides[side][0], &set), cost, r.object(),
			r.labelColumn(), r.levelNames(), isAnonymous, onlyTarget)
	}))
	partitions := 1 + set.Rows/pairedRows
	if set.Own { // the models' groups have different names
		partitions = 1
	}

	fingerprints := map[string]string{}
	for partition := range partitions {
		query := queries.Text("paired_cells", outcomes, metric != nil, partitions, partition)
		rows, err := Rows[pairedCells](ctx, &r.Source, query)
		if err != nil {
			return p, err
		}

		found := &rows[0]
		for _, cell := range found.Cells {
			p.add(cell.Slice, cell.Tallies...)
			fingerprints[cell.Slice] += cell.Fingerprint
		}
		p.examples += found.Examples
		p.unpaired += found.Unpaired
		p.unmatched[0] += found.Unmatched[0]
		p.unmatched[1] += found.Unmatched[1]
		p.hasFrames = p.hasFrames || losses.LookLikeFrames(found.Ungrouped)
		if found.SpansVersions {
			p.set.Name = set.Name
		}
	}
	p.dropRepeatedSlices(fingerprints)
	return p, nil
}

// dropRepeatedSlices drops the classes and sources that are also levels of a factor, or the whole set. To test them
// twice would cost power.
func (p *pairing) dropRepeatedSlices(fingerprints map[string]string) {
	isClassOrSource := func(slice string) bool {
		return strings.HasPrefix(slice, classPrefix) || strings.HasPrefix(slice, sourcePrefix)
	}

	isOfLevel := map[string]bool{}
	for slice, fingerprint := range fingerprints {
		if !isClassOrSource(slice) {
			isOfLevel[fingerprint] = true
		}
	}
	for slice, fingerprint := range fingerprints {
		if isClassOrSource(slice) && isOfLevel[fingerprint] {
			delete(p.cells, slice)
		}
	}
}

// levelNames returns a list of SQL expressions that name an outcome's level of each factor, and its task.
func (r *Request) levelNames() string {
	names := []string{"NULL"}
	if len(r.Space.Tasks) > 1 {
		names = append(names, "'task=' || _task")
	}
	for f, factor := range r.Space.Factors {
		if factor.Name == space.CriterionLabel || len(factor.Levels) == 0 { // the former are the classes
			continue
		}

		// DuckDB would need much longer to plan a condition for each level.
		var stored, described []string
		for i, level := range factor.Levels {
			description := r.Space.Describe(loop.Slice{{Factor: f, Level: i}})
			for _, name := range []string{level.Name, level.Was} {
				if name != "" {
					stored = append(stored, name)
					described = append(described, description)
				}
			}
		}
		names = append(names, fmt.Sprintf("[%s][list_position([%s], %s::VARCHAR)]",
			inList(described), inList(stored), api.LevelColumn(&factor)))
	}
	return sqlList(names)
}

// pairTotals pairs the values that a trainer has reported for a whole set and its classes.
func (r *Request) pairTotals(ctx context.Context, set Set, metric *space.Metric) (*pairing, error) {
	p := newPairing(set, metric, losses.Total)
	request := *r
	request.Criterion = &space.Criterion{Metric: metric.Name, WholeSet: r.isWholeSet(metric)}
	reported, err := request.summaries(ctx, &set, 0)
	if err != nil || reported[0].EvalSet != reported[1].EvalSet {
		return p, err
	}

	var overall [2]float64
	for side := range overall {
		overall[side], _, err = request.summaryValue(&reported[side], &reported[1-side], metric.Better)
		if err != nil {
			_, fatal := Obstacle(err)
			return p, fatal
		}
	}

	add := func(slice string, before, after, tolerance float64) {
		cost := [2]float64{costSign(metric) * before, costSign(metric) * after}
		cell := p.add(slice, losses.Tally{Groups: 1, Rows: [2]float64{1, 1}, Cost: cost})
		cell.Tolerance = tolerance * max(math.Abs(before), math.Abs(overall[0]))
	}
	add(allExamples, overall[0], overall[1], totalTolerance)
	for class, before := range reported[0].Classes {
		if after, isReported := reported[1].Classes[class]; isReported {
			add(classPrefix+class, before, after, classTolerance)
		} else {
			p.add(allExamples, losses.Tally{Groups: 1, Missing: 1})
		}
	}
	return p, nil
}
