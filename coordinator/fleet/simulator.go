package fleet

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"hone/coordinator/health"
	"hone/coordinator/schedule"
	"hone/loop"
)

// Schedule assigns units to workers. It is a [schedule.Schedule] or a baseline for comparison.
type Schedule interface {
	Join(w loop.Worker, now time.Time)
	Leave(name string, now time.Time)
	SetTerms(campaign string, t schedule.Terms, now time.Time)
	Offer(r schedule.Run, now time.Time)
	Next(name string, free int, now time.Time) []loop.Lease
	Ready() bool
	MarkPolled()
	Loaded(generator string, millis int64)
	Staged(u loop.Unit, name string, millis int64, now time.Time)
	Settled(u loop.Unit, name string, now time.Time)
	Done(u loop.Unit, now time.Time)
	Failed(u loop.Unit, name string, now time.Time)
	Expire(now time.Time) []schedule.Grant
	NextEvent() (at time.Time, ok bool)
	SetBlocked(name, generator string, barred bool)
}

// planner is a scheduler that plans assignments ahead.
type planner interface {
	Problem(now time.Time) *schedule.Problem
	ApplyPlan(p schedule.Plan, now time.Time)
}

// watcher is a scheduler that gives small units to closely watched workers.
type watcher interface {
	SetSmallUnits(name, generator string, small bool)
}

// plan solves the scheduler's planning problem, if it has one.
func (sim *simulator) plan() {
	if planner, ok := sim.schedule.(planner); ok {
		if problem := planner.Problem(sim.now); problem != nil {
			planner.ApplyPlan(problem.Solve(), sim.now)
		}
	}
}

// MaxDuration is the maximum simulated time. A campaign that is unfinished by then is assumed never to finish.
const MaxDuration = 90 * 24 * time.Hour

// Start is the virtual time at which every simulation starts.
var Start = time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)

// simulator is the state of one simulation. It plays the part of the leader, and calls the scheduler as events occur.
type simulator struct {
	clock
	fleet             *Fleet
	schedule          Schedule
	generators        map[string]*Generator
	workers           []*worker
	byName            map[string]*worker
	idle              []*worker // workers with free slots, which ask again at the next dispatch
	dispatchScheduled bool      // a dispatch is in the event queue
	ledger            ledger    // which samples are committed
	campaigns         []*progress
	unfinished        int // campaigns that still lack samples
	healthTracker     *health.Tracker
	reservations      reservations
	gates             gates
	tally             Stats
	// recommendations has the autoscaler's last few recommendations, each with a machine count per pool.
	recommendations [][]int
}

// Simulate simulates the fleet under scheduler s and returns the statistics. It fails if a campaign never finishes, or
// finishes without exactly the requested samples.
func Simulate(f *Fleet, s Schedule) (Stats, error) {
	sim := &simulator{
		clock:         clock{now: Start},
		fleet:         f,
		schedule:      s,
		generators:    make(map[string]*Generator),
		byName:        make(map[string]*worker),
		healthTracker: health.New(health.Options{}),
		tally:         Stats{Timeline: newTimeline(len(f.Pools))},
		ledger:        ledger{components: make(map[schedule.Place]*component)},
		unfinished:    len(f.Campaigns),
	}

	for i := range f.Generators {
		sim.generators[f.Generators[i].Name] = &f.Generators[i]
	}

	sim.gates = newGates(f)
	sim.reservations.starved = make(map[string]bool)
	sim.reservations.inFlightCounter, _ = s.(inFlightCounter)
	sim.createWorkers()

	// Start the campaigns that are there from the beginning, and schedule the arrival of the others.
	for i := range f.Campaigns {
		c := &progress{Campaign: &f.Campaigns[i], remaining: f.Campaigns[i].Samples()}
		if sim.generators[c.Generator] == nil {
			return Stats{}, fmt.Errorf("campaign %s: there is no generator %q", c.Name, c.Generator)
		}
		sim.campaigns = append(sim.campaigns, c)
		if c.Arrival == 0 {
			sim.startCampaign(c)
		} else {
			sim.after(c.Arrival, func() { sim.startCampaign(c) })
		}
	}

	// Every later event follows from these first requests, or from the autoscaler.
	sim.plan()
	for _, w := range sim.workers {
		sim.requestLeases(w)
	}

	sim.autoscale()
	if err := sim.run(); err != nil {
		return Stats{}, err
	}
	return sim.finalTally(), sim.ledger.check()
}

// run processes events until all campaigns have finished.
func (sim *simulator) run() error {
	timerFirings := 0 // since the last event; a million means that the scheduler is in a livelock
	for iteration := 0; sim.unfinished > 0; iteration++ {
		if iteration%1000 == 0 && sim.fleet.Stopped != nil {
			if err := sim.fleet.Stopped(); err != nil {
				return err
			}
		}

		if len(sim.events) == 0 {
			return errors.New("the simulation stalled with samples remaining")
		}

		// The timers of the scheduler and the health tracker are not in the event queue. If the earlier of them is due
		// no later than the next event, it fires first.
		next := sim.events[0].at
		due, ok := sim.schedule.NextEvent()
		healthDue := sim.healthTracker.NextTick()
		if !healthDue.IsZero() && (!ok || healthDue.Before(due)) {
			due = healthDue
			ok = true
		}

		if ok && !due.After(next) {
			timerFirings++
			if timerFirings > 1e6 {
				return fmt.Errorf("the scheduler makes no progress: its timer keeps firing at %s", due.Sub(Start))
			}
			sim.now = later(sim.now, due)
			sim.schedule.Expire(sim.now)
			sim.plan()
			sim.applyHealthChanges(sim.healthTracker.Tick(sim.now))
			sim.scheduleDispatch()
			continue
		}

		timerFirings = 0
		if next.Sub(Start) > MaxDuration {
			return fmt.Errorf("%d campaigns have not ended after %.0f days", sim.unfinished, MaxDuration.Hours()/24)
		}
		e := sim.events.next()
		sim.now = e.at
		e.do()
	}

	return nil
}

func later(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// startCampaign starts a campaign.
func (sim *simulator) startCampaign(c *progress) {
	sim.updateTerms(c)
	for i, quota := range c.Quotas {
		at := schedule.Place{Campaign: c.Name, Round: 1, Component: i}
		sim.reservations.components = append(sim.reservations.components, sim.ledger.open(at, c, quota))
	}
	sim.reserve()
}

// updateTerms gives the scheduler a campaign's priority, deadline and remaining samples.
func (sim *simulator) updateTerms(c *progress) {
	t := schedule.Terms{Priority: c.Priority, Remaining: c.remaining}
	if c.Deadline > 0 {
		t.Deadline = Start.Add(c.Deadline)
	}
	sim.schedule.SetTerms(c.Name, t, sim.now)
}

// requestLeases requests leases for a worker's free slots. A worker that gets fewer joins the idle list.
func (sim *simulator) requestLeases(w *worker) {
	if !w.provisioned {
		return
	}

	free := sim.limitSuspect(w, sim.freeSlots(w))
	if free > 0 {
		leases := sim.schedule.Next(w.Name, free, sim.now)
		sim.noteLeases(w, free, leases)
		w.queue = append(w.queue, leases...)
		sim.startNextUnit(w)
	}
	if sim.freeSlots(w) > 0 && !w.idle {
		w.idle = true
		sim.idle = append(sim.idle, w)
	}
}

// dispatchDelay is the delay before newly available work is offered to idle workers. Like the leader, the simulator
// handles all changes within that time in one batch.
const dispatchDelay = 10 * time.Millisecond

// scheduleDispatch makes the idle workers request leases after dispatchDelay.
func (sim *simulator) scheduleDispatch() {
	if sim.dispatchScheduled || len(sim.idle) == 0 {
		return
	}

	sim.dispatchScheduled = true
	sim.after(dispatchDelay, func() {
		sim.dispatchScheduled = false
		waiting := sim.idle
		limited := false
		sim.idle = nil
		for i, w := range waiting {
			if !sim.schedule.Ready() {
				sim.idle = append(sim.idle, waiting[i:]...)
				return
			}
			w.idle = false
			if w.online {
				limited = limited || len(w.statuses) > 0
				sim.requestLeases(w)
			}
		}

		// A worker with a health status may have asked for less than it has room for (see limitSuspect), so the
		// scheduler is told that all idle workers have asked only if there was no such worker.
		if !limited {
			sim.schedule.MarkPolled()
		}
	})
}

// deliver submits a finished unit to the gates, and commits or rejects its samples when the verdict is due. loading is
// the time that the worker spent on loading the model, and elapsed the time that it spent on the unit.
func (sim *simulator) deliver(w *worker, l loop.Lease, loading, elapsed time.Duration) {
	u := l.Unit
	sim.tally.Units++
	comp := sim.ledger.components[schedule.PlaceOf(u)]

	// Another worker has delivered all of these samples first.
	if comp.countPending(u) == 0 {
		sim.tally.GPUTime.Duplicated += elapsed
		sim.schedule.Settled(u, w.Name, sim.now)
		sim.scheduleDispatch()
		return
	}

	sim.schedule.Loaded(l.Generator, loading.Milliseconds())
	sim.schedule.Staged(u, w.Name, elapsed.Milliseconds(), sim.now)
	verdictDelay := sim.gates.enqueue(sim.now, u.Count)
	sim.tally.Gates = max(sim.tally.Gates, verdictDelay)
	w.atGates++

	badRate := 0.0 // the rejection rate of a faulty worker; 0 for a healthy one
	if w.broken(sim.now) {
		badRate = sim.fleet.Noise.BadFraction
	}

	sim.after(verdictDelay, func() {
		w.atGates--

		// The time for samples that another delivery has settled meanwhile was wasted.
		pending := comp.countPending(u)
		sim.tally.GPUTime.Duplicated += elapsed * time.Duration(u.Count-pending) / time.Duration(u.Count)
		rejected := sim.gates.reject(comp, u, badRate)
		if badRate > 0 {
			sim.tally.BadSamples += len(rejected)
		}

		// None of a held worker's samples count: a rate of 1 rejects those that passed.
		held := sim.reportHealth(w, u, l.Generator, pending, len(rejected), elapsed)
		if held {
			rejected = append(rejected, sim.gates.reject(comp, u, 1)...)
		}

		// Commit what is still pending, and offer the next attempts of the rejected samples to other workers.
		comp.forEachPendingRange(u, comp.commit)
		sim.schedule.Done(u, sim.now)
		for _, run := range rejected {
			run.Avoid = w.Name
			sim.schedule.Offer(run, sim.now)
		}

		// Only a delivery with pending samples can finish the campaign, so it is counted as finished once.
		if pending > 0 {
			sim.updateTerms(comp.campaign)
			if comp.campaign.remaining == 0 {
				comp.campaign.ended = sim.now
				sim.unfinished--
			}
		}
		sim.scheduleDispatch()
	})
}

// finalTally closes the accounts of all workers and returns the statistics.
func (sim *simulator) finalTally() Stats {
	for _, w := range sim.workers {
		sim.accountUptime(w)
		if w.running != nil {
			sim.accountUnit(w)
		}
	}

	t := sim.tally
	t.End = sim.now.Sub(Start)
	for _, c := range sim.campaigns {
		t.Campaigns = append(t.Campaigns, FinishedCampaign{c.Campaign, c.ended.Sub(Start)})
	}
	return t
}

// gates simulates the gates as a FIFO queue in which each unit uses all cores.
type gates struct {
	Gates
	drainedAt      time.Time // when the queue will be empty
	rng            *rand.Rand
	rejectRate     float64
	untilRejection int // samples that pass before the next rejection
}

func newGates(f *Fleet) gates {
	g := gates{Gates: f.Gates, rng: rand.New(rand.NewPCG(f.Seed, math.MaxUint64)), rejectRate: f.Noise.Rejected}
	g.untilRejection = g.gap()
	return g
}

// gap draws the number of samples that pass before the next rejection (geometric distribution).
func (g *gates) gap() int {
	if g.rejectRate <= 0 {
		return math.MaxInt
	}
	return int(math.Log(1-g.rng.Float64()) / math.Log1p(-g.rejectRate))
}

// enqueue queues a unit and returns the time until its verdict.
func (g *gates) enqueue(now time.Time, samples int) time.Duration {
	if g.Cores == 0 {
		return g.PerSample
	}
	g.drainedAt = later(g.drainedAt, now).Add(g.PerSample * time.Duration(samples) / time.Duration(g.Cores))
	return g.drainedAt.Sub(now)
}

// reject randomly rejects samples of a unit and returns the runs to retry. If badRate is positive, it replaces the
// normal rejection rate.
func (g *gates) reject(comp *component, u loop.Unit, badRate float64) (retries []schedule.Run) {
	retry := func(index uint64) {
		retries = append(retries, schedule.Run{
			Place:     schedule.PlaceOf(u),
			Attempt:   u.Attempt + 1,
			First:     index,
			Count:     1,
			Generator: comp.campaign.Generator,
			UnitSize:  comp.campaign.UnitSize,
			Adaptive:  comp.campaign.UnitSize == loop.DefaultUnitSize,
		})
	}

	comp.forEachPendingRange(u, func(from, to uint64) {
		if badRate > 0 {
			for index := from; index < to; index++ {
				if g.rng.Float64() < badRate {
					retry(index)
				}
			}
			return
		}

		// At the normal, low rate, skip from one rejection to the next instead of drawing for every sample.
		for index := from; ; index++ {
			left := to - index
			if uint64(g.untilRejection) >= left {
				g.untilRejection -= int(left)
				return
			}
			index += uint64(g.untilRejection)
			g.untilRejection = g.gap()
			retry(index)
		}
	})

	// The attempts change only now, because forEachPendingRange reads them.
	for _, run := range retries {
		comp.reject(run.First)
	}
	return retries
}
