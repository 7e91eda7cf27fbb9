package web

import (
	"cmp"
	"net/url"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// overviewAttention is the number of items that need attention that the overview shows.
const overviewAttention = 4

type attentionView struct {
	Rows  []attentionRow
	Total int
	// OfLoops counts the steps that the overview shows with their loops instead.
	OfLoops int
	Pager   pager
	// Muted are the acknowledged and the silenced alerts.
	Muted []api.Alert
}

type attentionRow struct {
	api.Attention
	attentionStyle
	URL string
}

// attentionStyle is how a kind of [api.Attention] is shown. Label is the text of its button.
type attentionStyle struct{ Icon, Tone, Label string }

var attentionStyles = map[string]attentionStyle{
	api.AttentionBudget:   {"money", "warn", "Budgets"},
	api.AttentionPaused:   {"pause", "warn", "Open"},
	api.AttentionStalled:  {"alert", "bad", "Open"},
	api.AttentionDeadline: {"clock", "warn", "Open"},
	api.AttentionProposal: {"decision", "info", "Decide"},
	api.AttentionReview:   {"eye", "info", "Review"},
	api.AttentionWorker:   {"gpu", "bad", "Inspect"},
}

func loadAttention(r *request) (page, error) {
	v, err := r.attention(r.offset(), pageSize)
	if err != nil {
		return page{}, err
	}
	v.Pager = r.pager(pageSize, v.Total)
	return page{Title: "Needs attention", JSON: "/v1/attention", Command: command("status"), Data: v}, nil
}

// attentionBesides returns the first items for the overview, without those that some loops list as their steps.
func (r *request) attentionBesides(loops []api.LoopSummary) (attentionView, error) {
	isLoop := lists.Set(lists.Map(loops, func(l api.LoopSummary) string { return l.Name }))
	steps := lists.SumOf(loops, func(l api.LoopSummary) int { return len(l.Steps) })
	v, err := r.attention(0, overviewAttention+steps)

	others := lists.Filter(v.Rows, func(row attentionRow) bool { return !isLoop[row.Space] })
	listed := lists.SumOf(loops, func(l api.LoopSummary) int {
		return lists.Count(l.Steps, func(step api.LoopStep) bool { return step.Alert != "" || step.Request != "" })
	})
	v.Total = max(v.Total-listed, len(others))
	v.Rows = lists.Head(others, overviewAttention)
	v.OfLoops = steps
	return v, err
}

// attention returns a page of the items that need a user's attention.
func (r *request) attention(offset, limit int) (attentionView, error) {
	list, err := r.API.AttentionPage(r.Context(), offset, limit)
	if err != nil {
		return attentionView{}, err
	}

	lasting, err := r.API.Alerts(r.Context(), api.AlertOptions{})
	v := attentionView{Total: list.Total}
	v.Muted = lists.Filter(lasting.Alerts, func(a api.Alert) bool { return a.Status != api.AlertOpen })
	for _, item := range list.Items {
		row := attentionRow{
			Attention:      item,
			attentionStyle: cmp.Or(attentionStyles[item.Kind], attentionStyle{"info", "info", "Open"}),
		}

		// Link to the page on which the user can deal with the item.
		campaign := campaignURL(item.Campaign)
		switch {
		case item.Rule != "":
			row.attentionStyle = attentionStyle{"alert", alertTone(item.Rule), "Inspect"}
			row.URL = r.alertURL(&item)
		case item.Kind == api.AttentionBudget:
			row.URL = "/budgets"
		case item.Request != "":
			row.URL = labelsURL(item.Space, item.Request)
			row.Label = "Label"
		case item.Worker != "":
			row.URL = workerURL(item.Worker)
		case item.Kind == api.AttentionWorker:
			row.URL = "/fleet#absent"
		case item.Node != "":
			row.URL = "/cluster"
		case item.Campaign == "":
			row.URL = "/"
		case item.Kind == api.AttentionProposal:
			row.URL = campaign + "/decisions"
		case item.Kind == api.AttentionReview:
			row.URL = campaign + "/review"
		default:
			row.URL = campaign
		}
		v.Rows = append(v.Rows, row)
	}

	return v, err
}

// alertURL returns the page that shows what an alert has found, or "" if there is none.
func (r *request) alertURL(a *api.Attention) string {
	switch {
	case a.Rule == api.RuleNight:
		return loopURL(a.Space)
	case a.ModelLine != "":
		return withQuery(historyURL(a.ModelLine), url.Values{"space": {a.Space}})
	case a.Rule == api.RulePhotographs:
		return photographsURL(a.Command)
	case a.Rule == api.RuleDrift:
		return r.driftURL(a.Space)
	}
	return ""
}

// photographsURL returns the page of a dataset that the command of an alert opens, or else the list of datasets.
func photographsURL(command string) string {
	path := strings.Trim(strings.TrimPrefix(command, "hone open "), "'")
	if strings.HasPrefix(path, "datasets/") {
		return "/" + path
	}
	return "/datasets"
}

// driftURL returns a page with the drift of a space: that of one of its campaigns, preferably a running one. It
// returns "" if none is found.
func (r *request) driftURL(space string) (found string) {
	campaigns, _ := r.API.Campaigns(r.Context()) // the alert is still shown, with its command
	for _, c := range campaigns {
		if humanize.Unversioned(c.Space) == space && (found == "" || c.State == api.CampaignRunning) {
			found = campaignURL(c.Name) + "/decisions#drift"
		}
	}
	return found
}

// alertTone is bad for the rules that find a worse model, and warn for those that find a possible cause.
func alertTone(rule string) string {
	if rule == api.RuleFailures || rule == api.RuleVersion || rule == api.RuleLimit {
		return "bad"
	}
	return "warn"
}
