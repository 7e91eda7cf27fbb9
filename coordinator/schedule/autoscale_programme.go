package schedule

import (
	"math"
	"slices"

	"hone/coordinator/schedule/simplex"
)

// The future is divided into intervals, and interval k ends at ends[k], in milliseconds from now. A demand is one
// generator's work: due[k] samples must be done by the end of interval k, and steady[k] would be at a constant pace.
// perSample[pool] is its time per sample on one slot, or 0 if the pool cannot run it. Prices are per slot.

// sizeByProgramme sets the size of each pool so that the work finishes on time at the lowest cost.
func (r *AutoscaleProblem) sizeByProgramme(machines []int) {
	lp := rentalProgramme{AutoscaleProblem: r, price: r.prices()}
	for _, d := range r.demands {
		allSamples := d.due[len(r.ends)-1]
		least, _ := lp.cost(&d, allSamples)
		lp.leastCost += least
	}

	if lp.leastCost == 0 {
		return // no pool can do the work
	}

	lp.addVariables()
	lp.requireDueWork()
	lp.limitMachines()
	solution, _ := lp.Programme.Solve(maxStepsPerRow * len(lp.Rows)) // feasible, even if it is not optimal

	// Only the first interval is acted on: the caller asks again before the later ones begin.
	sizes := make([]float64, len(r.pools))
	for _, use := range lp.uses {
		if use.interval == 0 {
			sizes[use.pool] += solution[use.variable] * float64(r.pools[use.pool].Max)
		}
	}
	for pool := range sizes {
		machines[pool] = min(max(0, int(math.Ceil(sizes[pool]-roundingSlack))), r.pools[pool].Max)
	}
}

// rentalProgramme is the linear program of an [AutoscaleProblem]. It maximises the reward for work done on time, less
// the cost of machines. Every variable is a fraction between 0 and 1:
//
//   - a poolUse is the part of a pool's maximum size that works on one demand in one interval, and costs its price;
//   - a dueFraction is the part of a demand that is done by the end of an interval, and earns a reward;
//   - started is the part of a pool that is started for an interval, and costs the startup time.
//
// Deadlines are rewards rather than constraints, so the program has a solution even if they cannot be met.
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

// addFraction adds a variable that earns gain if the given samples of a demand are done by the end of an interval.
func (r *rentalProgramme) addFraction(demand, interval int, samples, gain float64) {
	r.fractions = append(r.fractions, dueFraction{demand, interval, r.add(gain, 1), samples})
}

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
		for demandIndex := range r.demands {
			d := &r.demands[demandIndex]

			dueBefore := 0.0
			if k > 0 {
				dueBefore = d.due[k-1]
			}

			// Work that falls due in this interval gains at least ten times its cost in the most expensive pool, and
			// more in earlier intervals, so deadlines come before cost.
			if d.due[k] > dueBefore {
				_, most := r.cost(d, d.due[k])
				r.addFraction(demandIndex, k, d.due[k], 10*most*float64(len(r.ends)-k))
			}

			// Steady progress gains only a small premium.
			if d.steady[k] > d.due[k] {
				least, _ := r.cost(d, d.steady[k])
				r.addFraction(demandIndex, k, d.steady[k], steadyPremium*least)
			}

			for pool := range r.pools {
				if d.perSample[pool] == 0 {
					continue
				}

				cost := r.price[pool] * r.maxSlots(pool) * r.lengths[k]
				upperBound := 1.0

				// To explore a pool whose rate is a guess while others are measured, make it look cheaper, but limit it
				// to one machine.
				if !d.measured[pool] && slices.Contains(d.measured, true) {
					cost /= explorationDiscount
					upperBound = 1 / float64(r.pools[pool].Max)
				}
				variable := r.add(-cost, upperBound)
				r.uses = append(r.uses, poolUse{pool: pool, demand: demandIndex, interval: k, variable: variable})
			}
		}
	}

	r.started = make([][]int, len(r.pools))
	for pool := range r.pools {
		for range r.ends {
			r.started[pool] = append(r.started[pool], r.add(-r.price[pool]*r.maxSlots(pool)*startupMillis, 1))
		}
	}
}

// requireDueWork limits each dueFraction to the samples that the pools make for its demand up to its interval.
// AddRow(limit) adds the constraint that the row's weighted sum of the variables is at most limit, here:
//
//	fraction - Σ use · (samples that the whole pool makes in the use's interval) / fraction.samples ≤ 0
func (r *rentalProgramme) requireDueWork() {
	for _, fraction := range r.fractions {
		row := r.AddRow(0)
		row[fraction.variable] = 1
		for _, use := range r.uses {
			if use.demand == fraction.demand && use.interval <= fraction.interval {
				slotMillis := r.maxSlots(use.pool) * r.lengths[use.interval]
				row[use.variable] = -slotMillis / r.demands[use.demand].perSample[use.pool] / fraction.samples
			}
		}
	}
}

// limitMachines bounds the use of each pool by its size, and by the machines that ran before or are started.
func (r *rentalProgramme) limitMachines() {
	for pool := range r.pools {
		if r.pools[pool].Max == 0 {
			continue
		}

		for k := range r.ends {
			running := 0.0 // running machines pay no startup cost
			if k == 0 {
				running = math.Min(1, float64(r.pools[pool].Current)/float64(r.pools[pool].Max))
			}

			// Two constraints:
			//
			//	provisioned: use in k ≤ use in k-1 (at first, the running machines) + machines started
			//	busy:        use in k ≤ 1
			provisioned := r.AddRow(running)
			busy := r.AddRow(1)
			provisioned[r.started[pool][k]] = -1
			for _, use := range r.uses {
				switch {
				case use.pool != pool:
				case use.interval == k:
					provisioned[use.variable] = 1
					busy[use.variable] = 1
				case use.interval == k-1:
					provisioned[use.variable] = -1
				}
			}
		}
	}
}
