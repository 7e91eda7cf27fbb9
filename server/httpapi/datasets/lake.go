package datasets

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/server/httpapi/route"
)

type collectRequest struct {
	Body api.Collect
}

func (c *routes) registerCollection(to huma.API) {
	route.Add(to, c, c.collect,
		route.Post("/v1/lake/collect", "collect-lake",
			"Garbage-collect the lake", "Lake", api.RoleOperator),
		"Closes the lake's epoch and deletes unreferenced objects from it and from earlier epochs. Also deletes",
		"staged files of settled or unknown units, such as those left by lost workers, and of imports that were",
		"abandoned a day ago. Concurrent writes are repeated under the open epoch, so committed data is never lost.",
		"It is safe to run at any time and any number of times.")
}

func (c *routes) collect(ctx context.Context, in *collectRequest) (api.Collected, error) {
	return runOperation(ctx, c, api.Operate{Collect: &in.Body}, func(r *api.OperationResult) *api.Collected {
		return r.Collected
	})
}
