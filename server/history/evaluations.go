package history

import (
	"context"
	"strings"

	"hone/internal/lists"
	"hone/loop/aggregate"
	"hone/loop/monitoring"
	"hone/verdicts"
)

const (
	// An evaluation keeps the maxLevels most frequent levels of each factor, and its maxCells largest cells.
	maxLevels = 1000
	maxCells  = 1000

	isUndated = "_captured_at IS NULL"

	// A seal removes the superseded rows. Until further results arrive, the table equals the view, and is much faster.
	sealedOutcomes  = "outcomes"
	currentOutcomes = "current_outcomes"
)

// realOutcomes returns the query for those outcomes of some versions that meet a condition.
func (r *reading) realOutcomes(table string, versions []string, condition string) string {
	return queries.Text("realOutcomes", r.source.Schema, table, r.Name, sqlTexts(versions), condition)
}

func (r *reading) readUndated(ctx context.Context, pairs []versionPair) ([][]monitoring.Evaluation, error) {
	outcomes, values := r.outcomesOf(pairs)
	all, err := r.evaluations(ctx, queries.Text("undatedOutcomes", outcomes, values, scenarioOf(r.Space)))

	byVersion := map[string][]monitoring.Evaluation{}
	for _, e := range all {
		byVersion[e.Version.Name] = append(byVersion[e.Version.Name], e)
	}
	return lists.Map(pairs, func(p versionPair) []monitoring.Evaluation {
		found := byVersion[p.newer.Name]
		for i := range found {
			found[i].Version = p.newer.Version
		}
		return found
	}), err
}

// readDated reads some days, which are in order. Of their evaluations' versions, it sets only the names.
func (r *reading) readDated(ctx context.Context, days []day) ([][]monitoring.Evaluation, error) {
	starts := lists.Map(days, func(d day) int64 { return d.Start })
	isWanted := lists.Set(starts)
	versions := map[string]bool{}
	for _, ofVersion := range r.cache.days {
		for _, d := range ofVersion {
			if d.IsDated && isWanted[d.Start] {
				versions[d.Version] = true
			}
		}
	}

	period := capturedBetween(starts[0], starts[len(starts)-1])
	outcomes := r.realOutcomes(currentOutcomes, lists.SortedKeys(versions), period)
	all, err := r.evaluations(ctx, queries.Text("datedOutcomes", outcomes, starts, r.source.Schema, r.Name, period))

	byDay := map[int64][]monitoring.Evaluation{}
	for _, e := range all {
		e.IsDated = true
		byDay[e.Day] = append(byDay[e.Day], e)
	}
	return lists.Map(starts, func(start int64) []monitoring.Evaluation { return byDay[start] }), err
}

// evaluationKey identifies an evaluation in the query evaluations.
type evaluationKey struct {
	Version, Task, Source, EvalSet string
	// Day is that of the capture, or of a late post.
	Day     int64
	IsLate  bool
	Measure int
	IsTotal bool
}

// evaluationRow is a row of the query evaluations. It has an evaluation's known examples, or its fresh ones.
type evaluationRow struct {
	evaluationKey
	IsKnown   bool
	FirstPost int64
	monitoring.Count
	monitoring.Match
	DesignEffect       float64
	HasFalseDetections bool
	// Levels counts the outcomes with one value in one of the query's columns.
	Levels []struct {
		Position int
		Value    string
		monitoring.Count
	}
	// Cells counts those with the same values in the factors' columns.
	Cells []struct {
		Values []string
		monitoring.Count
	}
}

// evaluations counts the result of the query undatedOutcomes or datedOutcomes.
func (r *reading) evaluations(ctx context.Context, outcomes string) (all []monitoring.Evaluation, _ error) {
	columns := columnsOf(r.factors)
	for _, condition := range r.conditions {
		columns = append(columns, queries.Text("inSlice", condition))
	}
	measures := measuresOf(r.Space)
	losses := lossesOf(measures)

	query := queries.Text("evaluations", outcomes, losses, len(measures), strings.Join(columns, ", "), len(r.factors),
		maxLevels, maxCells, aggregate.WholeSet, aggregate.ClassPrefix)
	rows, err := verdicts.Rows[evaluationRow](ctx, r.source, query)

	positions := map[evaluationKey]int{}
	for _, row := range rows {
		if _, exists := positions[row.evaluationKey]; !exists {
			positions[row.evaluationKey] = len(all)
			all = append(all, row.evaluation(measures))
		}

		e := &all[positions[row.evaluationKey]]
		if row.IsKnown {
			e.Known = r.results(&row)
			e.Match = row.Match
		} else {
			e.Fresh = r.results(&row)
		}
	}
	return all, err
}

// evaluation returns the row's evaluation, without results.
func (row *evaluationRow) evaluation(measures []monitoring.Measure) monitoring.Evaluation {
	measure := measures[row.Measure]
	measure.IsTotal = row.IsTotal
	return monitoring.Evaluation{
		Stream:   monitoring.Stream{Task: row.Task, Source: row.Source, Measure: measure},
		Version:  monitoring.Version{Name: row.Version},
		EvalSet:  row.EvalSet,
		Day:      row.Day,
		IsLate:   row.IsLate,
		PostedAt: row.FirstPost,
	}
}

func (r *reading) results(row *evaluationRow) monitoring.Results {
	out := monitoring.Results{Count: row.Count, DesignEffect: row.DesignEffect}
	out.HasFalseDetections = row.HasFalseDetections
	out.Selected = make([]monitoring.Count, len(r.conditions))

	positions := map[monitoring.Level]int32{}
	for _, l := range row.Levels {
		if l.Position >= len(r.factors) {
			out.Selected[l.Position-len(r.factors)] = l.Count
			continue
		}

		level := r.factors[l.Position].level(l.Value)
		if i, isRenamed := positions[level]; isRenamed {
			out.Levels[i].Count = out.Levels[i].Plus(l.Count)
		} else if level.Name != "" {
			positions[level] = int32(len(out.Levels))
			out.Levels = append(out.Levels, monitoring.LevelCount{Level: level, Count: l.Count})
		}
	}

	out.Cells = make([]monitoring.Cell, len(row.Cells))
	for i, c := range row.Cells {
		out.Cells[i].Count = c.Count
		for f, value := range c.Values {
			if position, exists := positions[r.factors[f].level(value)]; exists {
				out.Cells[i].Levels = append(out.Cells[i].Levels, position)
			}
		}
	}
	return out
}
