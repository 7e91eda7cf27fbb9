package web

import (
	"cmp"

	"hone/api"
)

// overviewAttention is the number of items that need attention that the overview shows.
const overviewAttention = 4

type attentionView struct {
	Rows  []attentionRow
	Total int
	Pager pager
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
	v.Pager = r.pager(pageSize, v.Total)
	return page{Title: "Needs attention", JSON: "/v1/attention", Command: command("status"), Data: v}, err
}

// attention returns a page of the items that need a user's attention.
func (r *request) attention(offset, limit int) (attentionView, error) {
	list, err := r.API.AttentionPage(r.Context(), offset, limit)
	v := attentionView{Total: list.Total}
	for _, item := range list.Items {
		row := attentionRow{
			Attention:      item,
			attentionStyle: cmp.Or(attentionStyles[item.Kind], attentionStyle{"info", "info", "Open"}),
		}

		// Link to the page on which the user can deal with the item.
		campaign := campaignURL(item.Campaign)
		switch {
		case item.Kind == api.AttentionBudget:
			row.URL = "/budgets"
		case item.Request != "":
			row.URL = labelsURL(item.Space, item.Request)
			row.Label = "Label"
		case item.Worker != "":
			row.URL = workerURL(item.Worker)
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
