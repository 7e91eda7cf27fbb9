package schedule

import (
	"cmp"
	"container/heap"
	"time"
)

// timer enqueues a span when its retry delay or its avoidance of a worker ends.
type timer struct {
	pause bool
	at    time.Time
	order uint64
	track *track
	span  span
	avoid string
}

func (t timer) precedes(other timer) bool {
	return cmp.Or(t.at.Compare(other.at), cmp.Compare(t.order, other.order)) < 0
}

func (timer) moved(int) {}

// advance moves the schedule's clock forward and fires the timers that are due.
func (s *Schedule) advance(now time.Time) {
	if now.After(s.now) {
		if !s.now.IsZero() {
			s.fairShare.pass(now.Sub(s.now), s.slots)
		}
		s.now = now
	}
	if !s.wakeup.IsZero() && !s.wakeup.After(s.now) {
		s.wakeup, s.behind, s.asked = time.Time{}, true, false
	}
	for len(s.timers) > 0 && !s.timers[0].at.After(s.now) {
		t := heap.Pop(&s.timers).(timer)
		if t.pause {
			eachRun(t.span.from, t.span.to, t.track.paused.word, func(from, to uint64) {
				t.track.paused.remove(from, to)
				t.track.pending.add(from, to)
			})
		}
		// A timer with no pending indices may refer to a discarded track.
		if _, _, ok := t.track.pending.next(t.span.from, t.span.to, 1); ok {
			// Failed units go to the back, because they may fail again.
			s.queue(t.track, t.span, t.avoid, t.span.unit && t.span.fails == 0)
		}
	}
}

// wait queues a span later.
func (s *Schedule) wait(t timer) {
	s.order++
	t.order = s.order
	heap.Push(&s.timers, t)
}
