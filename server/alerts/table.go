package alerts

import (
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
)

// Table returns the rows of the SQL table alerts.
func Table(all []state.Alert) []map[string]any {
	return lists.Map(all, func(a state.Alert) map[string]any {
		row := map[string]any{
			"rule":          a.Rule,
			"began_at":      time.UnixMicro(a.Since).UTC(),
			"space":         a.Space,
			"model_line":    a.ModelLine,
			"model_version": a.ModelVersion,
			"campaign":      a.Campaign,
			"dataset":       a.Dataset,
			"slice":         a.Slice,
			"summary":       a.Summary,
			"command":       a.Command,
		}
		if !a.IsOpen() {
			row["ended_at"] = time.UnixMicro(a.Until).UTC()
		}
		return row
	})
}
