package program

import (
	"slices"
	"time"

	"hone/internal/lists"
)

// placement decides which generator processes stay in GPU memory, which are evicted, and which queued unit runs
// next. It is the part of a [Room] that does no I/O. A program is a tenant, its processes are residents, and each of
// its waiting units is a ticket; [placement.decide] matches tickets with residents.
type placement struct {
	// sizes is each GPU's capacity in MiB; 0 means unknown, and everything fits.
	sizes     []int64
	tenants   []*tenant
	residents []*resident
	// queue holds the units waiting for a process, oldest first.
	queue []*ticket
	// lastEviction is the time of the last eviction.
	lastEviction time.Time
}

// tenant is a program whose processes share a Room.
type tenant struct {
	pool *pool
	// slots is the maximum number of processes. Slot n is on GPU n modulo the number of GPUs.
	slots int
	// lostSlots lists the slots that are no longer usable.
	lostSlots []int
	// memory is the known memory need of a process, in MiB. exclusive means that a process ran out of memory next to
	// others and needs a GPU to itself.
	memory    int64
	exclusive bool
	// peakMemory is the peak measured memory of a process.
	peakMemory int64
	// measured reports that memory was measured after a process had made a unit.
	measured bool
	// loadTime is how long a process takes to load, and backoffUntil the end of the backoff after a failure.
	loadTime     time.Duration
	backoffUntil time.Time
}

// resident is a process that is loaded or being loaded.
type resident struct {
	tenant *tenant
	slot   int
	state  residentState
	// lastUsed is when the process last made a unit, or zero if it has made none.
	lastUsed time.Time
	process  *process
}

type residentState int

const (
	stateLoading residentState = iota
	stateIdle
	stateBusy
)

// ticket is a unit that waits for a process.
type ticket struct {
	tenant   *tenant
	queuedAt time.Time
	result   chan grant // buffered, capacity 1
}

// grant is the result of a ticket: a process or an error.
type grant struct {
	process *process
	err     error
}

// decision either grants an idle resident to a ticket, or loads a new resident after evicting the victims.
type decision struct {
	ticket   *ticket // nil for a load
	resident *resident
	victims  []*resident
}

// unknownMemory is the memory of a tenant that has neither declared it nor been measured.
const unknownMemory = 0

// hasWorked reports whether the process has made any unit.
func (r *resident) hasWorked() bool { return !r.lastUsed.IsZero() }

// maxWait is how long a program's units wait while the loaded programs still have work. It is ten load times,
// so that switching costs about a tenth of the time. The upper bound keeps the wait shorter than a unit's lease.
func (t *tenant) maxWait() time.Duration {
	return min(max(10*t.loadTime, 30*time.Second), 4*time.Minute)
}

// decide goes through the queued units, oldest first, and updates the state as if its decisions were carried out. A
// unit gets an idle process, or waits for one that is loading, or has a new one loaded. If none of these is possible
// and the unit is overdue, a GPU is reserved for it.
func (p *placement) decide(now time.Time) (decisions []decision) {
	// gpus, loading and spare are kept up to date, so that each unit sees the decisions for the older ones.
	gpus, loading, spare := p.utilisation()

	var waiting []*ticket
	for _, t := range p.queue {
		if res := p.bestIdle(t.tenant, gpus); res != nil {
			res.state = stateBusy
			gpus[p.gpuOf(res.slot)].busy++
			decisions = append(decisions, decision{ticket: t, resident: res})
			continue
		}

		// The ticket stays queued even if a process is loaded for it, until that process is idle.
		waiting = append(waiting, t)

		// Each loading process is set aside for one waiting unit.
		if loading[t.tenant] > 0 {
			loading[t.tenant]--
			continue
		}
		if now.Before(t.tenant.backoffUntil) {
			continue
		}

		// The wait counts from the last eviction too, which gives the program that was loaded then time to work.
		waited := min(now.Sub(t.queuedAt), now.Sub(p.lastEviction))
		overdue := waited > t.tenant.maxWait()
		target, ok := p.findVacancy(t.tenant, gpus, spare, overdue)
		if !ok {
			if overdue {
				p.reserveGPU(t.tenant, gpus)
			}
			continue
		}

		if len(target.victims) > 0 {
			p.lastEviction = now
		}
		decisions = append(decisions, p.planLoad(t.tenant, target, gpus, spare))
	}

	p.queue = waiting
	return decisions
}

// planLoad replaces a vacancy's victims by a new, loading process of t, and returns that decision. It updates gpus and
// spare: it releases the victims' memory, and charges that of the new process.
func (p *placement) planLoad(t *tenant, target vacancy, gpus []gpuUsage, spare map[*tenant]int) decision {
	res := &resident{tenant: t, slot: target.slot}
	gpu := &gpus[p.gpuOf(res.slot)]
	for _, victim := range target.victims {
		spare[victim.tenant]--
		gpu.usedMemory -= p.need(victim.tenant, res.slot)
	}

	gpu.usedMemory += p.need(t, res.slot)
	gpu.unknownNeed = gpu.unknownNeed || t.memory == unknownMemory

	isVictim := func(other *resident) bool { return slices.Contains(target.victims, other) }
	p.residents = append(slices.DeleteFunc(p.residents, isVictim), res)
	return decision{resident: res, victims: target.victims}
}

// gpuOf returns the index of the GPU that a slot is on.
func (p *placement) gpuOf(slot int) int { return slot % len(p.sizes) }

// gpuUsage is the utilisation of one GPU.
type gpuUsage struct {
	usedMemory int64
	busy       int // processes that are making a unit
	// unknownNeed means that a process with unknown memory needs is loading on the GPU.
	unknownNeed bool
	// reserved means that the GPU is reserved for an overdue unit, so no other work starts on it.
	reserved bool
}

// utilisation returns the utilisation of each GPU and, for each program, the number of loading processes and the
// number of spare ones: idle processes minus queued units, which may be negative.
func (p *placement) utilisation() (gpus []gpuUsage, loading, spare map[*tenant]int) {
	gpus = make([]gpuUsage, len(p.sizes))
	loading = make(map[*tenant]int)
	spare = make(map[*tenant]int)
	for _, res := range p.residents {
		gpu := &gpus[p.gpuOf(res.slot)]
		gpu.usedMemory += p.need(res.tenant, res.slot)
		switch res.state {
		case stateLoading:
			loading[res.tenant]++
			gpu.unknownNeed = gpu.unknownNeed || res.tenant.memory == unknownMemory
		case stateIdle:
			spare[res.tenant]++
		case stateBusy:
			gpu.busy++
		}
	}

	for _, t := range p.queue {
		spare[t.tenant]--
	}
	return gpus, loading, spare
}

// need returns the GPU memory of a process. If that is unknown, it assumes the largest need of any program.
func (p *placement) need(t *tenant, slot int) int64 {
	size := p.sizes[p.gpuOf(slot)]
	if t.exclusive {
		return size
	}

	need := t.memory
	if need == 0 {
		for _, other := range p.tenants {
			need = max(need, other.memory)
		}
	}
	return min(need, size)
}

// maxConcurrent returns how many units of a program may run concurrently on a GPU: the number of its slots there. With
// n GPUs, these are gpuIndex, gpuIndex+n and so on, so the count is (slots-gpuIndex)/n, rounded up.
//
// The limit applies to the busy processes of all programs together: with one slot per GPU, a GPU makes one unit at a
// time, whichever program that is for.
func (p *placement) maxConcurrent(t *tenant, gpuIndex int) int {
	return (t.slots - gpuIndex + len(p.sizes) - 1) / len(p.sizes)
}

// bestIdle returns the best idle process for a program's next unit, or nil. It prefers the least busy GPU, and then
// the most recently used process.
func (p *placement) bestIdle(t *tenant, gpus []gpuUsage) (best *resident) {
	for _, res := range p.residents {
		gpuIndex := p.gpuOf(res.slot)
		gpu := gpus[gpuIndex]
		gpuAvailable := !gpu.reserved && gpu.busy < p.maxConcurrent(t, gpuIndex)
		if res.tenant != t || res.state != stateIdle || !gpuAvailable {
			continue
		}
		if best == nil {
			best = res
			continue
		}

		bestBusy := gpus[p.gpuOf(best.slot)].busy
		if gpu.busy < bestBusy || (gpu.busy == bestBusy && res.lastUsed.After(best.lastUsed)) {
			best = res
		}
	}
	return best
}

// vacancy is a slot for a new process, with the processes that must be evicted first.
type vacancy struct {
	slot    int
	victims []*resident
}

// findVacancy returns the best slot for a new process. Processes with queued work are evicted only for an overdue
// unit.
func (p *placement) findVacancy(
	t *tenant, gpus []gpuUsage, spare map[*tenant]int, overdue bool,
) (best vacancy, ok bool) {
	occupied := make(map[int]bool)
	hasIdle := false
	for _, res := range p.residents {
		if res.tenant == t {
			occupied[res.slot] = true
			hasIdle = hasIdle || res.state == stateIdle
		}
	}

	var bestRank []int64
	for slot := range t.slots {
		gpuIndex := p.gpuOf(slot)
		gpu := gpus[gpuIndex]
		full := gpu.busy >= p.maxConcurrent(t, gpuIndex)

		unavailable := occupied[slot] || slices.Contains(t.lostSlots, slot) || gpu.reserved
		// On a full GPU, a new process could not run any sooner than the idle one that the program already has.
		pointless := full && hasIdle
		// Two processes of unknown size that load at the same time might not fit together.
		mayNotFit := gpu.unknownNeed && t.memory == unknownMemory && p.sizes[gpuIndex] > 0
		if unavailable || pointless || mayNotFit {
			continue
		}

		victims, fits := p.victims(t, slot, gpu.usedMemory, spare, overdue)
		if !fits {
			continue
		}

		// Ranks are compared element by element, and the lowest wins.
		var isFull, evicts, victimLastUsed int64
		if full {
			isFull = 1
		}
		if n := len(victims); n > 0 {
			evicts = 1
			victimLastUsed = victims[n-1].lastUsed.UnixMicro() // unlike UnixNano, defined for the zero time
		}
		rank := []int64{isFull, evicts, victimLastUsed, int64(gpu.busy), gpu.usedMemory}

		if !ok || slices.Compare(rank, bestRank) < 0 {
			best = vacancy{slot, victims}
			bestRank = rank
			ok = true
		}
	}

	return best, ok
}

// victims returns the idle processes to evict, least recently used first, so that a new process fits on a GPU. spare
// is each program's number of idle processes beyond its queued units.
func (p *placement) victims(
	t *tenant, slot int, usedMemory int64, spare map[*tenant]int, overdue bool,
) (victims []*resident, fits bool) {
	size := p.sizes[p.gpuOf(slot)]
	free := size - usedMemory - p.need(t, slot)
	if size == 0 || free >= 0 {
		return nil, true
	}

	idle := lists.Filter(p.residents, func(r *resident) bool {
		return r.state == stateIdle && r.tenant != t && p.gpuOf(r.slot) == p.gpuOf(slot)
	})
	slices.SortStableFunc(idle, func(a, b *resident) int { return a.lastUsed.Compare(b.lastUsed) })

	evicted := make(map[*tenant]int)
	for _, res := range idle {
		// A program with 3 idle processes and 2 queued units has 1 spare: its first victim is free to go, and the others
		// are needed. A needed process is evicted only for an overdue unit, and never before it has made any unit.
		needed := evicted[res.tenant] >= spare[res.tenant]
		if needed && (!overdue || !res.hasWorked()) {
			continue
		}
		evicted[res.tenant]++
		victims = append(victims, res)
		free += p.need(res.tenant, slot)
		if free >= 0 {
			return victims, true
		}
	}
	return nil, false
}

// reserveGPU keeps further work off the GPU with the fewest busy processes, for the rest of this call of decide, so
// that they become idle and can be evicted. It skips lost GPUs, which are always idle but never usable.
func (p *placement) reserveGPU(t *tenant, gpus []gpuUsage) {
	best := -1
	for slot := range t.slots {
		gpuIndex := p.gpuOf(slot)
		available := !gpus[gpuIndex].reserved && !slices.Contains(t.lostSlots, slot)
		if available && (best < 0 || gpus[gpuIndex].busy < gpus[best].busy) {
			best = gpuIndex
		}
	}

	if best >= 0 {
		gpus[best].reserved = true
	}
}
