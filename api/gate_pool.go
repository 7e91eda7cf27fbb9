package api

import (
	"context"
	"io"
	"math"
	"net/http"
)

// GatePool is the state of the gate machines.
type GatePool struct {
	Machines []GateMachine `json:"machines" doc:"The connected machines, sorted by name"`
	Slots    int           `json:"slots" doc:"How many samples the active machines judge at a time"`
	Busy     int           `json:"busy" doc:"The slots in use"`
	Wanted   int           `json:"wanted_slots" doc:"The slots that would keep up with the workers and drain the queues. An autoscaler divides it by the slots of one machine"`
	Queued   int           `json:"queued" doc:"The samples that wait for gates or are being judged, on machines or on the server"`
	Checked  uint64        `json:"second_opinions" doc:"The samples that a second judge has checked since this server started"`
	Disputes uint64        `json:"disputes" doc:"How often a second judge has disagreed since this server started"`
}

// GateMachine is a connected gate machine.
type GateMachine struct {
	Name     string            `json:"name" example:"cpu-7-gates"`
	Build    string            `json:"build,omitempty"`
	Since    string            `json:"since" format:"date-time" doc:"When it connected"`
	Slots    int               `json:"slots"`
	Busy     int               `json:"busy"`
	Gates    map[string]string `json:"gates" doc:"The version of each of its gates"`
	Judged   uint64            `json:"judged" doc:"The samples that it has judged since it connected"`
	Rejected uint64            `json:"rejected"`
	Standing string            `json:"standing,omitempty" enum:"held,draining,failing" doc:"held, draining: it gets no batches. failing: other machines are preferred. Omitted if it is healthy"`
	Why      string            `json:"why,omitempty" doc:"The reason for its standing, or the gates that it cannot serve because the server has another version"`
}

// GateList returns the gates that campaigns can use, and the gate machines.
func (c *Client) GateList(ctx context.Context) (GateList, error) {
	return get[GateList](ctx, c, "/v1/gates", nil)
}

// OpenStaged downloads a staged file from the leader and returns its size, or loop.ErrNotFound. The size is
// math.MaxInt64 if a proxy hides it. The caller closes the file.
func (c *Client) OpenStaged(ctx context.Context, worker, unitID, name string) (io.ReadCloser, int64, error) {
	answer, err := c.send(ctx, request{method: http.MethodGet, path: segments("v1", "staging", worker, unitID, name, "content"),
		header: http.Header{"Accept-Encoding": {"identity"}}}) // so that a proxy keeps the length
	if err != nil {
		return nil, 0, err
	}
	if answer.ContentLength < 0 {
		return answer.Body, math.MaxInt64, nil
	}
	return answer.Body, answer.ContentLength, nil
}
