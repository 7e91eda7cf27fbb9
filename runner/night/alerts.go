package night

import (
	"context"
	"slices"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/runner/night/plan"
	"hone/runner/workspace"
)

// alertPatience bounds the wait for the server's alerts, and for their announcement.
const alertPatience = 15 * time.Second

// summarise describes the loop once the server's alerts agree with the history. A project's own server stops with the
// command, so it must raise and announce them before.
func summarise(ctx context.Context, ws *workspace.Workspace, h *plan.History) (*api.LoopSummary, error) {
	wanted := lists.Map(h.Standing.Problems(h.Name), func(p promotion.Problem) string { return p.Summary })
	isSettled := func() bool {
		alerts, err := ws.Client.Alerts(ctx, api.AlertOptions{})
		own := lists.Filter(alerts.Alerts, func(a api.Alert) bool {
			return a.Space == h.Name && (a.Rule == api.RuleNight || (a.Rule == api.RuleOverdue && hasJustFinished(h)))
		})
		isMissing := func(summary string) bool {
			return !slices.ContainsFunc(own, func(a api.Alert) bool { return a.Summary == summary })
		}
		return err != nil || (len(own) == len(wanted) && !slices.ContainsFunc(wanted, isMissing))
	}

	deadline := time.Now().Add(alertPatience)
	await := func(isDone func() bool) {
		for !isDone() && time.Now().Before(deadline) && wait.Sleep(ctx, workspace.PollInterval) {
		}
	}
	await(isSettled)
	if ws.IsEmbedded() && hasWebhooks(ctx, ws.Client) {
		wait.Sleep(ctx, webhookDelay)
		await(func() bool { return !hasPendingWebhooks(ctx, ws.Client) })
	}

	all, err := ws.Client.Loops(ctx)
	summary, _ := lists.First(all, func(s api.LoopSummary) bool { return s.Name == h.Name })
	return &summary, err
}

// webhookDelay is the time within which the server notices what it must announce.
const webhookDelay = 3 * time.Second

// hasJustFinished reports whether this command has decided on a night. The server sets the time of the other entries.
func hasJustFinished(h *plan.History) bool {
	return slices.ContainsFunc(h.Entries, func(e api.LoopEntry) bool {
		return e.At == "" && e.Night != nil && promotion.IsDecided(e.Night)
	})
}

func hasWebhooks(ctx context.Context, client *api.Client) bool {
	list, _ := client.Webhooks(ctx) // the next request reports any error
	return len(list.Webhooks) > 0
}

func hasPendingWebhooks(ctx context.Context, client *api.Client) bool {
	list, _ := client.Webhooks(ctx)
	return slices.ContainsFunc(list.Webhooks, func(w api.Webhook) bool { return w.Pending > 0 })
}
