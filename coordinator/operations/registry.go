package operations

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"hone/api"
)

// maxEnded is the number of finished operations that a Registry keeps.
const maxEnded = 100

// ProgressFunc reports progress: done out of a total, which is 0 while unknown.
type ProgressFunc func(done, total int64)

// Work is the function that an operation runs.
type Work func(ctx context.Context, progress ProgressFunc) (api.OperationResult, error)

// errTermEnded is the error of an operation that was interrupted by the end of the leader's term.
var errTermEnded = api.NewProblem(http.StatusServiceUnavailable,
	"this node lost leadership before the operation finished: retry the request")

// Registry holds one term's operations, oldest first.
type Registry struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu  sync.Mutex
	all []*Operation
}

// New returns an empty Registry. Its operations are cancelled when ctx ends or Shutdown is called.
func New(ctx context.Context) *Registry {
	r := &Registry{}
	r.ctx, r.cancel = context.WithCancel(ctx)
	return r
}

// Audience says who may see an operation (C39).
type Audience struct {
	// Space is the space whose data it changes, or "". Only those who see the space see the operation.
	Space string
	// Private limits it to operators, and to the token named Caller.
	Private bool
	Caller  string
}

// Operation is a running or finished long-running operation.
type Operation struct {
	Audience

	done chan struct{}
	err  error

	mu     sync.Mutex
	status api.Operation
}

// Start returns the running operation with the same ID, or else starts a new one.
func (r *Registry) Start(status api.Operation, audience Audience, work Work) *Operation {
	r.mu.Lock()
	defer r.mu.Unlock()

	existing := slices.IndexFunc(r.all, func(o *Operation) bool { return o.status.ID == status.ID })
	if existing >= 0 && !r.all[existing].ended() {
		return r.all[existing]
	}
	if existing >= 0 {
		r.all = slices.Delete(r.all, existing, existing+1)
	}

	// Drop the oldest finished operations, leaving room for this one among the maxEnded.
	ended := 0
	for i := len(r.all) - 1; i >= 0; i-- {
		if r.all[i].ended() {
			ended++
			if ended >= maxEnded {
				r.all = slices.Delete(r.all, i, i+1)
			}
		}
	}

	status.State = api.OperationRunning
	status.Began = time.Now().UTC()
	o := &Operation{Audience: audience, done: make(chan struct{}), status: status}
	r.all = append(r.all, o)
	if r.ctx.Err() != nil {
		o.end(api.OperationResult{}, errTermEnded)
		return o
	}

	r.running.Go(func() {
		result, err := work(context.WithValue(r.ctx, operationKey{}, o), o.setProgress)
		if err != nil && r.ctx.Err() != nil {
			err = errTermEnded
		}
		o.end(result, err)
	})
	return o
}

// Shutdown cancels all operations and waits for them to return.
func (r *Registry) Shutdown() {
	r.cancel()
	r.mu.Lock()
	r.mu.Unlock() //nolint:staticcheck // barrier: every later Start sees the cancellation
	r.running.Wait()
}

// All returns the operations, oldest first.
func (r *Registry) All() []*Operation {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all)
}

// operationKey is the context key under which an operation's work finds its *Operation.
type operationKey struct{}

// Advance adds to the progress of the operation that ctx belongs to, if any. It is for work without a known total.
func Advance(ctx context.Context, done int) {
	if o, ok := ctx.Value(operationKey{}).(*Operation); ok {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.status.Done += int64(done)
	}
}

func (o *Operation) setProgress(done, total int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.status.Done = done
	o.status.Of = total
}

func (o *Operation) end(result api.OperationResult, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()

	o.status.State = api.OperationDone
	o.status.Result = result
	o.err = err
	if err != nil {
		o.status.State = api.OperationFailed
		o.status.Problem = api.ProblemFrom(err)
	}

	o.status.Ended = new(time.Now().UTC())
	close(o.done)
}

func (o *Operation) ended() bool {
	select {
	case <-o.done:
		return true
	default:
		return false
	}
}

// Status returns the operation's current status.
func (o *Operation) Status() api.Operation {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.status
}

// Wait waits for the result or until ctx ends. Cancelling ctx does not cancel the operation.
func (o *Operation) Wait(ctx context.Context) (api.OperationResult, error) {
	select {
	case <-o.done:
		return o.status.Result, o.err
	case <-ctx.Done():
		return api.OperationResult{}, ctx.Err()
	}
}
