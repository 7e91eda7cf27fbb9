package schedule

import (
	"cmp"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// assignment tracks the slots of one hardware type for one generator.
type assignment struct {
	of *generator
	// makers counts the eligible workers.
	makers int
	// has counts the slots that run it now, warm the slots that have it loaded, and wants is the plan's target.
	has, warm, wants int
}

func (w *worker) assignment(g *generator) *assignment {
	p := w.assignments[g.name]
	if p == nil {
		p = &assignment{of: g}
		w.assignments[g.name], g.assignments = p, append(g.assignments, p)
	}
	return p
}

// ready reports whether a worker has a generator loaded, or is about to.
func (w *worker) ready(g *generator) bool {
	return slices.ContainsFunc(w.loaded, func(p *assignment) bool { return p.of == g })
}

// LoadedGenerators returns the generators that a worker has loaded or is about to, most recently used first.
func (s *Schedule) LoadedGenerators(worker string) (loaded []loop.Generator) {
	w := s.workers[worker]
	if w == nil {
		return nil
	}
	for _, p := range slices.Backward(w.loaded) {
		if i := slices.IndexFunc(w.versions, func(g loop.Generator) bool { return g.Name == p.of.name }); i >= 0 {
			loaded = append(loaded, w.versions[i])
		}
	}
	return loaded
}

// engage records that the worker runs g next. It marks g as loaded and evicts the least recently used generators that
// no longer fit in memory.
func (w *worker) engage(g *generator) {
	if g == nil || w.on != nil && w.on.of == g {
		return
	}
	if w.on != nil {
		w.on.has -= w.slots
	}
	w.on, w.stays = w.assignment(g), w.can.has(g)
	w.on.has += w.slots
	if i := slices.Index(w.loaded, w.on); i >= 0 {
		w.loaded = slices.Delete(w.loaded, i, i+1)
	} else {
		w.on.warm += w.slots
	}
	w.loaded = append(w.loaded, w.on)
	used := lists.SumOf(w.loaded, func(p *assignment) int64 { return w.needs[p.of.name].Memory })
	for len(w.loaded) > 1 && w.memory > 0 && used > w.memory {
		gone := w.loaded[0]
		used -= w.needs[gone.of.name].Memory
		gone.warm -= w.slots
		delete(w.warm, gone.of)
		w.loaded = slices.Delete(w.loaded, 0, 1)
	}
}

// disengage records that the worker has no generator loaded.
func (w *worker) disengage() {
	if w.on != nil {
		w.on.has -= w.slots
	}
	for _, p := range w.loaded {
		p.warm -= w.slots
	}
	w.on, w.stays, w.loaded = nil, false, nil
}

// fromPlan picks a worker's next work under the plan: its current generator unless that is overprovisioned; otherwise
// the generator with the largest slot deficit; otherwise the one with the longest drain time, weighted by how well the
// worker suits it.
func (s *Schedule) fromPlan(w *worker) (*queue, uint64) {
	if !s.planning.on {
		return nil, 0
	}
	own := w.on != nil && w.stays && w.on.of.backlog != nil
	if own && w.on.has-w.on.wants < w.slots {
		if q, n := s.first(w.on.of, w); q != nil {
			return q, n
		}
		own = false
	}
	var lacking *generator
	most := (w.slots + 1) / 2
	for _, p := range s.targets[w.kind] {
		g, lacks := p.of, p.wants-p.has
		if lacks < most || lacks == most && lacking != nil || g.backlog == nil || p == w.on || !w.can.has(g) || !s.worth(w, g) {
			continue
		}
		lacking, most = g, lacks
	}
	if lacking != nil {
		if q, n := s.first(lacking, w); q != nil {
			return q, n
		}
	}
	if own {
		if q, n := s.first(w.on.of, w); q != nil {
			return q, n
		}
	}
	return s.longest(w)
}

// planned sums a generator's current or planned slots, whichever is greater, over the hardware types.
func (g *generator) planned() uint64 {
	return lists.SumOf(g.assignments, func(p *assignment) uint64 { return uint64(max(p.has, p.wants)) })
}

// activeSlots returns the number of slots that run the generator now.
func (g *generator) activeSlots() int {
	return lists.SumOf(g.assignments, func(p *assignment) int { return p.has })
}

// worth reports whether the worker's share of g's backlog justifies loading g.
func (s *Schedule) worth(w *worker, g *generator) bool {
	loading := s.loading(w, g)
	if loading == 0 {
		return true
	}
	return s.work(w, g)/float64(w.slots+g.activeSlots()) >= 2*loading
}

// work returns the time, in milliseconds, that one slot of the worker would need for g's whole backlog.
func (s *Schedule) work(w *worker, g *generator) float64 {
	waiting := lists.SumOf(g.backlog.lanes, func(l *lane) uint64 { return l.claim.waiting })
	each, ok := s.each(w, g.name)
	if !ok {
		each = unknownEach
	}
	return each * float64(waiting)
}

// longest picks work from the generator with the longest drain time, weighted by the worker's relative speed.
func (s *Schedule) longest(w *worker) (*queue, uint64) {
	tries := 0
	for _, g := range s.drains(w.kind) {
		if g.backlog != nil && (w.on == nil || g != w.on.of) && w.can.has(g) {
			if q, n := s.first(g, w); q != nil {
				return q, n
			}
			if tries++; tries == 4 {
				break
			}
		}
	}
	return nil, 0
}

// drains returns the generators in the order in which workers of a type should help with them. The result is cached as
// briefly as a fleetView.
func (s *Schedule) drains(kind string) []*generator {
	if s.now.Sub(s.drained.at) >= s.viewTTL() || s.drained.by == nil {
		s.drained = drained{at: s.now, by: make(map[string][]*generator)}
	}
	if known, ok := s.drained.by[kind]; ok {
		return known
	}
	type choice struct {
		of    *generator
		value float64
	}
	choices := make([]choice, 0, len(s.backlogs))
	for g, b := range s.backlogs {
		mine, ok := s.rates.perSample(kind, g)
		if !ok {
			mine = unknownEach
		}
		waiting, rate, fastest := 0.0, 0.0, mine
		for _, l := range b.lanes {
			waiting += float64(l.claim.waiting)
		}
		for _, other := range s.kinds {
			if each, ok := s.rates.perSample(other, g); ok && s.assignments[other][g] != nil {
				rate += float64(s.assignments[other][g].has) / each
				fastest = min(fastest, each)
			}
		}
		drain := 1e9
		if rate > 0 {
			drain = min(waiting/rate, drain)
		}
		choices = append(choices, choice{s.generators[g], drain * fastest / mine})
	}
	slices.SortFunc(choices, func(a, b choice) int {
		return cmp.Or(cmp.Compare(b.value, a.value), cmp.Compare(a.of.name, b.of.name))
	})
	order := lists.Map(choices, func(c choice) *generator { return c.of })
	s.drained.by[kind] = order
	return order
}

// drained caches the results of drains by hardware type.
type drained struct {
	at time.Time
	by map[string][]*generator
}
