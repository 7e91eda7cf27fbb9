package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/api/spec"
	"hone/coordinator"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

// machinesRequest is a request for an autoscaling recommendation.
type machinesRequest struct {
	Pools  []string `query:"pool,explode" required:"true" minItems:"1" maxItems:"50" doc:"An available pool: its name, followed by the keys of a pool in a fleet document" example:"[\"h100-spot,type:h100,count:100,price:1.25\"]"`
	Within string   `query:"within" default:"1h" doc:"The time allowed for campaigns that have no deadline"`
}

func (c *routes) registerAutoscaling(to huma.API) {
	route.Add(to, c, c.machines,
		route.Get("/v1/machines", "machines",
			"Get the desired size of each machine pool", "Workers", api.RoleViewer),
		"Returns the smallest and cheapest set of machines that finishes the open rounds in time. An autoscaler can",
		"poll this every minute. Workers belong to the pool that they name with --pool. Workers without a pool count",
		"as fixed capacity.")
}

func (c *routes) machines(ctx context.Context, in *machinesRequest) (out api.Machines, err error) {
	timeLimit, err := loop.ParseDeadline(in.Within)
	if err != nil || timeLimit.Within == 0 {
		return out, invalid.Errorf("within", "%q is not a duration", in.Within).WithRemedy("for example 1h, 30m or 2d")
	}

	pools := make([]schedule.Pool, len(in.Pools))
	for i, text := range in.Pools {
		p, err := spec.ParsePool(text)
		if err != nil {
			return out, err
		}
		pools[i] = schedule.Pool{Pool: p.Pool, Type: p.Type, Max: p.Count, Slots: 1}
	}

	var problem *schedule.AutoscaleProblem
	c.Coordinator.ViewAs(ctx, func(_ *state.State, l *coordinator.Leadership) {
		problem = l.AutoscaleProblem(pools, time.Duration(timeLimit.Within)*time.Microsecond)
	})
	if problem == nil {
		return out, fmt.Errorf("this node is no longer the leader: %w", loop.ErrUnavailable)
	}

	wanted := problem.Solve()
	out = api.Machines{Wanted: make(map[string]int), There: make(map[string]int)}
	for i, p := range pools {
		out.Wanted[p.Name] = wanted[i]
		out.There[p.Name] = p.Current
		out.Cost += float64(wanted[i]) * p.Price
	}
	return out, nil
}
