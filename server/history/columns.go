package history

import (
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/loop/space"
)

// This file maps a space's factors, metrics and limits to the columns of its outcomes.

// LabelColumn is the factor of the levels that are classes, unless the space has a factor of that name.
const LabelColumn = monitoring.ClassFactor

// factor is a column of levels. names maps its values to the present names of levels, or is nil if any value is a
// level.
type factor struct {
	name, column string
	names        map[string]string
}

// factorsOf lists the class first, since the rules pair only an outcome's first levels.
func factorsOf(s *loop.Space) (all []factor) {
	if HasClasses(s) {
		all = append(all, factor{name: LabelColumn, column: LabelColumn})
	}
	for _, f := range s.Factors {
		names := map[string]string{}
		for _, level := range f.Levels {
			if level.Was != "" {
				names[level.Was] = level.Name
			}
		}
		for _, level := range f.Levels {
			names[level.Name] = level.Name
		}
		all = append(all, factor{f.Name, api.LevelColumn(&f), names})
	}
	return all
}

// level returns the level of a value. Its name is empty if the space has dropped the level, or the factor is absent.
func (f *factor) level(value string) monitoring.Level {
	if f.names != nil {
		value = f.names[value]
	}
	return monitoring.Level{Factor: f.name, Name: value}
}

// has returns the SQL condition that an outcome has a level, under its present or its former name.
func (f *factor) has(level string) string {
	values := []string{level}
	if f.names != nil {
		values = lists.Filter(lists.SortedKeys(f.names), func(value string) bool { return f.names[value] == level })
	}
	return f.column + " IN (" + sqlTexts(values) + ")"
}

// HasClasses reports whether a space's outcomes have the built-in column label, which a factor, a derived label or a
// metric of that name replaces.
func HasClasses(s *loop.Space) bool {
	names := slices.Concat(space.FactorNames(s),
		lists.Map(s.Derived, func(d space.Derived) string { return d.Name }),
		lists.Map(s.Metrics(), func(m space.Metric) string { return m.Name }))
	return !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, LabelColumn) })
}

// measuresOf returns the failure rate, the declared metrics, and the loss if verdicts compare it.
func measuresOf(s *loop.Space) []monitoring.Measure {
	all := []monitoring.Measure{{}}
	for _, m := range s.Metrics() {
		all = append(all, monitoring.Measure{Metric: m.Name, IsHigherBetter: m.Better == space.Higher})
	}
	if task := space.VerdictTask(s); task != nil && task.Verdict.Metric == space.CriterionLoss {
		all = append(all, monitoring.Measure{Metric: space.CriterionLoss})
	}
	return all
}

func hasMeasure(m monitoring.Measure) string { return queries.Text("hasMeasure", lossOf(m)) }

// lossOf returns the SQL for an outcome's loss, as [monitoring.Count] defines it.
func lossOf(m monitoring.Measure) string {
	switch {
	case m.Metric == "":
		return "(NOT correct)::DOUBLE"
	case m.IsHigherBetter:
		return "-" + api.SQLName(m.Metric) + "::DOUBLE"
	}
	return api.SQLName(m.Metric) + "::DOUBLE"
}

// inLimit returns the SQL condition that an outcome is in a limit's slice.
func inLimit(s *loop.Space, limit *space.FailureLimit) string {
	condition := api.InSlice(s, limit.Slice)
	if limit.Label != "" {
		condition += " AND " + LabelColumn + " = " + api.SQLText(limit.Label)
	}
	return condition
}

func limitsOf(s *loop.Space) []monitoring.Limit {
	return lists.Map(s.FailureLimits, func(limit space.FailureLimit) monitoring.Limit {
		var slice monitoring.Slice
		if limit.Label != "" {
			slice = append(slice, monitoring.Level{Factor: LabelColumn, Name: limit.Label})
		}
		names := s.Names(limit.Slice)
		for _, factor := range lists.SortedKeys(names) {
			slice = append(slice, monitoring.Level{Factor: factor, Name: names[factor]})
		}
		return monitoring.Limit{Slice: slice, AtMost: limit.AtMost, Reason: limit.Reason}
	})
}
