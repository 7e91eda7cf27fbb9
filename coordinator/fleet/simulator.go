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
func (p *simulator) plan() {
	if planner, ok := p.schedule.(planner); ok {
		if problem := planner.Problem(p.now); problem != nil {
			planner.ApplyPlan(problem.Solve(), p.now)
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
	idle              []*worker
	dispatchScheduled bool
	ledger            ledger
	campaigns         []*progress
	unfinished        int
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
	p := &simulator{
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
		p.generators[f.Generators[i].Name] = &f.Generators[i]
	}

	p.gates = newGates(f)
	p.reservations.starved = make(map[string]bool)
	p.reservations.inFlightCounter, _ = s.(inFlightCounter)
	p.createWorkers()

	for i := range f.Campaigns {
		c := &progress{Campaign: &f.Campaigns[i], remaining: f.Campaigns[i].Samples()}
		if p.generators[c.Generator] == nil {
			return Stats{}, fmt.Errorf("campaign %s: there is no generator %q", c.Name, c.Generator)
		}
		p.campaigns = append(p.campaigns, c)
		if c.Arrival == 0 {
			p.startCampaign(c)
		} else {
			p.after(c.Arrival, func() { p.startCampaign(c) })
		}
	}

	p.plan()
	for _, w := range p.workers {
		p.requestLeases(w)
	}

	p.autoscale()
	if err := p.run(); err != nil {
		return Stats{}, err
	}
	return p.finalTally(), p.ledger.check()
}

// run processes events until all campaigns have finished.
func (p *simulator) run() error {
	timerFirings := 0
	for iteration := 0; p.unfinished > 0; iteration++ {
		if iteration%1000 == 0 && p.fleet.Stopped != nil {
			if err := p.fleet.Stopped(); err != nil {
				return err
			}
		}

		if len(p.events) == 0 {
			return errors.New("the simulation stalled with samples remaining")
		}

		// The timers of the scheduler and the health tracker are not in the event queue. If the earlier of them is due
		// no later than the next event, it fires first.
		next := p.events[0].at
		due, ok := p.schedule.NextEvent()
		healthDue := p.healthTracker.NextTick()
		if !healthDue.IsZero() && (!ok || healthDue.Before(due)) {
			due = healthDue
			ok = true
		}

		if ok && !due.After(next) {
			timerFirings++
			if timerFirings > 1e6 {
				return fmt.Errorf("the scheduler makes no progress: its timer keeps firing at %s", due.Sub(Start))
			}
			p.now = later(p.now, due)
			p.schedule.Expire(p.now)
			p.plan()
			p.applyHealthChanges(p.healthTracker.Tick(p.now))
			p.scheduleDispatch()
			continue
		}

		timerFirings = 0
		if next.Sub(Start) > MaxDuration {
			return fmt.Errorf("%d campaigns have not ended after %.0f days", p.unfinished, MaxDuration.Hours()/24)
		}
		e := p.events.next()
		p.now = e.at
		e.do()
	}

	return nil
}

func later(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// startCampaign starts a campaign.
func (p *simulator) startCampaign(c *progress) {
	p.updateTerms(c)
	for i, quota := range c.Quotas {
		at := schedule.Place{Campaign: c.Name, Round: 1, Component: i}
		p.reservations.components = append(p.reservations.components, p.ledger.open(at, c, quota))
	}
	p.reserve()
}

// updateTerms gives the scheduler a campaign's priority, deadline and remaining samples.
func (p *simulator) updateTerms(c *progress) {
	t := schedule.Terms{Priority: c.Priority, Remaining: c.remaining}
	if c.Deadline > 0 {
		t.Deadline = Start.Add(c.Deadline)
	}
	p.schedule.SetTerms(c.Name, t, p.now)
}

// requestLeases requests leases for a worker's free slots. A worker that gets fewer joins the idle list.
func (p *simulator) requestLeases(w *worker) {
	if !w.provisioned {
		return
	}

	if free := p.limitSuspect(w, p.freeSlots(w)); free > 0 {
		leases := p.schedule.Next(w.Name, free, p.now)
		p.noteLeases(w, free, leases)
		w.queue = append(w.queue, leases...)
		p.startNextUnit(w)
	}
	if p.freeSlots(w) > 0 && !w.idle {
		w.idle = true
		p.idle = append(p.idle, w)
	}
}

// dispatchDelay is the delay before newly available work is offered to idle workers. Like the leader, the simulator
// handles all changes within that time in one batch.
const dispatchDelay = 10 * time.Millisecond

// scheduleDispatch makes the idle workers request leases after dispatchDelay.
func (p *simulator) scheduleDispatch() {
	if p.dispatchScheduled || len(p.idle) == 0 {
		return
	}

	p.dispatchScheduled = true
	p.after(dispatchDelay, func() {
		p.dispatchScheduled = false
		waiting := p.idle
		limited := false
		p.idle = nil
		for i, w := range waiting {
			if !p.schedule.Ready() {
				p.idle = append(p.idle, waiting[i:]...)
				return
			}
			w.idle = false
			if w.online {
				limited = limited || len(w.standings) > 0
				p.requestLeases(w)
			}
		}

		// A worker with a health status may have asked for less than it has room for (see limitSuspect), so the
		// scheduler is told that all idle workers have asked only if there was no such worker.
		if !limited {
			p.schedule.MarkPolled()
		}
	})
}

// deliver submits a finished unit to the gates, and commits or rejects its samples when the verdict is due.
func (p *simulator) deliver(w *worker, l loop.Lease, loading, elapsed time.Duration) {
	u := l.Unit
	p.tally.Units++
	comp := p.ledger.components[schedule.PlaceOf(u)]

	// Another worker has delivered all of these samples first.
	if comp.countPending(u) == 0 {
		p.tally.GPUTime.Duplicated += elapsed
		p.schedule.Settled(u, w.Name, p.now)
		p.scheduleDispatch()
		return
	}

	p.schedule.Loaded(l.Generator, loading.Milliseconds())
	p.schedule.Staged(u, w.Name, elapsed.Milliseconds(), p.now)
	verdictDelay := p.gates.enqueue(p.now, u.Count)
	p.tally.Gates = max(p.tally.Gates, verdictDelay)
	w.atGates++
	badRate := 0.0
	if w.broken(p.now) {
		badRate = p.fleet.Noise.BadFraction
	}

	p.after(verdictDelay, func() {
		w.atGates--
		pending := comp.countPending(u)
		p.tally.GPUTime.Duplicated += elapsed * time.Duration(u.Count-pending) / time.Duration(u.Count)
		rejected := p.gates.reject(comp, u, badRate)
		if badRate > 0 {
			p.tally.BadSamples += len(rejected)
		}

		// None of a held worker's samples count: a rate of 1 rejects those that passed.
		if p.reportHealth(w, u, l.Generator, pending, len(rejected), elapsed) {
			rejected = append(rejected, p.gates.reject(comp, u, 1)...)
		}

		comp.forEachPendingRange(u, comp.commit)
		p.schedule.Done(u, p.now)
		for _, run := range rejected {
			run.Avoid = w.Name
			p.schedule.Offer(run, p.now)
		}

		if pending > 0 {
			p.updateTerms(comp.campaign)
			if comp.campaign.remaining == 0 {
				comp.campaign.ended = p.now
				p.unfinished--
			}
		}
		p.scheduleDispatch()
	})
}

// finalTally closes the accounts of all workers and returns the statistics.
func (p *simulator) finalTally() Stats {
	for _, w := range p.workers {
		p.accountUptime(w)
		if w.running != nil {
			p.accountUnit(w)
		}
	}

	t := p.tally
	t.End = p.now.Sub(Start)
	for _, c := range p.campaigns {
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
		})
	}

	comp.forEachPendingRange(u, func(from, to uint64) {
		for index := from; badRate > 0 && index < to; index++ {
			if g.rng.Float64() < badRate {
				retry(index)
			}
		}

		if badRate > 0 {
			return
		}

		// At the normal, low rate, skip from one rejection to the next instead of drawing for every sample.
		for index := from; ; index++ {
			if left := to - index; uint64(g.untilRejection) >= left {
				g.untilRejection -= int(left)
				return
			}
			index += uint64(g.untilRejection)
			g.untilRejection = g.gap()
			retry(index)
		}
	})

	for i := range retries {
		comp.reject(retries[i].First)
	}
	return retries
}
