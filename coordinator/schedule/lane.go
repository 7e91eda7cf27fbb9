package schedule

import (
	"container/heap"
)

// lane is one campaign's pending work for one generator. Its queues are grouped by the worker that they avoid, and the
// groups form a heap ordered by their first queue. So the best queue for a worker is in the root group or, if the root
// avoids that worker, in one of its two children.
type lane struct {
	claim  *claim
	of     *generator
	groups heapOf[*group]
	by     map[string]*group
	at     int // index in its backlog; -1 if absent
}

type group struct {
	avoid  string
	queues heapOf[*queue]
	at     int
}

// best returns the queue that serves a worker, or nil. If alone is set, the worker is the only one and avoidance is
// ignored.
func (b *lane) best(worker string, alone bool) *queue {
	var best *queue
	for i, g := range b.groups {
		if alone || g.avoid != worker {
			if q := g.queues[0]; best == nil || q.before(best) {
				best = q
			}
			if i == 0 {
				break
			}
		}
		if i == 2 {
			break
		}
	}
	return best
}

// add inserts a non-empty queue into the lane, or repositions it.
func (b *lane) add(q *queue) {
	g := q.group
	if g == nil {
		g = b.by[q.avoid]
	}
	if g == nil {
		if b.by == nil {
			b.by = make(map[string]*group)
		}
		g = &group{avoid: q.avoid, at: -1}
		b.by[q.avoid] = g
	}
	if q.lane, q.group = b, g; q.at < 0 {
		heap.Push(&g.queues, q)
	} else {
		heap.Fix(&g.queues, q.at)
	}
	if g.at < 0 {
		heap.Push(&b.groups, g)
	} else {
		heap.Fix(&b.groups, g.at)
	}
}

// remove deletes a queue from the lane.
func (b *lane) remove(q *queue) {
	g := q.group
	q.lane, q.group = nil, nil
	heap.Remove(&g.queues, q.at)
	if len(g.queues) > 0 {
		heap.Fix(&b.groups, g.at)
		return
	}
	// heap.Remove would compare the empty group, which has no first queue. So swap it to the end by hand and fix the
	// position of its replacement.
	at, last := g.at, len(b.groups)-1
	b.groups.Swap(at, last)
	b.groups.Pop()
	if at < last {
		heap.Fix(&b.groups, at)
	}
	delete(b.by, q.avoid)
}

func (g *group) precedes(other *group) bool { return g.queues[0].before(other.queues[0]) }
func (g *group) moved(to int)               { g.at = to }

func (q *queue) precedes(other *queue) bool { return q.before(other) }
func (q *queue) moved(to int)               { q.at = to }

// queue enqueues a span of pending indices at the front or the back of its track.
func (s *Schedule) queue(t *track, sp span, avoid string, first bool) {
	if t.by == nil {
		return
	}
	q := t.queues[avoid]
	if q == nil {
		q = &queue{track: t, avoid: avoid, at: -1}
		if t.queues == nil {
			t.queues = make(map[string]*queue)
		}
		t.queues[avoid] = q
	}
	if first || !q.spans.extend(sp) {
		q.spans.push(sp, first)
	}
	s.place(q)
	if avoid != "" {
		s.wait(timer{at: s.now.Add(s.o.AvoidFor), track: t, span: sp})
	}
}

// place positions a queue in its lane, or removes it if it is empty or its campaign is held or out of budget.
func (s *Schedule) place(q *queue) {
	t := q.track
	if q.spans.n == 0 || t.claim.suspended() {
		if s.unqueue(q); q.spans.n == 0 {
			delete(t.queues, q.avoid)
		}
		return
	}
	l := q.lane
	if l == nil {
		l = s.lane(t)
	}
	l.add(q)
	s.asked = false
}

// lane returns the lane for a track's queues, creating it if needed.
func (s *Schedule) lane(t *track) *lane {
	b := t.by.backlog
	if b == nil {
		b = &backlog{of: make(map[string]*lane)}
		t.by.backlog, s.backlogs[t.by.name], s.drained = b, b, drained{}
	}
	l := b.of[t.place.Campaign]
	if l == nil {
		l = &lane{claim: t.claim, of: t.by, at: -1}
		b.of[t.place.Campaign] = l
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
	if l.remove(q); len(l.groups) > 0 {
		return
	}
	b := l.of.backlog
	heap.Remove(&b.lanes, l.at)
	s.unplanned.remove(l)
	if delete(b.of, l.claim.campaign); len(b.lanes) == 0 {
		l.of.backlog = nil
		delete(s.backlogs, l.of.name)
		s.replan()
	}
}
