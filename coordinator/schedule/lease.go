package schedule

import (
	"container/heap"
	"slices"
	"time"

	"hone/loop"
)

// worker is the scheduler's state for a joined worker.
type worker struct {
	name   string
	hwType string // hardware type
	slots  int
	// gpusPerSlot multiplies the cost of its time.
	gpusPerSlot int
	// maxUnitBytes is the size of the largest unit that suits its disk; 0 if it has stated none.
	maxUnitBytes uint64

	// What it announced that it can do.
	generators []string                // sorted
	needs      map[string]loop.Need    // batch size and GPU memory, by generator
	settings   map[string]loop.Choices // the settings that it supports, by generator
	versions   []loop.Generator        // its generators with their versions

	// leaseSet holds its leases.
	leaseSet
	// warmSlots counts its deliveries per generator since that generator's last failure, capped at slots: each slot may
	// run its own process, which must load the model first.
	warmSlots map[*generator]int
	// uploadingUntil is the time until which it is assumed to be uploading finished work.
	uploadingUntil time.Time
	// joinedIndex is its index in Schedule.joined.
	joinedIndex int

	// slowdown is relative to its hardware type, and slowdownUnits the number of units behind that estimate.
	slowdown      float64
	slowdownUnits int
	// cachedEstimate is the last rate estimate looked up, and cachedKey its key.
	cachedKey      string
	cachedEstimate *estimate
	// cachedBatch is the batch size of cachedBatchGen.
	cachedBatch    uint64
	cachedBatchGen *generator
	// reported holds its self-reported rates until its first delivery.
	reported []reported

	// eligible is the set of generators whose units it may be leased: those that it has, less the blocked ones.
	eligible generatorSet
	blocked  map[string]bool
	// smallUnits are the generators for which it gets small units.
	smallUnits generatorSet
	// backoffs has an entry for each campaign whose last unit it failed.
	backoffs map[string]backoff

	// An [assignment] tracks the slots that one hardware type devotes to one generator. assignments has one per
	// generator name, and is shared by all workers of the hardware type.
	assignments map[string]*assignment
	// current is the assignment of the newest lease, and currentEligible says whether the worker is still eligible for
	// its generator.
	current         *assignment
	currentEligible bool
	// loaded has the assignments of the loaded generators, most recently used last.
	loaded []*assignment
	// memory is the GPU memory for loaded generators, in MiB; 0 if unknown.
	memory int64
}

// lease is a unit that a worker is generating or, if worker is nil, has staged. The track records which indices are
// still in flight under the lease, since some may have been settled elsewhere. A lease with no indices left remains
// until it is done or expires, and then requeues nothing.
//
// A lease is queued on its worker, then started (hasStarted), perhaps redelivering, and finally staged (isStaged).
type lease struct {
	unit       loop.Unit
	track      *track
	workerName string // also set once the unit is staged
	worker     *worker
	seq        uint64 // grant sequence number, to break ties
	// grantedMillis is the time of the grant, in Unix milliseconds.
	grantedMillis int64
	// startedAt is the earliest time at which the worker can have started it; zero while it is queued.
	startedAt time.Time
	// backupFor names the worker whose lease this one duplicates speculatively; empty for a normal lease.
	backupFor string
	// hasNothingLeft means that a search for backups found none of its indices still in flight under it.
	hasNothingLeft bool
	// redelivering means that the unit is finished and will be delivered again.
	redelivering bool
	deadline     time.Time
	fails        int  // consecutive failures of the unit before this lease
	extended     bool // its deadline was extended once
	// deliveredAtGrant is the generator's count of delivered units at grant time.
	deliveredAtGrant uint64
	// reservation is the time reserved from the campaign's budget, in milliseconds; 0 once it is staged.
	reservation int64
	heapIndex   int // in the heap of deadlines
	// setIndex, prev, next and nextSameKey place it in its worker's [leaseSet].
	setIndex                int
	prev, next, nextSameKey *lease
}

// supports reports whether the worker supports the track's generator settings and pinned version.
func (w *worker) supports(t *track) bool {
	isPinned := func(g loop.Generator) bool { return g.Name == t.gen.name && g.Version == t.version }
	if t.version != "" && !slices.ContainsFunc(w.versions, isPinned) {
		return false
	}

	if rules := t.campaign.rules; len(rules) > 0 && rules.AllowedBy(w.settings[t.gen.name], t.gen.name) != nil {
		return false
	}
	return len(t.campaign.settings) == 0 || w.settings[t.gen.name].Have(t.campaign.settings)
}

// serves is w.eligible.has for a generator's name.
func (w *worker) serves(generator string) bool {
	_, ok := slices.BinarySearch(w.generators, generator)
	return ok && !w.blocked[generator]
}

// minUnitSize returns the worker's minimum unit size for a generator: one batch.
func (w *worker) minUnitSize(g *generator) uint64 {
	if w.cachedBatchGen != g {
		w.cachedBatchGen = g
		w.cachedBatch = uint64(max(1, w.needs[g.name].Batch))
	}
	return w.cachedBatch
}

func (l *lease) hasStarted() bool { return !l.startedAt.IsZero() }
func (l *lease) isStaged() bool   { return l.worker == nil }

// end returns the index after the unit's last one.
func (l *lease) end() uint64 { return l.unit.First + uint64(l.unit.Count) }

// holds reports whether a sample index is still in flight under the lease.
func (l *lease) holds(index uint64) bool {
	word := l.track.leasedWord(index/64, l.seq)
	return word&(1<<(index%64)) != 0
}

// eachRunInFlight calls f for every run of indices that are still in flight under the lease.
func (l *lease) eachRunInFlight(f func(from, to uint64)) {
	leased := func(i uint64) uint64 { return l.track.leasedWord(i, l.seq) }
	eachRun(l.unit.First, l.end(), leased, f)
}

// isSpeculative reports whether the lease has been duplicated by speculative execution, or is itself a duplicate.
func (l *lease) isSpeculative() bool { return l.hasNothingLeft || l.backupFor != "" }

// leaseHeap orders leases by deadline. Entries carry a copy of the deadline, so that sifting rarely reads the leases.
type leaseHeap []deadlineEntry

type deadlineEntry struct {
	deadline time.Time
	lease    *lease
}

func (h leaseHeap) Len() int { return len(h) }
func (h leaseHeap) Less(i, j int) bool {
	if c := h[i].deadline.Compare(h[j].deadline); c != 0 {
		return c < 0
	}
	return h[i].lease.seq < h[j].lease.seq
}

func (h leaseHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].lease.heapIndex = i
	h[j].lease.heapIndex = j
}

// Push implements heap.Interface.
func (h *leaseHeap) Push(x any) { *h = append(*h, x.(deadlineEntry)) }

// Pop implements heap.Interface. It returns nil in place of the entry, which no caller needs.
func (h *leaseHeap) Pop() any {
	last := len(*h) - 1
	(*h)[last] = deadlineEntry{}
	*h = (*h)[:last]
	return nil
}

// add inserts a lease. It sifts the entry up by hand, because heap.Push would allocate for the interface value.
func (h *leaseHeap) add(l *lease) {
	l.heapIndex = len(*h)
	*h = append(*h, deadlineEntry{l.deadline, l})
	for at := l.heapIndex; at > 0 && h.Less(at, (at-1)/2); at = (at - 1) / 2 {
		h.Swap(at, (at-1)/2)
	}
}

// move changes a lease's deadline.
func (h leaseHeap) move(l *lease, deadline time.Time) {
	l.deadline = deadline
	h[l.heapIndex].deadline = deadline
	heap.Fix(&h, l.heapIndex)
}
