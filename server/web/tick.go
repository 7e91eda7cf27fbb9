package web

import (
	"slices"
	"sync"
	"time"

	"hone/server/resultcache"
)

// The interval between ticks is costFactor times the time that a tick's renderings take, within these bounds. Open
// pages thus keep the node busy for 1/costFactor of the time, until the interval reaches its maximum.
const (
	minInterval = time.Second
	maxInterval = 10 * time.Second
	costFactor  = 100
)

// tick is the period for which streams share API responses and rendered pages.
type tick struct {
	end       time.Time
	responses resultcache.Memo[*response]
	pages     resultcache.Memo[[]byte]

	mu sync.Mutex
	// active counts the renderings in progress, since start. busy is the time during which there were any.
	active int
	start  time.Time
	busy   time.Duration
}

// measure counts the time until done is called as busy.
func (t *tick) measure() (done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.active++
	if t.active == 1 {
		t.start = time.Now()
	}

	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.active--
		if t.active == 0 {
			t.busy += time.Since(t.start)
		}
	}
}

// ticks starts ticks on demand, so nothing runs while no page is open.
type ticks struct {
	mu   sync.Mutex
	last *tick
	// costs are the busy times of the latest ticks. The smallest is the best estimate of their CPU time, because the
	// others include waiting.
	costs [5]time.Duration
}

// current returns the tick that includes the present.
func (s *ticks) current() *tick {
	s.mu.Lock()
	defer s.mu.Unlock()

	now := time.Now()
	if s.last != nil && now.Before(s.last.end) {
		return s.last
	}

	if s.last != nil {
		// Record the cost of the tick that has ended, and drop the oldest cost.
		copy(s.costs[1:], s.costs[:])
		s.last.mu.Lock()
		s.costs[0] = s.last.busy
		s.last.mu.Unlock()
	}

	interval := costFactor * slices.Min(s.costs[:])
	s.last = &tick{end: now.Add(min(max(interval, minInterval), maxInterval))}
	return s.last
}
