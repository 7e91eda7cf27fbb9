package cluster

import (
	"context"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/code"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/server/httpapi/route"
)

// Healthy is the response body of GET /healthz.
const Healthy = "ok\n"

// readiness is the request of a readiness probe.
type readiness struct {
	Leader     string `query:"leader" enum:"true" doc:"Report ready only on the leader. The value may be omitted: ?leader"`
	leaderOnly bool
}

// Resolve treats ?leader as ?leader=true.
func (r *readiness) Resolve(ctx huma.Context) []error {
	requestURL := ctx.URL()
	r.leaderOnly = requestURL.Query().Has("leader")
	return nil
}

type demandRequest struct {
	Generator string `query:"generator" doc:"The generator's name. Required without code_of" example:"shapes"`
	CodeOf    string `query:"code_of" doc:"An owner, for the backlog of the workers that run its code"`
}

// registerProbes adds the routes for orchestrators and autoscalers, such as Kubernetes.
func (c *routes) registerProbes(to huma.API) {
	route.AddStream(to, c, healthy,
		route.Get("/healthz", "healthy",
			"Liveness probe", "Status", api.RoleAnyone),
		"text/plain", "The process is responding, although it may still be starting")

	route.Add(to, c, c.ready,
		route.Get("/readyz", "ready",
			"Readiness probe: this node leads, or votes and has caught up with the leader", "Status", api.RoleAnyone))

	route.Add(to, c, c.demand,
		route.Get("/v1/demand", "demand",
			"Get the backlog for a generator's workers", "Workers", api.RoleViewer))
}

func healthy(context.Context, *struct{}) (*huma.StreamResponse, error) {
	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", "text/plain")
		_, _ = io.WriteString(response.BodyWriter(), Healthy)
	}}, nil
}

// ready succeeds on the leader and, unless only the leader is asked for, on a follower that votes and has caught up.
func (c *routes) ready(ctx context.Context, in *readiness) (api.Node, error) {
	_, leads := c.Coordinator.LeadsSince()
	leader, otherLeads := c.Coordinator.RemoteLeader()

	// A rolling restart must not stop the next node before this one can count towards the quorum.
	if otherLeads && !in.leaderOnly {
		if err := c.Node.CheckReady(ctx, &leader); err != nil {
			return api.Node{}, api.NewProblem(http.StatusServiceUnavailable, err.Error())
		}
	}

	switch {
	case leads || (otherLeads && !in.leaderOnly):
		return c.Node.Self(), nil
	case otherLeads:
		return api.Node{}, api.NewProblem(http.StatusServiceUnavailable, "node "+c.Node.Name()+" does not lead")
	}
	return api.Node{}, api.NewProblem(http.StatusServiceUnavailable,
		"node "+c.Node.Name()+" knows of no leader at the moment")
}

// demand counts the outstanding samples that can be generated now. It excludes those of paused campaigns and of
// rounds that still wait for a model.
func (c *routes) demand(_ context.Context, in *demandRequest) (out api.Demand, _ error) {
	if in.Generator == "" && in.CodeOf == "" {
		return out, invalid.Errorf("generator", "name a generator, or an owner in code_of")
	}

	c.Coordinator.View(func(s *state.State, _ *coordinator.Leadership) {
		for _, campaign := range s.Campaigns() {
			if campaign.State != state.Running {
				continue
			}
			sent, _ := s.Code(campaign.Campaign.Generator)
			if c.CodeOffers.Has(sent.Generator) {
				sent.Owner = s.SpaceOwner(sent.Space)
			}
			if code.IsNamed(campaign.Campaign.Generator, in.Generator) || (in.CodeOf != "" && sent.Owner == in.CodeOf) {
				out.Samples += campaign.Total.Pending
			}
		}
	})
	return out, nil
}
