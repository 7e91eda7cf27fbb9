package history

import (
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/monitoring"
)

// FailingExamples returns a query that lists an alert's failing examples, or those with the worst values of its
// metric. It returns "" for a trainer's totals, which name no examples.
func (h *History) FailingExamples(e *monitoring.Examples) string {
	if e.IsTotal {
		return ""
	}

	conditions := []string{"model_version IN (" + sqlTexts(e.Versions) + ")"}
	if len(e.EvalSets) > 0 {
		conditions = append(conditions, "eval_set IN ("+sqlTexts(e.EvalSets)+")")
	}
	if len(e.Days) > 0 {
		conditions = append(conditions, capturedBetween(e.Days[0], e.Days[len(e.Days)-1]))
	}
	if e.Task != "" {
		conditions = append(conditions, "_task = "+api.SQLText(e.Task))
	}
	if e.Source != "" {
		conditions = append(conditions, "_captured_by = "+api.SQLText(e.Source))
	}
	conditions = append(conditions, h.inSlice(e)...)

	columns := "label, prediction"
	order := "posted_at DESC"
	if e.IsDated {
		columns += ", _captured_at AS captured_at"
		order = "_captured_at DESC"
	}
	if e.Metric == "" {
		conditions = append(conditions, "NOT correct")
	} else {
		columns += ", " + api.SQLName(e.Metric)
		conditions = append(conditions, api.SQLName(e.Metric)+" IS NOT NULL")
		order = lossOf(e.Measure) + " DESC"
	}
	return queries.Text("failingExamples", h.schema, h.line.Name, columns, strings.Join(conditions, "\n\tAND "), order)
}

// inSlice returns the SQL conditions of the examples' slice.
func (h *History) inSlice(e *monitoring.Examples) []string {
	space := h.line.Space
	if e.Limit >= 0 {
		return []string{inLimit(space, &space.FailureLimits[e.Limit])}
	}

	factors := factorsOf(space)
	return lists.Map(e.Slice, func(level monitoring.Level) string {
		return lists.Find(factors, func(f *factor) bool { return f.name == level.Factor }).has(level.Name)
	})
}
