package schedule

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// Pool is a group of identical on-demand machines.
type Pool struct {
	loop.Pool
	// Type is the hardware type of its workers.
	Type string
	// Max is the maximum number of machines, Current the current number of workers, and Slots the slots per worker.
	Max, Current, Slots int
}

// AutoscaleProblem is the autoscaling problem: which machines finish all work on time at the lowest cost. It shares no
// memory with the schedule, so it can be solved concurrently.
//
// The future is divided into a few intervals that end at the campaigns' due times, and the work is summed into one
// demand per generator. [AutoscaleProblem.Solve] then sizes every pool in every interval by a linear program
// (autoscale_programme.go), and returns the sizes for the first interval.
type AutoscaleProblem struct {
	pools []Pool
	// ends are the interval ends, in milliseconds from now.
	ends    []float64
	demands []demand
	// needsOneMachine lists, per generator with work, the pools that can run it. Each such generator gets at least one
	// machine, so that its rate is measured. It is not parallel to demands.
	needsOneMachine [][]bool
}

// demand is one generator's work, and its speed in each pool.
type demand struct {
	// perSample is the time per sample by pool, in slot milliseconds; 0 if the generator cannot run there.
	perSample []float64
	// measured marks the pools for which a rate is known.
	measured []bool
	// due is the cumulative number of samples due by the end of each interval, and steady the number if every campaign
	// progresses at a constant rate until it is due.
	due, steady []float64
}

const (
	// startupMillis is a machine's billed startup time, in milliseconds.
	startupMillis = 3 * 60e3
	// steadyPremium is the price premium that is accepted for steady progress over deferring work.
	steadyPremium = 0.05
	// explorationDiscount divides the estimated cost of an untried type. If the type then pays off, one machine
	// explores it.
	explorationDiscount = 3
	// roundingSlack is the fraction of a machine that is rounded down rather than up.
	roundingSlack = 0.1
)

// AutoscaleProblem returns the autoscaling problem for the pending and in-flight work. Work without a deadline is due
// within horizon.
func (s *Schedule) AutoscaleProblem(pools []Pool, horizon time.Duration, now time.Time) *AutoscaleProblem {
	s.advance(now)
	problem := &AutoscaleProblem{pools: slices.Clone(pools)}

	// Turn each campaign into a request: a number of samples, due at a time in milliseconds from now.
	type request struct {
		generator   string
		samples, at float64
	}
	var requests []request
	for _, campaign := range lists.SortedKeys(s.campaigns) {
		c := s.campaigns[campaign]
		remaining := float64(c.pending + c.inFlight)
		if c.hasTerms {
			remaining = float64(c.terms.Remaining) // includes the indices that are not offered yet
		}
		if remaining <= 0 || c.gen == nil || c.suspended() {
			continue
		}

		// Without a rate the work cannot be sized. The generator only gets one machine, which measures it.
		if _, ok := s.rates.mean(c.gen.name); !ok {
			problem.needsOneMachine = append(problem.needsOneMachine, s.eligiblePools(c.gen.name, pools))
			continue
		}

		at := float64(horizon.Milliseconds())
		if !c.terms.Deadline.IsZero() {
			// The open rounds get only their share of the time until the deadline: future rounds need the rest.
			until := float64(c.terms.Deadline.Sub(s.now).Milliseconds())
			share := until * remaining / (remaining + float64(c.terms.Future))
			at = s.withMargin(share, autoscaleMargin)
		}

		requests = append(requests, request{
			generator: c.gen.name,
			samples:   remaining * s.rates.relativeCost(c), // in samples of the generator's average cost
			at:        max(at, minIntervalMillis),
		})
	}

	// Group the due times into intervals, each of which ends at the earliest due time of its group.
	slices.SortStableFunc(requests, func(a, b request) int { return cmp.Compare(a.at, b.at) })
	problem.ends = groupDueTimes(lists.Map(requests, func(r request) float64 { return r.at }))

	// Sum the requests into one demand per generator.
	perSample := s.rates.predictor()
	demandIndex := make(map[string]int)
	for _, req := range requests {
		i, known := demandIndex[req.generator]
		if !known {
			i = len(problem.demands)
			demandIndex[req.generator] = i
			eligible := s.eligiblePools(req.generator, pools)
			problem.needsOneMachine = append(problem.needsOneMachine, eligible)
			empty := s.demand(req.generator, pools, eligible, perSample, len(problem.ends))
			problem.demands = append(problem.demands, empty)
		}

		for k, end := range problem.ends {
			// A request is due in the last interval that ends no later than req.at, and in all intervals after it.
			isDue := k == len(problem.ends)-1 || req.at < problem.ends[k+1]
			if isDue {
				problem.demands[i].due[k] += req.samples
			}
			problem.demands[i].steady[k] += req.samples * math.Min(1, end/req.at)
		}
	}

	return problem
}

// eligiblePools reports which pools can run a generator: a worker of the pool's type has it, or none has joined yet.
func (s *Schedule) eligiblePools(generator string, pools []Pool) []bool {
	eligible := make([]bool, len(pools))
	for i, pool := range pools {
		assigned := s.assignments[pool.Type][generator]
		hasGenerator := assigned != nil && assigned.eligible > 0
		eligible[i] = pool.Max > 0 && (hasGenerator || !s.hasWorkerOfType(pool.Type))
	}
	return eligible
}

// demand returns a generator's entry with its rates filled in and no samples due yet.
func (s *Schedule) demand(
	generator string, pools []Pool, eligible []bool, perSample func(hwType, generator string) float64, intervals int,
) demand {
	d := demand{
		perSample: make([]float64, len(pools)),
		measured:  make([]bool, len(pools)),
		due:       make([]float64, intervals),
		steady:    make([]float64, intervals),
	}

	for i, pool := range pools {
		_, d.measured[i] = s.rates.perSample(pool.Type, generator)
		if eligible[i] {
			// A preemption loses half a unit on average, and the replacement must start and load the model.
			lostMillis := startupMillis + s.rates.loadMillis(generator) + float64(s.options.UnitTime.Milliseconds())/2
			// Preemptions is a rate per hour.
			lostShare := pool.Preemptions * lostMillis / float64(time.Hour.Milliseconds())
			d.perSample[i] = perSample(pool.Type, generator) * (1 + lostShare)
		}
	}
	return d
}

// hasWorkerOfType reports whether a worker of a type has joined.
func (s *Schedule) hasWorkerOfType(hwType string) bool {
	return slices.ContainsFunc(s.joined, func(w *worker) bool { return w.hwType == hwType })
}

// Solve returns the desired number of machines per pool. It solves
//
//	min Σ price of pool p · its machines in interval k
//	    Σ work on a generator up to interval k ≥ its work due by k, as far as feasible
//	    Σ work in pool p and interval k ≤ its machines · length of k
//
// An added machine also pays for its startup time, which favours keeping the running ones.
func (r *AutoscaleProblem) Solve() (machines []int) {
	machines = make([]int, len(r.pools))
	if len(r.demands) > 0 {
		r.sizeByProgramme(machines)
	}
	for _, eligible := range r.needsOneMachine {
		r.ensureOne(eligible, machines)
	}
	return machines
}

// ensureOne ensures that at least one machine comes from an eligible pool, preferring running machines, then the lowest
// price.
func (r *AutoscaleProblem) ensureOne(eligible []bool, machines []int) {
	best := -1
	for i, pool := range r.pools {
		if !eligible[i] {
			continue
		}
		if machines[i] > 0 {
			return
		}
		if best < 0 || pool.isPreferredTo(r.pools[best]) {
			best = i
		}
	}

	if best >= 0 {
		machines[best] = 1
	}
}

// isPreferredTo orders pools with running machines first, and then by price.
func (p Pool) isPreferredTo(other Pool) bool {
	isRunning := p.Current > 0
	if isRunning != (other.Current > 0) {
		return isRunning
	}
	return p.Price < other.Price
}

// maxSlots returns a pool's maximum number of slots.
func (r *AutoscaleProblem) maxSlots(pool int) float64 {
	return float64(r.pools[pool].Max * max(r.pools[pool].Slots, 1))
}

// prices returns the price per slot of each pool. A small offset makes faster pools win among free or equally priced
// ones.
func (r *AutoscaleProblem) prices() []float64 {
	maxPrice := 0.0
	for _, pool := range r.pools {
		maxPrice = max(maxPrice, pool.Price)
	}
	return lists.Map(r.pools, func(pool Pool) float64 {
		return (pool.Price + max(maxPrice, 1)*1e-3) / float64(max(pool.Slots, 1))
	})
}
