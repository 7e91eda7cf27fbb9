package web

import (
	"hone/api"
)

// pageSize is the number of rows in a page of a list.
const pageSize = 25

// listQuery returns the page of a list that the URL selects. standard is the sort key if it names none.
func (r *request) listQuery(standard string) api.ListQuery {
	q := api.ListQuery{Search: r.query("q"), Sort: r.query("sort"), Offset: r.offset(), Limit: pageSize}
	if q.Sort == "" {
		q.Sort = standard
	}
	return q
}

type overview struct {
	Attention attentionView
	Totals    *api.CampaignTotals
	Fleet     api.FleetTotals
	States    []link
	Campaigns []campaignRow
	// All counts the campaigns, whatever the filter.
	All   int
	Pager pager
}

type campaignRow struct {
	api.CampaignSummary
	Status badge
	// Note says what the campaign waits for or is limited by.
	Note string
	// Tone is that of its progress bar, and ETATone that of its estimate.
	Tone, ETATone string
}

func loadOverview(r *request) (page, error) {
	list, err := r.API.CampaignPage(r.Context(), r.query("state"), r.listQuery("state"))
	if err != nil {
		return page{}, err
	}
	fleet, err := r.API.Fleet(r.Context(), "", api.ListQuery{Limit: 1})
	if err != nil {
		return page{}, err
	}
	t := list.Totals
	if t == nil { // the leader runs an older build
		t = new(api.CampaignTotals)
	}
	v := overview{Totals: t, Fleet: fleet.Totals, All: t.Running + t.Paused + t.Ended, Pager: r.pager(pageSize, list.Total)}
	if v.Attention, err = r.attention(0, overviewAttention); err != nil {
		return page{}, err
	}
	v.States = r.segments("state", link{Text: "All", Count: v.All}, link{Text: "Running", URL: api.CampaignRunning, Count: t.Running},
		link{Text: "Paused", URL: api.CampaignPaused, Count: t.Paused}, link{Text: "Ended", URL: api.CampaignEnded, Count: t.Ended})
	for _, c := range list.Campaigns {
		v.Campaigns = append(v.Campaigns, newCampaignRow(c))
	}
	return page{Title: "Overview", JSON: "/v1/campaigns?progress=true", Command: command("status"), Data: v}, nil
}

func newCampaignRow(c api.CampaignSummary) campaignRow {
	row := campaignRow{CampaignSummary: c, Status: campaignBadge(c.State), Tone: "soft"}
	if c.Progress == nil {
		row.Progress = new(api.CampaignProgress)
	}
	if c.Completion == nil {
		row.Completion = new(api.Completion)
	}
	running := c.State == api.CampaignRunning
	switch waiting := row.Progress.Waiting; {
	case c.Halt != "":
		row.Status, row.Note = badge{"stalled", "bad"}, c.Halt
	case running && waiting != "":
		row.Status, row.Note, row.Tone = badge{"waiting", "info"}, "waits for "+waiting, ""
	case running && row.Completion.Limit != "":
		row.Note, row.Tone = "limited by "+limitText(row.Completion.Limit), ""
	case running:
		row.Note, row.Tone = "space "+c.Space, ""
	default:
		row.Note = "space " + c.Space
	}
	if row.Status != campaignBadge(api.CampaignRunning) { // an estimate excludes waiting
		row.Completion = &api.Completion{Deadline: row.Completion.Deadline}
	}
	row.ETATone = map[string]string{api.DeadlineAtRisk: "warn", api.DeadlineMissed: "bad"}[row.Completion.Deadline]
	return row
}

// campaignBadge returns the badge of a campaign's state.
func campaignBadge(state string) badge {
	switch state {
	case api.CampaignRunning:
		return badge{state, "good"}
	case api.CampaignPaused:
		return badge{state, "warn"}
	case api.CampaignDoneShort:
		return badge{"done short", "warn"}
	}
	return badge{Text: state}
}

// limitText names a campaign's bottleneck, to follow "limited by".
func limitText(limit string) string {
	switch limit {
	case api.LimitWorkers:
		return "the number of workers"
	case api.LimitNoWorker:
		return "the lack of a worker with its generator"
	case api.LimitMemory:
		return "GPU memory"
	case api.LimitOthers:
		return "other campaigns"
	case api.LimitDeadlines:
		return "other campaigns' deadlines"
	case api.LimitMoney:
		return "its spending limit"
	case api.LimitGates:
		return "gate throughput"
	case api.LimitLoading:
		return "generator load time"
	}
	return limit
}
