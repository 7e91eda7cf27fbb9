package api

import "hone/loop"

// Query is the body of POST /v1/sql.
type Query struct {
	Query   string `json:"query" minLength:"1" maxLength:"1048576" example:"select light, avg(correct::int) from shapes.outcomes group by light"`
	AtLeast uint64 `json:"at_least,omitempty" doc:"Wait until the result reflects this sequence"`
}

// Table is a query result; every row has one value per column. Client decodes numbers as json.Number, so that no
// precision is lost.
type Table struct {
	Columns   []string `json:"columns"`
	Rows      [][]any  `json:"rows"`
	Sequence  uint64   `json:"sequence" doc:"The result reflects all changes up to this sequence"`
	Truncated bool     `json:"truncated,omitempty" doc:"Whether the result was cut off at the server's row limit"`
}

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
	// Rate is the worker's measured throughput.
	Rate float64 `json:"samples_per_second,omitempty"`
	// Standing is the worker's health status. It is empty for a healthy worker.
	Standing string      `json:"standing,omitempty" enum:"doubted,held,on trial,draining" doc:"Omitted if healthy. doubted: suspect; it gets small units, and two at a time if its rejection rate is above that of other workers. held: cordoned; it gets no units, for a while or until a user releases it. on trial: on probation after being held; it gets one unit at a time. draining: it gets no units, and can be stopped once idle"`
	Why      string      `json:"why,omitempty" doc:"The reason for the status, and the user who set it, if any"`
	Since    string      `json:"since,omitempty" doc:"When the status last changed, in RFC 3339, UTC"`
	Until    string      `json:"until,omitempty" doc:"When a worker that Hone cordoned automatically goes on probation"`
	Idle     string      `json:"idle,omitempty" doc:"Why the worker is underutilised. Omitted if it is not"`
	Cards    []loop.Card `json:"cards,omitempty" doc:"The worker's GPUs, as measured a few seconds ago"`
	// Loading covers the worker's processes that have produced samples.
	Loading float64 `json:"loading_seconds,omitempty" doc:"Time spent loading generators since the worker connected, summed over all processes. It is not charged to any sample"`
}
