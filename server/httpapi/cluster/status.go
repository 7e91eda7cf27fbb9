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
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/campaigns"
	"hone/server/httpapi/route"
)

type query struct {
	Body api.Query
}

func (c *routes) registerStatus(to huma.API) {
	route.Add(to, c, c.showStatus,
		route.Get("/v1/status", "status",
			"Get the status of the node and its workers", "Status", api.RoleViewer))

	disk := route.Get("/v1/disk", "show-disk",
		"Get the disk usage of the lake and the node", "Status", api.RoleViewer)
	disk.Errors = append(disk.Errors, http.StatusNotFound)
	route.Add(to, c, c.showDisk, disk)

	c.registerSQL(to)
}

// catchUpTimeout is how long a follower may take to catch up with a sequence that a client saw on another node.
const catchUpTimeout = 5 * time.Second

// checkSequence rejects a sequence that does not exist yet, because a query could wait for it forever.
func (c *routes) checkSequence(ctx context.Context, sequence uint64) error {
	if sequence <= c.Node.Sequence() {
		return nil
	}

	// A follower may merely lag, so it waits for a change at that sequence.
	if _, leads := c.Coordinator.LeadsSince(); !leads {
		limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		// If the change arrives, this returns nil. After catchUpTimeout, the sequence is rejected below.
		if _, err := c.Node.Changes(limited, sequence-1, 1); err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return invalid.Errorf("at_least", "there is no sequence %d yet; the newest is %d", sequence, c.Node.Sequence()).
		WithRemedy("give one that a post or a commit has returned")
}

// query runs a client's SQL, once the view has every acknowledged change.
func (c *routes) query(ctx context.Context, in *query) (api.Table, error) {
	atLeast, err := c.minSequence(ctx, in.Body.AtLeast)
	if err != nil {
		return api.Table{}, err
	}
	return c.Queries.Query(ctx, in.Body.Query, atLeast)
}

// minSequence validates atLeast and returns the sequence that a query must wait for.
func (c *routes) minSequence(ctx context.Context, atLeast uint64) (uint64, error) {
	if err := c.checkSequence(ctx, atLeast); err != nil {
		return 0, err
	}
	if !route.IsStale(ctx) { // a quorum has just confirmed that this node leads, so it has every acknowledged change
		return c.Node.Sequence(), nil
	}
	if termStart, leads := c.Coordinator.LeadsSince(); leads {
		atLeast = max(atLeast, termStart) // otherwise a view that is being rebuilt would return partial results
	}
	return atLeast, nil
}

func (c *routes) showStatus(ctx context.Context, _ *struct{}) (api.Status, error) {
	summaries := campaigns.Summaries(ctx, c.Server)
	out := api.Status{
		Version:       c.Version,
		Node:          c.Node.Name(),
		Role:          "follower",
		UptimeSeconds: time.Since(c.Started).Seconds(),
		ViewSequence:  c.Queries.Sequence(),
		Campaigns:     summaries,
		Sequence:      c.Node.Sequence(),
	}
	if c.Disk != nil {
		out.Disk = c.Disk()
	}

	if leaderNode, ok := c.Node.Leader(); ok {
		out.Leader = leaderNode.Name
	}

	c.Coordinator.ViewAs(ctx, func(_ *state.State, l *coordinator.Leadership) {
		if l != nil {
			// Only the leader has a Leadership.
			out.Role = "leader"
			out.Leader = c.Node.Name()
		}
	})
	out.Workers = c.connectedWorkers(ctx)
	out.Absent = c.listAbsent(ctx)
	return out, nil
}

// connectedWorkers returns the workers connected to this node, sorted by name. Only the leader has any.
func (c *routes) connectedWorkers(ctx context.Context) []api.Worker {
	var workers []leader.Worker
	var reasons []idleReason
	c.Coordinator.ViewAs(ctx, func(s *state.State, l *coordinator.Leadership) {
		if l != nil {
			workers = l.Workers()
			reasons = idleReasons(s, l)
		}
	})

	return lists.Map(workers, func(w leader.Worker) api.Worker {
		return describeWorker(&w, func() []idleReason { return reasons })
	})
}

// describeWorker converts a worker to its API form. reasons supplies the possible causes of its being idle.
func describeWorker(worker *leader.Worker, reasons func() []idleReason) api.Worker {
	w := api.Worker{
		Name:      worker.Name,
		Type:      worker.Type,
		Slots:     worker.Slots,
		Busy:      min(worker.LeasedUnits, worker.Slots), // further units are queued on the worker
		Committed: worker.Committed,
		Rejected:  worker.Rejected,
		Loading:   float64(worker.Loading) / 1000, // milliseconds to seconds
		Standing:  worker.Health,
		Why:       worker.HealthReason,
		Idle:      explainIdle(worker, reasons),
		DiskFull:  worker.FullDisk != "",
		Cards:     worker.GPUs,
		Release:   fmt.Sprint("0.", worker.Release),
		Time:      worker.SlotTime,
		Since:     route.ToSecond(worker.HealthSince),
		Until:     route.ToSecond(worker.Until),
	}
	w.GPUsPerSlot = worker.GPUsPerSlot
	if worker.Pool != (loop.Pool{}) {
		w.Pool = &worker.Pool
	}

	if seconds := time.Since(worker.Since).Seconds(); seconds > 0 {
		w.Rate = float64(worker.Committed) / seconds
	}
	for _, g := range worker.Generators {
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
