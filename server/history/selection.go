package history

import (
	"context"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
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

// readSelected sets the selections of some of a source's evaluations from their rows that meet an SQL condition.
func (h *History) readSelected(ctx context.Context, s *Source, condition string, all []*monitoring.Evaluation) error {
	type key struct {
		monitoring.Stream
		version, evalSet string
		day              int64
		isLate           bool
	}
	keyOf := func(e *monitoring.Evaluation) key { return key{e.Stream, e.Version.Name, e.EvalSet, e.Day, e.IsLate} }

	hasDay := map[int64]bool{}
	hasVersion := map[string]bool{}
	for _, e := range all {
		if e.IsDated {
			hasDay[e.Day] = true
		} else {
			hasVersion[e.Version.Name] = true
		}
	}
	days := lists.Filter(h.days, func(d day) bool { return hasDay[d.start] })
	var versions []versionPair
	for _, p := range h.undatedPairs {
		if hasVersion[p.newer.Name] {
			versions = append(versions, versionPair{newer: p.newer})
		}
	}

	// Where a day has several versions or sets, the other rows decide which result on an example counts.
	r := h.newReading([]*Source{s})
	r.conditions = []string{condition}
	if !slices.ContainsFunc(days, func(d day) bool { return d.evaluations > 1 }) {
		r.filter = condition
	}
	if err := r.read(ctx, days, versions); err != nil {
		return err
	}

	selected := map[key]monitoring.Count{}
	add := func(evaluations []monitoring.Evaluation) {
		for i := range evaluations {
			e := &evaluations[i]
			selected[keyOf(e)] = e.Fresh.Selection(0).Count.Plus(e.Known.Selection(0).Count)
		}
	}
	for _, evaluations := range r.counts[s.Name].days {
		add(evaluations)
	}
	for _, p := range r.counts[s.Name].pairs {
		add(p.evaluations)
	}

	// A night adds up its fresh and its known examples, so either can have the whole count.
	for _, e := range all {
		e.Fresh.Selected[0] = monitoring.Count{}
		e.Known.Selected[0] = monitoring.Count{}
		if e.Fresh.Rows > 0 {
			e.Fresh.Selected[0] = selected[keyOf(e)]
		} else {
			e.Known.Selected[0] = selected[keyOf(e)]
		}
	}
	return nil
}
