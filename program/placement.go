package program

import (
	"cmp"
	"slices"
	"time"

	"hone/internal/lists"
)

// placement decides which generator processes stay in GPU memory, which are evicted, and which queued unit runs
// next. It is the part of a [Room] that does no I/O.
type placement struct {
	// sizes is each GPU's capacity in MiB; 0 means unknown, and everything fits.
	sizes     []int64
	tenants   []*tenant
	residents []*resident
	// queue holds the units waiting for a process, oldest first.
	queue []*ticket
	// changed is the time of the last eviction.
	changed time.Time
}

// tenant is a program whose processes share a Room.
type tenant struct {
	pool *pool
	// slots is the maximum number of processes. Slot n is on GPU n modulo the number of GPUs.
	slots int
	// gone lists the slots that are no longer usable.
	gone []int
	// memory is the known memory need of a process, in MiB. whole means that a process ran out of memory next to
	// others and needs a GPU to itself.
	memory int64
	whole  bool
	// taken is the peak measured memory of a process.
	taken int64
	// measured reports that memory was measured after a process had made a unit.
	measured bool
	// load is the load time, and ready the end of the backoff after a failure.
	load  time.Duration
	ready time.Time
}

// resident is a process that is loaded or being loaded.
type resident struct {
	of    *tenant
	slot  int
	stage stage
	// used is when it last made a unit, or zero if it has made none.
	used    time.Time
	process *process
}

type stage int

const (
	loading stage = iota
	resting
	working
)

// ticket is a unit that waits for a process.
type ticket struct {
	of    *tenant
	since time.Time
	given chan given // buffered, capacity 1
}

// given is the result of a ticket: a process or an error.
type given struct {
	process *process
	err     error
}

// move is a placement decision. With a ticket, it assigns an idle resident to that unit; without one, it loads
// the resident after evicting those in ends.
type move struct {
	ticket   *ticket
	resident *resident
	ends     []*resident
}

// maxWait is how long a program's units wait while the loaded programs still have work. It is ten load times,
// so that switching costs about a tenth of the time, and is shorter than a lease.
func (t *tenant) maxWait() time.Duration {
	return min(max(10*t.load, 30*time.Second), 4*time.Minute)
}

// moves decides what the queued units get now, and updates the state as if the moves were done.
func (s *placement) moves(now time.Time) (out []move) {
	cards, loads, spare := s.survey()
	s.queue = slices.DeleteFunc(s.queue, func(t *ticket) bool {
		if g := s.bestIdle(t.of, cards); g != nil {
			g.stage = working
			cards[s.card(g.slot)].working++
			out = append(out, move{ticket: t, resident: g})
			return true
		}
		if loads[t.of] > 0 {
			loads[t.of]--
			return false
		}
		overdue := now.Sub(latest(t.since, s.changed)) > t.of.maxWait()
		if now.Before(t.of.ready) {
			return false
		}
		if at, ok := s.find(t.of, cards, spare, overdue); ok {
			g := &resident{of: t.of, slot: at.slot}
			if len(at.ends) > 0 {
				s.changed = now
			}
			for _, end := range at.ends {
				spare[end.of]--
				cards[s.card(g.slot)].taken -= s.need(end.of, g.slot)
			}
			cards[s.card(g.slot)].taken += s.need(t.of, g.slot)
			cards[s.card(g.slot)].unknownNeed = cards[s.card(g.slot)].unknownNeed || t.of.memory == 0
			s.residents = append(slices.DeleteFunc(s.residents, func(other *resident) bool { return slices.Contains(at.ends, other) }), g)
			out = append(out, move{resident: g, ends: at.ends})
		} else if overdue {
			s.claim(t.of, cards)
		}
		return false
	})
	return out
}

func latest(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// card returns the GPU of a slot.
func (s *placement) card(slot int) int { return slot % len(s.sizes) }

// use is the utilisation of one GPU.
type use struct {
	taken   int64
	working int
	// unknownNeed means that a process with unknown memory needs is loading on the GPU.
	unknownNeed bool
	// claimed means that the GPU is reserved for an overdue unit, so no other work starts on it.
	claimed bool
}

// survey returns the utilisation of each GPU and, for each program, the number of loading processes and the
// number of idle processes minus queued units.
func (s *placement) survey() (cards []use, loads, spare map[*tenant]int) {
	cards, loads, spare = make([]use, len(s.sizes)), make(map[*tenant]int), make(map[*tenant]int)
	for _, g := range s.residents {
		on := &cards[s.card(g.slot)]
		on.taken += s.need(g.of, g.slot)
		switch g.stage {
		case loading:
			loads[g.of]++
			on.unknownNeed = on.unknownNeed || g.of.memory == 0
		case resting:
			spare[g.of]++
		case working:
			on.working++
		}
	}
	for _, t := range s.queue {
		spare[t.of]--
	}
	return cards, loads, spare
}

// need returns the GPU memory of a process. If that is unknown, it assumes the largest need of any program.
func (s *placement) need(of *tenant, slot int) int64 {
	size := s.sizes[s.card(slot)]
	if of.whole {
		return size
	}
	need := of.memory
	for i := 0; of.memory == 0 && i < len(s.tenants); i++ {
		need = max(need, s.tenants[i].memory)
	}
	return min(need, size)
}

// lanes returns how many units of a program may run concurrently on a GPU.
func (s *placement) lanes(of *tenant, card int) int {
	return (of.slots - card + len(s.sizes) - 1) / len(s.sizes)
}

// bestIdle returns the best idle process for a program's next unit, or nil.
func (s *placement) bestIdle(of *tenant, cards []use) (best *resident) {
	for _, g := range s.residents {
		card := s.card(g.slot)
		on := cards[card]
		if g.of != of || g.stage != resting || on.claimed || on.working >= s.lanes(of, card) {
			continue
		}
		if best == nil || cmp.Or(on.working-cards[s.card(best.slot)].working, best.used.Compare(g.used)) < 0 {
			best = g
		}
	}
	return best
}

// vacancy is a slot for a new process, with the processes that must be evicted first.
type vacancy struct {
	slot int
	ends []*resident
}

// find returns the best slot for a new process. Processes with queued work are evicted only for an overdue
// unit.
func (s *placement) find(of *tenant, cards []use, spare map[*tenant]int, overdue bool) (best vacancy, ok bool) {
	taken, rests := make(map[int]bool), false
	for _, g := range s.residents {
		if g.of == of {
			taken[g.slot] = true
			rests = rests || g.stage == resting
		}
	}
	var rank []int64
	for slot := range of.slots {
		card := s.card(slot)
		on := cards[card]
		crowded := on.working >= s.lanes(of, card)
		if taken[slot] || slices.Contains(of.gone, slot) || on.claimed || crowded && rests || on.unknownNeed && of.memory == 0 && s.sizes[card] > 0 {
			continue
		}
		ends, fits := s.victims(of, slot, on.taken, spare, overdue)
		if !fits {
			continue
		}
		// Prefer a GPU with a free lane; then one that needs no eviction, or whose victims were least recently used;
		// then the least loaded.
		at := []int64{0, 0, int64(on.working), on.taken}
		if crowded {
			at[0] = 1
		}
		if len(ends) > 0 {
			at[1] = ends[len(ends)-1].used.UnixNano()
		}
		if !ok || slices.Compare(at, rank) < 0 {
			best, rank, ok = vacancy{slot, ends}, at, true
		}
	}
	return best, ok
}

// victims returns the idle processes to evict, least recently used first, so that a new process fits on a GPU.
func (s *placement) victims(of *tenant, slot int, taken int64, spare map[*tenant]int, overdue bool) (ends []*resident, fits bool) {
	size := s.sizes[s.card(slot)]
	free := size - taken - s.need(of, slot)
	if size == 0 || free >= 0 {
		return nil, true
	}
	rest := lists.Filter(s.residents, func(g *resident) bool { return g.stage == resting && g.of != of && s.card(g.slot) == s.card(slot) })
	slices.SortStableFunc(rest, func(a, b *resident) int { return a.used.Compare(b.used) })
	ended := make(map[*tenant]int)
	for _, g := range rest {
		if ended[g.of] >= spare[g.of] && (!overdue || g.used.IsZero()) {
			continue // that program has a unit queued for it
		}
		ended[g.of]++
		ends = append(ends, g)
		if free += s.need(g.of, slot); free >= 0 {
			return ends, true
		}
	}
	return nil, false
}

// claim reserves the GPU that will have free memory first. It skips lost GPUs, which are always idle but never
// usable.
func (s *placement) claim(of *tenant, cards []use) {
	best := -1
	for slot := range of.slots {
		card := s.card(slot)
		if !cards[card].claimed && !slices.Contains(of.gone, slot) && (best < 0 || cards[card].working < cards[best].working) {
			best = card
		}
	}
	if best >= 0 {
		cards[best].claimed = true
	}
}
