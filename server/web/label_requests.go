package web

import (
	"errors"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop"
)

// labelRequests lists the label queues, and the requests outside them. Those with open examples come first, and then
// the newest.
type labelRequests struct {
	Rows    []labelRequestRow
	Omitted int
}

type labelRequestRow struct {
	api.LabelRequest
	URL      string
	Answered int
	CanLabel bool
}

func (r *request) labelRequests() (list labelRequests, _ error) {
	requests, err := r.API.LabelRequests(r.Context(), "", false /* open */)
	if err != nil {
		return list, err
	}

	var rows []labelRequestRow
	isListed := map[string]bool{} // the queues, by URL
	for _, request := range requests {
		if request.Version == 0 {
			rows = append(rows, labelRequestRow{
				LabelRequest: request,
				URL:          labelsURL(request.Space, request.Name),
				Answered:     request.Total - request.Open,
			})
			continue
		}

		// Several requests of a queue may have the same example, so their counts cannot be added.
		name := queuename.Of(request.Dataset)
		target := labelsURL(request.Space, name)
		if isListed[target] {
			continue
		}
		isListed[target] = true
		queue, err := r.newLabelsView(request.Space, name, api.LabelFilter{List: api.LabelsOpen, Limit: 1})
		if errors.Is(err, loop.ErrNotFound) { // its space has just been deleted
			continue
		}
		if err != nil {
			return list, err
		}
		row := labelRequestRow{LabelRequest: queue.LabelRequest, URL: target, Answered: queue.Page.Answered}
		rows = append(rows, row)
	}

	lists.SortByDescending(rows, func(row labelRequestRow) string { return row.At })
	lists.SortByDescending(rows, func(row labelRequestRow) int { return min(row.Open, 1) })
	list.Rows = lists.Head(rows, pageSize)
	list.Omitted = len(rows) - len(list.Rows)
	for i := range list.Rows {
		row := &list.Rows[i]
		row.CanLabel = !row.Boxes && r.canLabel(row.Space)
	}
	return list, nil
}

// canLabel reports whether the visitor may answer the label requests of a space.
func (r *request) canLabel(space string) bool {
	return r.can(api.RoleReviewer) && r.owns("space", space, "")
}
