package schedule

import (
	"math"
	"slices"

	"hone/coordinator/schedule/simplex"
)

// solve sets the size of each pool so that the work finishes on time at the lowest cost.
func (r *AutoscaleProblem) solve(machines []int) {
	lp := rentalProgramme{AutoscaleProblem: r, price: r.prices()}
	for m := range r.demands {
		least, _ := lp.cost(&r.demands[m], r.demands[m].due[len(r.ends)-1])
		lp.leastCost += least
	}

	if lp.leastCost == 0 {
		return // no pool can do the work
	}

	lp.addVariables()
	lp.requireDueWork()
	lp.limitMachines()
	x, _ := lp.Programme.Solve(20 * len(lp.Rows))

	// Only the first interval is acted on: the caller asks again before the later ones begin.
	sizes := make([]float64, len(r.pools))
	for _, u := range lp.uses {
		if u.interval == 0 {
			sizes[u.pool] += x[u.variable] * float64(r.pools[u.pool].Max)
		}
	}
	for p := range sizes {
		machines[p] = min(max(0, int(math.Ceil(sizes[p]-roundingSlack))), r.pools[p].Max)
	}
}

// rentalProgramme is the linear program of an [AutoscaleProblem].
type rentalProgramme struct {
	*AutoscaleProblem
	simplex.Programme
	price   []float64 // by pool
	lengths []float64 // by interval
	// leastCost is the cost of all work in its cheapest pools, and the unit of the objective.
	leastCost float64
	uses      []poolUse
	fractions []dueFraction
	started   [][]int // the variables for the machines that are started, by pool and interval
}

// poolUse is the variable for the fraction of a pool that works on a demand in an interval.
type poolUse struct{ pool, demand, interval, variable int }

// dueFraction is the variable for the fraction of a demand's samples that is done by the end of an interval.
type dueFraction struct {
	demand, interval, variable int
	samples                    float64
}

// add adds a variable whose gain is an amount of money.
func (r *rentalProgramme) add(gain, bound float64) int { return r.AddVariable(gain/r.leastCost, bound) }

// cost returns the cost of the samples in the cheapest and in the most expensive pool.
func (r *rentalProgramme) cost(d *demand, samples float64) (least, most float64) {
	for p, perSample := range d.perSample {
		if perSample > 0 {
			cost := r.price[p] * perSample * samples
			most = math.Max(most, cost)
			if least == 0 || cost < least {
				least = cost
			}
		}
	}
	return least, most
}

// addVariables adds the work that is done, the use of each pool, and the machines that are started.
func (r *rentalProgramme) addVariables() {
	begin := 0.0
	for k, end := range r.ends {
		r.lengths = append(r.lengths, end-begin)
		begin = end
		for m := range r.demands {
			d := &r.demands[m]

			// More work falls due in this interval. Doing it gains at least ten times its cost in the most expensive
			// pool, and more for earlier intervals, so deadlines come before cost.
			if (k == 0 && d.due[k] > 0) || (k > 0 && d.due[k] > d.due[k-1]) {
				_, upperBound := r.cost(d, d.due[k])
				r.fractions = append(r.fractions, dueFraction{
					m, k, r.add(10*upperBound*float64(len(r.ends)-k), 1), d.due[k],
				})
			}

			// Steady progress gains only a small premium.
			if d.steady[k] > d.due[k] {
				least, _ := r.cost(d, d.steady[k])
				r.fractions = append(r.fractions, dueFraction{m, k, r.add(steadyPremium*least, 1), d.steady[k]})
			}

			for p := range r.pools {
				if d.perSample[p] == 0 {
					continue
				}

				cost := r.price[p] * r.maxSlots(p) * r.lengths[k]
				upperBound := 1.0

				// A pool whose rate is a guess, while others are measured, looks cheaper but is limited to one machine.
				if !d.measured[p] && slices.Contains(d.measured, true) {
					cost = cost / explorationDiscount
					upperBound = 1 / float64(r.pools[p].Max)
				}
				r.uses = append(r.uses, poolUse{p, m, k, r.add(-cost, upperBound)})
			}
		}
	}

	r.started = make([][]int, len(r.pools))
	for p := range r.pools {
		for range r.ends {
			r.started[p] = append(r.started[p], r.add(-r.price[p]*r.maxSlots(p)*startupMillis, 1))
		}
	}
}

// requireDueWork bounds each fraction that is done by the work of the pools up to its interval.
func (r *rentalProgramme) requireDueWork() {
	for _, part := range r.fractions {
		done := r.AddRow(0)
		done[part.variable] = 1
		for _, u := range r.uses {
			if u.demand == part.demand && u.interval <= part.interval {
				done[u.variable] = -r.maxSlots(
					u.pool) * r.lengths[u.interval] / r.demands[u.demand].perSample[u.pool] / part.samples
			}
		}
	}
}

// limitMachines bounds the use of each pool by its size, and by the machines that ran before or are started.
func (r *rentalProgramme) limitMachines() {
	for p := range r.pools {
		if r.pools[p].Max == 0 {
			continue
		}

		for k := range r.ends {
			running := 0.0 // running machines pay no startup cost
			if k == 0 {
				running = math.Min(1, float64(r.pools[p].Current)/float64(r.pools[p].Max))
			}

			// provisioned: use in k ≤ use in k-1 (at first, the running machines) + machines started. busy: use in k ≤
			// 1.
			provisioned := r.AddRow(running)
			busy := r.AddRow(1)
			provisioned[r.started[p][k]] = -1
			for _, u := range r.uses {
				switch {
				case u.pool != p:
				case u.interval == k:
					provisioned[u.variable] = 1
					busy[u.variable] = 1
				case u.interval == k-1:
					provisioned[u.variable] = -1
				}
			}
		}
	}
}
