package fleet

import (
	"container/heap"
	"time"
)

// clock is the virtual time and the queue of pending events.
type clock struct {
	now    time.Time
	events eventHeap
	seq    uint64
}

type event struct {
	at  time.Time
	seq uint64 // breaks ties: events run in the order in which they were scheduled
	do  func()
}

// after schedules do to run after d.
func (c *clock) after(d time.Duration, do func()) {
	c.seq++
	heap.Push(&c.events, &event{c.now.Add(d), c.seq, do})
}

type eventHeap []*event

func (h eventHeap) Len() int { return len(h) }
func (h eventHeap) Less(i, j int) bool {
	if h[i].at.Equal(h[j].at) {
		return h[i].seq < h[j].seq
	}
	return h[i].at.Before(h[j].at)
}
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(x any)   { *h = append(*h, x.(*event)) }

// next removes and returns the earliest event.
func (h *eventHeap) next() *event { return heap.Pop(h).(*event) }

func (h *eventHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return e
}
