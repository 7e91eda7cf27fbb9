package fleet

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"hone/coordinator/health"
	"hone/loop"
)

// worker is a simulated worker with one GPU.
type worker struct {
	loop.Worker
	pool      *Pool
	poolIndex int // index in Fleet.Pools
	// Faults and unit durations have separate random streams, so that every scheduler sees the same events.
	faultRNG, durationRNG *rand.Rand
	slowdown              float64 // factor on the duration of all its units

	// incarnation increases whenever the worker joins or leaves. Events scheduled in an earlier incarnation are
	// ignored.
	incarnation int
	online      bool
	// provisioned is set while the worker is running or starting. A released worker finishes its current unit and
	// leaves.
	provisioned bool
	// breaksAt is the time at which the worker starts to produce bad samples; zero means never.
	breaksAt time.Time
	// standings has the worker's health status for each generator for which it is not sound. A held worker gets no
	// work.
	standings      map[string]health.Status
	held           bool
	atGates        int       // units waiting for a verdict
	accountedUntil time.Time // start of the uptime that is not yet accounted for

	loaded        []string // loaded models, least recently used first
	queue         []loop.Lease
	running       *runningUnit
	idle          bool // listed in simulator.idle
	finishingSoon bool // the running unit is about to end, so the worker may prefetch
}

// runningUnit is the unit that a worker is running. Generation starts at began, after the model has loaded.
type runningUnit struct {
	loop.Lease
	loadStart, began time.Time
}

// createWorkers creates the workers of all pools. Those of fixed pools join immediately.
func (p *simulator) createWorkers() {
	for i := range p.fleet.Pools {
		pool := &p.fleet.Pools[i]
		var supported []loop.Generator
		for j := range p.fleet.Generators {
			if g := &p.fleet.Generators[j]; g.PerSample[pool.Type] > 0 && g.Memory <= pool.Memory {
				supported = append(supported, loop.Generator{Name: g.Name, Version: "1"})
			}
		}

		for n := range pool.Count {
			number := uint64(len(p.workers))
			w := &worker{
				pool:        pool,
				poolIndex:   i,
				faultRNG:    rand.New(rand.NewPCG(p.fleet.Seed, 2*number)),
				durationRNG: rand.New(rand.NewPCG(p.fleet.Seed, 2*number+1)),
			}
			w.Worker = loop.Worker{
				Name:       fmt.Sprintf("%s-%d-%d", pool.Type, i, n),
				Slots:      1,
				Type:       pool.Type,
				Generators: supported,
			}

			w.Memory = int64(pool.Memory * 1024)
			w.Needs = make(map[string]loop.Need)
			for _, g := range supported {
				need := int64(p.generators[g.Name].Memory * 1024)
				// A model that claims all of the memory tells the scheduler that only one fits at a time.
				if pool.Models == 1 {
					need = w.Memory
				}
				w.Needs[g.Name] = loop.Need{Memory: need}
			}

			w.slowdown = math.Exp(p.fleet.Noise.Worker * w.durationRNG.NormFloat64())
			if noise := &p.fleet.Noise; noise.Broken > 0 && w.faultRNG.Float64() < noise.Broken {
				w.breaksAt = Start.Add(noise.Breaks)
			}
			if p.fleet.WarmStart {
				p.seedThroughput(w)
			}

			p.workers = append(p.workers, w)
			p.byName[w.Name] = w
			w.provisioned = !pool.Autoscaled
			if w.provisioned {
				p.join(w)
			}
		}
	}
}

// seedThroughput gives a worker the timings of a few earlier units for each of its generators.
func (p *simulator) seedThroughput(w *worker) {
	const units = 5
	const size = 50
	for _, gen := range w.Generators {
		g := p.generators[gen.Name]
		elapsed := units * (size + g.Overhead) * float64(g.PerSample[w.Type]) * w.slowdown
		w.Paces.Add(g.Name, nil, units*size, time.Duration(elapsed).Milliseconds(), g.Loading.Milliseconds())
	}
}

// join brings a worker online with no models loaded, and schedules its next preemption.
func (p *simulator) join(w *worker) {
	w.incarnation++
	w.online = true
	w.accountedUntil = p.now
	p.schedule.Join(w.Worker, p.now)
	for _, g := range w.Generators {
		p.watch(w, g.Name)
		p.schedule.SetBlocked(w.Name, g.Name, w.standings[g.Name] == health.Held) // rejoining does not lift a hold
	}

	if w.pool.PreemptionRate > 0 {
		incarnation := w.incarnation
		p.after(time.Duration(w.faultRNG.ExpFloat64()/w.pool.PreemptionRate*float64(time.Hour)), func() {
			if w.incarnation == incarnation {
				p.preempt(w)
			}
		})
	}
}

// preempt takes a worker offline and schedules its return.
func (p *simulator) preempt(w *worker) {
	p.accountUptime(w)
	if w.running != nil {
		p.tally.GPUTime.Lost += p.accountUnit(w)
	}

	w.online = false
	w.incarnation = w.incarnation + 1
	w.loaded = nil
	w.queue = nil
	w.running = nil
	incarnation := w.incarnation
	downtime := time.Duration(w.faultRNG.ExpFloat64() * float64(w.pool.Downtime))
	p.after(min(downtime, reconnectGrace), func() {
		p.schedule.Leave(w.Name, p.now)
		p.scheduleDispatch()
	})
	p.after(max(downtime, reconnectGrace), func() {
		if w.incarnation == incarnation {
			p.join(w)
			p.requestLeases(w)
		}
	})
}

// reconnectGrace is how long the leader keeps the leases of a disconnected worker.
const reconnectGrace = 2 * time.Second

// accountUptime adds the worker's uptime and cost since the last call to the statistics.
func (p *simulator) accountUptime(w *worker) {
	if w.online {
		uptime := p.now.Sub(w.accountedUntil)
		p.tally.GPUTime.Online += uptime
		p.tally.Cost += w.pool.Price * uptime.Hours()
		p.tally.Timeline.add(w.poolIndex, w.accountedUntil.Sub(Start), p.now.Sub(Start),
			func(u *Utilisation) *time.Duration { return &u.Online })

		if w.held {
			p.tally.GPUTime.Held += uptime
			p.tally.Timeline.add(w.poolIndex, w.accountedUntil.Sub(Start), p.now.Sub(Start),
				func(u *Utilisation) *time.Duration { return &u.Held })
		}
		w.accountedUntil = p.now
	}
}

// broken reports whether the worker produces bad samples at time now.
func (w *worker) broken(now time.Time) bool { return !w.breaksAt.IsZero() && !w.breaksAt.After(now) }

// accountUnit adds the running unit's loading and generation time to the statistics, and returns the generation time.
func (p *simulator) accountUnit(w *worker) (elapsed time.Duration) {
	unit := w.running
	loaded := unit.began
	if loaded.After(p.now) {
		loaded = p.now
	}

	loading := loaded.Sub(unit.loadStart)
	elapsed = p.now.Sub(loaded)
	p.tally.GPUTime.Loading += loading
	p.tally.GPUTime.Generating += elapsed
	timeline := &p.tally.Timeline
	timeline.add(w.poolIndex, unit.loadStart.Sub(Start), loaded.Sub(Start), func(u *Utilisation) *time.Duration {
		return &u.Loading
	})
	timeline.add(w.poolIndex, loaded.Sub(Start), p.now.Sub(Start), func(u *Utilisation) *time.Duration {
		return &u.Generating
	})
	return elapsed
}

// freeSlots returns the number of additional units that a worker can accept.
func (p *simulator) freeSlots(w *worker) int {
	n := w.Slots - len(w.queue)
	if w.running != nil {
		n--
	}
	if w.finishingSoon {
		n += p.fleet.Prefetch
	}
	return n
}

// prefetchLead is how long before the expected end of its unit a worker requests the next one, so that it arrives in
// time. An earlier request would only keep the unit from workers that could start it sooner.
const prefetchLead = 2 * time.Second

// startNextUnit starts the worker's next queued unit, unless one is already running.
func (p *simulator) startNextUnit(w *worker) {
	if w.running != nil || len(w.queue) == 0 {
		return
	}

	unit := &runningUnit{Lease: w.queue[0], loadStart: p.now}
	w.queue = slices.Delete(w.queue, 0, 1)
	w.running = unit
	g := p.generators[unit.Generator]
	loading := p.load(w, g)
	unit.began = p.now.Add(loading)

	// Draw the unit's actual duration: the expected one with noise, unless the unit straggles or hangs.
	noise := &p.fleet.Noise
	expected := float64(g.PerSample[w.Type]) * (float64(unit.Unit.Count) + g.Overhead) * w.slowdown
	elapsed := expected * math.Exp(noise.Unit*w.durationRNG.NormFloat64())
	if w.durationRNG.Float64() < noise.Straggler {
		elapsed *= 2 + 4*w.durationRNG.Float64()
	}

	hangs := w.durationRNG.Float64() < noise.Hang
	if hangs {
		elapsed = 5*expected + float64(time.Minute)
	}

	incarnation := w.incarnation
	w.finishingSoon = false
	if p.fleet.Prefetch > 0 {
		p.after(max(0, loading+time.Duration(expected)-prefetchLead), func() {
			if w.incarnation == incarnation && w.running == unit {
				w.finishingSoon = true
				p.requestLeases(w)
			}
		})
	}

	p.after(loading+time.Duration(elapsed), func() {
		if w.incarnation == incarnation {
			p.finishUnit(w, hangs)
		}
	})
}

// load loads a generator's model if necessary, evicting the least recently used models. It returns the loading time.
func (p *simulator) load(w *worker, g *Generator) time.Duration {
	if i := slices.Index(w.loaded, g.Name); i >= 0 {
		w.loaded = append(slices.Delete(w.loaded, i, i+1), g.Name)
		return 0
	}

	used := g.Memory
	for _, name := range w.loaded {
		used += p.generators[name].Memory
	}

	for len(w.loaded) > 0 && (used > w.pool.Memory || len(w.loaded) == w.pool.Models) {
		used -= p.generators[w.loaded[0]].Memory
		w.loaded = slices.Delete(w.loaded, 0, 1)
	}
	w.loaded = append(w.loaded, g.Name)
	p.tally.Loads++
	return g.Loading
}

// finishUnit delivers the worker's running unit, or reports it as failed, and continues with the next one.
func (p *simulator) finishUnit(w *worker, failed bool) {
	unit := w.running
	elapsed := p.accountUnit(w)
	w.running = nil
	if w.provisioned {
		p.startNextUnit(w)
	}

	if failed {
		p.tally.GPUTime.Lost += elapsed
		p.schedule.Failed(unit.Unit, w.Name, p.now)
		p.applyHealthChanges(p.healthTracker.Failed(w.Name, unit.Generator, p.now))
		p.scheduleDispatch()
	} else {
		p.deliver(w, unit.Lease, unit.began.Sub(unit.loadStart), elapsed)
	}

	if !w.provisioned {
		p.leave(w)
		return
	}
	p.requestLeases(w)
}
