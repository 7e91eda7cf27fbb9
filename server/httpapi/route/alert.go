package route

import (
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/loop/monitoring"
)

// Alert converts a stored alert, with its present status.
func Alert(a *state.Alert) api.Alert {
	out := api.Alert{
		ID:           a.ID(),
		Rule:         a.Rule,
		Since:        RFC3339(a.Since),
		Summary:      humanize.Printable(a.Summary),
		Command:      a.Command,
		Examples:     a.Examples,
		Space:        a.Space,
		ModelLine:    a.ModelLine,
		ModelVersion: a.ModelVersion,
		Campaign:     a.Campaign,
		Slice:        a.Slice,
		CapturedBy:   monitoring.SourceOf(a.Key),
	}

	if m := a.Muting; m != nil {
		out.ChangedAt = RFC3339(m.At)
		out.Author = m.Author
		out.Reason = m.Reason
		switch m.Until {
		case 0:
			out.ChangedTo = api.AlertOpen
		case state.MutedForever:
			out.ChangedTo = api.AlertAcknowledged
		default:
			out.ChangedTo = api.AlertSilenced
			out.SilencedUntil = RFC3339(m.Until)
		}
	}

	switch {
	case !a.IsOpen():
		out.Status = api.AlertEnded
		out.Until = RFC3339(a.Until)
	case a.NeedsAttention(time.Now().UnixMicro()):
		out.Status = api.AlertOpen
	default:
		out.Status = out.ChangedTo
	}
	return out
}
