package schedule

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hone/internal/lists"
)

// Problem is the input of the planner: capacity, work and due times. It shares no memory with the schedule, so it can
// be solved concurrently.
type Problem struct {
	// kinds are the hardware types, and slots their slot counts.
	kinds []string
	slots []float64
	// models are the generators with pending work.
	models []model
	// ends are the interval ends, in milliseconds from now; the last interval is unbounded.
	ends []float64
	// claims are the campaigns that the problem covers.
	claims []string
}

// model is the planner's view of a generator.
type model struct {
	generator string
	loading   float64 // milliseconds
	// each is the time per sample by hardware type, in milliseconds; 0 if the generator cannot run there. warm is the
	// number of slots of the type that have it loaded.
	each, warm []float64
	// tried marks the types for which a rate is known.
	tried []bool
	// due is the cumulative number of samples due by the end of each interval, and hard the part with a deadline.
	due, hard []float64
}

// Plan assigns the slots of each hardware type to generators until the next plan.
type Plan struct {
	slots  map[string]map[string]float64 // by type, then generator
	claims []string
}

const (
	// intervals is the maximum number of intervals.
	intervals = 3
	// early is a plan's safety margin, as a fraction of the time until a deadline: workers that have moved on to other
	// work return slowly. Autoscaling can add machines at any time, so rentedEarly is smaller.
	early, rentedEarly = 0.3, 0.1
	// together is the relative difference up to which due times share an interval.
	together = 0.25
	// hard and soft weigh deadlines and fair-share finish times, in multiples of the total work. Fair shares justify
	// few model switches.
	hard, soft = 100, 1.0
	// tries is the fraction of a type's slots that may explore a generator measured only on other types.
	tries = 0.01
	// steady is the reward, in horizons, for keeping workers on their loaded generators. settled replaces it if only
	// the makespan matters: a larger reward would keep workers from the generators that suit them.
	steady, settled = 0.5, 0.02
	// followed is the largest generators × types for which the plan also tracks loaded models in later intervals.
	followed = 100
	// remnant is the backlog, in slot milliseconds, below which a generator with no active slots is left out of the
	// plan, because its share would round to zero. Examples are a campaign's last samples and retries of rejected
	// ones. They go to the next free worker.
	remnant = 3e5
	// payback is the time, in milliseconds, within which loading a model must pay off.
	payback = 1.8e6
)

// horizon estimates the makespan.
func (p *Problem) horizon() float64 {
	work := 0.0
	for m := range p.models {
		fastest := math.Inf(1)
		for _, each := range p.models[m].each {
			if each > 0 {
				fastest = math.Min(fastest, each)
			}
		}
		if !math.IsInf(fastest, 1) {
			work += fastest * p.models[m].due[len(p.ends)]
		}
	}
	return math.Max(work/math.Max(p.total(), 1), 1)
}

// total returns the number of slots of all types.
func (p *Problem) total() float64 { return lists.Sum(p.slots) }

// planning is the planner's status.
type planning struct {
	on bool // a plan is in effect
	// solving means that the caller is solving a Problem.
	solving bool
	// made is when the last problem was issued, and next when another is due; zero if none is.
	made, next time.Time
}

const (
	// replanEvery is the period of replanning with new estimates, and replanAfter the minimum interval after other
	// changes. replanSoon applies while workers run a generator that is new to their type, because its rate is about
	// to be measured.
	replanEvery = 2 * time.Minute
	replanAfter = time.Minute
	replanSoon  = 30 * time.Second
	// replanUntold bounds the wait for first measurements, and replanAsk is the polling interval meanwhile: plans
	// based on guesses would make workers thrash between models.
	replanUntold = 4 * time.Minute
	replanAsk    = 3 * time.Second
)

// replan schedules a new plan after a change.
func (s *Schedule) replan() {
	if len(s.backlogs) < 2 && !s.planning.on {
		return
	}
	if at := later(s.planning.made.Add(replanAfter), s.now); s.planning.next.IsZero() || at.Before(s.planning.next) {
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
// calls [Schedule.Adopt].
func (s *Schedule) Problem(now time.Time) *Problem {
	s.advance(now)
	if s.planning.next.IsZero() || s.planning.next.After(s.now) {
		return nil
	}
	s.planning.next, s.planning.solving = time.Time{}, false
	p := &Problem{}
	dues, work := s.dues(), make(map[string]float64)
	for _, d := range dues {
		work[d.claim.by.name] += d.samples * cmp.Or(d.claim.each, unknownEach)
	}
	dues = slices.DeleteFunc(dues, func(d due) bool {
		return d.at < shortest && !d.claim.planned || work[d.claim.by.name] < remnant && d.claim.by.activeSlots() == 0 || d.claim.by.makers == 0
	})
	at := make(map[string]int)
	for _, d := range dues {
		if g := d.claim.by.name; !slices.ContainsFunc(p.models, func(m model) bool { return m.generator == g }) {
			at[g] = len(p.models)
			p.models = append(p.models, model{generator: g, loading: s.rates.loading(g)})
		}
	}
	if !s.choice(p.models) {
		s.drop()
		return nil
	}
	if s.planning.on && s.now.Sub(s.planning.made) < replanUntold && s.learns(p.models) {
		s.planning.next = s.now.Add(replanAsk)
		return nil
	}
	s.planning.made, s.planning.next, s.planning.solving = s.now, s.now.Add(replanEvery), true
	slots := make(map[string]float64)
	for _, w := range s.joined {
		slots[w.kind] += float64(w.slots)
	}
	each := s.rates.expected()
	for _, kind := range s.kinds {
		if slots[kind] == 0 {
			continue
		}
		p.kinds, p.slots = append(p.kinds, kind), append(p.slots, slots[kind])
		for i := range p.models {
			m := &p.models[i]
			millis, warm := 0.0, 0.0
			if of := s.assignments[kind][m.generator]; of != nil && of.makers > 0 {
				millis, warm = each(kind, m.generator), float64(of.warm)
			}
			_, tried := s.rates.perSample(kind, m.generator)
			if warm > 0 && !tried {
				s.planning.next = s.now.Add(replanSoon)
			}
			m.each, m.warm, m.tried = append(m.each, millis), append(m.warm, warm), append(m.tried, tried)
		}
	}
	starts := starts(dues)
	p.ends = starts[:len(starts)-1]
	for _, d := range dues {
		m := &p.models[at[d.claim.by.name]]
		if m.due == nil {
			m.due, m.hard = make([]float64, len(starts)), make([]float64, len(starts))
		}
		k := len(starts) - 1
		for k > 0 && starts[k] > d.at {
			k--
		}
		for ; k < len(starts); k++ {
			if m.due[k] += d.samples; !d.claim.terms.Deadline.IsZero() {
				m.hard[k] += d.samples
			}
		}
		p.claims = append(p.claims, d.claim.campaign)
		d.claim.due = s.now.Add(time.Duration(d.at * float64(time.Millisecond)))
	}
	return p
}

// learns reports whether any worker runs a generator whose rate is unknown for its hardware type.
func (s *Schedule) learns(models []model) bool {
	for _, kind := range s.kinds {
		for i := range models {
			if of := s.assignments[kind][models[i].generator]; of != nil && of.has > 0 {
				if _, tried := s.rates.perSample(kind, models[i].generator); !tried {
					return true
				}
			}
		}
	}
	return false
}

// Plans reports whether a first plan is imminent. A worker that gets a lease before then may have to switch models
// right afterwards.
func (s *Schedule) Plans(now time.Time) bool {
	due := s.planning.solving || !s.planning.next.IsZero() && !s.planning.next.After(now)
	return due && !s.planning.on && len(s.backlogs) > 1 && s.slots >= 2*len(s.backlogs)
}

// Planned returns a campaign's planned finish time; zero if the plan does not cover it.
func (s *Schedule) Planned(campaign string) time.Time {
	if c := s.claims[campaign]; c != nil && c.planned {
		return c.due
	}
	return time.Time{}
}

// choice reports whether a plan can help: there are enough slots to divide, and either the hardware is heterogeneous
// or a model's load time is long or unknown.
func (s *Schedule) choice(models []model) bool {
	if len(models) < 2 || s.slots < 2*len(models) {
		return false
	}
	return len(s.kinds) > 1 || slices.ContainsFunc(models, func(m model) bool {
		loading := s.rates.loading(m.generator)
		return loading == 0 || loading >= 5000
	})
}

// Adopt puts a plan into effect.
func (s *Schedule) Adopt(p Plan, now time.Time) {
	s.advance(now)
	s.drop()
	s.planning.on, s.planning.solving, s.asked = true, false, false
	s.targets = make(map[string][]*assignment)
	for kind, by := range p.slots {
		s.targets[kind] = apportion(s.assignments[kind], by)
	}
	s.drained = drained{}
	for _, campaign := range p.claims {
		if c := s.claims[campaign]; c != nil {
			c.planned = true
			s.reorder(c)
		}
	}
}

// apportion rounds a plan's fractional slots to whole ones by the Huntington-Hill method, with a bias towards current
// assignments. It returns the assignments that get slots.
func apportion(assignments map[string]*assignment, by map[string]float64) (wanted []*assignment) {
	type claimant struct {
		name string
		of   *assignment
		due  float64
	}
	var all []claimant
	sum := 0.0
	for _, g := range slices.Sorted(maps.Keys(by)) {
		if of := assignments[g]; of != nil {
			of.wants = int(by[g] + 1e-6)
			sum += by[g] - float64(of.wants)
			all = append(all, claimant{g, of, by[g]})
		}
	}
	gains := func(c claimant) float64 {
		n := float64(c.of.wants)
		gain := c.due / math.Max(math.Sqrt(n*(n+1)), 0.5)
		if c.of.has > c.of.wants {
			gain *= stays
		}
		return gain
	}
	for left := int(math.Round(sum)); left > 0; left-- {
		most := slices.MaxFunc(all, func(a, b claimant) int {
			return cmp.Or(cmp.Compare(gains(a), gains(b)), cmp.Compare(b.name, a.name))
		})
		most.of.wants++
	}
	for _, c := range all {
		if c.of.wants > 0 {
			wanted = append(wanted, c.of)
		}
	}
	return wanted
}

// stays is the bias for keeping a slot over gaining one.
const stays = 1.1

// drop discards the current plan.
func (s *Schedule) drop() {
	if !s.planning.on {
		return
	}
	s.planning.on, s.asked, s.targets = false, false, nil
	for _, assignments := range s.assignments {
		for _, p := range assignments {
			p.wants = 0
		}
	}
	for _, campaign := range slices.Sorted(maps.Keys(s.claims)) {
		if c := s.claims[campaign]; c.planned {
			c.planned = false
			s.reorder(c)
		}
	}
}

// due is the target time for a claim's remaining work, in milliseconds from now.
type due struct {
	claim *claim
	// samples is the work, normalised to the generator's average settings.
	samples float64
	at      float64
}

// dues returns each campaign's target time: its deadline less a margin, or else its finish time under equal sharing
// within its priority, after higher priorities have finished.
func (s *Schedule) dues() []due {
	var all []due
	for _, c := range s.claims {
		left := float64(c.waiting)
		if c.agreed {
			left = math.Max(left, float64(c.terms.Left)-float64(c.flying))
		}
		if left <= 0 || c.by == nil || c.suspended() {
			continue
		}
		all = append(all, due{claim: c, samples: left * s.rates.heavier(c)})
	}
	work := func(d due) float64 { return d.samples * cmp.Or(d.claim.each, unknownEach) / float64(max(s.slots, 1)) }
	slices.SortFunc(all, func(a, b due) int {
		return cmp.Or(b.claim.terms.Priority-a.claim.terms.Priority, cmp.Compare(work(a), work(b)), cmp.Compare(a.claim.campaign, b.claim.campaign))
	})
	begin := 0.0 // start time of this priority
	for i := 0; i < len(all); {
		end := i
		for end < len(all) && all[end].claim.terms.Priority == all[i].claim.terms.Priority {
			end++
		}
		at, given := begin, 0.0
		for ; i < end; i++ {
			at += (work(all[i]) - given) * float64(end-i)
			given = work(all[i])
			all[i].at = at
			if !all[i].claim.terms.Deadline.IsZero() {
				left := float64(all[i].claim.terms.Deadline.Sub(s.now).Milliseconds())
				all[i].at = math.Max(s.early(left, early), shortest)
			}
		}
		begin = at
	}
	slices.SortStableFunc(all, func(a, b due) int { return cmp.Compare(a.at, b.at) })
	return all
}

// early subtracts a safety margin from a due time in milliseconds.
func (s *Schedule) early(due, part float64) float64 {
	return due - math.Max(part*due, 9*float64(s.o.UnitTime.Milliseconds()))
}

// shortest is the shortest interval, in milliseconds.
const shortest = 1.2e5

// starts groups similar due times into intervals and returns the earliest due time of each. An interval ends at the
// start of the next.
func starts(dues []due) (starts []float64) {
	for _, d := range dues {
		if len(starts) == 0 || d.at > starts[len(starts)-1]*(1+together) {
			starts = append(starts, d.at)
		}
	}
	for len(starts) > intervals {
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
