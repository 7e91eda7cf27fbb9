package program

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// Memory reports the memory available to program processes.
type Memory interface {
	// Sizes returns each GPU's capacity in MiB; 0 means unknown, and everything fits. Process n of a program runs
	// on GPU n modulo the number of GPUs.
	Sizes() []int64
	// Taken returns the current memory use.
	Taken(ctx context.Context) (Taken, error)
}

// Taken is GPU memory use, in MiB.
type Taken struct {
	// Cards is the total use of each GPU, by any process; -1 if unknown.
	Cards []int64
	// Processes is the use by process ID. In a container the driver may list no processes.
	Processes map[int]int64
}

// Room manages placement and eviction for programs that share memory, either GPU memory or the machine's.
//
// A process stays loaded after its unit, since reloading may take minutes. It is evicted when another program
// needs its memory: least recently used first, and only once its own queue is empty or the other program has
// waited too long. Programs that fit together run concurrently.
//
// The Room does the I/O: it loads, evicts and measures processes. The decisions are in placement.go, where a program is
// a tenant, its processes are residents, and each waiting unit is a ticket.
//
// A tenant that runs out of memory next to others, while it loads or in a unit, becomes exclusive: it is loaded again
// with a GPU to itself. The next measurement of its memory ends that, since its need is then known.
type Room struct {
	memory Memory

	mu sync.Mutex // never held while acquiring a pool's mu
	placement
	// lastMeasured is the time of the last memory measurement.
	lastMeasured time.Time
	// baseline is each GPU's baseline use, measured while none of the Room's processes was on it; -1 if unknown.
	baseline []int64
}

// NewRoom returns an empty Room.
func NewRoom(m Memory) *Room {
	sizes := m.Sizes()
	return &Room{memory: m, placement: placement{sizes: sizes}, baseline: slices.Repeat([]int64{-1}, len(sizes))}
}

// measureEvery is the interval between memory measurements.
const measureEvery = 30 * time.Second

// admit registers a program as a tenant. A nil Room returns nil.
func (r *Room) admit(p *pool) *tenant {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t := &tenant{pool: p, slots: p.o.Processes}
	r.tenants = append(r.tenants, t)
	return t
}

// retireSlot stops a program from using a slot.
func (r *Room) retireSlot(t *tenant, slot int) {
	r.mu.Lock()
	t.lostSlots = append(t.lostSlots, slot)
	r.mu.Unlock()
	r.schedule()
}

// acquire waits for a process of a program, which may have to be loaded first. If the process that it is granted has
// exited meanwhile, it queues the ticket again, at the place of its original time.
func (r *Room) acquire(ctx context.Context, p *pool) (*process, error) {
	t := &ticket{tenant: p.tenant, queuedAt: time.Now(), result: make(chan grant, 1)}
	for {
		r.mu.Lock()
		i, _ := slices.BinarySearchFunc(r.queue, t, func(a, b *ticket) int {
			return cmp.Or(a.queuedAt.Compare(b.queuedAt), -1) // after any ticket with the same time
		})
		r.queue = slices.Insert(r.queue, i, t)
		r.mu.Unlock()

		r.schedule()
		select {
		case granted := <-t.result:
			if granted.err != nil || p.claimIfIdle(granted.process) { // the claim fails if the process has exited
				return granted.process, granted.err
			}
		case <-ctx.Done():
			r.cancelTicket(t)
			return nil, context.Cause(ctx)
		}
	}
}

// contested reports whether a program other than t is waiting for a process.
func (r *Room) contested(t *tenant) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.queue, func(other *ticket) bool { return other.tenant != t })
}

// cancelTicket cancels a ticket, and releases any process that was granted to it at the last moment.
func (r *Room) cancelTicket(t *ticket) {
	r.mu.Lock()
	r.queue = slices.DeleteFunc(r.queue, func(other *ticket) bool { return other == t })
	r.mu.Unlock()
	select {
	case granted := <-t.result:
		if granted.err == nil && t.tenant.pool.claimIfIdle(granted.process) {
			t.tenant.pool.release(granted.process)
		}
	default:
	}
}

// schedule computes the next placement decisions and carries them out.
func (r *Room) schedule() {
	r.mu.Lock()
	decisions := r.decide(time.Now())
	for _, d := range decisions {
		// Send each grant under the lock, or cancelTicket could miss the process, which would then stay busy.
		if d.ticket != nil {
			d.ticket.result <- grant{process: d.resident.process}
		}
	}
	r.mu.Unlock()

	for _, d := range decisions {
		if d.ticket != nil { // a grant, sent above; the others are loads
			continue
		}
		spawned := d.resident.tenant.pool.spawn(func() { r.evictAndLoad(d) })
		if !spawned {
			r.failLoad(d.resident, errClosed) // otherwise its queued ticket would trigger the same decision forever
		}
	}
}

// evictAndLoad evicts a decision's victims, then loads the new process.
func (r *Room) evictAndLoad(d decision) {
	var evictions sync.WaitGroup
	for _, res := range d.victims {
		evictions.Go(func() { res.tenant.pool.evict(res.process) })
	}
	evictions.Wait()

	p := d.resident.tenant.pool

	// While the GPU has none of the Room's processes, a measurement gives its baseline.
	if r.aloneOnGPU(d.resident) {
		r.measure(p.ctx, d.resident)
	}

	process, err := p.start(p.ctx, d.resident.slot)
	if err != nil {
		r.failLoad(d.resident, err)
		return
	}

	process.resident = d.resident
	t := d.resident.tenant
	r.mu.Lock()
	d.resident.process = process
	t.loadTime = process.loadTime
	t.memory = max(t.memory, p.description.need().Memory)

	// If the program has not declared its memory, or has needed a GPU to itself, measure it before it gets a unit.
	mustMeasure := t.memory <= 0 || t.exclusive
	r.mu.Unlock()

	if mustMeasure {
		r.measure(p.ctx, nil)
	}

	p.spawn(func() {
		process.awaitGoneOrAbandoned()
		r.remove(d.resident)
	})
	p.release(process) // it is idle now, so the waiting ticket can get it
}

// remove removes a process that has exited.
func (r *Room) remove(res *resident) {
	r.mu.Lock()
	r.residents = slices.DeleteFunc(r.residents, func(other *resident) bool { return other == res })
	r.mu.Unlock()
	r.schedule()
}

// failLoad passes a load error to the program's first waiting unit. A process that ran out of memory next to other
// programs is instead retried with the GPU to itself.
func (r *Room) failLoad(res *resident, err error) {
	backoffUntil := res.tenant.pool.backoffUntil()
	r.mu.Lock()
	res.tenant.backoffUntil = backoffUntil

	if r.sharesGPU(res) && !res.tenant.exclusive && LacksMemory(err) {
		res.tenant.exclusive = true
	} else if i := slices.IndexFunc(r.queue, func(t *ticket) bool { return t.tenant == res.tenant }); i >= 0 {
		r.queue[i].result <- grant{err: err}
		r.queue = slices.Delete(r.queue, i, i+1)
	}
	r.mu.Unlock()

	// No process of the program is loaded during its backoff, so decide again when that ends.
	time.AfterFunc(time.Until(backoffUntil), r.schedule)
	r.remove(res)
}

// makeExclusiveIfOutOfMemory makes a program exclusive if its process ran out of memory during a unit while sharing
// its GPU. It reports whether it did.
func (r *Room) makeExclusiveIfOutOfMemory(res *resident, violation *ProtocolViolation) bool {
	if r == nil || !LacksMemory(violation) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.sharesGPU(res) || res.tenant.exclusive {
		return false
	}
	res.tenant.exclusive = true
	return true
}

// isCrowded reports whether other programs are on a process's GPU. It is false for a nil Room.
func (r *Room) isCrowded(res *resident) bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sharesGPU(res)
}

// sharesGPU reports whether other programs are on a process's GPU. The caller holds mu.
func (r *Room) sharesGPU(res *resident) bool {
	return slices.ContainsFunc(r.residents, func(o *resident) bool {
		return o.tenant != res.tenant && r.gpuOf(o.slot) == r.gpuOf(res.slot)
	})
}

// markIdle marks a process as idle.
func (r *Room) markIdle(res *resident) {
	r.mu.Lock()
	if res.process.hasHadRequest {
		res.lastUsed = time.Now()
	}

	res.state = stateIdle

	// Measure after a program's first unit, and periodically from then on, if the GPU's capacity is known.
	due := !res.tenant.measured || time.Since(r.lastMeasured) > measureEvery
	measure := due && res.hasWorked() && r.sizes[r.gpuOf(res.slot)] > 0
	r.mu.Unlock()

	if measure {
		p := res.tenant.pool
		p.spawn(func() { r.measure(p.ctx, nil) })
	}
	r.schedule()
}

// measure samples the GPUs' memory use, and updates the baselines and each program's peak, which it may need again.
// notYetLoading, if not nil, is a resident that uses no memory yet, so that its GPU may still count as empty.
func (r *Room) measure(ctx context.Context, notYetLoading *resident) {
	r.mu.Lock()
	r.lastMeasured = time.Now()
	r.mu.Unlock()

	taken, err := r.memory.Taken(ctx)
	if err != nil {
		return
	}

	sizes := r.memory.Sizes()

	r.mu.Lock()
	defer r.mu.Unlock()

	r.sizes = sizes

	// The use of a GPU without any of the Room's processes is its baseline.
	residentCount := make([]int, len(sizes))
	for _, res := range r.residents {
		if res != notYetLoading {
			residentCount[r.gpuOf(res.slot)]++
		}
	}

	for gpuIndex, mib := range taken.Cards {
		if residentCount[gpuIndex] == 0 {
			r.baseline[gpuIndex] = mib
		}
	}

	for _, res := range r.residents {
		// A resident has no process until it has loaded.
		if res.process == nil {
			continue
		}

		res.tenant.measured = res.tenant.measured || res.hasWorked()
		var mib int64
		for pid, used := range taken.Processes {
			if res.process.program.Includes(pid) {
				mib += used
			}
		}

		// If the driver does not list the process, but it is alone on its GPU, all use above the baseline is its own.
		gpuIndex := r.gpuOf(res.slot)
		if mib == 0 && residentCount[gpuIndex] == 1 && r.baseline[gpuIndex] >= 0 {
			mib = taken.Cards[gpuIndex] - r.baseline[gpuIndex]
		}

		if mib > 0 {
			res.tenant.peakMemory = max(res.tenant.peakMemory, mib)
			res.tenant.memory = max(res.tenant.memory, mib)
			res.tenant.exclusive = false // its need is known now, so it may share a GPU on which it fits
		}
	}
}

// aloneOnGPU reports whether a process about to be loaded is alone on its GPU, in which case a measurement gives the
// baseline use by processes outside the Room.
func (r *Room) aloneOnGPU(res *resident) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	gpuIndex := r.gpuOf(res.slot)
	return r.sizes[gpuIndex] > 0 && !slices.ContainsFunc(r.residents, func(other *resident) bool {
		return other != res && r.gpuOf(other.slot) == gpuIndex
	})
}

// peakMemory returns the peak measured memory of a program's processes, in MiB, or 0 if unknown.
func (r *Room) peakMemory(t *tenant) int64 {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return t.peakMemory
}
