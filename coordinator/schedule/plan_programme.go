package schedule

import (
	"math"
	"slices"

	"hone/coordinator/schedule/simplex"
)

const (
	// stayReward is the reward, in horizons, for keeping workers on their loaded generators. makespanStayReward
	// replaces it if only the makespan matters: a larger reward would keep workers from the generators that suit them.
	stayReward         = 0.5
	makespanStayReward = 0.02
	// maxTrackedPairs is the largest generators × types for which the plan also tracks loaded models in later
	// intervals.
	maxTrackedPairs = 100
)

// Solve assigns workers so that as much work as possible is done when due, and then minimises the makespan. It solves
// the linear program below. The times at which work falls due divide the future into intervals k. The last interval is
// open-ended, so its length stands for the makespan.
//
//	max Σ weight of k · fraction done of the work due by k - length of the last interval
//	  + stay reward · share of all slots' time that is spent on warm slots in the first interval
//	    Σ work on a generator up to interval k ≥ fraction(k) · its work due by k
//	    Σ time of a type in interval k ≤ its slots · length of k
//	    warm time of a type and generator in k ≤ the slots that had it loaded before k · length of k
//
// Work is due by its deadline ("hard") or, without one, by its finish time under equal sharing ("soft"). Hard work has
// a separate fraction with a far higher weight.
//
// Work on cold slots also pays the load time, and work on warm slots is limited by the number of slots that had the
// generator loaded before. While no rate is known, every type tries every generator.
func (p *Problem) Solve() Plan {
	if !slices.ContainsFunc(p.models, func(m generatorDemand) bool { return slices.Contains(m.measured, true) }) {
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
	x, _ := lp.Programme.Solve(maxStepsPerRow * len(lp.Rows))
	return lp.plan(x)
}

// maxStepsPerRow bounds the simplex steps for a linear program. A solution that is cut short is still feasible.
const maxStepsPerRow = 20

// planProgramme is the linear program of a [Problem]; [Problem.Solve] states it. A model is a generator, and a slot is
// warm if it has the model loaded, and cold otherwise. Throughout, k indexes the intervals, m the models and t the
// hardware types. Times are divided by the horizon, to keep the coefficients well scaled.
//
// For each model, perSample[t] is the milliseconds per sample, or 0 if it cannot run on t, and warm[t] the number of
// warm slots now. due[k] is the cumulative number of samples due by the end of k, and hardDue[k] the part with a
// deadline. AddVariable takes a variable's gain (its coefficient in the objective) and its upper bound.
//
// A row from AddRow is one constraint, Σ coefficient·variable ≤ limit, so "a ≤ b" is written as a - b ≤ 0.
type planProgramme struct {
	*Problem
	simplex.Programme
	last    int     // the last interval
	horizon float64 // the estimated makespan, in milliseconds
	// lengths are the interval lengths; the last is an estimate, and the program solves for it.
	lengths []float64
	// tracksLoads means that loaded models are also tracked in later intervals. Otherwise, to keep a large program
	// small, all slots count as warm after the first interval.
	tracksLoads bool

	// The indices of the variables: the fractions done per interval, the last interval's length, and the work times.
	fractions  []doneFractions
	lastLength int
	workTimes  []workTime
}

// doneFractions has the variables for the fractions of an interval's due work that are done: hard for the work with a
// deadline, and soft for the rest.
type doneFractions struct{ hard, soft int }

// workTime is the variable for the time that a hardware type spends on a model in an interval, on warm or on cold
// slots. Its unit is one slot for one horizon (the estimated makespan).
type workTime struct {
	hwType, model, interval, variable int
	warm                              bool
}

// loadOverhead returns the relative overhead on slots that must load model m first, in interval k. The load time is
// spread over the interval, or over paybackMillis, within which a load must pay off, if that is shorter.
func (p *planProgramme) loadOverhead(m, k int) float64 {
	return p.models[m].loadMillis / math.Min(p.lengths[k], paybackMillis)
}

// addObjective adds the fractions of the due work that are done, and the length of the last interval.
func (p *planProgramme) addObjective() {
	p.fractions = make([]doneFractions, p.last+1)
	for k := range p.fractions {
		// Earlier intervals weigh more. The last one outweighs them all, because all work must finish eventually.
		intervalsLeft := float64(p.last + 1 - k)
		hardGain := hardWeight * intervalsLeft
		softGain := softWeight * intervalsLeft
		if k == p.last {
			const finalGain = 1e4
			hardGain = finalGain
			softGain = finalGain
		}

		if slices.ContainsFunc(p.models, func(m generatorDemand) bool { return m.hardDue[k] > 0 }) {
			p.fractions[k].hard = p.AddVariable(hardGain, 1)
		}
		if slices.ContainsFunc(p.models, func(m generatorDemand) bool { return m.due[k] > m.hardDue[k] }) {
			p.fractions[k].soft = p.AddVariable(softGain, 1)
		}
	}

	// The negative gain minimises the makespan.
	p.lastLength = p.AddVariable(-1, math.Inf(1))
}

// addWorkTimes adds a variable for the warm slots and one for the cold slots of each type, model and interval.
func (p *planProgramme) addWorkTimes() {
	for t := range p.hwTypes {
		for m := range p.models {
			if p.models[m].perSample[t] > 0 {
				p.addWorkTimesOf(t, m)
			}
		}
	}
}

// addWorkTimesOf adds the variables for one hardware type and model:
//
//	interval  time on warm slots                                           time on cold slots
//	first     if some have it loaded; rewarded; limited to those           always
//	later     always; if tracksLoads, limited by the previous interval     if tracksLoads
func (p *planProgramme) addWorkTimesOf(t, m int) {
	mod := &p.models[m]
	for k := range p.last + 1 {
		if k > 0 && mod.due[p.last] <= mod.due[k-1] {
			break // all its work is due earlier
		}

		// Warm slots: in the first interval, only if some have the model loaded now.
		if k > 0 || mod.warm[t] > 0 {
			gain := 0.0
			switch { // among equally good plans, prefer the least change
			case p.last == 0: // only the makespan matters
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
			})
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
			isMiddle := k > 0 && k < p.last
			if due <= 0 || (isMiddle && due == mod.due[k-1]) {
				continue
			}

			row := p.AddRow(0)

			// The constraint is divided by due: the fraction of the model's due work that the two variables claim is at
			// most the fraction that its work times make.
			if hardDue > 0 {
				row[p.fractions[k].hard] = hardDue / due
			}
			if due > hardDue {
				row[p.fractions[k].soft] = 1 - hardDue/due
			}

			for _, work := range p.workTimes {
				if work.model == m && work.interval <= k {
					row[work.variable] = -p.horizon / mod.perSample[work.hwType] / due
				}
			}
		}
	}
}

// limitSlots bounds the work and load times of each type by its slots.
func (p *planProgramme) limitSlots() {
	for t := range p.hwTypes {
		for k := range p.last + 1 {
			var row []float64
			if k < p.last {
				row = p.AddRow(p.slots[t] * p.lengths[k] / p.horizon)
			} else { // this interval's length is a variable
				row = p.AddRow(0)
				row[p.lastLength] = -p.slots[t]
			}

			for _, work := range p.workTimes {
				if work.hwType == t && work.interval == k {
					row[work.variable] = 1
					if !work.warm {
						row[work.variable] += p.loadOverhead(work.model, k)
					}
				}
			}
		}
	}
}

// limitWarmSlots bounds the work on warm slots by the slots that had the model loaded before.
func (p *planProgramme) limitWarmSlots() {
	for _, work := range p.workTimes {
		if !work.warm || (work.interval > 0 && !p.tracksLoads) {
			continue
		}

		warm := p.models[work.model].warm[work.hwType]
		switch {
		case work.interval > 0: // bounded by the slots that ran it in the previous interval
			// Time is in horizons, so time · horizon / length is a number of slots. The last interval's length is a
			// variable; its estimate stands in for it, to keep the row linear.
			row := p.AddRow(0)
			row[work.variable] = p.horizon / p.lengths[work.interval]
			for _, previous := range p.workTimes {
				isSamePair := previous.hwType == work.hwType && previous.model == work.model
				if isSamePair && previous.interval == work.interval-1 {
					row[previous.variable] = -p.horizon / p.lengths[previous.interval]
				}
			}
		case p.last > 0: // the first interval has a known length, so the limit is a constant
			p.Upper[work.variable] = warm * p.lengths[0] / p.horizon
		default: // the only interval's length is itself a variable
			row := p.AddRow(0)
			row[work.variable] = 1
			row[p.lastLength] = -warm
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
	for _, work := range p.workTimes {
		const negligible = 1e-6 // less is rounding noise
		if work.interval > 0 || x[work.variable] < negligible || firstLength <= 0 {
			continue
		}

		byGenerator := plan.slots[p.hwTypes[work.hwType]]
		if byGenerator == nil {
			byGenerator = make(map[string]float64)
			plan.slots[p.hwTypes[work.hwType]] = byGenerator
		}

		slots := x[work.variable] * p.horizon / firstLength
		if !work.warm {
			slots *= 1 + p.loadOverhead(work.model, 0)
		}
		byGenerator[p.models[work.model].generator] += slots
	}

	return plan
}
