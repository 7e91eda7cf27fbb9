package web

import (
	"context"
	"errors"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// reviewsView lists the label queues and requests, and the review queues of a page of campaigns.
type reviewsView struct {
	Labels labelRequests
	Rows   deferred[[]reviewsRow]
	Pager  pager
	// Ended has the campaigns in which nothing waits for a review any more.
	Ended map[string]bool
}

type reviewsRow struct {
	api.ReviewQueue
	// Awaited counts the slices whose sign-off the campaign's next round waits for.
	Awaited int
}

func loadReviews(r *request) (page, error) {
	list, err := r.API.CampaignPage(r.Context(), "", r.listQuery("state"))
	if err != nil {
		return page{}, err
	}

	names := lists.Map(list.Campaigns, func(c api.CampaignSummary) string { return c.Name })
	v := reviewsView{Pager: r.pager(pageSize, list.Total)}
	loader := r.deferredLoader()
	v.Rows.load(loader, func(ctx context.Context) ([]reviewsRow, error) {
		// An acceptance advances the log, but not the sequence.
		return cached(ctx, r, revisionAt(r.node.Applied).Slowly(), []any{names},
			func(ctx context.Context) ([]reviewsRow, error) { return r.reviewRows(ctx, names) })
	})
	loader.wait()

	v.Ended = map[string]bool{}
	for _, c := range list.Campaigns {
		v.Ended[c.Name] = c.State != api.CampaignRunning && c.State != api.CampaignPaused
	}
	v.Labels, err = r.labelRequests()
	return page{Title: "Review", Data: v}, err
}

// reviewRows reads one queue at a time, because the leader derives each from its view.
func (r *request) reviewRows(ctx context.Context, campaigns []string) (rows []reviewsRow, _ error) {
	for _, name := range campaigns {
		queue, err := r.API.ReviewQueue(ctx, name, api.ReviewFilter{Limit: 1})
		if errors.Is(err, loop.ErrNotFound) { // it has just been deleted
			continue
		}
		if err != nil {
			return nil, err
		}

		queue.Pending = pendingReviews(&queue)
		awaited := lists.Count(queue.Slices, func(s api.SliceReview) bool { return s.SignOff == "waiting" })
		rows = append(rows, reviewsRow{ReviewQueue: queue, Awaited: awaited})
	}
	return rows, nil
}
