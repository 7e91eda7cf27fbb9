package resultcache

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"hone/api"
	"hone/loop"
)

const (
	// A result whose inputs have changed is computed again at the age refreshAfter or, if that is later, at costFactor
	// times the time that it took. maxInterval bounds that age, because on a busy machine most of the time is waiting.
	refreshAfter = 10 * time.Second
	costFactor   = 10
	maxInterval  = 40 * time.Second
	// recheckAfter is that age if only the sequence has changed. It covers changes that Inputs miss, such as an erasure.
	recheckAfter = 5 * time.Minute
	// grace is how much longer than that age a result is served after it was last known to be current.
	grace = 20 * time.Second

	computeTimeout = time.Minute
	maxResults     = 512
	maxComputing   = 32
)

var errTimeout = api.NewProblem(http.StatusServiceUnavailable, "the result was not computed within a minute, probably because the server is busy: retry the request")

// Revision is the state that a result is computed from.
type Revision struct {
	// Inputs summarises the part of the state that the result depends on.
	Inputs   string
	Sequence uint64
	slowly   bool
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
	done  chan struct{}
	took  time.Duration
	value any
	err   error
}

// slot holds the latest result for a key, and its successor while that is computed.
type slot struct {
	latest, next *computation
	// finished is when latest was completed, current when it was last known to be current, and used when it was last
	// requested.
	finished, current, used time.Time
}

// Cache holds results by key. Its zero value is empty.
type Cache struct {
	mu        sync.Mutex
	slots     map[string]*slot
	computing int
}

// Get returns the result for a key, which reflects at least the sequence atLeast, which must not exceed now's. compute
// must read the state of now; it runs at most once at a time per key.
func Get[T any](ctx context.Context, r *Cache, key string, now Revision, atLeast uint64, compute func(context.Context) (T, error)) (out T, _ error) {
	for {
		c, err := r.choose(ctx, key, now, atLeast, func(ctx context.Context) (any, error) { return compute(ctx) })
		if err != nil {
			return out, err
		}
		select {
		case <-c.done:
		case <-ctx.Done():
			return out, fmt.Errorf("the result is still being computed: %w", loop.ErrUnavailable)
		}
		if c.Sequence >= atLeast || c.err != nil {
			out, _ = c.value.(T)
			return out, c.err
		}
	}
}

// choose returns the computation that answers a request, and starts one if it is due.
func (r *Cache) choose(ctx context.Context, key string, now Revision, atLeast uint64, compute func(context.Context) (any, error)) (*computation, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.slot(key)
	usable, due := false, true
	if old := s.latest; old != nil && old.Sequence >= atLeast {
		age := time.Since(s.finished)
		changed := old.Inputs != now.Inputs || old.err != nil || old.Sequence != now.Sequence && age >= recheckAfter
		if !changed {
			s.current = time.Now()
		}
		interval := min(max(refreshAfter, costFactor*old.took), maxInterval)
		if now.slowly {
			interval *= 2
		}
		usable, due = time.Since(s.current) < interval+old.took+grace, changed && age >= interval
	}
	if due && s.next == nil && r.computing < maxComputing {
		r.computing++
		s.next = &computation{Revision: now, done: make(chan struct{})}
		go r.run(context.WithoutCancel(ctx), s, s.next, compute)
	}
	switch {
	case usable:
		return s.latest, nil
	case s.next == nil:
		return nil, fmt.Errorf("%d other results are being computed: %w", r.computing, loop.ErrUnavailable)
	}
	return s.next, nil
}

// slot returns a key's slot. To make room for a new one, it drops the least recently used.
func (r *Cache) slot(key string) *slot {
	s := r.slots[key]
	if s == nil {
		if r.slots == nil {
			r.slots = map[string]*slot{}
		}
		if len(r.slots) >= maxResults {
			oldest := ""
			for other, o := range r.slots {
				if oldest == "" || o.used.Before(r.slots[oldest].used) {
					oldest = other
				}
			}
			delete(r.slots, oldest)
		}
		s = &slot{}
		r.slots[key] = s
	}
	s.used = time.Now()
	return s
}

// unauthenticated reports whether the credentials of the caller that started a computation were rejected. Such a result
// says nothing about later callers.
func unauthenticated(err error) bool {
	refusal, ok := errors.AsType[*api.Problem](err)
	return ok && refusal.Status == http.StatusUnauthorized
}

func (r *Cache) run(ctx context.Context, s *slot, c *computation, compute func(context.Context) (any, error)) {
	ctx, cancel := context.WithTimeout(ctx, computeTimeout)
	defer cancel()
	began := time.Now()
	defer func() {
		if cause := recover(); cause != nil { // as net/http would, had the handler panicked
			c.err = fmt.Errorf("compute a result: panic: %v", cause)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.computing--
		if c.err == nil { // a timeout must not delay the next attempt
			c.took = time.Since(began)
		}
		if s.next = nil; !errors.Is(c.err, loop.ErrUnavailable) && !unauthenticated(c.err) {
			s.latest, s.finished, s.current = c, time.Now(), time.Now()
		}
		close(c.done)
	}()
	c.value, c.err = compute(ctx)
	if c.err != nil && ctx.Err() != nil {
		c.err = errTimeout
	} else if errors.Is(c.err, context.Canceled) || errors.Is(c.err, context.DeadlineExceeded) { // a leader change, or a step's own timeout
		c.err = fmt.Errorf("%w: %w", c.err, loop.ErrUnavailable)
	}
}
