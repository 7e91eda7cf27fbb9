package schedule

import (
	"container/heap"
	"slices"
)

// backlog is the pending work of one generator, with one lane per campaign, ordered by [claim.before].
type backlog struct {
	lanes heapOf[*lane]
	of    map[string]*lane // by campaign
}

func (b *backlog) lane(campaign string) *lane {
	if b == nil {
		return nil
	}
	return b.of[campaign]
}

// count returns the number of campaigns with pending work.
func (b *backlog) count() int {
	if b == nil {
		return 0
	}
	return len(b.lanes)
}

// first returns the queue of g's backlog that serves w, and the unit size; nil if there is none. The first lane serves
// nearly every worker; the others fall through to the next lane.
func (s *Schedule) first(g *generator, w *worker) (first *queue, size uint64) {
	for i, l := range g.backlog.lanes {
		if first != nil && !l.claim.before(first.track.claim) {
			continue
		}
		if q, n := s.from(l, w); n > 0 {
			if first, size = q, n; i == 0 {
				break
			}
		}
	}
	return first, size
}

// from returns the queue of l that serves w, and the unit size: 0 if the work is better left to other workers.
// Avoidance is ignored if w is the generator's only worker.
func (s *Schedule) from(l *lane, w *worker) (*queue, uint64) {
	q := l.best(w.name, l.of.makers == 1)
	if q == nil || !w.has(q.track) || s.backsOff(w, l.claim) {
		return nil, 0
	}
	return q, s.piece(w, q, s.size(w, q.track))
}

// precedes orders lanes by the scheduling order of their campaigns.
func (b *lane) precedes(other *lane) bool { return b.claim.before(other.claim) }
func (b *lane) moved(to int)              { b.at = to }

// reorder repositions a campaign's lane after its sort key has changed.
func (s *Schedule) reorder(c *claim) {
	if c.by == nil {
		return
	}
	if l := c.by.backlog.lane(c.campaign); l != nil {
		heap.Fix(&c.by.backlog.lanes, l.at)
		s.unplanned.remove(l)
		s.unplanned.add(l)
	}
}

// unplanned lists the lanes of campaigns outside the plan, in scheduling order.
type unplanned []*lane

func (a *unplanned) add(l *lane) {
	if !l.claim.planned {
		i, _ := slices.BinarySearchFunc(*a, l, func(a, b *lane) int {
			if a.claim.before(b.claim) {
				return -1
			}
			return 1
		})
		*a = slices.Insert(*a, i, l)
	}
}

func (a *unplanned) remove(l *lane) {
	if i := slices.Index(*a, l); i >= 0 {
		*a = slices.Delete(*a, i, i+1)
	}
}
