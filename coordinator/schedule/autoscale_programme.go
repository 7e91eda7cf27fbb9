package schedule

import (
	"math"
	"slices"

	"hone/coordinator/schedule/simplex"
)

// solve sets the size of each pool so that the work finishes on time at the lowest cost.
func (r *Rental) solve(machines []int) {
	lp := rentalProgramme{Rental: r, price: r.prices()}
	for m := range r.work {
		least, _ := lp.cost(&r.work[m], r.work[m].due[len(r.ends)-1])
		lp.leastCost += least
	}
	if lp.leastCost == 0 {
		return // no pool can do the work
	}
	lp.addVariables()
	lp.requireDueWork()
	lp.limitMachines()
	x, _ := lp.Programme.Solve(20 * len(lp.Rows))
	wanted := make([]float64, len(r.pools))
	for _, u := range lp.uses {
		if u.interval == 0 {
			wanted[u.pool] += x[u.variable] * float64(r.pools[u.pool].Most)
		}
	}
	for p := range wanted {
		machines[p] = min(max(0, int(math.Ceil(wanted[p]-roundingSlack))), r.pools[p].Most)
	}
}

// rentalProgramme is the linear program of a [Rental].
type rentalProgramme struct {
	*Rental
	simplex.Programme
	price   []float64 // by pool
	lengths []float64 // by interval
	// leastCost is the cost of all work in its cheapest pools, and the unit of the objective.
	leastCost float64
	uses      []poolUse
	parts     []duePart
	more      [][]int // the variables for the machines that are started, by pool and interval
}

// poolUse is the variable for the fraction of a pool that runs a model in an interval.
type poolUse struct{ pool, model, interval, variable int }

// duePart is the variable for the fraction of a model's samples that is done by the end of an interval.
type duePart struct {
	model, interval, variable int
	samples                   float64
}

// add adds a variable whose gain is an amount of money.
func (r *rentalProgramme) add(gain, most float64) int { return r.AddVariable(gain/r.leastCost, most) }

// cost returns the cost of the samples in the cheapest and in the most expensive pool.
func (r *rentalProgramme) cost(w *rented, samples float64) (least, most float64) {
	for p, each := range w.each {
		if each > 0 {
			of := r.price[p] * each * samples
			if most = math.Max(most, of); least == 0 || of < least {
				least = of
			}
		}
	}
	return least, most
}

// addVariables adds the work that is done, the use of each pool, and the machines that are started.
func (r *rentalProgramme) addVariables() {
	begin := 0.0
	for k, end := range r.ends {
		r.lengths, begin = append(r.lengths, end-begin), end
		for m := range r.work {
			w := &r.work[m]
			if k == 0 && w.due[k] > 0 || k > 0 && w.due[k] > w.due[k-1] {
				_, most := r.cost(w, w.due[k])
				r.parts = append(r.parts, duePart{m, k, r.add(10*most*float64(len(r.ends)-k), 1), w.due[k]})
			}
			if w.steady[k] > w.due[k] {
				least, _ := r.cost(w, w.steady[k])
				r.parts = append(r.parts, duePart{m, k, r.add(evenly*least, 1), w.steady[k]})
			}
			for p := range r.pools {
				if w.each[p] == 0 {
					continue
				}
				costs, most := r.price[p]*r.time(p)*r.lengths[k], 1.0
				if !w.tried[p] && slices.Contains(w.tried, true) {
					costs, most = costs/optimism, 1/float64(r.pools[p].Most)
				}
				r.uses = append(r.uses, poolUse{p, m, k, r.add(-costs, most)})
			}
		}
	}
	r.more = make([][]int, len(r.pools))
	for p := range r.pools {
		for range r.ends {
			r.more[p] = append(r.more[p], r.add(-r.price[p]*r.time(p)*starting, 1))
		}
	}
}

// requireDueWork bounds each fraction that is done by the work of the pools up to its interval.
func (r *rentalProgramme) requireDueWork() {
	for _, of := range r.parts {
		done := r.AddRow(0)
		done[of.variable] = 1
		for _, u := range r.uses {
			if u.model == of.model && u.interval <= of.interval {
				done[u.variable] = -r.time(u.pool) * r.lengths[u.interval] / r.work[u.model].each[u.pool] / of.samples
			}
		}
	}
}

// limitMachines bounds the use of each pool by its size, and by the machines that ran before or are started.
func (r *rentalProgramme) limitMachines() {
	for p := range r.pools {
		if r.pools[p].Most == 0 {
			continue
		}
		for k := range r.ends {
			had := 0.0 // running machines pay no startup cost
			if k == 0 {
				had = math.Min(1, float64(r.pools[p].There)/float64(r.pools[p].Most))
			}
			there, busy := r.AddRow(had), r.AddRow(1)
			there[r.more[p][k]] = -1
			for _, u := range r.uses {
				switch {
				case u.pool != p:
				case u.interval == k:
					there[u.variable], busy[u.variable] = 1, 1
				case u.interval == k-1:
					there[u.variable] = -1
				}
			}
		}
	}
}
