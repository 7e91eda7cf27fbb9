package schedule

import (
	"cmp"
	"container/heap"
	"time"
)

// timer enqueues a span when its retry delay or its avoidance of a worker ends.
type timer struct {
	// endsPause means that the span's indices are paused, and become pending when the timer fires.
	endsPause bool
	at        time.Time
	seq       uint64
	track     *track
	span      span
	avoid     string
}

func (t timer) precedes(other timer) bool {
	return cmp.Or(t.at.Compare(other.at), cmp.Compare(t.seq, other.seq)) < 0
}

func (timer) setIndex(int) {}

// advance moves the schedule's clock forward and fires the timers that are due.
func (s *Schedule) advance(now time.Time) {
	if now.After(s.now) {
		if !s.now.IsZero() {
			s.fairShare.advance(now.Sub(s.now), s.slots)
		}
		s.now = now
	}

	if !s.wakeup.IsZero() && !s.wakeup.After(s.now) {
		s.wakeup = time.Time{}
		s.wakeupDue = true
		s.allPolled = false
	}

	for len(s.timers) > 0 && !s.timers[0].at.After(s.now) {
		t := heap.Pop(&s.timers).(timer)
		if t.endsPause {
			eachRun(t.span.from, t.span.to, t.track.paused.word, func(from, to uint64) {
				t.track.paused.remove(from, to)
				t.track.pending.add(from, to)
			})
		}

		// A timer with no pending indices may refer to a discarded track.
		if _, _, ok := t.track.pending.nextRun(t.span.from, t.span.to, 1); ok {
			// Failed units go to the back, because they may fail again.
			atFront := t.span.wasUnit && t.span.fails == 0
			s.enqueue(t.track, t.span, t.avoid, atFront)
		}
	}
}

// addTimer enqueues the timer's span at the timer's time.
func (s *Schedule) addTimer(t timer) {
	s.seq++
	t.seq = s.seq
	heap.Push(&s.timers, t)
}
