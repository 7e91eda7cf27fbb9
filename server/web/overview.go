package web

import (
	"cmp"
	"context"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report"
)

// pageSize is the number of rows in a page of a list.
const pageSize = 25

// listQuery returns the page of a list that the URL selects. defaultSort is the sort key if the URL names none.
func (r *request) listQuery(defaultSort string) api.ListQuery {
	return api.ListQuery{
		Search: r.query("q"),
		Sort:   cmp.Or(r.query("sort"), defaultSort),
		Offset: r.offset(),
		Limit:  pageSize,
	}
}

// overview is the start page: what needs attention, the fleet's totals, and a page of the campaigns.
type overview struct {
	Loops       []loopSummary
	Attention   attentionView
	Experiments experimentsView
	Totals      *api.CampaignTotals
	Fleet       api.FleetTotals
	States      []link
	Campaigns   []campaignRow
	Baselines   baselines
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
	Accuracy      deferred[accuracyChart]
	AccuracyAge   int // in seconds; 0 if it is current
	// Loop is the nightly loop whose samples the campaign makes, or nil. Its figure replaces Accuracy, which follows the
	// newest model even if that was refused.
	Loop *api.LoopSummary
}

// IsPlaceholder reports whether nothing trains on the campaign's samples.
func (c campaignRow) IsPlaceholder() bool { return verdicts.IsPlaceholder(c.Membership) }

// overviewQueries is the number of campaigns whose accuracy an overview requests at a time.
const overviewQueries = 3

func loadOverview(r *request) (page, error) {
	list, err := r.API.CampaignPage(r.Context(), r.query("state"), r.listQuery("state"))
	if err != nil {
		return page{}, err
	}

	fleet, err := r.API.Fleet(r.Context(), "", api.ListQuery{Limit: 1}) // only the totals are needed
	if err != nil {
		return page{}, err
	}

	totals := list.Totals
	v := overview{
		Totals: totals,
		Fleet:  fleet.Totals,
		All:    totals.Running + totals.Paused + totals.Ended,
		Pager:  r.pager(pageSize, list.Total),
	}
	loops, err := r.API.Loops(r.Context())
	if err != nil {
		return page{}, err
	}
	v.Loops, err = r.loopSummaries(loops)
	if err != nil {
		return page{}, err
	}
	v.Experiments, err = r.experiments()
	if err != nil {
		return page{}, err
	}
	v.Attention, err = r.attentionBesides(loops)
	if err != nil {
		return page{}, err
	}

	v.States = r.segments("state",
		link{Text: "All", Count: v.All},
		link{Text: "Running", URL: api.CampaignRunning, Count: totals.Running},
		link{Text: "Paused", URL: api.CampaignPaused, Count: totals.Paused},
		link{Text: "Ended", URL: api.CampaignEnded, Count: totals.Ended})

	v.Campaigns = lists.Map(list.Campaigns, newCampaignRow)
	for i, c := range v.Campaigns {
		v.Campaigns[i].Loop = lists.Find(loops, func(l *api.LoopSummary) bool { return l.Name == humanize.Unversioned(c.Space) })
	}
	loader := r.deferredLoader()
	v.Baselines.load(r, loader, list.Campaigns...)
	r.loadAccuracies(loader, v.Campaigns)
	loader.wait()
	return page{Title: "Overview", JSON: "/v1/campaigns?progress=true", Command: command("status"), Data: v}, nil
}

// loadAccuracies fills in the rows' accuracy, without a chart.
func (r *request) loadAccuracies(loader *deferredLoader, rows []campaignRow) {
	semaphore := make(chan struct{}, overviewQueries)
	for i := range rows {
		if rows[i].Loop != nil {
			continue
		}
		rows[i].Accuracy.load(loader, func(ctx context.Context) (c accuracyChart, _ error) {
			semaphore <- struct{}{}
			defer func() { <-semaphore }()

			if ctx.Err() != nil { // a request would start a computation
				return c, ctx.Err()
			}
			curves, err := r.API.Accuracy(ctx, rows[i].Name, api.AccuracyOptions{PreferReal: true, Latest: true})
			if err == nil {
				c.Figure = report.KeyFigures(curves.Slices).Overall
				c.Against = curves.Control
				rows[i].AccuracyAge = curves.AgeSeconds
			}
			return c, err
		})
	}
}

// newCampaignRow prepares a campaign for display. c.Halt says why it is stalled, if it is. The row's Progress and
// Completion are never nil.
func newCampaignRow(c api.CampaignSummary) campaignRow {
	row := campaignRow{CampaignSummary: c, Status: campaignBadge(c.State, c.Halt), Tone: "soft"}
	if c.Progress == nil {
		row.Progress = new(api.CampaignProgress)
	}
	if c.Completion == nil {
		row.Completion = new(api.Completion)
	}

	running := c.State == api.CampaignRunning
	waiting := row.Progress.Waiting
	switch {
	case c.Halt != "":
		row.Note = c.Halt
	case c.Stopped != nil:
		row.Note = "stopped early: " + c.Stopped.Reason
	case running && waiting != "":
		row.Note = "waits for " + waiting
	case running && row.Completion.Limit != "":
		row.Note = "limited by " + limitText(row.Completion.Limit)
	default:
		row.Note = "space " + c.Space
	}

	isActive := running && c.Halt == ""
	if isActive {
		row.Tone = ""
	}
	if !isActive || waiting != "" { // the ETA excludes waiting, so hide it, and keep only the deadline's status
		row.Completion = &api.Completion{Deadline: row.Completion.Deadline}
	}

	switch row.Completion.Deadline {
	case api.DeadlineAtRisk:
		row.ETATone = "warn"
	case api.DeadlineMissed:
		row.ETATone = "bad"
	}
	return row
}

// campaignBadge returns the badge of a campaign's state.
func campaignBadge(state, halt string) badge {
	word := humanize.CampaignState(state, halt)
	tones := map[string]string{
		api.CampaignRunning:   "good",
		"stalled":             "bad",
		api.CampaignPaused:    "warn",
		api.CampaignDoneShort: "warn",
	}
	return badge{strings.ReplaceAll(word, "_", " "), tones[word]}
}

// limitText names a campaign's bottleneck, to follow "limited by".
func limitText(limit string) string { return cmp.Or(limitTexts[limit], limit) }

var limitTexts = map[string]string{
	api.LimitWorkers:   "the number of workers",
	api.LimitNoWorker:  "the lack of a worker with its generator",
	api.LimitMemory:    "GPU memory",
	api.LimitOthers:    "other campaigns",
	api.LimitDeadlines: "other campaigns' deadlines",
	api.LimitMoney:     "its spending limit",
	api.LimitGates:     "gate throughput",
	api.LimitLoading:   "generator load time",
}
