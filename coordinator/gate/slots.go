package gate

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"hone/internal/wait"
	"hone/loop"
)

// Slotted is a gate that runs outside this process, such as a program. Its calls occupy its own
// slots and none of the stage's workers, so a slow one delays only the campaigns that name it.
type Slotted interface {
	Gate
	// Slots is how many calls may run at a time.
	Slots() int
}

// rank orders the samples that wait for a slot: by priority, then by the arrival of their deliveries, so that the
// first delivery is committed first.
type rank struct {
	priority int
	arrival  uint64
}

// slots is a semaphore that serves waiters by rank.
type slots struct {
	// memory is the budget for the samples of the campaigns whose last slotted gate this is.
	memory *memoryBudget
	// size is the number of slots, and batch the number of samples that may share one (batch.go).
	size, batch int

	mu      sync.Mutex
	used    int
	waiting []*waiter // sorted, next waiter first
	// inBatches counts the samples in running batches. suspect holds the samples on which the gate has failed.
	inBatches int
	suspect   map[loop.Digest]bool
}

// waiter is a sample in the queue for a slot.
type waiter struct {
	rank
	// ready is closed when the waiter is granted a slot, or when the batch that took it has ended.
	ready chan struct{}
	// batchable is nil unless the gate is [Batched].
	batchable *batchable
}

// acquire waits for a slot, for a sample that shares its call with no other.
func (s *slots) acquire(ctx context.Context, r rank) error { return s.wait(ctx, &waiter{rank: r}) }

// wait returns nil once the waiter has a slot, or has been taken into a batch that has ended.
func (s *slots) wait(ctx context.Context, w *waiter) error {
	s.mu.Lock()
	if s.used < s.size {
		s.used++
		s.mu.Unlock()
		return nil
	}

	w.ready = make(chan struct{})

	// Queue by descending priority, then by arrival. The final -1 places the waiter after those of equal rank.
	at, _ := slices.BinarySearchFunc(s.waiting, w, func(a, b *waiter) int {
		return cmp.Or(b.priority-a.priority, cmp.Compare(a.arrival, b.arrival), -1)
	})
	s.waiting = slices.Insert(s.waiting, at, w)
	s.mu.Unlock()

	if wait.For(ctx, w.ready) {
		return nil
	}

	s.mu.Lock()
	at = slices.Index(s.waiting, w)
	if at >= 0 {
		s.waiting = slices.Delete(s.waiting, at, at+1)
	}
	s.mu.Unlock()

	// The context has ended, but the waiter may have got a slot or been taken into a batch meanwhile.
	switch {
	case at >= 0: // it was still queued, and holds nothing
	case w.batchable != nil && w.batchable.taken:
		<-w.ready // the gate is still reading the sample
	default: // the slot was granted concurrently
		s.release()
	}
	return ctx.Err()
}

// release passes a slot to the next waiter, or frees it if there is none.
func (s *slots) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) == 0 {
		s.used--
		return
	}
	close(s.waiting[0].ready)
	s.waiting = s.waiting[1:]
}

// latencies are moving averages of how long gates take for a sample, without the wait for a slot.
type latencies struct {
	mu     sync.Mutex
	byGate map[latencyKey]*latency
}

type latencyKey struct{ gate, generator string }

type latency struct {
	mean  float64 // in nanoseconds
	calls int
}

// observe adds one sample's time to the mean of a gate and generator. slots is the gate's number of concurrent calls.
func (l *latencies) observe(gate, generator string, slots int, elapsed time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	key := latencyKey{gate, generator}
	m := l.byGate[key]
	if m == nil {
		m = new(latency)
		l.byGate[key] = m
	}

	m.calls++
	n := m.calls

	// The first call of each slot includes the start of its process, so the mean starts afresh after those calls.
	if n > slots {
		n -= slots
	}

	// A plain mean of the first calls, and then a moving average over about window calls. A larger window is steadier,
	// but follows a change more slowly.
	window := 128 + 4*slots
	m.mean += (float64(elapsed) - m.mean) / float64(min(n, window))
}

// Slots returns how many samples each [Slotted] gate judges at a time, by name: its slots times its batch size.
func (s *Stage) Slots() map[string]int {
	all := make(map[string]int, len(s.slots))
	for name, slots := range s.slots {
		all[name] = slots.size * slots.batch
	}
	return all
}

// Interval is the inverse of a gate's throughput for the samples of a generator: its mean latency
// divided by its slots, or by the stage's workers. It is 0 until the gate has judged such a sample.
func (s *Stage) Interval(gate, generator string) time.Duration {
	s.latencies.mu.Lock()
	defer s.latencies.mu.Unlock()
	if m := s.latencies.byGate[latencyKey{gate, generator}]; m != nil {
		return time.Duration(m.mean / float64(s.concurrency(gate)))
	}
	return 0
}

// concurrency is how many calls of a gate run at a time.
func (s *Stage) concurrency(gate string) int {
	if slots := s.slots[gate]; slots != nil {
		return slots.size
	}
	return cap(s.cpuSlots)
}
