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
	if !slices.ContainsFunc(p.models, func(m model) bool { return slices.Contains(m.measured, true) }) {
		return p.spread()
	}

	lp := planProgramme{
		Problem:     p,
		last:        len(p.ends),
		horizon:     p.horizon(),
		tracksLoads: len(p.models)*len(p.hwTypes) <= maxTrackedPairs,
	}

	begin := 0.0
	for _, end := range p.ends {
		lp.lengths = append(lp.lengths, end-begin)
		begin = end
	}

	lp.lengths = append(lp.lengths, math.Max(lp.horizon-begin, minIntervalMillis))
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
	// tracksLoads means that loaded models are also tracked in later intervals.
	tracksLoads bool
	// The variables: fractions done per interval, the last interval's length, and work times.
	fractions  []struct{ hard, soft int }
	lastLength int
	workTimes  []workTime
}

// workTime is the variable for the time that a hardware type spends on a model in an interval, on warm or on cold
// slots. Its unit is one slot for one horizon (the estimated makespan).
type workTime struct {
	hwType, model, interval, variable int
	warm                              bool
}

// loadOverhead returns the relative overhead on slots that must load model m first, in interval k.
func (p *planProgramme) loadOverhead(m, k int) float64 {
	return p.models[m].loading / math.Min(p.lengths[k], paybackMillis)
}

// addObjective adds the fractions of the due work that are done, and the length of the last interval.
func (p *planProgramme) addObjective() {
	p.fractions = make([]struct{ hard, soft int }, p.last+1)
	for k := range p.fractions {
		weights := [2]float64{hardWeight * float64(p.last+1-k), softWeight * float64(p.last+1-k)}
		if k == p.last {
			weights = [2]float64{1e4, 1e4} // all work must finish eventually
		}
		if slices.ContainsFunc(p.models, func(m model) bool { return m.hardDue[k] > 0 }) {
			p.fractions[k].hard = p.AddVariable(weights[0], 1)
		}
		if slices.ContainsFunc(p.models, func(m model) bool { return m.due[k] > m.hardDue[k] }) {
			p.fractions[k].soft = p.AddVariable(weights[1], 1)
		}
	}
	p.lastLength = p.AddVariable(-1, math.Inf(1))
}

// addWorkTimes adds a variable for the warm slots and one for the cold slots of each type, model and interval.
func (p *planProgramme) addWorkTimes() {
	for t := range p.hwTypes {
		for m := range p.models {
			mod := &p.models[m]
			if mod.perSample[t] <= 0 {
				continue
			}

			for k := range p.last + 1 {
				if k > 0 && mod.due[p.last] <= mod.due[k-1] {
					break // all its work is due earlier
				}

				// Warm slots: in the first interval, only if some have the model loaded now.
				if k > 0 || mod.warm[t] > 0 {
					gain := 0.0
					switch { // among equally good plans, prefer the least change
					case p.last == 0:
						gain = makespanStayReward / p.totalSlots()
					case k == 0:
						gain = stayReward / p.totalSlots()
					}

					p.workTimes = append(p.workTimes, workTime{
						hwType:   t,
						model:    m,
						interval: k,
						variable: p.AddVariable(gain, math.Inf(1)),
						warm:     true,
					})
				}

				// Cold slots: a type on which the model is unmeasured, unlike on others, may try it on only a few.
				upperBound := math.Inf(1)
				if k == 0 && !mod.measured[t] && slices.Contains(mod.measured, true) {
					upperBound = math.Max(1, explorationShare*p.slots[t]) * p.lengths[0] / p.horizon
				}

				if k == 0 || p.tracksLoads {
					p.workTimes = append(p.workTimes, workTime{
						hwType:   t,
						model:    m,
						interval: k,
						variable: p.AddVariable(0, upperBound),
						warm:     false,
					})
				}
			}
		}
	}
}

// requireDueWork bounds each fraction by the work on each model up to its interval.
func (p *planProgramme) requireDueWork() {
	for m := range p.models {
		mod := &p.models[m]
		for k := range p.last + 1 {
			due := mod.due[k]
			hardDue := mod.hardDue[k]

			// Skip an interval with nothing due, and a middle one in which nothing more falls due.
			if due <= 0 || (k < p.last && k > 0 && due == mod.due[k-1]) {
				continue
			}

			r := p.AddRow(0)
			if hardDue > 0 {
				r[p.fractions[k].hard] = hardDue / due
			}
			if due > hardDue {
				r[p.fractions[k].soft] = 1 - hardDue/due
			}

			for _, w := range p.workTimes {
				if w.model == m && w.interval <= k {
					r[w.variable] = -p.horizon / mod.perSample[w.hwType] / due
				}
			}
		}
	}
}

// limitSlots bounds the work and load times of each type by its slots.
func (p *planProgramme) limitSlots() {
	for t := range p.hwTypes {
		for k := range p.last + 1 {
			var r []float64
			if k < p.last {
				r = p.AddRow(p.slots[t] * p.lengths[k] / p.horizon)
			} else {
				r = p.AddRow(0)
				r[p.lastLength] = -p.slots[t]
			}

			for _, w := range p.workTimes {
				if w.hwType == t && w.interval == k {
					r[w.variable] = 1
					if !w.warm {
						r[w.variable] += p.loadOverhead(w.model, k)
					}
				}
			}
		}
	}
}

// limitWarmSlots bounds the work on warm slots by the slots that had the model loaded before.
func (p *planProgramme) limitWarmSlots() {
	for _, w := range p.workTimes {
		if !w.warm || (w.interval > 0 && !p.tracksLoads) {
			continue
		}

		switch warm := p.models[w.model].warm[w.hwType]; {
		case w.interval > 0: // bounded by the slots that ran it in the previous interval
			r := p.AddRow(0)
			r[w.variable] = p.horizon / p.lengths[w.interval]
			for _, previous := range p.workTimes {
				if previous.hwType == w.hwType && previous.model == w.model && previous.interval == w.interval-1 {
					r[previous.variable] = -p.horizon / p.lengths[previous.interval]
				}
			}
		case p.last > 0:
			p.Upper[w.variable] = warm * p.lengths[0] / p.horizon
		default:
			r := p.AddRow(0)
			r[w.variable] = 1
			r[p.lastLength] = -warm
		}
	}
}

// plan converts the first interval of the solution x to numbers of slots.
func (p *planProgramme) plan(x []float64) Plan {
	firstLength := p.lengths[0]
	if p.last == 0 {
		firstLength = x[p.lastLength] * p.horizon
	}

	plan := Plan{slots: make(map[string]map[string]float64), campaigns: p.campaigns}
	for _, w := range p.workTimes {
		if w.interval > 0 || x[w.variable] < 1e-6 || firstLength <= 0 {
			continue
		}

		byGenerator := plan.slots[p.hwTypes[w.hwType]]
		if byGenerator == nil {
			byGenerator = make(map[string]float64)
			plan.slots[p.hwTypes[w.hwType]] = byGenerator
		}

		slots := x[w.variable] * p.horizon / firstLength
		if !w.warm {
			slots *= 1 + p.loadOverhead(w.model, 0)
		}
		byGenerator[p.models[w.model].generator] += slots
	}

	return plan
}
