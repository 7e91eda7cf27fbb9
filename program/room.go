package program

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"syscall"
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
type Room struct {
	memory Memory

	mu sync.Mutex // never held while acquiring a pool's mu
	placement
	// asked is the time of the last memory measurement.
	asked time.Time
	// before is each GPU's baseline use, measured while none of the Room's processes was on it; -1 if unknown.
	before []int64
}

// NewRoom returns an empty Room.
func NewRoom(m Memory) *Room {
	sizes := m.Sizes()
	return &Room{memory: m, placement: placement{sizes: sizes}, before: slices.Repeat([]int64{-1}, len(sizes))}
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

// abandon stops a program from using a slot.
func (r *Room) abandon(t *tenant, slot int) {
	r.mu.Lock()
	t.gone = append(t.gone, slot)
	r.mu.Unlock()
	r.move()
}

// enter waits for a process of a program, which may have to be loaded first.
func (r *Room) enter(ctx context.Context, p *pool) (*process, error) {
	t := &ticket{of: p.tenant, since: time.Now(), given: make(chan given, 1)}
	for {
		r.mu.Lock()
		at, _ := slices.BinarySearchFunc(r.queue, t, func(a, b *ticket) int { return cmp.Or(a.since.Compare(b.since), -1) })
		r.queue = slices.Insert(r.queue, at, t)
		r.mu.Unlock()
		r.move()
		select {
		case g := <-t.given:
			if g.err != nil || p.pick(g.process) {
				return g.process, g.err
			}
		case <-ctx.Done():
			r.withdraw(t)
			return nil, context.Cause(ctx)
		}
	}
}

// contested reports whether a program other than t is waiting for a process.
func (r *Room) contested(t *tenant) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.queue, func(other *ticket) bool { return other.of != t })
}

// withdraw cancels a ticket, and releases any process that was granted to it at the last moment.
func (r *Room) withdraw(t *ticket) {
	r.mu.Lock()
	r.queue = slices.DeleteFunc(r.queue, func(other *ticket) bool { return other == t })
	r.mu.Unlock()
	select {
	case g := <-t.given:
		if g.err == nil && t.of.pool.pick(g.process) {
			t.of.pool.release(g.process)
		}
	default:
	}
}

// move computes the next placement decisions and carries them out.
func (r *Room) move() {
	r.mu.Lock()
	moves := r.moves(time.Now())
	for _, m := range moves {
		if m.ticket != nil { // under the lock, or withdraw would miss it and the process stay taken
			m.ticket.given <- given{process: m.resident.process}
		}
	}
	r.mu.Unlock()
	for _, m := range moves {
		if m.ticket == nil && !m.resident.of.pool.spawn(func() { r.bring(m) }) {
			r.fail(m.resident, errClosed) // otherwise its queued ticket would trigger the same move forever
		}
	}
}

// bring evicts the processes that a move displaces, then loads the new one.
func (r *Room) bring(m move) {
	var ending sync.WaitGroup
	for _, g := range m.ends {
		ending.Go(func() { g.of.pool.evict(g.process) })
	}
	ending.Wait()
	p := m.resident.of.pool
	if r.first(m.resident) {
		r.measure(p.life, m.resident)
	}
	process, err := p.start(p.life, m.resident.slot)
	if err != nil {
		r.fail(m.resident, err)
		return
	}
	process.resident = m.resident
	r.mu.Lock()
	m.resident.process = process
	m.resident.of.load, m.resident.of.memory = process.loaded, max(m.resident.of.memory, p.described.need().Memory)
	known := m.resident.of.memory > 0 && !m.resident.of.whole
	r.mu.Unlock()
	if !known {
		r.measure(p.life, nil)
	}
	p.spawn(func() {
		process.ends()
		r.leave(m.resident)
	})
	p.release(process)
}

// leave removes a process that has exited.
func (r *Room) leave(g *resident) {
	r.mu.Lock()
	r.residents = slices.DeleteFunc(r.residents, func(other *resident) bool { return other == g })
	r.mu.Unlock()
	r.move()
}

// fail passes a load error to the program's first waiting unit. A process that ran out of memory next to other
// programs is instead retried with the GPU to itself.
func (r *Room) fail(g *resident, err error) {
	ready := g.of.pool.backoffUntil()
	r.mu.Lock()
	g.of.ready = ready
	if r.beside(g) && !g.of.whole && LacksMemory(err) {
		g.of.whole = true
	} else if i := slices.IndexFunc(r.queue, func(t *ticket) bool { return t.of == g.of }); i >= 0 {
		r.queue[i].given <- given{err: err}
		r.queue = slices.Delete(r.queue, i, i+1)
	}
	r.mu.Unlock()
	time.AfterFunc(time.Until(ready), r.move)
	r.leave(g)
}

// noteOutOfMemory reports whether a process ran out of memory during a unit while sharing its GPU. If so, it
// marks the program to be loaded with the GPU to itself.
func (r *Room) noteOutOfMemory(g *resident, breach *ProtocolViolation) bool {
	if r == nil || !LacksMemory(breach) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.beside(g) || g.of.whole {
		return false
	}
	g.of.whole = true
	return true
}

// beside reports whether other programs are on a process's GPU. The caller holds mu.
func (r *Room) beside(g *resident) bool {
	return slices.ContainsFunc(r.residents, func(other *resident) bool { return other.of != g.of && r.card(other.slot) == r.card(g.slot) })
}

// rest marks a process as idle.
func (r *Room) rest(g *resident) {
	r.mu.Lock()
	if g.process.tried {
		g.used = time.Now()
	}
	g.stage = resting
	measure := !g.used.IsZero() && r.sizes[r.card(g.slot)] > 0 && (!g.of.measured || time.Since(r.asked) > measureEvery)
	r.mu.Unlock()
	if measure {
		p := g.of.pool
		p.spawn(func() { r.measure(p.life, nil) })
	}
	r.move()
}

// measure samples the memory use of the processes, except but, which has not begun to load. It keeps each
// program's peak, since the program may need that much again.
func (r *Room) measure(ctx context.Context, but *resident) {
	r.mu.Lock()
	r.asked = time.Now()
	r.mu.Unlock()
	taken, err := r.memory.Taken(ctx)
	if err != nil {
		return
	}
	sizes := r.memory.Sizes()
	groups := make(map[int]int64)
	for pid, mib := range taken.Processes {
		if group, err := syscall.Getpgid(pid); err == nil {
			groups[group] += mib
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sizes = sizes
	there := make([]int, len(sizes))
	for _, g := range r.residents {
		if g != but {
			there[r.card(g.slot)]++
		}
	}
	for card, mib := range taken.Cards {
		if there[card] == 0 {
			r.before[card] = mib
		}
	}
	for _, g := range r.residents {
		if g.process == nil {
			continue
		}
		g.of.measured = g.of.measured || !g.used.IsZero()
		mib := groups[g.process.cmd.Process.Pid]
		if card := r.card(g.slot); mib == 0 && there[card] == 1 && r.before[card] >= 0 {
			mib = taken.Cards[card] - r.before[card]
		}
		if mib > 0 {
			g.of.taken = max(g.of.taken, mib)
			g.of.memory, g.of.whole = max(g.of.memory, mib), false
		}
	}
}

// first reports whether a process about to be loaded is alone on its GPU, in which case a measurement gives the
// baseline use by processes outside the Room.
func (r *Room) first(g *resident) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	card := r.card(g.slot)
	return r.sizes[card] > 0 && !slices.ContainsFunc(r.residents, func(other *resident) bool { return other != g && r.card(other.slot) == card })
}

// taken returns the peak measured memory of a program's processes, in MiB, or 0 if unknown.
func (r *Room) taken(t *tenant) int64 {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return t.taken
}
