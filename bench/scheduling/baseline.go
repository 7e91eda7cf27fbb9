package scheduling

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"hone/coordinator/fleet"
	"hone/coordinator/schedule"
	"hone/loop"
)

// baselineScheduler is a simple implementation of fleet.Schedule. It leases a unit to any free worker, from the
// campaign that choose picks. It is given unit durations instead of learning them, and has no plan and no timers.
type baselineScheduler struct {
	choose     func(r *baselineScheduler, w *baselineWorker) *campaignQueue
	campaigns  map[string]*fleet.Campaign
	generators map[string]*fleet.Generator
	queues     []*campaignQueue // in order of arrival
	workers    map[string]*baselineWorker
	left       uint64 // samples in all queues
	random     *rand.Rand
}

// campaignQueue is a campaign's queue of remaining work.
type campaignQueue struct {
	*fleet.Campaign
	generator *fleet.Generator
	runs      []schedule.Run // ranges of consecutive samples that are not leased
	left      uint64         // the samples in runs
}

// baselineWorker is a worker and the model that it has loaded.
type baselineWorker struct {
	loop.Worker
	loaded string // the generator whose model is loaded, or ""
	barred bool   // whether it may get no work
	leases []loop.Lease
}

// newBaseline returns a scheduler that picks campaigns with choose. The durations that it is given are off by a random
// factor, whose logarithm has the standard deviation durationError.
func newBaseline(
	f *fleet.Fleet, durationError float64, choose func(r *baselineScheduler, w *baselineWorker) *campaignQueue,
) *baselineScheduler {
	r := &baselineScheduler{
		choose:     choose,
		campaigns:  make(map[string]*fleet.Campaign),
		generators: make(map[string]*fleet.Generator),
		workers:    make(map[string]*baselineWorker),
		random:     rand.New(rand.NewPCG(f.Seed, 3)),
	}

	for i := range f.Campaigns {
		r.campaigns[f.Campaigns[i].Name] = &f.Campaigns[i]
	}

	for i := range f.Generators {
		g := f.Generators[i]
		each := make(map[string]time.Duration, len(g.PerSample))
		for _, kind := range slices.Sorted(maps.Keys(g.PerSample)) {
			each[kind] = time.Duration(float64(g.PerSample[kind]) * math.Exp(durationError*r.random.NormFloat64()))
		}
		g.PerSample = each
		r.generators[g.Name] = &g
	}
	return r
}

// eligible yields the nonempty queues that a worker can serve.
func (r *baselineScheduler) eligible(w *baselineWorker) func(yield func(*campaignQueue) bool) {
	return func(yield func(*campaignQueue) bool) {
		if w.barred {
			return
		}
		for _, queue := range r.queues {
			isNeeded := func(g loop.Generator) bool { return g.Name == queue.Generator }
			if queue.left == 0 || !slices.ContainsFunc(w.Generators, isNeeded) {
				continue
			}
			if !yield(queue) {
				return
			}
		}
	}
}

// fifo picks the oldest campaign, and breaks ties at random in proportion to the remaining work.
func fifo(r *baselineScheduler, w *baselineWorker) (best *campaignQueue) {
	total := uint64(0)
	for queue := range r.eligible(w) {
		if best != nil && queue.Arrival > best.Arrival {
			break
		}

		// Weighted reservoir sampling: each tied queue replaces the choice with its share of the work seen so far.
		total += queue.left
		if r.random.Uint64N(total) < queue.left {
			best = queue
		}
	}
	return best
}

// earliestFinish picks the unit that the worker would finish first, including the model's load time.
func earliestFinish(r *baselineScheduler, w *baselineWorker) (best *campaignQueue) {
	shortest := time.Duration(0)
	for queue := range r.eligible(w) {
		duration := queue.generator.PerSample[w.Type] * time.Duration(queue.UnitSize)
		if w.loaded != queue.Generator {
			duration += queue.generator.Loading
		}
		if best == nil || duration < shortest {
			best = queue
			shortest = duration
		}
	}
	return best
}

// earliestDeadline picks the earliest deadline. Ties go to the loaded model, then to the most remaining work.
func earliestDeadline(r *baselineScheduler, w *baselineWorker) (best *campaignQueue) {
	due := func(queue *campaignQueue) time.Duration { return cmp.Or(queue.Deadline, fleet.MaxDuration) }
	for queue := range r.eligible(w) {
		if best == nil {
			best = queue
			continue
		}

		order := cmp.Or(
			cmp.Compare(due(queue), due(best)),
			trueFirst(queue.Generator == w.loaded, best.Generator == w.loaded),
			cmp.Compare(best.left, queue.left),
		)
		if order < 0 {
			best = queue
		}
	}
	return best
}

// trueFirst orders true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// The exported methods below implement fleet.Schedule. The empty ones report events that this scheduler ignores.

func (r *baselineScheduler) Join(w loop.Worker, _ time.Time) {
	r.workers[w.Name] = &baselineWorker{Worker: w}
}

func (r *baselineScheduler) SetBlocked(name, _ string, barred bool) { r.workers[name].barred = barred }

func (*baselineScheduler) SetTerms(string, schedule.Terms, time.Time) {}

func (r *baselineScheduler) Leave(name string, _ time.Time) {
	for _, l := range r.workers[name].leases {
		r.requeue(l.Unit)
	}
	r.workers[name].leases = nil
	r.workers[name].loaded = ""
}

// requeue returns a unit's samples to its campaign's queue.
func (r *baselineScheduler) requeue(u loop.Unit) {
	r.Offer(schedule.Run{
		Place:   schedule.PlaceOf(u),
		Attempt: u.Attempt,
		First:   u.First,
		Count:   uint64(u.Count),
	}, time.Time{})
}

// Offer adds samples to their campaign's queue, which it creates if necessary.
func (r *baselineScheduler) Offer(run schedule.Run, _ time.Time) {
	i := slices.IndexFunc(r.queues, func(queue *campaignQueue) bool { return queue.Name == run.Campaign })
	if i < 0 {
		c := r.campaigns[run.Campaign]
		i = len(r.queues)
		r.queues = append(r.queues, &campaignQueue{Campaign: c, generator: r.generators[c.Generator]})
	}
	queue := r.queues[i]
	queue.runs = append(queue.runs, run)
	queue.left += run.Count
	r.left += run.Count
}

// Next leases up to free units to a worker. Each is cut from the run that was added last to the chosen queue.
func (r *baselineScheduler) Next(name string, free int, _ time.Time) (leases []loop.Lease) {
	w := r.workers[name]
	for len(leases) < free {
		queue := r.choose(r, w)
		if queue == nil {
			break
		}

		run := &queue.runs[len(queue.runs)-1]
		n := min(run.Count, uint64(queue.UnitSize))
		u := loop.Unit{
			Campaign:  run.Campaign,
			Round:     run.Round,
			Domain:    run.Domain,
			Component: run.Component,
			Attempt:   run.Attempt,
			First:     run.First,
			Count:     int(n),
		}

		run.First += n
		run.Count -= n
		if run.Count == 0 {
			queue.runs = queue.runs[:len(queue.runs)-1]
		}
		queue.left -= n
		r.left -= n
		w.loaded = queue.Generator
		leases = append(leases, loop.Lease{Unit: u, Generator: queue.Generator})
	}

	w.leases = append(w.leases, leases...)
	return leases
}

func (r *baselineScheduler) Ready() bool { return r.left > 0 }

func (r *baselineScheduler) Staged(u loop.Unit, name string, _ int64, _ time.Time) { r.drop(u, name) }

// drop ends a worker's lease of a unit.
func (r *baselineScheduler) drop(u loop.Unit, name string) {
	w := r.workers[name]
	w.leases = slices.DeleteFunc(w.leases, func(l loop.Lease) bool { return l.Unit == u })
}

func (r *baselineScheduler) Settled(u loop.Unit, name string, _ time.Time) { r.drop(u, name) }

func (*baselineScheduler) MarkPolled() {}

func (*baselineScheduler) Loaded(string, int64) {}

func (*baselineScheduler) Done(loop.Unit, time.Time) {}

func (r *baselineScheduler) Failed(u loop.Unit, name string, _ time.Time) {
	r.drop(u, name)
	r.requeue(u)
}

func (*baselineScheduler) Expire(time.Time) []schedule.Grant { return nil }

func (*baselineScheduler) NextEvent() (at time.Time, ok bool) { return at, false }
