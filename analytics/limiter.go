package analytics

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hone/internal/lists"
	"hone/internal/wait"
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
	tickets []*ticket   // in order of arrival
	timer   *time.Timer // calls update again while any query waits
}

// ticket tracks one query from arrival to completion. It is guarded by the limiter's mu.
type ticket struct {
	limiter *queryLimiter
	// The query's state:
	//   - admitted: the query has a slot.
	//   - protected: the query cannot be preempted.
	//   - preempted: the query was told to release its slot.
	//   - sending: the query has rows to send, and waits for protection.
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
func (l *queryLimiter) enqueue() *ticket {
	t := &ticket{limiter: l, changed: make(chan struct{}, 1)}
	l.update(func() { l.tickets = append(l.tickets, t) })
	return t
}

// release removes the query from the limiter, and frees its slot.
func (t *ticket) release() {
	l := t.limiter
	l.update(func() { l.tickets = slices.DeleteFunc(l.tickets, func(other *ticket) bool { return other == t }) })
}

// wait blocks until the query has a slot.
func (t *ticket) wait(ctx context.Context) error { return t.await(ctx, &t.admitted) }

// protect blocks until the query can no longer be preempted. ctx is the context that run passed to the process.
func (t *ticket) protect(ctx context.Context) error {
	t.limiter.update(func() { t.sending = true })
	return t.await(ctx, &t.protected)
}

// await blocks until state, a field of the ticket, is true.
func (t *ticket) await(ctx context.Context, state *bool) error {
	for {
		t.limiter.mu.Lock()
		reached := *state
		t.limiter.mu.Unlock()

		if reached {
			return nil
		}

		if !wait.For(ctx, t.changed) {
			return ctx.Err()
		}
	}
}

// run runs the process of an admitted query. After errPreempted the query has lost its slot and must wait again.
func (t *ticket) run(ctx context.Context, process func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	t.limiter.update(func() {
		t.startedAt = time.Now()
		t.stop = stop
	})
	err := process(ctx)
	t.limiter.update(func() {
		// A process that finished before the preemption reached it keeps its result.
		if t.preempted && err != nil {
			err = errPreempted
			t.admitted = false
			t.preempted = false
		}
		t.longestRun = t.runTime(time.Now())
		t.startedAt = time.Time{}
		t.stop = nil
		t.sending = false
	})

	return err
}

// runTime returns a lower bound on the query's running time.
func (t *ticket) runTime(now time.Time) time.Duration {
	if t.startedAt.IsZero() {
		return t.longestRun
	}
	return max(t.longestRun, now.Sub(t.startedAt))
}

// preemptThreshold returns how long another query must have run before this one may preempt it. It grows with each run,
// so that two slow queries preempt each other only a few times; a larger factor would make that fewer still.
func (t *ticket) preemptThreshold() time.Duration { return max(slowAfter, 4*t.longestRun) }

// grant gives the query a slot, with or without protection, and wakes it.
func (t *ticket) grant(protected bool) {
	t.admitted = true
	t.protected = protected
	wait.Signal(t.changed)
}

// update calls change under the lock, and then reassigns the slots.
func (l *queryLimiter) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()

	change()
	if l.timer != nil {
		l.timer.Stop()
	}

	now := time.Now()
	l.protectSlow(now)
	if waiting := l.admit(); len(waiting) > 0 {
		l.preempt(waiting, now)
		// Running queries become slow as time passes, so check again while any query waits.
		l.timer = time.AfterFunc(slowAfter/5, func() { l.update(func() {}) })
	}
}

// count returns the numbers of admitted and of protected queries.
func (l *queryLimiter) count() (admitted, protected int) {
	for _, t := range l.tickets {
		if t.admitted {
			admitted++
		}
		if t.protected {
			protected++
		}
	}
	return admitted, protected
}

// protectSlow protects the oldest queries that are slow or have rows to send.
func (l *queryLimiter) protectSlow(now time.Time) {
	admitted, protected := l.count()
	for _, t := range l.tickets {
		// Skip a query that is protected already, is giving up its slot, or needs a slot when none is free.
		if t.protected || t.preempted || (!t.admitted && admitted == 2*l.concurrency) {
			continue
		}

		// Queries with rows to send may take all slots but one; merely slow ones only half of them.
		isSlow := t.runTime(now) >= slowAfter
		protectAsSending := t.sending && protected < 2*l.concurrency-1
		protectAsSlow := isSlow && protected < l.concurrency
		if protectAsSending || protectAsSlow {
			protected++
			if !t.admitted {
				admitted++
			}
			t.grant(true)
		}
	}
}

// admit assigns the free slots, and returns the queries that still wait, shortest first.
func (l *queryLimiter) admit() (waiting []*ticket) {
	waiting = lists.Filter(l.tickets, func(t *ticket) bool { return !t.admitted })

	lists.SortBy(waiting, (*ticket).preemptThreshold)
	admitted, protected := l.count()

	// Two limits apply: the total number of slots, and the number of unprotected queries.
	unprotected := admitted - protected
	free := max(0, min(len(waiting), 2*l.concurrency-admitted, l.concurrency-unprotected))
	for _, t := range waiting[:free] {
		t.grant(false)
	}
	return waiting[free:]
}

// preempt frees a slot for each waiting query that may be shorter than a running one.
func (l *queryLimiter) preempt(waiting []*ticket, now time.Time) {
	var running []*ticket // the queries that have a process, and may be preempted
	for _, t := range l.tickets {
		if t.preempted && len(waiting) > 0 {
			waiting = waiting[1:] // this slot is about to be free
		} else if t.stop != nil && !t.protected && !t.preempted {
			running = append(running, t)
		}
	}

	// Pair the longest running query with the shortest waiting one, and so on.
	lists.SortByDescending(running, func(t *ticket) time.Duration { return t.runTime(now) })
	for i, t := range lists.Head(running, len(waiting)) {
		if t.runTime(now) >= waiting[i].preemptThreshold() {
			t.preempted = true
			t.stop(errPreempted)
		}
	}
}
