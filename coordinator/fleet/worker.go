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
	// statuses has the worker's health status for each generator for which it is not healthy. A held worker gets no
	// work.
	statuses       map[string]health.Status
	held           bool
	atGates        int       // units waiting for a verdict
	accountedUntil time.Time // start of the uptime that is not yet accounted for

	loaded        []string     // loaded models, least recently used first
	queue         []loop.Lease // leased, but not started
	running       *runningUnit // nil between units
	idle          bool         // listed in simulator.idle
	finishingSoon bool         // the running unit is about to end, so the worker may prefetch
}

// runningUnit is the unit that a worker is running. Generation starts at began, after the model has loaded.
type runningUnit struct {
	loop.Lease
	loadStart, began time.Time
}

// afterInIncarnation schedules do to run after d, unless the worker has joined or left by then.
func (sim *simulator) afterInIncarnation(w *worker, d time.Duration, do func()) {
	incarnation := w.incarnation
	sim.after(d, func() {
		if w.incarnation == incarnation {
			do()
		}
	})
}

// createWorkers creates the workers of all pools. Those of fixed pools join immediately.
func (sim *simulator) createWorkers() {
	for i := range sim.fleet.Pools {
		pool := &sim.fleet.Pools[i]
		var supported []loop.Generator
		for _, g := range sim.fleet.Generators { // a pool supports those that run on its hardware and fit its memory
			if g.PerSample[pool.Type] > 0 && g.Memory <= pool.Memory {
				supported = append(supported, loop.Generator{Name: g.Name, Version: "1"})
			}
		}

		for n := range pool.Count {
			w := sim.newWorker(i, fmt.Sprintf("%s-%d-%d", pool.Type, i, n), supported)
			sim.workers = append(sim.workers, w)
			sim.byName[w.Name] = w
			w.provisioned = !pool.Autoscaled
			if w.provisioned {
				sim.join(w)
			}
		}
	}
}

// newWorker returns the next worker of a pool. Its speed, and whether it will become faulty, are drawn at random.
func (sim *simulator) newWorker(poolIndex int, name string, supported []loop.Generator) *worker {
	pool := &sim.fleet.Pools[poolIndex]
	number := uint64(len(sim.workers))
	w := &worker{
		pool:        pool,
		poolIndex:   poolIndex,
		faultRNG:    rand.New(rand.NewPCG(sim.fleet.Seed, 2*number)),
		durationRNG: rand.New(rand.NewPCG(sim.fleet.Seed, 2*number+1)),
	}
	w.Worker = loop.Worker{
		Name:       name,
		Slots:      1,
		Type:       pool.Type,
		Generators: supported,
	}

	w.Memory = int64(pool.Memory * 1024) // the scheduler counts MiB
	w.Needs = make(map[string]loop.Need)
	for _, g := range supported {
		need := int64(sim.generators[g.Name].Memory * 1024)
		// A model that claims all of the memory tells the scheduler that only one fits at a time.
		if pool.Models == 1 {
			need = w.Memory
		}
		w.Needs[g.Name] = loop.Need{Memory: need, Batch: sim.generators[g.Name].Batch}
	}

	// The slowdown is log-normal, with a median of 1.
	w.slowdown = math.Exp(sim.fleet.Noise.Worker * w.durationRNG.NormFloat64())
	if noise := &sim.fleet.Noise; noise.Broken > 0 && w.faultRNG.Float64() < noise.Broken {
		w.breaksAt = Start.Add(noise.Breaks)
	}
	if sim.fleet.WarmStart {
		sim.seedThroughput(w)
	}
	return w
}

// seedThroughput gives a worker the timings of a few earlier units for each of its generators, so that the scheduler
// knows its speed (Paces) from the start. A generator's Overhead is counted in samples.
func (sim *simulator) seedThroughput(w *worker) {
	const units = 5
	const size = 50 // samples per unit
	for _, gen := range w.Generators {
		g := sim.generators[gen.Name]
		elapsed := units * (size + g.Overhead) * float64(g.PerSample[w.Type]) * w.slowdown
		w.Paces.Add(g.Name, nil, units*size, time.Duration(elapsed).Milliseconds(), g.Loading.Milliseconds())
	}
}

// join brings a worker online with no models loaded, and schedules its next preemption.
func (sim *simulator) join(w *worker) {
	w.incarnation++
	w.online = true
	w.accountedUntil = sim.now
	sim.schedule.Join(w.Worker, sim.now)
	for _, g := range w.Generators {
		sim.watch(w, g.Name)
		sim.schedule.SetBlocked(w.Name, g.Name, w.statuses[g.Name] == health.Held) // rejoining does not lift a hold
	}

	// Preemptions are a Poisson process, so the time until the next is exponential.
	if w.pool.PreemptionRate > 0 {
		hours := w.faultRNG.ExpFloat64() / w.pool.PreemptionRate
		sim.afterInIncarnation(w, time.Duration(hours*float64(time.Hour)), func() { sim.preempt(w) })
	}
}

// preempt takes a worker offline and schedules its return.
func (sim *simulator) preempt(w *worker) {
	sim.accountUptime(w)
	if w.running != nil {
		sim.tally.GPUTime.Lost += sim.accountUnit(w)
	}

	w.online = false
	w.incarnation++
	w.loaded = nil
	w.queue = nil
	w.running = nil

	// The scheduler keeps the worker's leases for a grace period. The worker returns no earlier than that.
	downtime := time.Duration(w.faultRNG.ExpFloat64() * float64(w.pool.Downtime))
	sim.after(min(downtime, reconnectGrace), func() {
		sim.schedule.Leave(w.Name, sim.now)
		sim.scheduleDispatch()
	})
	sim.afterInIncarnation(w, max(downtime, reconnectGrace), func() {
		sim.join(w)
		sim.requestLeases(w)
	})
}

// reconnectGrace is how long the leader keeps the leases of a disconnected worker.
const reconnectGrace = 2 * time.Second

// accountUptime adds the worker's uptime and cost since the last call to the statistics.
func (sim *simulator) accountUptime(w *worker) {
	if !w.online {
		return
	}

	since := w.accountedUntil
	w.accountedUntil = sim.now
	sim.tally.Cost += w.pool.Price * sim.now.Sub(since).Hours()
	sim.account(w, since, sim.now, func(u *Utilisation) *time.Duration { return &u.Online })
	if w.held {
		sim.account(w, since, sim.now, func(u *Utilisation) *time.Duration { return &u.Held })
	}
}

// account adds a period of a worker's time to the totals and to the timeline. activity selects the counter.
func (sim *simulator) account(w *worker, from, to time.Time, activity func(*Utilisation) *time.Duration) {
	*activity(&sim.tally.GPUTime) += to.Sub(from)
	sim.tally.Timeline.add(w.poolIndex, from.Sub(Start), to.Sub(Start), activity)
}

// broken reports whether the worker produces bad samples at time now.
func (w *worker) broken(now time.Time) bool { return !w.breaksAt.IsZero() && !w.breaksAt.After(now) }

// accountUnit adds the running unit's loading and generation time to the statistics, and returns the generation time.
func (sim *simulator) accountUnit(w *worker) (elapsed time.Duration) {
	unit := w.running
	loaded := unit.began
	if loaded.After(sim.now) {
		loaded = sim.now // the model is still loading
	}

	sim.account(w, unit.loadStart, loaded, func(u *Utilisation) *time.Duration { return &u.Loading })
	sim.account(w, loaded, sim.now, func(u *Utilisation) *time.Duration { return &u.Generating })
	return sim.now.Sub(loaded)
}

// freeSlots returns the number of additional units that a worker can accept.
func (sim *simulator) freeSlots(w *worker) int {
	n := w.Slots - len(w.queue)
	if w.running != nil {
		n--
	}
	if w.finishingSoon {
		n += sim.fleet.Prefetch
	}
	return n
}

// prefetchLead is how long before the expected end of its unit a worker requests the next one, so that it arrives in
// time. An earlier request would only keep the unit from workers that could start it sooner.
const prefetchLead = 2 * time.Second

// startNextUnit starts the worker's next queued unit, unless one is already running.
func (sim *simulator) startNextUnit(w *worker) {
	if w.running != nil || len(w.queue) == 0 {
		return
	}

	unit := &runningUnit{Lease: w.queue[0], loadStart: sim.now}
	w.queue = slices.Delete(w.queue, 0, 1)
	w.running = unit
	g := sim.generators[unit.Generator]
	loading := sim.load(w, g)
	unit.began = sim.now.Add(loading)

	// Draw the unit's actual duration, in nanoseconds: the expected one with log-normal noise. A straggler takes 2 to 6
	// times as long. A unit that hangs fails when the worker times out, after five times the expected duration plus a
	// minute.
	noise := &sim.fleet.Noise
	expected := float64(g.PerSample[w.Type]) * (float64(unit.Unit.Count) + g.Overhead) * w.slowdown
	elapsed := expected * math.Exp(noise.Unit*w.durationRNG.NormFloat64())
	if w.durationRNG.Float64() < noise.Straggler {
		elapsed *= 2 + 4*w.durationRNG.Float64()
	}

	hangs := w.durationRNG.Float64() < noise.Hang
	if hangs {
		elapsed = 5*expected + float64(time.Minute)
	}

	// The worker prefetches by the expected duration, because it cannot know the actual one.
	w.finishingSoon = false
	if sim.fleet.Prefetch > 0 {
		sim.afterInIncarnation(w, max(0, loading+time.Duration(expected)-prefetchLead), func() {
			if w.running == unit {
				w.finishingSoon = true
				sim.requestLeases(w)
			}
		})
	}

	if time.Duration(expected) > slowUnit {
		sim.renewWhileRunning(w, unit)
	}
	sim.afterInIncarnation(w, loading+time.Duration(elapsed), func() { sim.finishUnit(w, hangs) })
}

// Like a real worker, a simulated one renews its leases every renewInterval during a unit that exceeds slowUnit.
const (
	slowUnit      = 150 * time.Second
	renewInterval = 20 * time.Second
)

// renewer is a scheduler whose leases expire.
type renewer interface {
	Renew(name string, now time.Time)
}

func (sim *simulator) renewWhileRunning(w *worker, unit *runningUnit) {
	if scheduler, ok := sim.schedule.(renewer); ok && w.running == unit {
		scheduler.Renew(w.Name, sim.now)
		sim.afterInIncarnation(w, renewInterval, func() { sim.renewWhileRunning(w, unit) })
	}
}

// load loads a generator's model if necessary, evicting the least recently used models. It returns the loading time.
func (sim *simulator) load(w *worker, g *Generator) time.Duration {
	if i := slices.Index(w.loaded, g.Name); i >= 0 {
		w.loaded = append(slices.Delete(w.loaded, i, i+1), g.Name)
		return 0
	}

	used := g.Memory
	for _, name := range w.loaded {
		used += sim.generators[name].Memory
	}

	// used includes the new model. A pool's Models is 0 if only memory limits their number.
	for len(w.loaded) > 0 && (used > w.pool.Memory || len(w.loaded) == w.pool.Models) {
		used -= sim.generators[w.loaded[0]].Memory
		w.loaded = slices.Delete(w.loaded, 0, 1)
	}
	w.loaded = append(w.loaded, g.Name)
	sim.tally.Loads++
	return g.Loading
}

// finishUnit delivers the worker's running unit, or reports it as failed, and continues with the next one.
func (sim *simulator) finishUnit(w *worker, failed bool) {
	unit := w.running
	elapsed := sim.accountUnit(w)
	w.running = nil
	if w.provisioned {
		sim.startNextUnit(w)
	}

	if failed {
		sim.tally.GPUTime.Lost += elapsed
		sim.schedule.Failed(unit.Unit, w.Name, sim.now)
		sim.applyHealthChanges(sim.healthTracker.Failed(w.Name, unit.Generator, sim.now))
		sim.scheduleDispatch()
	} else {
		sim.deliver(w, unit.Lease, unit.began.Sub(unit.loadStart), elapsed)
	}

	if !w.provisioned {
		sim.leave(w)
		return
	}
	sim.requestLeases(w)
}
