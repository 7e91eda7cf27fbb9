package schedule

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hone/loop"
)

// Pool is a group of identical on-demand machines.
type Pool struct {
	loop.Pool
	Type string
	// Most is the maximum number of machines, There the current number of workers, and Slots the slots per worker.
	Most, There, Slots int
}

// Rental is the autoscaling problem: which machines finish all work on time at the lowest cost. It shares no memory
// with the schedule, so it can be solved concurrently.
type Rental struct {
	pools []Pool
	// ends are the interval ends, in milliseconds from now.
	ends []float64
	work []rented
	// can lists, per generator with work, the pools that can run it. Each such generator gets at least one machine, so
	// that its rate is measured.
	can [][]bool
}

// rented is one generator's demand.
type rented struct {
	// each is the time per sample by pool, in slot milliseconds; 0 if the generator cannot run there.
	each []float64
	// tried marks the pools for which a rate is known.
	tried []bool
	// due is the cumulative number of samples due by the end of each interval, and steady the number if every campaign
	// progresses at a constant rate until it is due.
	due, steady []float64
}

const (
	// starting is a machine's billed startup time, in milliseconds.
	starting = 3 * 60e3
	// evenly is the price premium that is accepted for steady progress over deferring work.
	evenly = 0.05
	// optimism divides the estimated cost of an untried type. If the type then pays off, one machine explores it.
	optimism = 3
	// roundingSlack is the fraction of a machine that is rounded down rather than up.
	roundingSlack = 0.1
)

// Rental returns the autoscaling problem for the pending and in-flight work. Work without a deadline is due within
// patience.
func (s *Schedule) Rental(pools []Pool, patience time.Duration, now time.Time) *Rental {
	s.advance(now)
	r := &Rental{pools: slices.Clone(pools)}
	type wish struct {
		generator   string
		samples, at float64
	}
	var wishes []wish
	for _, campaign := range slices.Sorted(maps.Keys(s.claims)) {
		c := s.claims[campaign]
		left := float64(c.waiting + c.flying)
		if c.agreed {
			left = float64(c.terms.Left)
		}
		if left <= 0 || c.by == nil || c.suspended() {
			continue
		}
		if _, ok := s.rates.mean(c.by.name); !ok {
			r.can = append(r.can, s.can(c.by.name, pools))
			continue
		}
		at := float64(patience.Milliseconds())
		if !c.terms.Deadline.IsZero() { // leave time for the later rounds
			until := float64(c.terms.Deadline.Sub(s.now).Milliseconds())
			at = s.early(until*left/(left+float64(c.terms.Later)), rentedEarly)
		}
		wishes = append(wishes, wish{c.by.name, left * s.rates.heavier(c), math.Max(at, shortest)})
	}
	slices.SortStableFunc(wishes, func(a, b wish) int { return cmp.Compare(a.at, b.at) })
	dues := make([]due, len(wishes))
	for i := range wishes {
		dues[i].at = wishes[i].at
	}
	r.ends = starts(dues)
	each, of := s.rates.expected(), make(map[string]int)
	for _, w := range wishes {
		i, known := of[w.generator]
		if !known {
			i = len(r.work)
			of[w.generator] = i
			r.can = append(r.can, s.can(w.generator, pools))
			r.work = append(r.work, s.rented(w.generator, pools, r.can[len(r.can)-1], each, len(r.ends)))
		}
		for k, end := range r.ends {
			if k == len(r.ends)-1 || r.ends[k+1] > w.at { // the interval may end slightly before w.at
				r.work[i].due[k] += w.samples
			}
			r.work[i].steady[k] += w.samples * math.Min(1, end/w.at)
		}
	}
	return r
}

// can reports which pools can run a generator: a worker of the pool's type has it, or none has joined yet.
func (s *Schedule) can(generator string, pools []Pool) []bool {
	can := make([]bool, len(pools))
	for i := range pools {
		of := s.assignments[pools[i].Type][generator]
		can[i] = pools[i].Most > 0 && (of != nil && of.makers > 0 || !s.has(pools[i].Type))
	}
	return can
}

// rented returns a generator's entry with its rates filled in and no demand yet.
func (s *Schedule) rented(generator string, pools []Pool, can []bool, each func(kind, generator string) float64, intervals int) rented {
	w := rented{each: make([]float64, len(pools)), tried: make([]bool, len(pools)), due: make([]float64, intervals), steady: make([]float64, intervals)}
	for i := range pools {
		if _, w.tried[i] = s.rates.perSample(pools[i].Type, generator); can[i] {
			// A preemption loses half a unit on average, and the replacement must start and load the model.
			lost := starting + s.rates.loading(generator) + float64(s.o.UnitTime.Milliseconds())/2
			w.each[i] = each(pools[i].Type, generator) * (1 + pools[i].Preemptions*lost/float64(time.Hour.Milliseconds()))
		}
	}
	return w
}

// has reports whether a worker of a type has joined.
func (s *Schedule) has(kind string) bool {
	return slices.ContainsFunc(s.joined, func(w *worker) bool { return w.kind == kind })
}

// Solve returns the desired number of machines per pool. It solves
//
//	min Σ price of pool p · its machines in interval k
//	    Σ work on a generator up to interval k ≥ its work due by k, as far as feasible
//	    Σ work in pool p and interval k ≤ its machines · length of k
//
// An added machine also pays for its startup time, which favours keeping the running ones.
func (r *Rental) Solve() (machines []int) {
	machines = make([]int, len(r.pools))
	if len(r.work) > 0 {
		r.solve(machines)
	}
	for _, can := range r.can {
		r.one(can, machines)
	}
	return machines
}

// one ensures that at least one machine comes from a pool in can, preferring running machines, then the lowest price.
func (r *Rental) one(can []bool, machines []int) {
	best := -1
	for i := range r.pools {
		switch p := &r.pools[i]; {
		case !can[i]:
		case machines[i] > 0:
			return
		case best < 0 || p.There > 0 && r.pools[best].There == 0 || (p.There > 0) == (r.pools[best].There > 0) && p.Price < r.pools[best].Price:
			best = i
		}
	}
	if best >= 0 {
		machines[best] = 1
	}
}

// time returns a pool's maximum number of slots.
func (r *Rental) time(pool int) float64 {
	return float64(r.pools[pool].Most * max(r.pools[pool].Slots, 1))
}

// prices returns the price per slot of each pool. A small offset makes faster pools win among free or equally priced
// ones.
func (r *Rental) prices() []float64 {
	prices, most := make([]float64, len(r.pools)), 0.0
	for p := range r.pools {
		most = math.Max(most, r.pools[p].Price)
	}
	for p := range prices {
		prices[p] = (r.pools[p].Price + math.Max(most, 1)*1e-3) / float64(max(r.pools[p].Slots, 1))
	}
	return prices
}
