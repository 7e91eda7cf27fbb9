package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"time"

	"hone/loop"
)

// Operate is the body of POST /v1/operations. Exactly one field must be set.
type Operate struct {
	Publish *Publish    `json:"publish,omitempty" doc:"Same as the body of POST /v1/datasets"`
	Import  *ImportInto `json:"import,omitempty" doc:"Same as the body of POST /v1/datasets/NAME/import, plus the dataset name"`
	Collect *Collect    `json:"collect,omitempty" doc:"Same as the body of POST /v1/lake/collect"`
}

// ImportInto is an import with the name of its dataset.
type ImportInto struct {
	Name string `json:"name" example:"real-eval"`
	Import
}

// The states of an operation.
const (
	OperationRunning = "running"
	OperationDone    = "done"
	OperationFailed  = "failed"
)

// Operation is a long-running operation. The server continues it even if no client waits.
type Operation struct {
	ID      string     `json:"id" doc:"Derived from the request, so an identical request joins the running operation"`
	Kind    string     `json:"kind" enum:"publish,import,collect" doc:"Deletions and withdrawals of assets have the kind collect, and a request"`
	Request string     `json:"request,omitempty" example:"erase-samples" doc:"The ID of the route that started a deletion or a withdrawal of assets"`
	Dataset string     `json:"dataset,omitempty" doc:"The dataset being published or imported"`
	State   string     `json:"state" enum:"running,done,failed"`
	Done    int64      `json:"done" doc:"Samples processed, lake objects scanned, or queries of a deletion"`
	Of      int64      `json:"of,omitempty" doc:"The total, once it is known"`
	Began   time.Time  `json:"began_at"`
	Ended   *time.Time `json:"ended_at,omitempty"`
	// Result is set when the operation is done, and Problem when it has failed.
	Result  OperationResult `json:"result"`
	Problem *Problem        `json:"problem,omitempty" doc:"The error, with the HTTP status that a synchronous request would get"`
}

// OperationResult holds the result in one field, which depends on the operation:
//
//	operation                       Kind     field
//	publication of a dataset        publish  Published
//	import                          import   Imported
//	garbage collection of the lake  collect  Collected
//	deletion                        collect  Deleted
//	withdrawal of assets            collect  Withdrawn
type OperationResult struct {
	Published *Published `json:"published,omitempty"`
	Imported  *Imported  `json:"imported,omitempty"`
	Collected *Collected `json:"collected,omitempty"`

	Deleted   *Deletion        `json:"deleted,omitempty"`
	Withdrawn *AssetsWithdrawn `json:"withdrawn,omitempty"`
}

// OperationList is the response to GET /v1/operations.
type OperationList struct {
	Operations []Operation `json:"operations" doc:"The leader's running and most recently finished operations, oldest first"`
}

// Operations lists running and recently finished operations.
func (c *Client) Operations(ctx context.Context) ([]Operation, error) {
	list, err := get[OperationList](ctx, c, operationsPath, url.Values{"all": {"true"}})
	return list.Operations, err
}

const operationsPath = "/v1/operations"

// pollInterval is the duration of one long poll for an operation, and so the interval between calls of Working.
const pollInterval = time.Second

// Operate starts an operation, or joins an identical running one, and waits for it to finish. The server continues
// if ctx ends. After a leader change, Operate restarts the operation on the new leader.
func (c *Client) Operate(ctx context.Context, o Operate) (OperationResult, error) {
	start, err := jsonRequest(operationsPath, o)
	if err != nil {
		return OperationResult{}, err
	}
	start.query = url.Values{"wait": {pollInterval.String()}}
	return c.runWithRestarts(ctx, start, new(json.RawMessage)) // this route has no immediate result
}

// postLong is postJSON for a route that runs as an operation. The server either responds with the result at once, or
// with an operation to poll. In the second case, field selects the value from the operation's result.
func postLong[T any](
	ctx context.Context, c *Client, path string, body any, field func(OperationResult) *T,
) (out T, err error) {
	start, err := jsonRequest(path, body)
	if err != nil {
		return out, err
	}
	start.header.Set("Prefer", "respond-async") // allows the server to respond with an operation

	result, err := c.runWithRestarts(ctx, start, &out)
	if polled := field(result); polled != nil {
		out = *polled
	}
	return out, err
}

// runWithRestarts calls startAndPoll, and calls it again if the operation fails with a retryable problem.
func (c *Client) runWithRestarts(ctx context.Context, start request, immediateResult any) (OperationResult, error) {
	// Only the operation's own problem goes to c.retry. A request that failed has used up its retry budget already.
	var op Operation
	var requestErr error
	operationErr := c.retry(ctx, func() error {
		op, requestErr = c.startAndPoll(ctx, start, immediateResult)
		if op.Problem != nil {
			return op.Problem
		}
		return nil
	})
	return op.Result, cmp.Or(requestErr, operationErr)
}

// startAndPoll starts or joins an operation and polls until it ends. The outer loop repeats only if the operation was
// lost in a leader change. If the route responds with its result at once, that is decoded into immediateResult.
func (c *Client) startAndPoll(ctx context.Context, start request, immediateResult any) (Operation, error) {
	wait := url.Values{"wait": {pollInterval.String()}}
	for {
		var op Operation
		response, err := do[json.RawMessage](ctx, c, start)
		if err == nil {
			err = json.Unmarshal(response, &op)
		}

		if err == nil && op.State == "" { // every operation has a state, so this is the result itself
			err = json.Unmarshal(response, immediateResult)
		}
		if err != nil {
			return op, err
		}

		for op.State == OperationRunning {
			if c.Working != nil {
				c.Working(op)
			}

			next, err := get[Operation](ctx, c, v1Path("operations", op.ID), wait)
			if errors.Is(err, loop.ErrNotFound) {
				break // a new leader does not know the operation: start it again
			}
			if err != nil {
				return op, err
			}
			op = next
		}

		if op.State != OperationRunning {
			return op, nil
		}
	}
}

// resultField dereferences the expected field of an OperationResult. err is the error of the call that returned the
// result. If that is nil although the field is missing, resultField returns an error of its own.
func resultField[T any](field *T, err error) (T, error) {
	if field == nil {
		var zero T
		if err == nil {
			err = errors.New("the server returned the result of a different kind of operation")
		}
		return zero, err
	}
	return *field, err
}
