package schedule

import (
	"math"
	"slices"

	"hone/coordinator/schedule/simplex"
)

// Solve assigns workers so that as much work as possible is done when due, and then minimises the makespan. It solves
// the linear program
//
//	max Σ weight of k · fraction done of the work due by k - length of the last interval
//	    Σ work on a generator up to interval k ≥ fraction(k) · its work due by k
//
// (work with a deadline has a separate fraction with a far higher weight)
//
//	Σ time of a type in interval k ≤ its slots · length of k
//
// Work on cold slots also pays the load time, and work on warm slots is limited by the number of slots that had the
// generator loaded before. While no rate is known, every type tries every generator.
func (p *Problem) Solve() Plan {
	if !slices.ContainsFunc(p.models, func(m model) bool { return slices.Contains(m.tried, true) }) {
		return p.spread()
	}
	lp := planProgramme{Problem: p, last: len(p.ends), horizon: p.horizon(), follows: len(p.models)*len(p.kinds) <= followed}
	begin := 0.0
	for _, end := range p.ends {
		lp.lengths, begin = append(lp.lengths, end-begin), end
	}
	lp.lengths = append(lp.lengths, math.Max(lp.horizon-begin, shortest))
	lp.addObjective()
	lp.addWorkTimes()
	lp.requireDueWork()
	lp.limitSlots()
	lp.limitWarmSlots()
	x, _ := lp.Programme.Solve(20 * len(lp.Rows))
	return lp.plan(x)
}

// planProgramme is the linear program of a [Problem].
type planProgramme struct {
	*Problem
	simplex.Programme
	last    int // the last interval
	horizon float64
	// lengths are the interval lengths; the last is an estimate, and the program solves for it.
	lengths []float64
	// follows means that loaded models are also tracked in later intervals.
	follows bool
	// The variables: fractions done per interval, the last interval's length, and work times.
	parts  []struct{ hard, soft int }
	length int
	works  []workTime
}

// workTime is the variable for the time, in slot horizons, that a hardware type spends on a model in an interval.
type workTime struct {
	kind, model, interval, variable int
	warm                            bool
}

// loads returns the relative overhead on slots that must load model m first, in interval k.
func (p *planProgramme) loads(m, k int) float64 {
	return p.models[m].loading / math.Min(p.lengths[k], payback)
}

// addObjective adds the fractions of the due work that are done, and the length of the last interval.
func (p *planProgramme) addObjective() {
	p.parts = make([]struct{ hard, soft int }, p.last+1)
	for k := range p.parts {
		weights := [2]float64{hard * float64(p.last+1-k), soft * float64(p.last+1-k)}
		if k == p.last {
			weights = [2]float64{1e4, 1e4} // all work must finish eventually
		}
		if slices.ContainsFunc(p.models, func(m model) bool { return m.hard[k] > 0 }) {
			p.parts[k].hard = p.AddVariable(weights[0], 1)
		}
		if slices.ContainsFunc(p.models, func(m model) bool { return m.due[k] > m.hard[k] }) {
			p.parts[k].soft = p.AddVariable(weights[1], 1)
		}
	}
	p.length = p.AddVariable(-1, math.Inf(1))
}

// addWorkTimes adds a variable for the warm slots and one for the cold slots of each type, model and interval.
func (p *planProgramme) addWorkTimes() {
	for t := range p.kinds {
		for m := range p.models {
			of := &p.models[m]
			if of.each[t] <= 0 {
				continue
			}
			for k := range p.last + 1 {
				if k > 0 && of.due[p.last] <= of.due[k-1] {
					break // all its work is due earlier
				}
				if k > 0 || of.warm[t] > 0 {
					gain := 0.0
					switch { // among equally good plans, prefer the least change
					case p.last == 0:
						gain = settled / p.total()
					case k == 0:
						gain = steady / p.total()
					}
					p.works = append(p.works, workTime{t, m, k, p.AddVariable(gain, math.Inf(1)), true})
				}
				most := math.Inf(1)
				if k == 0 && !of.tried[t] && slices.Contains(of.tried, true) {
					most = math.Max(1, tries*p.slots[t]) * p.lengths[0] / p.horizon
				}
				if k == 0 || p.follows {
					p.works = append(p.works, workTime{t, m, k, p.AddVariable(0, most), false})
				}
			}
		}
	}
}

// requireDueWork bounds each fraction by the work on each model up to its interval.
func (p *planProgramme) requireDueWork() {
	for m := range p.models {
		of := &p.models[m]
		for k := range p.last + 1 {
			if of.due[k] <= 0 || k < p.last && k > 0 && of.due[k] == of.due[k-1] {
				continue
			}
			r := p.AddRow(0)
			if of.hard[k] > 0 {
				r[p.parts[k].hard] = of.hard[k] / of.due[k]
			}
			if of.due[k] > of.hard[k] {
				r[p.parts[k].soft] = 1 - of.hard[k]/of.due[k]
			}
			for _, w := range p.works {
				if w.model == m && w.interval <= k {
					r[w.variable] = -p.horizon / of.each[w.kind] / of.due[k]
				}
			}
		}
	}
}

// limitSlots bounds the work and load times of each type by its slots.
func (p *planProgramme) limitSlots() {
	for t := range p.kinds {
		for k := range p.last + 1 {
			var r []float64
			if k < p.last {
				r = p.AddRow(p.slots[t] * p.lengths[k] / p.horizon)
			} else {
				r = p.AddRow(0)
				r[p.length] = -p.slots[t]
			}
			for _, w := range p.works {
				if w.kind == t && w.interval == k {
					r[w.variable] = 1
					if !w.warm {
						r[w.variable] += p.loads(w.model, k)
					}
				}
			}
		}
	}
}

// limitWarmSlots bounds the work on warm slots by the slots that had the model loaded before.
func (p *planProgramme) limitWarmSlots() {
	for _, w := range p.works {
		if !w.warm || w.interval > 0 && !p.follows {
			continue
		}
		switch warm := p.models[w.model].warm[w.kind]; {
		case w.interval > 0: // bounded by the slots that ran it in the previous interval
			r := p.AddRow(0)
			r[w.variable] = p.horizon / p.lengths[w.interval]
			for _, before := range p.works {
				if before.kind == w.kind && before.model == w.model && before.interval == w.interval-1 {
					r[before.variable] = -p.horizon / p.lengths[before.interval]
				}
			}
		case p.last > 0:
			p.Most[w.variable] = warm * p.lengths[0] / p.horizon
		default:
			r := p.AddRow(0)
			r[w.variable], r[p.length] = 1, -warm
		}
	}
}

// plan converts the first interval of the solution x to numbers of slots.
func (p *planProgramme) plan(x []float64) Plan {
	first := p.lengths[0]
	if p.last == 0 {
		first = x[p.length] * p.horizon
	}
	plan := Plan{slots: make(map[string]map[string]float64), claims: p.claims}
	for _, w := range p.works {
		if w.interval > 0 || x[w.variable] < 1e-6 || first <= 0 {
			continue
		}
		by := plan.slots[p.kinds[w.kind]]
		if by == nil {
			by = make(map[string]float64)
			plan.slots[p.kinds[w.kind]] = by
		}
		slots := x[w.variable] * p.horizon / first
		if !w.warm {
			slots *= 1 + p.loads(w.model, 0)
		}
		by[p.models[w.model].generator] += slots
	}
	return plan
}
