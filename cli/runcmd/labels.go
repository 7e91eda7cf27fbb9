package runcmd

import (
	"context"
	"strings"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// openRequests returns the campaign's label requests that have examples without a label.
func (r *run) openRequests(ctx context.Context, c *api.Campaign) []api.LabelRequest {
	space := humanize.Unversioned(c.Space)
	// The error is ignored: an older server has no label requests, and watch notices an outage.
	requests, _ := r.client.LabelRequests(ctx, space, true)
	return lists.Filter(requests, func(request api.LabelRequest) bool { return request.Campaign == c.Name })
}

// announceLabels says how to answer each open request of the campaign that is not yet in announced, and adds it.
func (r *run) announceLabels(ctx context.Context, c *api.Campaign, announced map[string]bool) {
	for _, request := range r.openRequests(ctx, c) {
		if announced[request.Name] {
			continue
		}
		announced[request.Name] = true

		server, _, _ := strings.Cut(r.client.Servers.String(), ",") // this form of the address has no password
		r.notef(`The training job waits for %s. Open %s/labels/%s/%s, or fill in a spreadsheet:
   hone label export %[4]s %[4]s.csv --server %[2]s
   hone label import %[4]s %[4]s.csv --server %[2]s`,
			cmdutil.CountNoun(request.Open, "label"), server, request.Space, request.Name)
	}
}
