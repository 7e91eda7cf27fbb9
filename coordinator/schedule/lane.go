package schedule

import (
	"container/heap"
)

// lane is one campaign's pending work for one generator. Its queues are grouped by the worker that they avoid, and the
// groups form a heap ordered by their first queue. So the best queue for a worker is in the root group or, if the root
// avoids that worker, in one of its two children. A retried unit avoids its previous worker for a while; new work
// avoids "", which is no worker.
type lane struct {
	campaign  *campaignState
	gen       *generator
	groups    heapOf[*group]
	byAvoided map[string]*group
	heapIndex int // index in its backlog; -1 if absent
}

// group holds the queues of a lane that avoid the same worker.
type group struct {
	avoid     string
	queues    heapOf[*queue]
	heapIndex int
}

// best returns the queue that serves a worker, or nil. If alone is set, the worker is the only one and avoidance is
// ignored.
func (l *lane) best(worker string, alone bool) *queue {
	var best *queue
	for i, g := range l.groups {
		if alone || g.avoid != worker {
			if q := g.queues[0]; best == nil || q.before(best) {
				best = q
			}
			// The root group precedes all others.
			if i == 0 {
				break
			}
		}

		// Only one group avoids the worker. If that is the root, the best is one of its children, at 1 and 2.
		if i == 2 {
			break
		}
	}

	return best
}

// add inserts a non-empty queue into the lane, or repositions it.
func (l *lane) add(q *queue) {
	g := q.group
	if g == nil {
		g = l.byAvoided[q.avoid]
	}

	if g == nil {
		if l.byAvoided == nil {
			l.byAvoided = make(map[string]*group)
		}
		g = &group{avoid: q.avoid, heapIndex: -1}
		l.byAvoided[q.avoid] = g
	}

	q.lane = l
	q.group = g
	if q.heapIndex < 0 {
		heap.Push(&g.queues, q)
	} else {
		heap.Fix(&g.queues, q.heapIndex)
	}

	if g.heapIndex < 0 {
		heap.Push(&l.groups, g)
	} else {
		heap.Fix(&l.groups, g.heapIndex)
	}
}

// remove deletes a queue from the lane.
func (l *lane) remove(q *queue) {
	g := q.group
	q.lane = nil
	q.group = nil
	heap.Remove(&g.queues, q.heapIndex)
	if len(g.queues) > 0 {
		heap.Fix(&l.groups, g.heapIndex)
		return
	}

	// heap.Remove would compare the empty group, which has no first queue. So swap it to the end by hand and fix the
	// position of its replacement.
	heapIndex := g.heapIndex
	last := len(l.groups) - 1
	l.groups.Swap(heapIndex, last)
	l.groups.Pop()
	if heapIndex < last {
		heap.Fix(&l.groups, heapIndex)
	}
	delete(l.byAvoided, q.avoid)
}

// These methods implement heapItem.

func (g *group) precedes(other *group) bool { return g.queues[0].before(other.queues[0]) }
func (g *group) setIndex(to int)            { g.heapIndex = to }

func (q *queue) precedes(other *queue) bool { return q.before(other) }
func (q *queue) setIndex(to int)            { q.heapIndex = to }

// enqueue adds a span of pending indices at the front or the back of the track's queue that avoids the given worker.
func (s *Schedule) enqueue(t *track, sp span, avoid string, atFront bool) {
	if !t.isOffered() {
		return
	}

	q := t.queues[avoid]
	if q == nil {
		q = &queue{track: t, avoid: avoid, heapIndex: -1}
		if t.queues == nil {
			t.queues = make(map[string]*queue)
		}
		t.queues[avoid] = q
	}

	if atFront || !q.spans.extend(sp) {
		q.spans.push(sp, atFront)
	}
	s.reposition(q)
	if avoid != "" { // the timer ends the avoidance
		s.addTimer(timer{at: s.now.Add(s.options.AvoidFor), track: t, span: sp})
	}
}

// reposition positions a queue in its lane, or removes it if it is empty or its campaign is held or out of budget.
func (s *Schedule) reposition(q *queue) {
	t := q.track
	if q.spans.n == 0 || t.campaign.suspended() {
		s.unqueue(q)
		if q.spans.n == 0 {
			delete(t.queues, q.avoid)
		}
		return
	}

	l := q.lane
	if l == nil {
		l = s.lane(t)
	}
	l.add(q)
	s.allPolled = false // there is new work for the waiting workers
}

// lane returns the lane for a track's queues, creating it if needed.
func (s *Schedule) lane(t *track) *lane {
	b := t.gen.backlog
	if b == nil {
		b = &backlog{byCampaign: make(map[string]*lane)}
		t.gen.backlog = b
		s.backlogs[t.gen.name] = b
		s.drainCache = drainOrderCache{} // the cached orders lack the new backlog
	}

	l := b.byCampaign[t.place.Campaign]
	if l == nil {
		l = &lane{campaign: t.campaign, gen: t.gen, heapIndex: -1}
		b.byCampaign[t.place.Campaign] = l
		heap.Push(&b.lanes, l)
		s.unplanned.add(l)
		s.replan()
	}
	return l
}

// unqueue removes a queue from its lane, if any, and the lane from its backlog if it becomes empty.
func (s *Schedule) unqueue(q *queue) {
	l := q.lane
	if l == nil {
		return
	}

	l.remove(q)
	if len(l.groups) > 0 {
		return
	}

	b := l.gen.backlog
	heap.Remove(&b.lanes, l.heapIndex)
	s.unplanned.remove(l)
	delete(b.byCampaign, l.campaign.name)

	if len(b.lanes) == 0 {
		l.gen.backlog = nil
		delete(s.backlogs, l.gen.name)
		s.replan()
	}
}
