package schedule

import (
	"container/heap"
	"slices"
	"time"

	"hone/loop"
)

// worker is the scheduler's state for a joined worker.
type worker struct {
	name       string
	kind       string // hardware type
	slots      int
	generators []string
	needs      map[string]loop.Need    // by generator
	settings   map[string]loop.Choices // likewise
	// settingsFor means that it applies a campaign's rules for settings.
	settingsFor bool
	versions    []loop.Generator // its generators with their versions
	tilts       bool             // it supports tilted rounds
	assets      bool             // it fetches assets
	usage       bool             // it reports usage
	holdings
	// can is the set of generators for which it is eligible.
	can set
	// warm counts its deliveries per generator since that generator's last failure, capped at slots: each slot may run
	// its own process, which must load the model first.
	warm map[*generator]int
	// uploadingUntil is the time until which it is assumed to be uploading finished work.
	uploadingUntil time.Time
	// at is its index in Schedule.joined.
	at int
	// pace is its slowdown relative to its hardware type, and paced the number of units behind that estimate.
	pace  float64
	paced int
	// known caches the last estimate looked up, and knows is its key.
	knows string
	known *estimate
	// batch caches the batch size of the generator in batches.
	batch   uint64
	batches *generator
	// reported holds its self-reported rates until its first delivery.
	reported []reported
	// backoffs has an entry for each campaign whose last unit it failed.
	backoffs map[string]backoff
	// barred are the generators for which it gets no leases.
	barred map[string]bool
	// watched are the generators for which it gets small units.
	watched set
	// on is the assignment of its newest lease, and loaded lists its loaded generators, most recent last. memory is
	// its capacity for them in MiB; 0 if unknown.
	on          *assignment
	stays       bool // it is still eligible for the generator of on
	loaded      []*assignment
	memory      int64
	assignments map[string]*assignment // shared by its hardware type
}

// lease is a unit that a worker is generating or, if worker is nil, has staged. The track records which indices are
// still in flight under the lease, since some may have been settled elsewhere. A lease with no indices left remains
// until it is done or expires, and then requeues nothing.
type lease struct {
	unit    loop.Unit
	track   *track
	name    string // the worker's
	worker  *worker
	granted uint64 // grant sequence number, to break ties
	// begun is the earliest time at which the worker can have started it; zero while it is queued.
	begun time.Time
	// straggler names the worker whose lease this one duplicates speculatively; empty for a normal lease.
	straggler string
	// overtaken: all its remaining indices run speculatively elsewhere. kept: it is finished and will be redelivered.
	overtaken, kept bool
	deadline        time.Time
	fails           int
	cooled          bool // its deadline was extended once
	// made is the generator's count of delivered units at grant time.
	made uint64
	// reserve is its reservation against the campaign's budget, in milliseconds; 0 once it is staged.
	reserve int64
	at      int // in the heap of deadlines
	// slot, before, after and alike place it in its worker's [holdings].
	slot                 int
	before, after, alike *lease
}

// has reports whether the worker supports the track's generator settings, pinned version and tilt.
func (w *worker) has(t *track) bool {
	if t.version != "" && !slices.ContainsFunc(w.versions, func(g loop.Generator) bool { return g.Name == t.by.name && g.Version == t.version }) {
		return false
	}
	if rules := t.claim.rules; len(rules) > 0 && (!w.settingsFor || rules.AllowedBy(w.settings[t.by.name], t.by.name) != nil) {
		return false
	}
	return (w.tilts || !t.tilted) && (w.assets || !t.assets) && (w.usage || !t.usage) && (len(t.claim.settings) == 0 || w.settings[t.by.name].Have(t.claim.settings))
}

// makes reports whether a worker may be leased units of a generator.
func (w *worker) makes(generator string) bool {
	_, has := slices.BinarySearch(w.generators, generator)
	return has && !w.barred[generator]
}

// least returns the worker's minimum unit size for a generator: one batch.
func (w *worker) least(g *generator) uint64 {
	if w.batches != g {
		w.batches, w.batch = g, uint64(max(1, w.needs[g.name].Batch))
	}
	return w.batch
}

func (l *lease) end() uint64 { return l.unit.First + uint64(l.unit.Count) }

// leaseHeap orders leases by deadline. Entries carry a copy of the deadline, so that sifting rarely reads the leases.
type leaseHeap []ending

type ending struct {
	deadline time.Time
	lease    *lease
}

func (h leaseHeap) Len() int { return len(h) }
func (h leaseHeap) Less(i, j int) bool {
	if c := h[i].deadline.Compare(h[j].deadline); c != 0 {
		return c < 0
	}
	return h[i].lease.granted < h[j].lease.granted
}

func (h leaseHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].lease.at, h[j].lease.at = i, j
}

// Push implements heap.Interface.
func (h *leaseHeap) Push(x any) { *h = append(*h, x.(ending)) }

// Pop implements heap.Interface.
func (h *leaseHeap) Pop() any {
	last := len(*h) - 1
	(*h)[last] = ending{}
	*h = (*h)[:last]
	return nil
}

// add inserts a lease.
func (h *leaseHeap) add(l *lease) {
	l.at = len(*h)
	*h = append(*h, ending{l.deadline, l})
	for at := l.at; at > 0 && h.Less(at, (at-1)/2); at = (at - 1) / 2 {
		h.Swap(at, (at-1)/2)
	}
}

// move changes a lease's deadline.
func (h leaseHeap) move(l *lease, deadline time.Time) {
	l.deadline, h[l.at].deadline = deadline, deadline
	heap.Fix(&h, l.at)
}
