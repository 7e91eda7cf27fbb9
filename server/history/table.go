package history

import (
	"context"
	"time"

	"hone/loop/monitoring"
)

// Table returns the rows of the SQL table model_history for some lines.
func (r *Reader) Table(ctx context.Context, lines []*Line) (rows []map[string]any, _ error) {
	for _, l := range lines {
		h, err := r.History(ctx, l)
		if err != nil {
			return nil, err
		}

		for _, batch := range h.Batches(h.Sources()) {
			err := h.Read(ctx, batch, false /* onlyDays */, func(_ *Source, m *monitoring.Model) {
				rows = append(rows, tableRows(m)...)
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return rows, nil
}

func tableRows(m *monitoring.Model) (rows []map[string]any) {
	for _, s := range m.Series {
		if s.Metric != "" {
			continue
		}
		for i, n := range s.Nights {
			version := &n.Version
			lower, accuracy, upper := s.Estimate(&n.Results)
			rows = append(rows, map[string]any{
				"space":         m.Space,
				"model_line":    m.Name,
				"task":          s.Task,
				"series":        s.Name,
				"night":         i + 1,
				"evaluated_at":  time.UnixMicro(n.At).UTC(),
				"model_version": version.Name,
				"eval_sets":     n.EvalSets,
				"campaign":      version.Campaign,
				"round":         version.Round,
				"outcomes":      int64(n.Rows),
				"failures":      int64(n.Loss),
				"accuracy":      accuracy,
				"lower":         lower,
				"upper":         upper,
				"captured_by":   s.Source,
			})
		}
	}
	return rows
}
