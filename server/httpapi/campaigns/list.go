package campaigns

import (
	"cmp"
	"context"
	"math"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

type listQuery struct {
	api.ListQuery
	State    string `query:"state" enum:"running,paused,ended" doc:"Only campaigns in this state. ended is done, done_short or closed"`
	Name     string `query:"name" doc:"Only the campaign with this name"`
	Progress bool   `query:"progress" doc:"Add each campaign's progress, and the totals"`
}

const listDescription = "q searches names, spaces, generators and owners. The sort keys are name, state, progress, rate, rejected and cost. " +
	"By state, running campaigns come first and ended ones last, each newest first."

// listEntry is a campaign with its sort keys.
type listEntry struct {
	*state.Campaign
	state                          string
	requested, committed, rejected uint64
	rate                           float64 // the current throughput; 0 unless the campaign is running
}

func newListEntry(s *state.State, l *coordinator.Leadership, c *state.Campaign) listEntry {
	domain := countedDomain(c.Campaign) // training, unless the campaign has only evaluation samples
	e := listEntry{
		Campaign:  c,
		state:     coordinator.StateOf(s, c),
		requested: c.Requested[domain],
		committed: c.Domains[domain].Committed,
		rejected:  c.Domains[domain].Rejected,
	}
	if e.state == api.CampaignRunning {
		e.rate = l.Throughput(c.Campaign.Name)
	}
	return e
}

// group returns the value of the parameter state that selects the campaign, and its place in the order by state.
func (e *listEntry) group() (string, int) {
	switch e.state {
	case api.CampaignRunning:
		return e.state, 0
	case api.CampaignPaused:
		return e.state, 1
	}
	return api.CampaignEnded, 2
}

var campaignOrders = route.SortKeys[listEntry]{
	"name":     route.By(func(e listEntry) string { return e.Campaign.Campaign.Name }),
	"progress": route.By(func(e listEntry) float64 { return float64(e.committed) / math.Max(1, float64(e.requested)) }),
	"rate":     route.By(func(e listEntry) float64 { return e.rate }),
	"rejected": route.By(func(e listEntry) float64 {
		return float64(e.rejected) / math.Max(1, float64(e.rejected+e.committed))
	}),
	"cost": func(a, b listEntry) int {
		return cmp.Or(cmp.Compare(a.Spent.Micros, b.Spent.Micros), cmp.Compare(a.Spent.Millis, b.Spent.Millis))
	},
	"state": func(a, b listEntry) int {
		_, first := a.group()
		_, second := b.group()
		return cmp.Or(first-second, cmp.Compare(b.At, a.At))
	},
}

func (c *routes) listCampaigns(ctx context.Context, in *listQuery) (api.CampaignList, error) {
	page, err := route.NewPage(in.ListQuery, "name", campaignOrders)
	if err != nil {
		return api.CampaignList{}, err
	}

	out := api.CampaignList{Campaigns: []api.CampaignSummary{}}
	totals := new(api.CampaignTotals)
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		all := s.Campaigns()
		for i := range all {
			// The totals cover all campaigns. The page has only those that match the filters and the search.
			e := newListEntry(s, l, &all[i])
			group, _ := e.group()
			switch group {
			case api.CampaignRunning:
				totals.Running++
			case api.CampaignPaused:
				totals.Paused++
			default:
				totals.Ended++
			}
			totals.Committed += e.committed
			totals.Rejected += e.rejected
			totals.Rate += e.rate

			definition := all[i].Campaign
			nameMatches := in.Name == "" || in.Name == definition.Name
			stateMatches := in.State == "" || in.State == group
			if nameMatches && stateMatches &&
				page.Matches(definition.Name, definition.Space, definition.Generator, definition.Owner) {
				page.Add(e)
			}
		}

		for _, e := range page.Entries() {
			out.Campaigns = append(out.Campaigns, summary(c.Server, s, l, &e, in.Progress))
		}
	})

	out.Total = page.Total
	if in.Progress {
		out.Totals = totals
	}
	return out, nil
}

// Summaries returns a summary of every campaign.
func Summaries(ctx context.Context, c *route.Server) []api.CampaignSummary {
	out := []api.CampaignSummary{}
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		for _, campaign := range s.Campaigns() {
			e := newListEntry(s, l, &campaign)
			out = append(out, summary(c, s, l, &e, false))
		}
	})
	return out
}

// summary converts a list entry to its API form, with the field Progress if progress is set.
func summary(
	c *route.Server, s *state.State, l *coordinator.Leadership, e *listEntry, progress bool,
) api.CampaignSummary {
	definition := e.Campaign.Campaign
	obstacles := l.Obstacles(s, definition)
	models := c.Coordinator.KnownModels(definition.Name)
	out := api.CampaignSummary{
		Name:       definition.Name,
		Membership: api.Membership(s.MembershipOf(definition.Name)),
		State:      e.state,
		Space:      definition.Space,
		Requested:  e.requested,
		Committed:  e.committed,
		Round:      e.Round,
		Rounds:     e.LastRound(),
		Deadline:   formatDeadline(e.Deadline),
		Completion: completion(l.Completion(s, e.Campaign)),
		Halt:       l.Stalled(s, e.Campaign),
		Partial:    describePartialEvaluation(s, definition, models),
		Stopped:    describeStop(e.Campaign),
	}
	if definition.Priority != loop.PriorityNormal {
		out.Priority = definition.Priority.String()
	}

	if progress {
		out.Progress = &api.CampaignProgress{
			Owner:    definition.Owner,
			Rejected: e.rejected,
			Rate:     e.rate,
			Cost:     metered(definition, e.Spent),
			Money:    definition.Money,
			Canary:   canaryOf(s, e.Campaign),
		}
		if obstacles != nil {
			out.Progress.Waiting, _ = waiting(s, e.Campaign, obstacles, &models)
		}
	}
	return out
}
