package schedule

import (
	"container/heap"
	"slices"
)

// backlog is the pending work of one generator, with one lane per campaign, ordered by [campaignState.before].
type backlog struct {
	lanes      heapOf[*lane]
	byCampaign map[string]*lane
}

// lane returns a campaign's lane, or nil. A nil backlog is empty.
func (b *backlog) lane(campaign string) *lane {
	if b == nil {
		return nil
	}
	return b.byCampaign[campaign]
}

// count returns the number of campaigns with pending work.
func (b *backlog) count() int {
	if b == nil {
		return 0
	}
	return len(b.lanes)
}

// pickFromBacklog returns the queue of g's backlog that serves w, and the unit size; nil if there is none. The root of
// the heap is the first campaign in scheduling order, and serves nearly every worker. Only if it cannot serve w are the
// other lanes, which are not sorted, searched for the earliest campaign that can.
func (s *Schedule) pickFromBacklog(g *generator, w *worker) (best *queue, size uint64) {
	for i, l := range g.backlog.lanes {
		if best != nil && !l.campaign.before(best.track.campaign) {
			continue
		}
		if q, n := s.pickFromLane(l, w); n > 0 {
			best = q
			size = n
			if i == 0 {
				break
			}
		}
	}
	return best, size
}

// pickFromLane returns the queue of l that serves w, and the unit size: 0 if the work is better left to other workers.
// A queue of retries may avoid the worker on which they failed; that is ignored if w is the generator's only worker.
func (s *Schedule) pickFromLane(l *lane, w *worker) (*queue, uint64) {
	isOnlyWorker := l.gen.eligible == 1
	q := l.best(w.name, isOnlyWorker)
	if q == nil || !w.supports(q.track) || s.inBackoff(w, l.campaign) {
		return nil, 0
	}
	return q, s.nextUnitSize(w, q)
}

// precedes orders lanes by the scheduling order of their campaigns.
func (l *lane) precedes(other *lane) bool { return l.campaign.before(other.campaign) }
func (l *lane) setIndex(to int)           { l.heapIndex = to }

// reorder repositions a campaign's lane after its sort key has changed.
func (s *Schedule) reorder(c *campaignState) {
	if c.gen == nil {
		return
	}
	if l := c.gen.backlog.lane(c.name); l != nil {
		heap.Fix(&c.gen.backlog.lanes, l.heapIndex)
		s.unplanned.remove(l)
		s.unplanned.add(l)
	}
}

// unplanned lists the lanes of campaigns outside the plan, in scheduling order.
type unplanned []*lane

// add inserts a lane in order, unless its campaign is planned.
func (u *unplanned) add(l *lane) {
	if !l.campaign.planned {
		i, _ := slices.BinarySearchFunc(*u, l, func(a, b *lane) int {
			if a.campaign.before(b.campaign) {
				return -1
			}
			return 1
		})
		*u = slices.Insert(*u, i, l)
	}
}

func (u *unplanned) remove(l *lane) {
	if i := slices.Index(*u, l); i >= 0 {
		*u = slices.Delete(*u, i, i+1)
	}
}
