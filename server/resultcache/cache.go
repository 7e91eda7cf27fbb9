package resultcache

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"hone/api"
	"hone/internal/wait"
	"hone/loop"
)

const (
	// A result whose inputs have changed is recomputed when its age reaches refreshAfter or costFactor times its
	// computation time, whichever is longer. maxInterval caps that interval, because on a busy machine most of the time
	// is spent waiting.
	refreshAfter = 10 * time.Second
	costFactor   = 10
	maxInterval  = 40 * time.Second
	// recheckAfter is the interval if only the sequence has changed. It covers changes that Inputs miss, such as an
	// erasure.
	recheckAfter = 5 * time.Minute
	// staleGrace is how much longer than the interval a result is served after it was last known to be current.
	staleGrace = 20 * time.Second

	computeTimeout = time.Minute
	maxResults     = 512 // keys in a cache
	maxComputing   = 32  // concurrent computations of a cache
)

// errTimeout matches loop.ErrUnavailable, by its status, and so is not cached.
var errTimeout = api.NewProblem(http.StatusServiceUnavailable,
	"the result was not computed within a minute, probably because the server is busy: retry the request")

// Revision is the state that a result is computed from.
type Revision struct {
	// Inputs summarises the part of the state that the result depends on. Sequence is the state's log position.
	Inputs   string
	Sequence uint64
	// Settled says that Inputs are not expected to change soon. An outdated result is then refreshed at once.
	Settled bool
	slowly  bool
}

// Slowly returns the revision for a result that changes little from one refresh to the next, such as a running total.
// It is refreshed half as often.
func (r Revision) Slowly() Revision {
	r.slowly = true
	return r
}

// computation is a result, or will be one when done is closed.
type computation struct {
	Revision
	done     chan struct{}
	duration time.Duration
	value    any
	err      error
}

// slot holds the latest result for a key, and its successor while that is computed.
type slot struct {
	latest, next *computation
	// finishedAt is when latest was completed, validAt when it was last known to be current, and usedAt when it was
	// last requested.
	finishedAt, validAt, usedAt time.Time
}

// Cache holds results by key. Its zero value is empty.
type Cache struct {
	mu        sync.Mutex
	slots     map[string]*slot
	computing int
}

// Get returns the result for a key. The result reflects at least the sequence atLeast, which must not exceed that of
// revision. compute must read the state that revision describes; it runs at most once at a time per key.
func Get[T any](
	ctx context.Context,
	cache *Cache,
	key string,
	revision Revision,
	atLeast uint64,
	compute func(context.Context) (T, error),
) (out T, _ error) {
	for {
		result, err := cache.choose(ctx, key, revision, atLeast, func(ctx context.Context) (any, error) {
			return compute(ctx)
		})
		if err != nil {
			return out, err
		}
		if !wait.For(ctx, result.done) {
			return out, fmt.Errorf("the result is still being computed: %w", loop.ErrUnavailable)
		}

		// A computation that was already under way may be too old for this caller. The next turn starts a newer one.
		if result.Sequence >= atLeast || result.err != nil {
			out, _ = result.value.(T)
			return out, result.err
		}
	}
}

// choose returns the computation whose result a request gets, and starts a new one if a refresh is due.
func (c *Cache) choose(
	ctx context.Context, key string, revision Revision, atLeast uint64, compute func(context.Context) (any, error),
) (*computation, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	s := c.slot(key)

	usable, refreshDue := s.revalidate(revision, atLeast)
	if refreshDue && s.next == nil && c.computing < maxComputing {
		c.computing++
		s.next = &computation{Revision: revision, done: make(chan struct{})}
		go c.run(context.WithoutCancel(ctx), s, s.next, compute)
	}

	switch {
	case usable:
		return s.latest, nil
	case s.next == nil:
		return nil, fmt.Errorf("%d other results are being computed: %w", c.computing, loop.ErrUnavailable)
	}
	return s.next, nil
}

// revalidate compares the slot's latest result with a revision, and advances validAt if the result is current. If it is
// both usable and due, the caller gets the old result without waiting.
//
//	latest result                           usable        refresh due
//	none, or from before atLeast            no            yes
//	same Inputs and Sequence                yes           no
//	same Inputs, younger than recheckAfter  yes           no: Inputs is trusted for that long
//	other Inputs, which are Settled         for a while   yes
//	any other, or an error                  for a while   once its age reaches the interval
//
// For example, a result that took 2 s has an interval of 20 s. After its inputs change, it is usable until 20 + 2 +
// 20 s (staleGrace) after validAt. A later request waits for its successor.
func (s *slot) revalidate(revision Revision, atLeast uint64) (usable, refreshDue bool) {
	cached := s.latest
	if cached == nil || cached.Sequence < atLeast {
		return false, true
	}

	age := time.Since(s.finishedAt)
	recheckDue := cached.Sequence != revision.Sequence && age >= recheckAfter
	changed := cached.Inputs != revision.Inputs || cached.err != nil || recheckDue
	if !changed {
		s.validAt = time.Now()
	}

	interval := min(max(refreshAfter, costFactor*cached.duration), maxInterval)
	if revision.slowly {
		interval *= 2
	}
	hasSettled := revision.Settled && cached.Inputs != revision.Inputs
	return time.Since(s.validAt) < interval+cached.duration+staleGrace, hasSettled || (changed && age >= interval)
}

// slot returns a key's slot. To make room for a new one, it drops the least recently used.
func (c *Cache) slot(key string) *slot {
	s := c.slots[key]
	if s == nil {
		if c.slots == nil {
			c.slots = map[string]*slot{}
		}

		if len(c.slots) >= maxResults {
			oldest := ""
			for candidate, other := range c.slots {
				if oldest == "" || other.usedAt.Before(c.slots[oldest].usedAt) {
					oldest = candidate
				}
			}
			delete(c.slots, oldest)
		}

		s = &slot{}
		c.slots[key] = s
	}

	s.usedAt = time.Now()
	return s
}

// unauthenticated reports whether the credentials of the caller that started a computation were rejected. Such a result
// says nothing about later callers.
func unauthenticated(err error) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return ok && problem.Status == http.StatusUnauthorized
}

// run performs a computation, and makes it the slot's latest result unless its error is transient or the caller's own.
func (c *Cache) run(ctx context.Context, s *slot, result *computation, compute func(context.Context) (any, error)) {
	ctx, cancel := context.WithTimeout(ctx, computeTimeout)
	defer cancel()

	began := time.Now()
	defer func() {
		if cause := recover(); cause != nil { // as net/http would, had the handler panicked
			result.err = fmt.Errorf("compute a result: panic: %v", cause)
		}

		c.mu.Lock()
		defer c.mu.Unlock()

		c.computing--
		if result.err == nil { // a timeout must not delay the next attempt
			result.duration = time.Since(began)
		}

		s.next = nil
		if !errors.Is(result.err, loop.ErrUnavailable) && !unauthenticated(result.err) {
			s.latest = result
			s.finishedAt = time.Now()
			s.validAt = time.Now()
		}
		close(result.done)
	}()

	result.value, result.err = compute(ctx)
	if result.err != nil && ctx.Err() != nil {
		result.err = errTimeout
	} else if errors.Is(result.err, context.Canceled) || errors.Is(result.err, context.DeadlineExceeded) {
		// The leader changed, or a step reached its own timeout. A retry may succeed.
		result.err = fmt.Errorf("%w: %w", result.err, loop.ErrUnavailable)
	}
}
