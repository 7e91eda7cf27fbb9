package alerts

import (
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/server/httpapi/route"
)

// Table returns the rows of the SQL table alerts.
func Table(all []state.Alert) []map[string]any {
	return lists.Map(all, func(a state.Alert) map[string]any {
		shown := route.Alert(&a)
		row := map[string]any{
			"id":            shown.ID,
			"status":        shown.Status,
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
			"examples":      a.Examples,
			"changed_to":    shown.ChangedTo,
			"author":        shown.Author,
			"reason":        shown.Reason,
		}
		if !a.IsOpen() {
			row["ended_at"] = time.UnixMicro(a.Until).UTC()
		}
		if a.Muting != nil {
			row["changed_at"] = time.UnixMicro(a.Muting.At).UTC()
		}
		if shown.SilencedUntil != "" {
			row["silenced_until"] = time.UnixMicro(a.Muting.Until).UTC()
		}
		return row
	})
}
