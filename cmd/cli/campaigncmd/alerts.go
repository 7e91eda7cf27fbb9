package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report/describe"
)

// historyTimeout is how long the history of its model lines may delay a campaign's description.
const historyTimeout = 10 * time.Second

// writeAlerts prints the real accuracy and the open alerts of a running campaign's model lines,
// and what their rules cannot judge yet.
func writeAlerts(ctx context.Context, w io.Writer, client *api.Client, c *api.Campaign) {
	if c.State != api.CampaignRunning || c.Membership.Experiment != "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()

	var fields, alerts, notes []string
	for _, line := range lists.SortedKeys(lists.Set(c.ModelLines)) {
		// A line has no history before its first outcomes.
		h, err := client.ModelHistory(ctx, line, api.HistoryOptions{Space: humanize.Unversioned(c.Space)})
		if err != nil {
			continue
		}

		if len(h.Points) > 0 {
			fields = append(fields, "real accuracy", describeAccuracy(line, &h.Points[len(h.Points)-1]))
		}
		for _, a := range h.Alerts {
			if a.Until == "" && !describe.IsMuted(&a) {
				alerts = lists.AppendUnique(alerts, a.Summary)
			}
		}
		for _, note := range h.Notes {
			if !strings.Contains(c.Unsealed, note) {
				notes = lists.AppendUnique(notes, note)
			}
		}
	}

	for _, summary := range alerts {
		fields = append(fields, "alert", summary)
	}
	for _, note := range notes {
		fields = append(fields, "not judged", note)
	}
	if len(fields) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteFields(w, fields...)
	}
}

func describeAccuracy(line string, p *api.HistoryPoint) string {
	interval := humanize.Percent(p.Lower) + " to " + humanize.Percent(p.Upper)
	return fmt.Sprintf("%s (%s) of %s@%s, in %s",
		humanize.Percent(p.Accuracy), interval, line, p.ModelVersion, humanize.Count(p.Rows, "outcome"))
}
