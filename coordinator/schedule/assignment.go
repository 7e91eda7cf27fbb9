package schedule

import (
	"cmp"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// This file carries out a [Plan], one lease at a time. The plan sets a target number of slots for each hardware type
// and generator. Switching generators costs a model load, so a worker stays with its current generator unless that has
// more slots than its target and another generator has fewer (see fromPlan).

// assignment tracks the slots of one hardware type for one generator.
type assignment struct {
	gen *generator
	// eligible counts the workers that may be leased the generator's units.
	eligible int
	// active counts the slots that run the generator now, warm the slots that have it loaded, and target is the
	// number of slots that the plan assigns to it.
	active, warm, target int
}

// assignment returns the assignment of the worker's hardware type to g, creating it if needed. All workers of a type
// share one map of assignments.
func (w *worker) assignment(g *generator) *assignment {
	assigned := w.assignments[g.name]
	if assigned == nil {
		assigned = &assignment{gen: g}
		w.assignments[g.name] = assigned
		g.assignments = append(g.assignments, assigned)
	}
	return assigned
}

// isRunning reports whether g is the generator of the worker's newest lease.
func (w *worker) isRunning(g *generator) bool {
	return w.current != nil && w.current.gen == g
}

// hasLoaded reports whether a worker has a generator loaded, or is about to.
func (w *worker) hasLoaded(g *generator) bool {
	return slices.ContainsFunc(w.loaded, func(assigned *assignment) bool { return assigned.gen == g })
}

// LoadedGenerators returns the generators that a worker has loaded or is about to, most recently used first.
func (s *Schedule) LoadedGenerators(worker string) (loaded []loop.Generator) {
	w := s.workers[worker]
	if w == nil {
		return nil
	}

	for _, assigned := range slices.Backward(w.loaded) {
		i := slices.IndexFunc(w.versions, func(g loop.Generator) bool { return g.Name == assigned.gen.name })
		if i >= 0 {
			loaded = append(loaded, w.versions[i])
		}
	}
	return loaded
}

// switchTo records that the worker runs g next. It marks g as loaded and evicts the least recently used generators that
// no longer fit in memory.
func (w *worker) switchTo(g *generator) {
	if g == nil || w.isRunning(g) {
		return
	}
	if w.current != nil {
		w.current.active -= w.slots
	}

	w.current = w.assignment(g)
	w.currentEligible = w.eligible.has(g)
	w.current.active += w.slots

	if i := slices.Index(w.loaded, w.current); i >= 0 {
		w.loaded = slices.Delete(w.loaded, i, i+1)
	} else {
		w.current.warm += w.slots
	}

	w.loaded = append(w.loaded, w.current)
	used := lists.SumOf(w.loaded, func(assigned *assignment) int64 { return w.needs[assigned.gen.name].Memory })
	for len(w.loaded) > 1 && w.memory > 0 && used > w.memory { // g itself stays; memory is 0 if unknown
		evicted := w.loaded[0]
		used -= w.needs[evicted.gen.name].Memory
		evicted.warm -= w.slots
		delete(w.warmSlots, evicted.gen)
		w.loaded = slices.Delete(w.loaded, 0, 1)
	}
}

// unloadAll records that the worker has no generator loaded.
func (w *worker) unloadAll() {
	if w.current != nil {
		w.current.active -= w.slots
	}
	for _, assigned := range w.loaded {
		assigned.warm -= w.slots
	}
	w.current = nil
	w.currentEligible = false
	w.loaded = nil
}

// fromPlan picks a worker's next work under the plan: its current generator unless that is overprovisioned; otherwise
// the generator with the largest slot deficit; otherwise the one with the longest drain time, weighted by how well the
// worker suits it. It returns the queue to take a unit from and the unit's size, or nil if the plan has no work.
func (s *Schedule) fromPlan(w *worker) (*queue, uint64) {
	if !s.planning.active {
		return nil, 0
	}

	// The worker stays if its generator would lack planned slots without it.
	canStay := w.current != nil && w.currentEligible && w.current.gen.backlog != nil
	isNeeded := canStay && w.current.active-w.slots < w.current.target
	if isNeeded {
		if q, size := s.pickFromBacklog(w.current.gen, w); q != nil {
			return q, size
		}
		canStay = false // it has no work for w
	}

	if neediest := s.neediestGenerator(w); neediest != nil {
		if q, size := s.pickFromBacklog(neediest, w); q != nil {
			return q, size
		}
	}

	// No other generator needs the worker, so it stays even though its generator is overprovisioned.
	if canStay {
		if q, size := s.pickFromBacklog(w.current.gen, w); q != nil {
			return q, size
		}
	}
	return s.fromLongestDrain(w)
}

// plannedSlots sums a generator's current or planned slots, whichever is greater, over the hardware types.
func (g *generator) plannedSlots() uint64 {
	return lists.SumOf(g.assignments, func(assigned *assignment) uint64 {
		return uint64(max(assigned.active, assigned.target))
	})
}

// activeSlots returns the number of slots that run the generator now.
func (g *generator) activeSlots() int {
	return lists.SumOf(g.assignments, func(assigned *assignment) int { return assigned.active })
}

// worthLoading reports whether the worker's share of g's backlog would take at least twice as long as loading g.
func (s *Schedule) worthLoading(w *worker, g *generator) bool {
	loading := s.loadMillis(w, g)
	if loading == 0 {
		return true
	}
	return s.backlogMillis(w, g)/float64(w.slots+g.activeSlots()) >= 2*loading
}

// backlogMillis returns the time, in milliseconds, that one slot of the worker would need for g's whole backlog.
func (s *Schedule) backlogMillis(w *worker, g *generator) float64 {
	pending := lists.SumOf(g.backlog.lanes, func(l *lane) uint64 { return l.campaign.pending })
	perSample, ok := s.perSample(w, g.name)
	if !ok {
		perSample = defaultPerSample
	}
	return perSample * float64(pending)
}

// fromLongestDrain picks work from the generator with the longest drain time, weighted by the worker's relative speed.
// The drain time is how long the slots that run a generator now would need for its backlog. It tries at most four
// generators, other than the worker's current one.
func (s *Schedule) fromLongestDrain(w *worker) (*queue, uint64) {
	const maxTries = 4
	tries := 0
	for _, g := range s.drainOrder(w.hwType) {
		if g.backlog == nil || w.isRunning(g) || !w.eligible.has(g) {
			continue
		}
		if q, size := s.pickFromBacklog(g, w); q != nil {
			return q, size
		}

		tries++
		if tries == maxTries {
			break
		}
	}
	return nil, 0
}

// drainOrder returns the generators in the order in which workers of a type should help with them. The result is cached
// for viewTTL, a second or more, because computing it visits every backlog and hardware type.
func (s *Schedule) drainOrder(hwType string) []*generator {
	if s.now.Sub(s.drainCache.at) >= s.viewTTL() || s.drainCache.byType == nil {
		s.drainCache = drainOrderCache{at: s.now, byType: make(map[string][]*generator)}
	}
	if cached, ok := s.drainCache.byType[hwType]; ok {
		return cached
	}

	type choice struct {
		gen   *generator
		score float64
	}
	choices := make([]choice, 0, len(s.backlogs))
	for name, backlog := range s.backlogs {
		ownPerSample, ok := s.rates.perSample(hwType, name)
		if !ok {
			ownPerSample = defaultPerSample
		}

		pending := 0.0
		for _, l := range backlog.lanes {
			pending += float64(l.campaign.pending)
		}

		rate := 0.0 // samples per millisecond, over all slots that run the generator now
		fastest := ownPerSample

		for _, other := range s.hwTypes {
			if perSample, ok := s.rates.perSample(other, name); ok && s.assignments[other][name] != nil {
				rate += float64(s.assignments[other][name].active) / perSample
				fastest = min(fastest, perSample)
			}
		}

		// The drain time is in milliseconds. A backlog that no slot is known to work on gets the maximum.
		drain := 1e9
		if rate > 0 {
			drain = min(pending/rate, drain)
		}

		// A type that is slow at this generator, relative to the fastest type, should rather help elsewhere.
		choices = append(choices, choice{s.generators[name], drain * fastest / ownPerSample})
	}

	slices.SortFunc(choices, func(a, b choice) int {
		return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.gen.name, b.gen.name))
	})
	order := lists.Map(choices, func(c choice) *generator { return c.gen })
	s.drainCache.byType[hwType] = order
	return order
}

// drainOrderCache caches the results of drainOrder by hardware type.
type drainOrderCache struct {
	at     time.Time
	byType map[string][]*generator
}

// neediestGenerator returns the other generator that w could switch to with the largest deficit of slots, or nil. A
// switch must fill a deficit of at least half the worker's slots. Among equal deficits the first wins.
func (s *Schedule) neediestGenerator(w *worker) (neediest *generator) {
	minDeficit := (w.slots + 1) / 2
	for _, assigned := range s.targets[w.hwType] {
		g := assigned.gen
		deficit := assigned.target - assigned.active
		if deficit < minDeficit || g.backlog == nil || assigned == w.current {
			continue
		}
		if w.eligible.has(g) && s.worthLoading(w, g) {
			neediest = g
			minDeficit = deficit + 1
		}
	}
	return neediest
}
