//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hone/internal/lists"
)

// slowAfter is how long a query may run before it counts as slow.
const slowAfter = 500 * time.Millisecond

// errPreempted kills a query's process to free its slot for another query. The query is retried later.
var errPreempted = errors.New("preempted by a shorter query")

// queryLimiter is admission control for queries: short queries never wait for slow ones to finish.
//
// It has 2×concurrency slots. Up to concurrency queries run unprotected. Queries that turn out to be slow are
// protected, oldest first and up to concurrency of them, and run to completion. Any other slow query keeps its slot
// only until a potentially shorter query waits for it. It is then preempted and restarted later, which is safe because
// queries are read-only.
//
// A query that has begun to send rows cannot be restarted, so it must be protected first. Such queries may
// take all slots but one.
type queryLimiter struct {
	concurrency int

	mu      sync.Mutex
	tickets []*ticket // in order of arrival
	timer   *time.Timer
}

// ticket tracks one query from arrival to completion. It is guarded by the limiter's mu.
type ticket struct {
	limiter *queryLimiter
	// admitted: the query has a slot. protected: it cannot be preempted. preempted: it was told to release its slot.
	// sending: it has rows to send and waits for protection.
	admitted, protected, preempted, sending bool
	// changed is signalled when the query is admitted or protected.
	changed chan struct{}
	// startedAt is the start time of the query's process, and stop kills it. Both are zero while no process runs.
	startedAt time.Time
	stop      context.CancelCauseFunc
	// longestRun is the longest of its earlier runs.
	longestRun time.Duration
}

// enqueue adds a query to the queue. The caller must call release on the ticket.
func (t *queryLimiter) enqueue() *ticket {
	k := &ticket{limiter: t, changed: make(chan struct{}, 1)}
	t.update(func() { t.tickets = append(t.tickets, k) })
	return k
}

func (k *ticket) release() {
	t := k.limiter
	t.update(func() { t.tickets = slices.DeleteFunc(t.tickets, func(o *ticket) bool { return o == k }) })
}

// wait blocks until the query has a slot.
func (k *ticket) wait(ctx context.Context) error { return k.await(ctx, &k.admitted) }

// protect blocks until the query can no longer be preempted. ctx is the context that run passed to the process.
func (k *ticket) protect(ctx context.Context) error {
	k.limiter.update(func() { k.sending = true })
	return k.await(ctx, &k.protected)
}

// await blocks until state, a field of the ticket, is true.
func (k *ticket) await(ctx context.Context, state *bool) error {
	for {
		k.limiter.mu.Lock()
		reached := *state
		k.limiter.mu.Unlock()

		if reached {
			return nil
		}

		select {
		case <-k.changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// run runs the process of an admitted query. After errPreempted the query has lost its slot and must wait again.
func (k *ticket) run(ctx context.Context, process func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	k.limiter.update(func() {
		k.startedAt = time.Now()
		k.stop = stop
	})
	err := process(ctx)
	k.limiter.update(func() {
		if k.preempted && err != nil {
			err = errPreempted
			k.admitted = false
			k.preempted = false
		}
		k.longestRun = k.runTime(time.Now())
		k.startedAt = time.Time{}
		k.stop = nil
		k.sending = false
	})

	return err
}

// runTime returns a lower bound on the query's running time.
func (k *ticket) runTime(now time.Time) time.Duration {
	if k.startedAt.IsZero() {
		return k.longestRun
	}
	return max(k.longestRun, now.Sub(k.startedAt))
}

// preemptThreshold returns how long another query must have run before this one may preempt it. It grows with each run,
// so that two slow queries preempt each other only a few times.
func (k *ticket) preemptThreshold() time.Duration { return max(slowAfter, 4*k.longestRun) }

// grant gives the query a slot, with or without protection, and wakes it.
func (k *ticket) grant(protected bool) {
	k.admitted = true
	k.protected = protected
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

// update calls change under the lock, and then reassigns the slots.
func (t *queryLimiter) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()

	change()
	if t.timer != nil {
		t.timer.Stop()
	}

	now := time.Now()
	t.protectSlow(now)
	if waiting := t.admit(); len(waiting) > 0 {
		t.preempt(waiting, now)
		// Running queries become slow as time passes, so check again while any query waits.
		t.timer = time.AfterFunc(slowAfter/5, func() { t.update(func() {}) })
	}
}

// count returns the numbers of admitted and of protected queries.
func (t *queryLimiter) count() (admitted, protected int) {
	for _, k := range t.tickets {
		if k.admitted {
			admitted++
		}
		if k.protected {
			protected++
		}
	}
	return admitted, protected
}

// protectSlow protects the oldest queries that are slow or have rows to send.
func (t *queryLimiter) protectSlow(now time.Time) {
	admitted, protected := t.count()
	for _, k := range t.tickets {
		// Skip a query that is protected already, is giving up its slot, or needs a slot when none is free.
		if k.protected || k.preempted || (!k.admitted && admitted == 2*t.concurrency) {
			continue
		}

		// Queries with rows to send may take all slots but one; merely slow ones only half of them.
		if (k.sending && protected < 2*t.concurrency-1) || (k.runTime(now) >= slowAfter && protected < t.concurrency) {
			protected++
			if !k.admitted {
				admitted++
			}
			k.grant(true)
		}
	}
}

// admit assigns the free slots, and returns the queries that still wait, shortest first.
func (t *queryLimiter) admit() (waiting []*ticket) {
	for _, k := range t.tickets {
		if !k.admitted {
			waiting = append(waiting, k)
		}
	}

	lists.SortBy(waiting, (*ticket).preemptThreshold)
	admitted, protected := t.count()

	// Two limits apply: the total number of slots, and the number of unprotected queries.
	free := max(0, min(len(waiting), 2*t.concurrency-admitted, t.concurrency-(admitted-protected)))
	for _, k := range waiting[:free] {
		k.grant(false)
	}
	return waiting[free:]
}

// preempt frees a slot for each waiting query that may be shorter than a running one.
func (t *queryLimiter) preempt(waiting []*ticket, now time.Time) {
	var running []*ticket
	for _, k := range t.tickets {
		if k.preempted && len(waiting) > 0 {
			waiting = waiting[1:] // this slot is about to be free
		} else if k.stop != nil && !k.protected && !k.preempted {
			running = append(running, k)
		}
	}

	// Pair the longest running query with the shortest waiting one, and so on.
	lists.SortByDescending(running, func(t *ticket) time.Duration { return t.runTime(now) })
	for i, k := range lists.Head(running, len(waiting)) {
		if k.runTime(now) >= waiting[i].preemptThreshold() {
			k.preempted = true
			k.stop(errPreempted)
		}
	}
}
