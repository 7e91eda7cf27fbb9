package attention

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/budget"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/coordinator/webhook"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/experiments"
	"hone/server/httpapi/route"
	"hone/server/photographs"
)

// Facts is everything that the list depends on.
type Facts struct {
	Now       time.Time
	Budgets   []budget.Status
	Campaigns []Campaign
	Held      []Held
	Lost      []leader.LostWorker
	// SilentNodes has, for each node that does not respond to the leader, when it last did.
	SilentNodes map[string]time.Time
	// Labels are the items of the label requests that wait, Alerts those of the open alerts, and PublicData those of the
	// real data and assets that are public by default.
	Labels, Alerts, PublicData []api.Attention
	Webhooks                   []state.Webhook
	// Node is the name of a server node. Problems says, for each part of it, why it fails, or "".
	Node     string
	Problems map[string]string
}

// Campaign is a campaign with what it waits for.
type Campaign struct {
	state.Campaign
	// Proposal is the proposal that awaits a ruling, if any, and Rejections the number of earlier ones that were
	// rejected.
	Proposal   *state.Proposal
	Rejections int
	// Rejected is the latest proposal, if a user has rejected it and no other has followed.
	Rejected *state.Proposal
	// SignOff counts the samples whose verdicts the next round waits for, and Flagged those that gates have queued.
	SignOff, Flagged int
	// Stalled says why it makes no progress.
	Stalled    string
	Completion leader.Completion
	Space      leader.SpaceOutlook
	// Photographs lists what is wrong with the photographs that it follows.
	Photographs []photographs.Problem
}

// Held is a worker or gate machine that gets no work.
type Held struct {
	Name, Author, Reason string
	// At is in Unix microseconds.
	At int64
}

// kindOrder is the order of the list: the kinds that block the most work come first.
var kindOrder = []string{
	api.AttentionBudget,
	api.AttentionPaused,
	api.AttentionStalled,
	api.AttentionDeadline,
	api.AttentionProposal,
	api.AttentionReview,
	api.AttentionWorker,
}

// List returns the items that need a person's attention. An item's ID stays the same while its figures change, and
// differs when the person should be notified again.
func List(f *Facts) []api.Attention {
	items := append([]api.Attention{}, slices.Concat(f.Labels, f.Alerts, f.PublicData)...)
	for i := range f.Budgets {
		// The warning starts at 80% of the limit, Micros. Its ID changes at 100%, so that the owner is notified again.
		if b := &f.Budgets[i]; b.Spent >= b.Micros-b.Micros/5 {
			items = append(items, api.Attention{
				Kind:    api.AttentionBudget,
				ID:      itemID(api.AttentionBudget, b.Owner, b.Period, b.Micros, b.Spent >= b.Micros),
				Owner:   b.Owner,
				Command: "hone budget list",
				Summary: fmt.Sprintf("%d%% of %s is spent: %s of %s, with %s reserved and %s forecast",
					int(100*float64(b.Spent)/float64(b.Micros)), b.Title(), b.Amount(b.Spent),
					b.Amount(b.Micros), b.Amount(b.Reserved), b.Amount(b.Forecast)),
			})
		}
	}

	for i := range f.Campaigns {
		items = append(items, f.Campaigns[i].items(f.Now)...)
	}

	for part, problem := range f.Problems {
		if problem != "" {
			items = append(items, api.Attention{
				Kind:    api.AttentionStalled,
				ID:      itemID(api.AttentionStalled, "", f.Node, part),
				Command: "hone status",
				Summary: "On node " + f.Node + ", " + problem,
			})
		}
	}

	items = append(items, slices.Concat(f.losses(), f.restoredWebhooks())...)
	for _, h := range f.Held {
		items = append(items, api.Attention{
			Kind:    api.AttentionWorker,
			ID:      itemID(api.AttentionWorker, h.Name),
			Worker:  h.Name,
			Since:   route.RFC3339(h.At),
			Command: "hone worker show " + h.Name,
			Summary: "Worker " + h.Name + " is held" + authorAndReason(h.Author, h.Reason),
		})
	}

	for i := range items {
		items[i].Summary = strings.TrimSuffix(humanize.Printable(items[i].Summary), ".") + "."
	}

	slices.SortStableFunc(items, func(a, b api.Attention) int {
		return cmp.Or(cmp.Compare(slices.Index(kindOrder, a.Kind), slices.Index(kindOrder, b.Kind)),
			cmp.Compare(a.ID, b.ID))
	})

	// A worker may be held for several generators.
	return slices.CompactFunc(items, func(a, b api.Attention) bool { return a.ID == b.ID })
}

// losses returns an item for each silent node, and one for all lost workers: a rack that fails is one matter.
func (f *Facts) losses() (items []api.Attention) {
	for node, since := range f.SilentNodes {
		items = append(items, api.Attention{
			Kind:    api.AttentionStalled,
			ID:      itemID(api.AttentionStalled, "", node, "silent"),
			Node:    node,
			Since:   route.ToSecond(since),
			Command: "hone cluster status",
			Summary: "Node " + node + " does not respond, so the cluster tolerates fewer failures",
		})
	}
	if len(f.Lost) == 0 {
		return items
	}

	names := lists.Map(f.Lost, func(w leader.LostWorker) string { return w.Name })
	slices.Sort(names)
	return append(items, api.Attention{
		Kind:    api.AttentionWorker,
		ID:      itemID(api.AttentionWorker, "", "lost"),
		Since:   route.ToSecond(f.Lost[0].At),
		Command: "hone worker list",
		Summary: humanize.Count(len(names), "worker") + " disconnected without shutting down, and did not return: " +
			humanize.List(humanize.Abbreviate(names, 8)),
	})
}

// restoredWebhooks returns an item for each webhook that an operator must set again (C38).
func (f *Facts) restoredWebhooks() (items []api.Attention) {
	for _, hook := range f.Webhooks {
		if !hook.LacksCredentials() {
			continue
		}

		command := "hone webhook set " + hook.Name + " - --format " + hook.Format
		if hook.Owner != "" {
			command += " --owner " + humanize.ShellQuote(hook.Owner)
		}
		items = append(items, api.Attention{
			Kind:    api.AttentionStalled,
			ID:      itemID(api.AttentionStalled, "", "webhook", hook.Name),
			Owner:   hook.Owner,
			Command: command,
			Summary: fmt.Sprintf("Webhook %s announces nothing: %v. Set it again, with its secret in HONE_WEBHOOK_SECRET, "+
				"or delete it", hook.Name, webhook.ErrNoCredentials),
		})
	}
	return items
}

// items returns what a campaign needs from a person.
func (c *Campaign) items(now time.Time) (items []api.Attention) {
	name := c.Campaign.Campaign.Name

	// episode becomes part of the item's ID, so that a new pause, deadline or round notifies again.
	add := func(kind, command, summary string, episode ...any) *api.Attention {
		items = append(items, api.Attention{
			Kind:     kind,
			ID:       itemID(append([]any{kind, name}, episode...)...),
			Campaign: name,
			Owner:    c.Campaign.Campaign.Owner,
			Command:  "hone " + command + " " + name,
			Summary:  "Campaign " + name + " " + summary,
		})
		return &items[len(items)-1]
	}

	// A run has reported its own failure, and the next one resumes or replaces the campaign.
	reasonsOfRuns := []string{experiments.AbandonReason, experiments.StopReason}
	if c.State == state.Paused && slices.Contains(reasonsOfRuns, c.Steered.Reason) {
		return nil
	}

	if c.State == state.Paused {
		summary := "is paused" + authorAndReason(c.Steered.Author, c.Steered.Reason)
		item := add(api.AttentionPaused, "campaign show", summary, c.Steered.At)
		item.Since = route.RFC3339(c.Steered.At)
	} else if c.Stalled != "" {
		add(api.AttentionStalled, "campaign show", "is stalled: "+c.Stalled)
	}

	if c.Space.Blocked {
		item := add(api.AttentionStalled, "campaign show", "", "space", c.SpaceVersion)
		item.Summary = c.Space.Sentence
	}

	for _, p := range c.Photographs {
		item := add(api.AttentionStalled, "", p.Summary, "photographs", p.Kind)
		item.Command = p.Command
	}

	if verb := c.lateness(now); verb != "" {
		summary := verb + " its deadline of " + formatMinute(time.UnixMicro(c.Deadline))
		if !c.Completion.Expected.IsZero() {
			summary += ": it is expected to end at " + formatMinute(c.Completion.Expected)
		}
		add(api.AttentionDeadline, "campaign show", summary, c.Deadline)
	}

	if p := c.Proposal; p != nil && c.State == state.Running {
		item := add(api.AttentionProposal, "round preview",
			fmt.Sprintf("waits for the approval of round %d", p.Number), p.Number, c.Rejections)
		item.Round = p.Number
		item.Since = route.RFC3339(p.At)
	}

	if p := c.Rejected; p != nil {
		summary := fmt.Sprintf("waits for new evidence or another proposal, because round %d was rejected%s",
			p.Number, authorAndReason(p.Ruling.Author, p.Ruling.Reason))
		item := add(api.AttentionProposal, "round propose", summary, "rejected", p.Serial)
		item.Round = p.Number
		item.Since = route.RFC3339(p.Ruling.At)
	}

	if c.SignOff > 0 && c.State == state.Running {
		summary := fmt.Sprintf("waits for the sign-off of new slices (samples to review: %d)", c.SignOff)
		item := add(api.AttentionReview, "review --queue slice", summary, "slice", c.Round)
		item.Round = c.Round
	}

	if c.Flagged > 0 {
		summary := fmt.Sprintf("has samples that its gates could not decide (samples to review: %d)", c.Flagged)
		item := add(api.AttentionReview, "review", summary, "gates", c.Round)
		item.Round = c.Round
	}
	return items
}

// lateness says how a running campaign fails its deadline, or returns "". Without workers it has no forecast.
func (c *Campaign) lateness(now time.Time) string {
	switch {
	case c.State != state.Running || c.Deadline == 0:
		return ""
	case now.UnixMicro() > c.Deadline:
		return "has missed"
	case c.Completion.Deadline == leader.DeadlineAtRisk:
		return "may miss"
	case c.Completion.Deadline == leader.DeadlineMissed:
		return "is expected to miss"
	}
	return ""
}

func itemID(parts ...any) string {
	texts := lists.Map(parts, func(part any) string { return fmt.Sprint(part) })
	return strings.Join(texts, "/")
}

// authorAndReason formats the author of a decision, unless it is Hone, and its reason.
func authorAndReason(author, reason string) (text string) {
	if author != "" && author != state.SystemAuthor {
		text = " by " + author
	}
	return text + humanize.Optional(": %s", reason)
}

func formatMinute(at time.Time) string { return at.UTC().Format("2006-01-02 15:04 UTC") }
