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

// pickFromBacklog returns the queue of g's backlog that serves w, and the unit size; nil if there is none. The first
// lane serves nearly every worker; the others fall through to the next lane.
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
// Avoidance is ignored if w is the generator's only worker.
func (s *Schedule) pickFromLane(l *lane, w *worker) (*queue, uint64) {
	q := l.best(w.name, l.gen.eligible == 1)
	if q == nil || !w.supports(q.track) || s.inBackoff(w, l.campaign) {
		return nil, 0
	}
	return q, s.tailUnitSize(w, q, s.size(w, q.track))
}

// precedes orders lanes by the scheduling order of their campaigns.
func (b *lane) precedes(other *lane) bool { return b.campaign.before(other.campaign) }
func (b *lane) setIndex(to int)           { b.heapIndex = to }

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

func (a *unplanned) add(l *lane) {
	if !l.campaign.planned {
		i, _ := slices.BinarySearchFunc(*a, l, func(a, b *lane) int {
			if a.campaign.before(b.campaign) {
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
