package cmdutil

import (
	"io"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/humanize"
)

// WriteLoop prints the state of a nightly loop, after some further labels and values. It omits empty values.
func WriteLoop(w io.Writer, s *api.LoopSummary, fields ...string) {
	fields = append(fields, "production", s.Why, "quality", s.Quality, "trained on", s.Training, "teacher", s.Teacher)
	fields = append(fields, "answers", promotion.DescribeLabels(s.Labels), "last night", s.Decision, "cost", s.Cost)
	for _, step := range s.Steps {
		fields = append(fields, "to do",
			humanize.Optional("Alert %s: ", step.Alert)+step.Summary+humanize.Optional(" → %s", step.Command))
	}
	if len(s.Steps) == 0 && s.Name != "" {
		fields = append(fields, "to do", "Nothing.")
	}

	var shown []string
	for i := 0; i < len(fields); i += 2 {
		if fields[i+1] != "" {
			shown = append(shown, fields[i], humanize.Printable(fields[i+1]))
		}
	}
	WriteFields(w, shown...)
}
