package schedule

import (
	"cmp"
	"math/bits"

	"hone/loop"
	"hone/loop/sample"
)

// Place identifies one component of one round of one campaign: the scope of sample indices.
type Place struct {
	Campaign  string
	Round     int
	Domain    sample.Domain
	Component int
}

// PlaceOf is the place of a unit's indices.
func PlaceOf(u loop.Unit) Place {
	return Place{Campaign: u.Campaign, Round: u.Round, Domain: u.Domain, Component: u.Component}
}

// Compare orders places by campaign, round, domain and component.
func (p Place) Compare(q Place) int {
	return cmp.Or(cmp.Compare(p.Campaign, q.Campaign), p.Round-q.Round,
		int(p.Domain)-int(q.Domain), p.Component-q.Component)
}

// track holds the unfinished sample indices of one attempt at one place, and what a worker needs to generate them.
// Its methods read the index sets a word at a time: word i is a bit mask of the 64 indices from 64*i on.
type track struct {
	place    Place
	attempt  int
	campaign *campaignState
	// gen is the generator. It is nil until the place is offered: a worker may announce a unit of a round that this
	// leader has not processed yet.
	gen     *generator
	rateKey string // key of its rate estimates
	// version is the generator version that the campaign pins; empty for any.
	version  string
	unitSize uint64
	adaptive bool // see [Run.Adaptive]
	// block is the number of consecutive indices that one call generates; 0 counts as 1.
	block uint64
	// pending, paused (waiting out a retry delay) and inFlight are disjoint. Every pending index lies in a span of some
	// queue, every paused one in a timer's span, and every index in flight in a lease.
	pending, paused, inFlight indexSet
	// queues is keyed by the worker to avoid; most tracks have only the key "".
	queues map[string]*queue
}

// unit returns the unit of the indices in [from, to). All ranges in this file exclude their end.
func (t *track) unit(from, to uint64) loop.Unit {
	return loop.Unit{
		Campaign:  t.place.Campaign,
		Round:     t.place.Round,
		Domain:    t.place.Domain,
		Component: t.place.Component,
		Attempt:   t.attempt,
		First:     from,
		Count:     int(to - from),
	}
}

// blockEnd returns the end of a unit of about size indices that ends with a block. It rounds down, unless the unit
// would be empty.
func (t *track) blockEnd(from, size uint64) uint64 {
	end := from + size
	if t.block <= 1 {
		return end
	}
	return max(end/t.block, from/t.block+1) * t.block
}

// knownWord returns word i of the indices that need not be offered again.
func (t *track) knownWord(i uint64) uint64 { return t.waitingWord(i) | t.inFlight.word(i) }

// waitingWord returns word i of the pending or paused indices.
func (t *track) waitingWord(i uint64) uint64 { return t.pending.word(i) | t.paused.word(i) }

// markInFlight puts a range in flight under a lease.
func (t *track) markInFlight(from, to, lease uint64) {
	t.pending.remove(from, to)
	t.paused.remove(from, to)
	t.inFlight.add(from, to)
	t.inFlight.setOwner(from, to, lease)
}

// leasedWord returns word i of the indices that are in flight under the lease.
func (t *track) leasedWord(i, lease uint64) (w uint64) {
	// A page of the set has 64 words. Its owners has, for each of its indices, the low 32 bits of the lease's number.
	const wordsPerPage = 64
	p := t.inFlight.page(i / wordsPerPage)
	if p == nil {
		return 0
	}

	// Visit the word's set bits, lowest first, and keep those that the lease owns.
	wordInPage := i % wordsPerPage
	for rest := p.words[wordInPage]; rest != 0; rest &= rest - 1 {
		bit := uint64(bits.TrailingZeros64(rest))
		if p.owners[wordInPage*64+bit] == uint32(lease) {
			w |= 1 << bit
		}
	}
	return w
}

func (t *track) empty() bool { return t.pending.n+t.paused.n+t.inFlight.n == 0 }

// clear forgets a range of indices, whatever their state.
func (t *track) clear(from, to uint64) {
	t.pending.remove(from, to)
	t.paused.remove(from, to)
	t.inFlight.remove(from, to)
}

// span is a range in which to look for pending indices. It is only a hint, and the track's sets are authoritative:
// spans may overlap, and a span without pending indices is skipped.
type span struct {
	from, to uint64
	// wasUnit means that the span is a requeued unit, and keeps its bounds.
	wasUnit bool
	// fails counts the unit's consecutive failures.
	fails int
}

// queue holds the spans of a track that avoid one worker: the one on which their last try was rejected, failed or hung.
type queue struct {
	track *track
	avoid string
	spans deque
	// served is the sequence number of the last lease from the queue, for round-robin between components.
	served    uint64
	lane      *lane // nil if it is in no lane
	group     *group
	heapIndex int // index in its group's heap; -1 if absent
}

// take cuts a unit of at most size indices, or of one block, from the queue; a requeued unit keeps its size, unless
// that is above the campaign's. It does not modify the track's sets. fails is the unit's number of consecutive failures,
// and ok is false if no index is pending.
func (q *queue) take(size uint64) (from, to uint64, fails int, ok bool) {
	for q.spans.n > 0 {
		s := q.spans.front()
		limit := size
		hasGrown := q.track.adaptive && s.to-s.from > q.track.unitSize
		if s.wasUnit && !hasGrown {
			limit = sample.MaxUnit
		}

		from, to, ok := q.track.pending.nextRun(s.from, s.to, max(limit, q.track.block))
		if !ok {
			q.spans.pop()
			continue
		}
		to = min(to, q.track.blockEnd(from, limit))

		fails = s.fails
		s.from = to
		if s.from >= s.to {
			q.spans.pop()
		}
		return from, to, fails, true
	}

	return 0, 0, 0, false
}

// compare orders a campaign's queues by round and attempt, ignoring round-robin.
func (q *queue) compare(r *queue) int {
	a := q.track
	b := r.track
	return cmp.Or(a.place.Round-b.place.Round, b.attempt-a.attempt)
}

// before orders a campaign's queues: oldest round, then latest attempt, then least recently served.
func (q *queue) before(r *queue) bool {
	if c := q.compare(r); c != 0 {
		return c < 0
	}
	if q.served != r.served {
		return q.served < r.served
	}
	return cmp.Or(q.track.place.Compare(r.track.place), cmp.Compare(q.avoid, r.avoid)) < 0
}

// deque is a ring buffer of spans.
type deque struct {
	ring    []span
	head, n int
}

func (d *deque) front() *span { return &d.ring[d.head] }

func (d *deque) pop() {
	d.ring[d.head] = span{}
	d.head = (d.head + 1) % len(d.ring)
	d.n--
	if d.n == 0 {
		*d = deque{}
	}
}

// extend merges s into the last span if they are adjacent and compatible, so that units do not depend on whether
// indices were offered piecemeal or at once.
func (d *deque) extend(s span) bool {
	if d.n == 0 {
		return false
	}
	last := &d.ring[(d.head+d.n-1)%len(d.ring)]
	if last.to != s.from || last.wasUnit || s.wasUnit || last.fails != s.fails {
		return false
	}
	last.to = s.to
	return true
}

func (d *deque) push(s span, atFront bool) {
	if d.n == len(d.ring) {
		ring := make([]span, max(4, 2*d.n))
		for i := range d.n {
			ring[i] = d.ring[(d.head+i)%d.n]
		}
		d.ring = ring
		d.head = 0
	}

	at := d.head + d.n
	if atFront {
		d.head = (d.head - 1 + len(d.ring)) % len(d.ring)
		at = d.head
	}
	d.ring[at%len(d.ring)] = s
	d.n++
}

// isOffered reports whether the track's place has been offered, so that its generator is known.
func (t *track) isOffered() bool { return t.gen != nil }
