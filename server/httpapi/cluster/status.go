package cluster

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/campaigns"
	"hone/server/httpapi/route"
)

type query struct {
	Body api.Query
}

func (c *routes) status(to huma.API) {
	huma.Register(to, route.Operation(http.MethodGet, "/v1/status", "status", "Get the status of the node and its workers", "Status", api.RoleViewer), route.Handler(c, c.showStatus))
	disk := route.Operation(http.MethodGet, "/v1/disk", "show-disk", "Get the disk usage of the lake and the node", "Status", api.RoleViewer)
	disk.Errors = append(disk.Errors, http.StatusNotFound)
	huma.Register(to, disk, route.Handler(c, c.showDisk))
	c.sql(to)
}

// catchUpTimeout is how long a follower may take to catch up with a sequence that a client saw on another node.
const catchUpTimeout = 5 * time.Second

// reached rejects a sequence that does not exist yet, because a query could wait for it forever.
func (c *routes) reached(ctx context.Context, sequence uint64) error {
	if sequence <= c.Node.Sequence() {
		return nil
	}
	if _, leads := c.Coordinator.LeadsSince(); !leads {
		limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		if _, err := c.Node.Changes(limited, sequence-1, 1); err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return &loop.Error{Field: "at_least", Problem: fmt.Sprintf("there is no sequence %d yet; the newest is %d", sequence, c.Node.Sequence()),
		Remedy: "give one that a post or a commit has returned"}
}

func (c *routes) query(ctx context.Context, in *query) (api.Table, error) {
	atLeast, err := c.since(ctx, in.Body.AtLeast)
	if err != nil {
		return api.Table{}, err
	}
	return c.Queries.Query(ctx, in.Body.Query, atLeast)
}

// since validates atLeast and returns the sequence that a query must wait for.
func (c *routes) since(ctx context.Context, atLeast uint64) (uint64, error) {
	if err := c.reached(ctx, atLeast); err != nil {
		return 0, err
	}
	if since, leads := c.Coordinator.LeadsSince(); leads {
		atLeast = max(atLeast, since) // otherwise a view that is being rebuilt would return partial results
	}
	return atLeast, nil
}

func (c *routes) showStatus(ctx context.Context, _ *struct{}) (api.Status, error) {
	summaries := campaigns.Summaries(ctx, c.Server)
	out := api.Status{
		Version: c.Version, Node: c.Node.Name(), Role: "follower", UptimeSeconds: time.Since(c.Started).Seconds(),
		ViewSequence: c.Queries.Sequence(), Campaigns: summaries,
	}
	out.Sequence = c.Node.Sequence()
	if c.Disk != nil {
		out.Disk = c.Disk()
	}
	if other, ok := c.Node.Leader(); ok {
		out.Leader = other.Name
	}
	c.Coordinator.View(func(_ *state.State, l *coordinator.Leadership) {
		if l != nil {
			out.Role, out.Leader = "leader", c.Node.Name()
		}
	})
	out.Workers = c.connected(ctx)
	return out, nil
}

// connected returns the workers connected to this node, sorted by name. Only the leader has any.
func (c *routes) connected(ctx context.Context) []api.Worker {
	var workers []leader.Worker
	var reasons []idleReason
	c.Coordinator.View(func(s *state.State, l *coordinator.Leadership) {
		if l != nil {
			workers, reasons = l.Workers(), idleReasons(ctx, s, l)
		}
	})
	out := make([]api.Worker, len(workers))
	for i := range workers {
		out[i] = describeWorker(&workers[i], func() []idleReason { return reasons })
	}
	return out
}

func describeWorker(k *leader.Worker, reasons func() []idleReason) api.Worker {
	w := api.Worker{Name: k.Name, Type: k.Type, Slots: k.Slots,
		Busy:      min(k.Making, k.Slots), // further units are queued on the worker
		Committed: k.Committed, Rejected: k.Rejected, Loading: float64(k.Loading) / 1000, Standing: k.Standing, Why: k.Why, Idle: idle(k, reasons), Cards: k.Cards}
	if k.Pool != (loop.Pool{}) {
		w.Pool = &k.Pool
	}
	w.Since, w.Until = route.ToSecond(k.StandsSince), route.ToSecond(k.Until)
	if seconds := time.Since(k.Since).Seconds(); seconds > 0 {
		w.Rate = float64(k.Committed) / seconds
	}
	for _, g := range k.Generators {
		w.Generators = append(w.Generators, g.Name+"@"+g.Version)
	}
	return w
}

func (c *routes) showDisk(context.Context, *struct{}) (*api.Disk, error) {
	if c.Disk != nil {
		if disk := c.Disk(); disk != nil {
			return disk, nil
		}
	}
	return nil, loop.NotFound("disk", "the files have not been counted yet")
}
