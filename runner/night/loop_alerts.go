package night

import (
	"context"
	"slices"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/runner/workspace"
	"hone/verdicts/promotion"
)

// alertPatience bounds the wait for the server's alerts, and for their announcement.
const alertPatience = 15 * time.Second

// summarise describes the loop once the server's alerts agree with the history. A project's own server stops with the
// command, so it must raise and announce them before.
func (r *loopRun) summarise(ctx context.Context) (*api.LoopSummary, error) {
	wanted := lists.Map(r.standing.Problems(r.name), func(p promotion.Problem) string { return p.Summary })
	isSettled := func() bool {
		alerts, err := r.ws.Client.Alerts(ctx, api.AlertOptions{})
		own := lists.Filter(alerts.Alerts, func(a api.Alert) bool {
			return a.Space == r.name && (a.Rule == api.RuleNight || (a.Rule == api.RuleOverdue && r.hasJustFinished()))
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
	if r.ws.IsEmbedded() && r.hasWebhooks(ctx) {
		wait.Sleep(ctx, webhookDelay)
		await(func() bool { return !r.hasPendingWebhooks(ctx) })
	}

	all, err := r.ws.Client.Loops(ctx)
	summary, _ := lists.First(all, func(s api.LoopSummary) bool { return s.Name == r.name })
	return &summary, err
}

// webhookDelay is the time within which the server notices what it must announce.
const webhookDelay = 3 * time.Second

// hasJustFinished reports whether this command has decided on a night. The server sets the time of the other entries.
func (r *loopRun) hasJustFinished() bool {
	return slices.ContainsFunc(r.entries, func(e api.LoopEntry) bool {
		return e.At == "" && e.Night != nil && promotion.IsDecided(e.Night)
	})
}

func (r *loopRun) hasWebhooks(ctx context.Context) bool {
	list, _ := r.ws.Client.Webhooks(ctx) // the next request reports any error
	return len(list.Webhooks) > 0
}

func (r *loopRun) hasPendingWebhooks(ctx context.Context) bool {
	list, _ := r.ws.Client.Webhooks(ctx)
	return slices.ContainsFunc(list.Webhooks, func(w api.Webhook) bool { return w.Pending > 0 })
}
