package api

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"hone/loop"
)

// Status is the status of a node and its workers.
type Status struct {
	Version       string            `json:"version" doc:"The build version"`
	Node          string            `json:"node"`
	Role          string            `json:"role" enum:"leader,follower,candidate" doc:"The node's current Raft role"`
	Leader        string            `json:"leader,omitempty" doc:"The name of the leader, if one is known"`
	UptimeSeconds float64           `json:"uptime_seconds"`
	Sequence      uint64            `json:"sequence" doc:"The latest sequence"`
	ViewSequence  uint64            `json:"view_sequence" doc:"Queries reflect all changes up to this sequence"`
	Campaigns     []CampaignSummary `json:"campaigns"`
	Workers       []Worker          `json:"workers"`
	Absent        []AbsentWorker    `json:"absent_workers,omitempty" doc:"The workers that are not connected, and that were lost or are held"`
	Disk          *Disk             `json:"disk,omitempty" doc:"Disk usage by kind. Omitted until the files have been counted once"`
}

// Worker is a connected worker.
type Worker struct {
	Name       string     `json:"name"`
	Type       string     `json:"type,omitempty" doc:"The hardware, e.g. H100"`
	Pool       *loop.Pool `json:"pool,omitempty" doc:"The machine pool that the worker belongs to, if it names one"`
	Slots      int        `json:"slots"`
	Busy       int        `json:"busy" doc:"Units in progress"`
	Generators []string   `json:"generators" doc:"NAME@VERSION"`
	Committed  uint64     `json:"committed" doc:"Samples from this worker committed since it connected"`
	Rejected   uint64     `json:"rejected"`
	// GPUsPerSlot is 0 unless a process has several GPUs.
	GPUsPerSlot int `json:"gpus_per_slot,omitempty" doc:"The GPUs of each slot, if they are several. The time of each is charged"`
	// Rate is the worker's measured throughput.
	Rate float64 `json:"samples_per_second,omitempty"`
	// Standing is the worker's health status. It is empty for a healthy worker.
	Standing string        `json:"standing,omitempty" enum:"doubted,held,on trial,draining" doc:"Omitted if healthy. doubted: suspect; it gets small units, and two at a time if its rejection rate is above that of other workers. held: cordoned; it gets no units, for a while or until a user releases it. on trial: on probation after being held; it gets one unit at a time. draining: it gets no units, and can be stopped once idle"`
	Why      string        `json:"why,omitempty" doc:"The reason for the status, and the user who set it, if any"`
	Since    string        `json:"since,omitempty" doc:"When the status last changed, in RFC 3339, UTC"`
	Until    string        `json:"until,omitempty" doc:"When a worker that Hone cordoned automatically goes on probation"`
	Idle     string        `json:"idle,omitempty" doc:"Why the worker is underutilised. Omitted if it is not"`
	DiskFull bool          `json:"disk_full,omitempty" doc:"Whether it waits for room on its own disk or the server's, which idle then names"`
	Cards    []loop.Card   `json:"cards,omitempty" doc:"The worker's GPUs, as measured a few seconds ago"`
	Release  string        `json:"release,omitempty" doc:"Its release of Hone, such as 0.9"`
	Time     loop.SlotTime `json:"slot_seconds,omitzero" doc:"Where the time of its slots has gone since it started, as of a few seconds ago"`
	// Loading covers the worker's processes that have produced samples.
	Loading float64 `json:"loading_seconds,omitempty" doc:"Time spent loading generators since the worker connected, summed over all processes. It is not charged to any sample"`
}

// AbsentWorker is a worker that is not connected, and that was lost or is held, or both.
type AbsentWorker struct {
	Name string `json:"name"`
	Lost string `json:"lost,omitempty" format:"date-time" doc:"When it disconnected without shutting down in order. The leader remembers that for an hour, or until a user releases the worker"`
	Held string `json:"held,omitempty" format:"date-time" doc:"Since when it is held"`
	Why  string `json:"why,omitempty" doc:"The reason for the hold, and the user who set it, if any"`
}

// Status returns the status of the server and its workers.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return get[Status](ctx, c, statusPath, nil)
}

// HoldWorker cordons a worker: it gets no new units until it is released.
func (c *Client) HoldWorker(ctx context.Context, name string, why Steer) (Worker, error) {
	return postJSON[Worker](ctx, c, v1Path("workers", name, "hold"), why)
}

// DrainWorker drains a worker: it gets no new units until it is restarted.
func (c *Client) DrainWorker(ctx context.Context, name string, why Steer) (Worker, error) {
	return postJSON[Worker](ctx, c, v1Path("workers", name, "drain"), why)
}

// ReleaseWorker uncordons a held or draining worker.
func (c *Client) ReleaseWorker(ctx context.Context, name string, why Steer) (Worker, error) {
	return postJSON[Worker](ctx, c, v1Path("workers", name, "release"), why)
}

// Demand is the backlog for the workers of a generator.
type Demand struct {
	Samples uint64 `json:"samples" doc:"Samples outstanding in the open rounds of running campaigns, including those in flight"`
}

// Machines is an autoscaling recommendation: the desired size of each pool.
type Machines struct {
	Wanted map[string]int `json:"wanted" doc:"Desired number of machines, by pool"`
	There  map[string]int `json:"there" doc:"Connected machines, by pool"`
	Cost   float64        `json:"cost_per_hour" doc:"Hourly cost of the desired machines"`
}

// Rentable is a pool of machines that are available on demand.
type Rentable struct {
	Name, Type string
	// Count is the maximum number of machines.
	Count int
	// Price is the hourly cost of one machine. Preemptions is the number of preemptions per machine and hour.
	Price, Preemptions float64
}

// Machines returns the desired size of each pool. within is the time that the plan allows for campaigns without a
// deadline.
func (c *Client) Machines(ctx context.Context, pools []Rentable, within time.Duration) (Machines, error) {
	return get[Machines](ctx, c, machinesPath, machinesQuery(pools, within))
}

// MachinesURL returns the URL that [Client.Machines] requests, for an external autoscaler.
func MachinesURL(server string, pools []Rentable, within time.Duration) string {
	return strings.TrimSuffix(server, "/") + machinesPath + "?" + machinesQuery(pools, within).Encode()
}

const machinesPath = "/v1/machines"

func machinesQuery(pools []Rentable, within time.Duration) url.Values {
	query := url.Values{"within": {within.String()}}
	for _, p := range pools {
		query.Add("pool", fmt.Sprintf("%s,type:%s,count:%d,price:%g,preemptions:%g",
			p.Name, p.Type, p.Count, p.Price, p.Preemptions))
	}
	return query
}
