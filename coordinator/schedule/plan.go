package schedule

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hone/internal/lists"
)

// This file decides when to plan, and what. Planning has three steps, so that the slow one runs off the request path:
//
//  1. [Schedule.Problem] gives each campaign a due time (dues), groups the due times into at most maxIntervals
//     intervals (groupDueTimes), and copies the capacity and the rates.
//  2. [Problem.Solve] divides each hardware type's slots among the generators (plan_programme.go).
//  3. [Schedule.ApplyPlan] rounds the result to whole slots, which become the targets of the assignments
//     (assignment.go).
//
// A due time is hard if it comes from a deadline, and otherwise soft. The makespan is the time until all work is done,
// and the horizon an estimate of it. Slots are active for the generator that they run now.

// Problem is the input of the planner: capacity, work and due times. It shares no memory with the schedule, so it can
// be solved concurrently.
type Problem struct {
	// hwTypes are the hardware types, and slots their slot counts.
	hwTypes []string
	slots   []float64
	// models are the generators with pending work.
	models []generatorDemand
	// ends are the interval ends, in milliseconds from now; the last interval is unbounded.
	ends []float64
	// campaigns are the campaigns that the problem covers.
	campaigns []string
}

// generatorDemand is the planner's view of a generator.
type generatorDemand struct {
	generator  string
	loadMillis float64
	// perSample is the time per sample by hardware type, in milliseconds; 0 if the generator cannot run there. warm is
	// the number of slots of the type that have it loaded.
	perSample, warm []float64
	// measured marks the types for which a rate is known.
	measured []bool
	// due is the cumulative number of samples due by the end of each interval, and hardDue the part with a deadline.
	due, hardDue []float64
}

// Plan assigns the slots of each hardware type to generators until the next plan.
type Plan struct {
	slots     map[string]map[string]float64 // by type, then generator
	campaigns []string
}

const (
	// maxIntervals is the maximum number of intervals.
	maxIntervals = 3
	// planMargin is a plan's safety margin, as a fraction of the time until a deadline: workers that have moved on to
	// other work return slowly. Autoscaling can add machines at any time, so autoscaleMargin is smaller.
	planMargin      = 0.3
	autoscaleMargin = 0.1
	// intervalTolerance is the relative difference up to which due times share an interval.
	intervalTolerance = 0.25
	// hardWeight and softWeight weigh deadlines and fair-share finish times in the programme's objective, in multiples
	// of the total work. softWeight is small, because a fair share justifies few model switches.
	hardWeight = 100
	softWeight = 1.0
	// explorationShare is the fraction of a type's slots that may explore a generator measured only on other types.
	explorationShare = 0.01
	// minPlannedBacklog is the backlog, in slot milliseconds, below which a generator with no active slots is left out
	// of the plan, because its share would round to zero. Examples are a campaign's last samples and retries of
	// rejected ones. They go to the next free worker.
	minPlannedBacklog = 3e5 // 5 minutes
	// paybackMillis is the time, in milliseconds, within which loading a model must pay off.
	paybackMillis = 1.8e6 // 30 minutes
)

// horizon estimates the makespan in milliseconds: all work, each generator's at the speed of its fastest hardware type,
// spread over all slots.
func (p *Problem) horizon() float64 {
	work := 0.0
	for m := range p.models {
		fastest := math.Inf(1)
		for _, perSample := range p.models[m].perSample {
			if perSample > 0 {
				fastest = math.Min(fastest, perSample)
			}
		}
		if !math.IsInf(fastest, 1) {
			work += fastest * p.models[m].due[len(p.ends)] // all samples are due by the last interval
		}
	}
	return math.Max(work/math.Max(p.totalSlots(), 1), 1)
}

// totalSlots returns the number of slots of all types.
func (p *Problem) totalSlots() float64 { return lists.Sum(p.slots) }

// planning is the planner's status.
type planning struct {
	active bool // a plan is in effect
	// solving means that the caller is solving a Problem.
	solving bool
	// issuedAt is when the last problem was issued, and next when another is due; zero if none is.
	issuedAt, next time.Time
}

const (
	// replanInterval is the period of replanning with new estimates, and minReplanInterval the minimum interval after
	// other changes. replanIntervalMeasuring applies while workers run a generator that is new to their type, because
	// its rate is about to be measured.
	replanInterval          = 2 * time.Minute
	minReplanInterval       = time.Minute
	replanIntervalMeasuring = 30 * time.Second
	// maxMeasurementWait bounds the wait for first measurements, and measurementPoll is the polling interval meanwhile:
	// plans based on guesses would make workers thrash between models.
	maxMeasurementWait = 4 * time.Minute
	measurementPoll    = 3 * time.Second
)

// replan schedules a new plan after a change. With fewer than two generators there is nothing to divide, but a plan in
// effect must still be reconsidered.
func (s *Schedule) replan() {
	if len(s.backlogs) < 2 && !s.planning.active {
		return
	}
	at := later(s.planning.issuedAt.Add(minReplanInterval), s.now)
	if s.planning.next.IsZero() || at.Before(s.planning.next) {
		s.planning.next = at
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Problem returns the planning problem; nil if no plan is due or there is no choice to make. The caller solves it and
// calls [Schedule.ApplyPlan].
func (s *Schedule) Problem(now time.Time) *Problem {
	s.advance(now)
	if s.planning.next.IsZero() || s.planning.next.After(s.now) {
		return nil
	}

	s.planning.next = time.Time{}
	s.planning.solving = false

	// Choose the campaigns to plan. Left out are those that will finish soon and are not planned already, those whose
	// generator has a small backlog and no active slots, and those that no worker is eligible for.
	p := &Problem{}
	dues := s.dues()
	work := make(map[string]float64) // in slot milliseconds, by generator
	for _, d := range dues {
		work[d.campaign.gen.name] += d.samples * cmp.Or(d.campaign.perSample, defaultPerSample)
	}

	dues = slices.DeleteFunc(dues, func(d due) bool {
		gen := d.campaign.gen
		finishesSoon := d.at < minIntervalMillis && !d.campaign.planned
		hasSmallBacklog := work[gen.name] < minPlannedBacklog && gen.activeSlots() == 0
		return finishesSoon || hasSmallBacklog || gen.eligible == 0
	})

	modelIndex := make(map[string]int)
	for _, d := range dues {
		g := d.campaign.gen.name
		if _, known := modelIndex[g]; !known {
			modelIndex[g] = len(p.models)
			p.models = append(p.models, generatorDemand{generator: g, loadMillis: s.rates.loadMillis(g)})
		}
	}

	if !s.planCanHelp(p.models) {
		s.dropPlan()
		return nil
	}

	// The current plan stays for a while if first measurements are about to arrive.
	if s.planning.active && s.now.Sub(s.planning.issuedAt) < maxMeasurementWait && s.isMeasuring(p.models) {
		s.planning.next = s.now.Add(measurementPoll)
		return nil
	}

	s.planning.issuedAt = s.now
	s.planning.next = s.now.Add(replanInterval)
	s.planning.solving = true

	s.describeHardware(p)
	s.describeDueWork(p, dues, modelIndex)
	return p
}

// describeHardware adds each hardware type to a problem: its slots and, for each model, its speed and warm slots. If a
// rate is about to be measured, it brings the next plan forward.
func (s *Schedule) describeHardware(p *Problem) {
	slots := make(map[string]float64)
	for _, w := range s.joined {
		slots[w.hwType] += float64(w.slots)
	}

	perSample := s.rates.predictor()
	for _, hwType := range s.hwTypes {
		if slots[hwType] == 0 {
			continue
		}

		p.hwTypes = append(p.hwTypes, hwType)
		p.slots = append(p.slots, slots[hwType])
		for i := range p.models {
			m := &p.models[i]
			millis := 0.0
			warm := 0.0
			if assigned := s.assignments[hwType][m.generator]; assigned != nil && assigned.eligible > 0 {
				millis = perSample(hwType, m.generator)
				warm = float64(assigned.warm)
			}

			_, measured := s.rates.perSample(hwType, m.generator)
			if warm > 0 && !measured {
				s.planning.next = s.now.Add(replanIntervalMeasuring)
			}
			m.perSample = append(m.perSample, millis)
			m.warm = append(m.warm, warm)
			m.measured = append(m.measured, measured)
		}
	}
}

// describeDueWork divides a problem's time into intervals. It adds each campaign's samples to the interval in which
// they are due and, since model.due is cumulative, to all later ones. modelIndex maps generators to p.models.
func (s *Schedule) describeDueWork(p *Problem, dues []due, modelIndex map[string]int) {
	groupTimes := groupDueTimes(lists.Map(dues, func(d due) float64 { return d.at }))
	// Work must be done by the earliest due time of its group, so the start of a group ends the problem's interval. The
	// last interval is unbounded.
	p.ends = groupTimes[:len(groupTimes)-1]
	for _, d := range dues {
		m := &p.models[modelIndex[d.campaign.gen.name]]
		if m.due == nil {
			m.due = make([]float64, len(groupTimes))
			m.hardDue = make([]float64, len(groupTimes))
		}

		// Find the campaign's interval k: that of the last group that starts at or before its due time.
		k := len(groupTimes) - 1
		for k > 0 && groupTimes[k] > d.at {
			k--
		}

		for ; k < len(groupTimes); k++ {
			m.due[k] += d.samples
			if !d.campaign.terms.Deadline.IsZero() {
				m.hardDue[k] += d.samples
			}
		}
		p.campaigns = append(p.campaigns, d.campaign.name)
		d.campaign.plannedFinish = s.now.Add(fromMillis(d.at))
	}
}

// isMeasuring reports whether any worker runs a generator whose rate is unknown for its hardware type.
func (s *Schedule) isMeasuring(models []generatorDemand) bool {
	for _, hwType := range s.hwTypes {
		for i := range models {
			if assigned := s.assignments[hwType][models[i].generator]; assigned != nil && assigned.active > 0 {
				if _, measured := s.rates.perSample(hwType, models[i].generator); !measured {
					return true
				}
			}
		}
	}
	return false
}

// PlanPending reports whether a first plan is imminent. A worker that gets a lease before then may have to switch
// models right afterwards. Like planCanHelp, it requires two generators, and two slots for each.
func (s *Schedule) PlanPending(now time.Time) bool {
	due := s.planning.solving || (!s.planning.next.IsZero() && !s.planning.next.After(now))
	return due && !s.planning.active && len(s.backlogs) > 1 && s.slots >= 2*len(s.backlogs)
}

// PlannedFinish returns a campaign's planned finish time; zero if the plan does not cover it.
func (s *Schedule) PlannedFinish(campaign string) time.Time {
	if c := s.campaigns[campaign]; c != nil && c.planned {
		return c.plannedFinish
	}
	return time.Time{}
}

// planCanHelp reports whether there are enough slots to divide, and either the hardware is heterogeneous or a model's
// load time is long or unknown.
func (s *Schedule) planCanHelp(models []generatorDemand) bool {
	if len(models) < 2 || s.slots < 2*len(models) {
		return false
	}
	return len(s.hwTypes) > 1 || slices.ContainsFunc(models, func(m generatorDemand) bool {
		loading := s.rates.loadMillis(m.generator)
		return loading == 0 || loading >= 5000 // unknown, or at least five seconds
	})
}

// ApplyPlan puts a plan into effect.
func (s *Schedule) ApplyPlan(p Plan, now time.Time) {
	s.advance(now)
	s.dropPlan()
	s.planning.active = true
	s.planning.solving = false
	s.allPolled = false
	s.targets = make(map[string][]*assignment)
	for hwType, slots := range p.slots {
		s.targets[hwType] = apportion(s.assignments[hwType], slots)
	}

	s.drainCache = drainOrderCache{}
	for _, campaign := range p.campaigns {
		if c := s.campaigns[campaign]; c != nil {
			c.planned = true
			s.reorder(c)
		}
	}
}

// apportion rounds a plan's fractional slots to whole ones by the Huntington-Hill method, with a bias towards current
// assignments. It returns the assignments that get slots.
func apportion(assignments map[string]*assignment, slots map[string]float64) (targets []*assignment) {
	type claimant struct {
		name     string
		assigned *assignment
		quota    float64
	}
	var all []claimant
	sum := 0.0

	// Round all shares down. sum collects the fractions, which are then handed out one slot at a time.
	for _, g := range lists.SortedKeys(slots) {
		if assigned := assignments[g]; assigned != nil {
			assigned.target = int(slots[g] + 1e-6) // the solver may return 2.9999999 for 3
			sum += slots[g] - float64(assigned.target)
			all = append(all, claimant{g, assigned, slots[g]})
		}
	}

	// The next slot goes to the greatest quota/√(n(n+1)), where n is the number of slots so far. The divisor's floor
	// keeps a tiny quota without slots from always winning.
	priority := func(c claimant) float64 {
		n := float64(c.assigned.target)
		gain := c.quota / math.Max(math.Sqrt(n*(n+1)), 0.5)
		if c.assigned.active > c.assigned.target {
			gain *= incumbentBias
		}
		return gain
	}

	for remaining := int(math.Round(sum)); remaining > 0; remaining-- {
		best := slices.MaxFunc(all, func(a, b claimant) int {
			return cmp.Or(cmp.Compare(priority(a), priority(b)), cmp.Compare(b.name, a.name))
		})
		best.assigned.target++
	}

	for _, c := range all {
		if c.assigned.target > 0 {
			targets = append(targets, c.assigned)
		}
	}
	return targets
}

// incumbentBias multiplies the priority of a generator that would otherwise lose a slot that it runs on, so that a near
// tie switches no model.
const incumbentBias = 1.1

// dropPlan discards the current plan.
func (s *Schedule) dropPlan() {
	if !s.planning.active {
		return
	}

	s.planning.active = false
	s.allPolled = false
	s.targets = nil

	for _, assignments := range s.assignments {
		for _, assigned := range assignments {
			assigned.target = 0
		}
	}

	for _, campaign := range lists.SortedKeys(s.campaigns) {
		if c := s.campaigns[campaign]; c.planned {
			c.planned = false
			s.reorder(c)
		}
	}
}

// due is the target time for a campaign's remaining work, in milliseconds from now.
type due struct {
	campaign *campaignState
	// samples is the work, normalised to the generator's average settings.
	samples float64
	at      float64
}

// dues returns each campaign's target time: its deadline less a margin, or else its finish time under equal sharing
// within its priority, after higher priorities have finished.
func (s *Schedule) dues() []due {
	var all []due
	for _, c := range s.campaigns {
		remaining := float64(c.pending)
		if c.hasTerms { // its terms also count the samples that have not been offered yet
			remaining = math.Max(remaining, float64(c.terms.Remaining)-float64(c.inFlight))
		}
		if remaining <= 0 || c.gen == nil || c.suspended() {
			continue
		}
		all = append(all, due{campaign: c, samples: remaining * s.rates.relativeCost(c)})
	}

	// work is the time that a campaign would take with all slots to itself, in milliseconds.
	work := func(d due) float64 {
		return d.samples * cmp.Or(d.campaign.perSample, defaultPerSample) / float64(max(s.slots, 1))
	}
	slices.SortFunc(all, func(a, b due) int {
		return cmp.Or(b.campaign.terms.Priority-a.campaign.terms.Priority,
			cmp.Compare(work(a), work(b)), cmp.Compare(a.campaign.name, b.campaign.name))
	})

	// Example: two campaigns of one priority with 10 and 30 minutes of work finish after 20 and 40 minutes.
	begin := 0.0 // start time of this priority
	for i := 0; i < len(all); {
		end := i
		for end < len(all) && all[end].campaign.terms.Priority == all[i].campaign.terms.Priority {
			end++
		}

		// Under equal sharing the campaigns of one priority finish smallest first. served is the work that each has
		// received so far; the next one needs the rest of its work, at a speed shared among the end-i that are
		// unfinished.
		at := begin
		served := 0.0
		for ; i < end; i++ {
			d := &all[i]
			at += (work(*d) - served) * float64(end-i)
			served = work(*d)
			d.at = at
			if deadline := d.campaign.terms.Deadline; !deadline.IsZero() {
				untilDeadline := float64(deadline.Sub(s.now).Milliseconds())
				d.at = math.Max(s.withMargin(untilDeadline, planMargin), minIntervalMillis)
			}
		}
		begin = at
	}

	slices.SortStableFunc(all, func(a, b due) int { return cmp.Compare(a.at, b.at) })
	return all
}

// withMargin subtracts a safety margin from a due time in milliseconds: the given fraction, but at least nine times the
// target duration of a unit.
func (s *Schedule) withMargin(due, margin float64) float64 {
	return due - math.Max(margin*due, 9*float64(s.options.UnitTime.Milliseconds()))
}

// minIntervalMillis, two minutes, is the earliest due time that a deadline can give. A campaign that is due sooner is
// not added to the plan.
const minIntervalMillis = 1.2e5

// groupDueTimes groups similar due times, which must be sorted, and returns the earliest of each group. Each group
// becomes an interval of the problem. For example, 10, 12, 30, 35 and 100 give 10, 30 and 100.
func groupDueTimes(times []float64) (starts []float64) {
	for _, at := range times {
		if len(starts) == 0 || at > starts[len(starts)-1]*(1+intervalTolerance) {
			starts = append(starts, at)
		}
	}

	// While there are too many intervals, merge the two neighbours whose ratio is smallest.
	for len(starts) > maxIntervals {
		nearest := 1
		for i := 2; i < len(starts); i++ {
			if starts[i]/starts[i-1] < starts[nearest]/starts[nearest-1] {
				nearest = i
			}
		}
		starts = slices.Delete(starts, nearest, nearest+1)
	}
	return starts
}
