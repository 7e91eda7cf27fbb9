package attention

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/server/httpapi/reviews"
	"hone/server/httpapi/route"
	"hone/server/photographs"
)

// Source reads the facts from a node. It is safe for concurrent use.
type Source struct {
	server *route.Server
	// flagCounts maps the names of campaigns to their last flagCount.
	flagCounts sync.Map
	// publicRows maps the names of spaces to their last publicRows.
	publicRows sync.Map
}

// NewSource returns a source that uses the server's coordinator, gates and samples.
func NewSource(s *route.Server) *Source { return &Source{server: s} }

const (
	// reviewRetention is how long after its last dataset version a finished campaign's review queue stays on the list.
	reviewRetention = 7 * 24 * time.Hour
	// recountAfter is how long the size of a review queue is reused while samples arrive, and countTimeout how long all
	// counting may delay the list.
	recountAfter = 30 * time.Second
	countTimeout = 3 * time.Second
)

// List returns what needs a person now, as far as the caller may see it.
func (o *Source) List(ctx context.Context) []api.Attention {
	now := time.Now()
	facts := Facts{Now: now, Node: o.server.Node.Name(), Problems: o.server.Problems()}
	verdicts := map[string]int{} // the number of reviewers' verdicts, by campaign
	facts.SilentNodes = o.server.Node.SilentNodes()
	facts.Budgets = o.server.Budgets(ctx)
	var public []publicSpace
	var listsAssets bool
	o.server.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		facts.Held = heldWorkers(s, l, now)
		facts.Lost = l.LostWorkers()
		facts.Webhooks = s.Webhooks()
		facts.Labels = awaitedLabels(s, now)
		facts.Alerts = openAlerts(s, now)
		public = publicSpaces(s, route.AccessOf(ctx).CanSee)
		listsAssets = mayHavePublicAssets(s) && route.Caller(ctx).Has(api.RoleTuner)
		for _, c := range s.Campaigns() {
			name := c.Campaign.Name
			latestVersion, _ := s.Dataset(name, 0) // a campaign's dataset has its name, and 0 means the latest

			// Skip a campaign that has ended and is not stalled, if it was closed or its review queue is past
			// retention.
			ended := c.State != state.Running && c.State != state.Paused
			expired := c.State == state.Closed || now.Sub(time.UnixMicro(latestVersion.At)) > reviewRetention
			if ended && expired && l.Stalled(s, &c) == "" {
				o.flagCounts.Delete(name)
				continue
			}
			facts.Campaigns = append(facts.Campaigns, readCampaign(s, l, &c, now))
			verdicts[name] = len(s.Reviews(name))
		}
	})

	// The remaining facts need the analytics view, and so are read outside the state's lock.
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()

	facts.PublicData = o.publicData(ctx, public)
	if listsAssets {
		facts.PublicData = append(facts.PublicData, o.publicAssets(ctx)...)
	}

	count := reviews.Flagged(ctx, o.server)
	for i := range facts.Campaigns {
		if c := &facts.Campaigns[i].Campaign; len(c.Campaign.Gates) > 0 && c.Total.Committed > 0 {
			facts.Campaigns[i].Flagged = o.countFlagged(ctx, c, verdicts[c.Campaign.Name], count)
		}
	}
	return List(&facts)
}

// readCampaign returns a campaign's facts, except for the number of flagged samples.
func readCampaign(s *state.State, l *coordinator.Leadership, c *state.Campaign, now time.Time) Campaign {
	out := Campaign{Campaign: *c, Stalled: l.Stalled(s, c), Space: leader.SpaceOutlookOf(s, c)}
	name := c.Campaign.Name
	if c.State != state.Running {
		return out
	}
	out.Photographs = photographs.Problems(s, c, now)
	if c.Deadline != 0 {
		out.Completion = l.Completion(s, c)
	}

	// A proposed round waits for a user until it has a ruling, such as an approval or a rejection.
	p, _, isProposed := s.Proposed(name)
	if isProposed && p.Ruling != nil && p.Ruling.To == state.ProposalRejected {
		out.Rejected = &p
	}
	if isProposed && p.Ruling == nil && p.AwaitedScenarios() == 0 {
		out.Proposal = &p
		for _, earlier := range s.Proposals(name) {
			if earlier.Ruling != nil && earlier.Ruling.To == state.ProposalRejected {
				out.Rejections++
			}
		}
	}

	// Once its samples are generated, the next round may wait for a sign-off: reviews of samples of new slices.
	if c.Total.Pending == 0 && leader.AwaitedSignOff(s, c) != "" {
		for _, n := range leader.NewSlices(s, c) {
			if n.SignOff == leader.SignOffWaiting {
				out.SignOff += len(n.Unreviewed)
			}
		}
	}
	return out
}

// openAlerts returns an item for each alert that needs attention.
func openAlerts(s *state.State, now time.Time) (items []api.Attention) {
	for _, a := range s.Alerts() {
		if !a.NeedsAttention(now.UnixMicro()) {
			continue
		}

		owner := s.SpaceOwner(a.Space)
		if c, exists := s.Campaign(a.Campaign); exists {
			owner = cmp.Or(c.Campaign.Owner, owner)
		}
		items = append(items, api.Attention{
			Kind:      api.AttentionReview, // the documented kind of an alert, which its rule tells apart
			ID:        itemID("alert", a.Key, a.Since),
			Alert:     a.ID(),
			Rule:      a.Rule,
			Summary:   a.Summary,
			Command:   a.Command,
			Space:     a.Space,
			ModelLine: a.ModelLine,
			Campaign:  a.Campaign,
			Owner:     owner,
			Since:     route.RFC3339(a.Since),
		})
	}
	return items
}

// awaitedLabels returns an item for each request for labels that has open (unlabelled) examples. A request is listed
// while its campaign runs or is paused, and never once that is closed or deleted. Any other request is listed for
// reviewRetention.
func awaitedLabels(s *state.State, now time.Time) (items []api.Attention) {
	for _, labelling := range s.Labellings() {
		items = append(items, openQueues(s, &labelling, now)...)
		for _, request := range labelling.Requests {
			open, _ := labelling.Count(&request)
			if open == 0 || request.Queued() {
				continue
			}

			c, exists := s.Campaign(request.Campaign)
			active := c.State == state.Running || c.State == state.Paused
			cancelled := (request.Campaign != "" && !exists) || c.State == state.Closed
			if cancelled || (!active && now.Sub(time.UnixMicro(request.At)) > reviewRetention) {
				continue
			}

			owner := s.SpaceOwner(labelling.Space)
			if exists {
				owner = c.Campaign.Owner
			}
			items = append(items, api.Attention{
				Kind: api.AttentionReview, // the documented kind of a request for labels
				ID:   itemID(api.AttentionReview, "", labelling.Space, request.Name),
				Summary: fmt.Sprintf("Request %s of space %s waits for labels (examples to label: %d)",
					request.Name, labelling.Space, open),
				Command:  "hone label list",
				Campaign: request.Campaign,
				Round:    request.Round,
				Space:    labelling.Space,
				Request:  request.Name,
				Owner:    owner,
				Since:    route.RFC3339(request.At),
			})
		}
	}

	return items
}

// openQueues returns an item for each label queue that has open examples. Further requests do not change its ID, so a
// queue is announced again only after it has been empty.
func openQueues(s *state.State, labelling *state.Labelling, now time.Time) (items []api.Attention) {
	for _, dataset := range labelling.QueuedDatasets() {
		queue := labelling.Queue(dataset, now.UnixMicro())
		open, _ := labelling.Count(queue)
		if open == 0 {
			continue
		}

		items = append(items, api.Attention{
			Kind: api.AttentionReview,
			ID:   itemID(api.AttentionReview, "", labelling.Space, queue.Name),
			Summary: fmt.Sprintf("Dataset %s of space %s has a label queue (examples to label: %d)",
				dataset, labelling.Space, open),
			Command: "hone label list",
			Space:   labelling.Space,
			Request: queue.Name,
			Owner:   s.SpaceOwner(labelling.Space),
			Since:   route.RFC3339(queue.At),
		})
	}
	return items
}

// heldWorkers returns the held (cordoned) workers: those whose automatic hold has not expired, and the connected ones
// that a user has held.
func heldWorkers(s *state.State, l *coordinator.Leadership, now time.Time) (all []Held) {
	for _, h := range s.Holds() {
		if h.Until > now.UnixMicro() {
			all = append(all, Held{Name: h.Worker, Reason: h.Reason, At: h.At})
		}
	}

	for _, steered := range s.SteeredWorkers() {
		if _, connected := l.Worker(steered.Name); connected && steered.To == state.WorkerHeld {
			all = append(all, Held{Name: steered.Name, Author: steered.Author, Reason: steered.Reason, At: steered.At})
		}
	}
	return all
}

// flagCount caches n, the size of a campaign's queue of flagged samples, with the campaign's counters at that time.
type flagCount struct {
	n, verdicts, version int
	committed            uint64
	at                   time.Time
}

// countFlagged returns the size of a campaign's review queue. It calls count, which queries the analytics view, only if
// the campaign has changed. If the view does not respond, the last count stands.
func (o *Source) countFlagged(
	ctx context.Context, c *state.Campaign, verdicts int, count func(string) (int, error),
) int {
	name := c.Campaign.Name
	stored, _ := o.flagCounts.Load(name)
	last, known := stored.(flagCount)
	arriving := c.Total.Pending > 0 && time.Since(last.at) < recountAfter

	// Reuse the count if there is no new verdict or campaign version, and either no sample was committed since, or
	// samples are still arriving and the count is recent.
	unchanged := known && last.verdicts == verdicts && last.version == c.Version
	reusable := unchanged && (last.committed == c.Total.Committed || arriving)
	if reusable || ctx.Err() != nil {
		return last.n
	}

	n, err := count(name)
	if err != nil {
		o.server.Logger.Debug("cannot count a review queue", "campaign", name, "error", err)
		return last.n
	}

	o.flagCounts.Store(name, flagCount{
		n:         n,
		verdicts:  verdicts,
		version:   c.Version,
		committed: c.Total.Committed,
		at:        time.Now(),
	})
	return n
}
