package history

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/aggregate"
	"hone/loop/monitoring"
)

// Selection selects the outcomes that are in a slice, and have all of some classes.
type Selection struct {
	Slice   loop.Slice
	Classes []string
}

// condition returns the selection as SQL.
func (s *Selection) condition(space *loop.Space) string {
	condition := api.InSlice(space, s.Slice)
	for _, class := range s.Classes {
		condition += " AND " + LabelColumn + " = " + api.SQLText(class)
	}
	return condition
}

// alternatives returns the sets of levels of which a selected outcome has one each.
func (s *Selection) alternatives(space *loop.Space) (all []map[monitoring.Level]bool) {
	for _, p := range s.Slice {
		f := &space.Factors[p.Factor]
		levels := map[monitoring.Level]bool{}
		for _, l := range f.Levels[p.Level : p.Last()+1] {
			levels[monitoring.Level{Factor: f.Name, Name: l.Name}] = true
		}
		all = append(all, levels)
	}
	for _, class := range s.Classes {
		all = append(all, map[monitoring.Level]bool{{Factor: LabelColumn, Name: class}: true})
	}
	return all
}

// Select returns the model of one source, without levels or cells. Each night's only selection has the selected
// outcomes. A source without results has no series.
func (h *History) Select(ctx context.Context, source string, selection Selection) (*monitoring.Model, error) {
	s, exists := lists.First(h.sources, func(s *Source) bool { return s.Name == source })
	if !exists {
		return h.model(new(monitoring.Records)), nil
	}
	all, err := h.count(ctx, []*Source{s}, false /* onlyDays */)
	if err != nil {
		return nil, err
	}

	records := h.records(s, all[0], false /* onlyDays */)
	records.Undated = lists.Map(records.Undated, slices.Clone) // the cache has them too
	alternatives := selection.alternatives(h.line.Space)
	var unknown []*monitoring.Evaluation
	for _, evaluations := range append(slices.Clone(records.Undated), records.Dated) {
		for i := range evaluations {
			e := &evaluations[i]
			hasFresh := keepSelected(&e.Fresh, alternatives)
			hasKnown := keepSelected(&e.Known, alternatives)
			if !hasFresh || !hasKnown {
				unknown = append(unknown, e)
			}
		}
	}

	if len(unknown) > 0 {
		if err := h.readSelected(ctx, s, selection.condition(h.line.Space), unknown); err != nil {
			return nil, err
		}
	}
	return h.model(records), nil
}

// keepSelected replaces the levels and cells of some results by the count of the selected outcomes. It reports whether
// they were complete enough to tell that.
func keepSelected(r *monitoring.Results, alternatives []map[monitoring.Level]bool) (isExact bool) {
	var sum monitoring.Count
	switch {
	case len(alternatives) == 0:
		sum = r.Count
		isExact = true
	case len(alternatives) == 1 && len(r.Levels) < maxLevels:
		for _, l := range r.Levels {
			if alternatives[0][l.Level] {
				sum = sum.Plus(l.Count)
			}
		}
		isExact = true
	case len(r.Levels) < maxLevels && lists.SumOf(r.Cells, func(c monitoring.Cell) float64 { return c.Rows }) == r.Rows:
		// A level meets several conditions only if a class is named twice.
		meets := lists.Map(r.Levels, func(l monitoring.LevelCount) int {
			return lists.Count(alternatives, func(levels map[monitoring.Level]bool) bool { return levels[l.Level] })
		})
		for _, c := range r.Cells {
			if lists.SumOf(c.Levels, func(i int32) int { return meets[i] }) == len(alternatives) {
				sum = sum.Plus(c.Count)
			}
		}
		isExact = true
	}

	r.Levels = nil
	r.Cells = nil
	r.Selected = []monitoring.Count{sum}
	return isExact
}

// evaluationName identifies an evaluation of one source. Day is 0 for undated results that are not late.
type evaluationName struct {
	Version, Task, EvalSet string
	Day                    int64
	IsLate, IsTotal        bool
	isDated                bool
	Measure                int
}

func (h *History) nameOf(e *monitoring.Evaluation) evaluationName {
	measure := slices.IndexFunc(h.measures, func(m monitoring.Measure) bool { return m.Metric == e.Metric })
	return evaluationName{e.Version.Name, e.Task, e.EvalSet, e.Day, e.IsLate, e.IsTotal, e.IsDated, measure}
}

// selectedRow is a row of the query selected.
type selectedRow struct {
	evaluationName
	monitoring.Count
}

// readSelected sets the selections of some of a source's evaluations from their rows that meet an SQL condition.
func (h *History) readSelected(ctx context.Context, s *Source, condition string, all []*monitoring.Evaluation) error {
	hasDay := map[int64]bool{}
	hasVersion := map[string]bool{}
	for _, e := range all {
		if e.IsDated {
			hasDay[e.Day] = true
		} else {
			hasVersion[e.Version.Name] = true
		}
	}

	ofVersions, err := h.selectUndated(ctx, s, condition, hasVersion)
	if err != nil {
		return err
	}
	ofDays, err := h.selectDated(ctx, s, condition, hasDay)
	if err != nil {
		return err
	}
	selected := map[evaluationName]monitoring.Count{}
	for _, row := range slices.Concat(ofVersions, ofDays) {
		selected[row.evaluationName] = row.Count
	}

	// A night adds up its fresh and its known examples, so either can have the whole count.
	for _, e := range all {
		e.Fresh.Selected[0] = monitoring.Count{}
		e.Known.Selected[0] = monitoring.Count{}
		if e.Fresh.Rows > 0 {
			e.Fresh.Selected[0] = selected[h.nameOf(e)]
		} else {
			e.Known.Selected[0] = selected[h.nameOf(e)]
		}
	}
	return nil
}

// selectUndated needs no matching of examples, since every undated row counts.
func (h *History) selectUndated(
	ctx context.Context, s *Source, condition string, versions map[string]bool,
) ([]selectedRow, error) {
	if len(versions) == 0 {
		return nil, nil
	}

	table := sealedOutcomes
	var seals []string
	for _, p := range lists.Filter(h.undatedPairs, func(p versionPair) bool { return versions[p.newer.Name] }) {
		seals = append(seals, fmt.Sprintf("(%s, %d)", api.SQLText(p.newer.Name), p.newer.sealSequence))
		if p.newer.isAmended {
			table = currentOutcomes
		}
	}
	query := queries.Text("selected", h.schema, table, h.line.Name, s.Name, sqlTexts(lists.SortedKeys(versions)),
		strings.Join(seals, ", "), condition, strings.Join(lists.Map(h.measures, lossOf), ", "), len(h.measures),
		aggregate.WholeSet, aggregate.ClassPrefix)
	return verdicts.Rows[selectedRow](ctx, &verdicts.Source{Query: h.reader.query, Sequence: h.line.Sequence}, query)
}

// selectDated reads all rows of the days, because those outside the selection may decide which result counts.
func (h *History) selectDated(
	ctx context.Context, s *Source, condition string, starts map[int64]bool,
) (rows []selectedRow, _ error) {
	r := h.newReading([]*Source{s})
	r.conditions = []string{condition}
	err := r.read(ctx, lists.Filter(h.days, func(d day) bool { return starts[d.start] }), nil)
	for _, evaluations := range r.counts[s.Name].days {
		for _, e := range evaluations {
			rows = append(rows, selectedRow{h.nameOf(&e), e.Fresh.Selected[0]})
		}
	}
	return rows, err
}
