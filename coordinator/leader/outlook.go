package leader

import (
	"cmp"
	"math"
	"slices"

	"hone/coordinator/schedule"
	"hone/internal/lists"
)

// This file forecasts when campaigns finish, with a fluid model of the scheduler. Each resource (a group of workers or
// a gate) has a capacity of 1, which goes to the demands in scheduling order. For example, if two demands of 60 s each
// can use all workers, the first finishes after 60 s and the second after 120 s.
//
// A deadline is urgent once the work that is due by then needs most of the remaining capacity (see schedule.Slack).
// The scheduler then serves it before the other work of its priority.

// demand is a campaign's remaining work on one resource. Times are in seconds.
type demand struct {
	campaign string
	// resource names the group of workers that it competes for, and share is the fraction of them that can serve it.
	resource string
	share    float64
	// gate says that the resource is the slots of a gate. A campaign has one demand on workers, and one on each gate.
	gate bool
	// duration is the time that its workers need if they do nothing else, and unitTime one worker's time for a unit.
	duration, unitTime float64
	// startDelay is the remaining load time of its generator once it is served.
	startDelay float64
	// unmeasured is the fraction of its workers whose throughput is not known yet.
	unmeasured float64
	// planned is its finish time under the scheduler's plan, which divides the workers among generators and so serves
	// campaigns concurrently; negative without a plan.
	planned float64
	// priority: higher is served first.
	priority int
	// due is the time left until its deadline; infinite without one.
	due float64
	// rank orders otherwise equal demands, lowest first. It is the campaign's virtual finish time under equal sharing.
	rank float64
}

func (d demand) hasDeadline() bool { return !math.IsInf(d.due, 1) }

// forecast is a demand's predicted finish time, in seconds from now.
type forecast struct {
	at float64
	// waitTime is the part spent waiting for other demands, and urgentWait the part of that due to urgent deadlines.
	waitTime, urgentWait float64
	// urgent means that its deadline is urgent now.
	urgent bool
}

// Widths of the 90% prediction interval: a fraction of the forecast time, plus some unit durations, since it is
// unknown which worker gets the last unit and whether that unit is retried. The New terms widen the interval for
// workers that are new to a generator, in proportion to demand.unmeasured.
const (
	earlyMargin                     = .15
	earlyMarginNew                  = .1
	lateMargin                      = .1
	lateMarginNew                   = .2
	unitsEarly                      = 1
	unitsLate                       = 1.5
	unitsLateNew                    = 3
	unitsInFlight, unitsInFlightNew = 1.5, 1.5 // units still leased when none is pending
)

// interval returns a demand's 90% prediction interval.
func (f *forecast) interval(d *demand) (earliest, latest float64) {
	first := f.at
	last := f.at
	if d.planned > 0 { // it may run before other demands or concurrently with them
		first = min(first, d.planned)
		last = max(last, d.planned)
	}
	earliest = first*(1-earlyMargin-earlyMarginNew*d.unmeasured) - unitsEarly*d.unitTime
	return max(0, earliest), d.latest(last)
}

// latest returns the 95th percentile of a demand's finish time, given its expected finish time.
func (d *demand) latest(at float64) float64 {
	return at*(1+lateMargin+lateMarginNew*d.unmeasured) + (unitsLate+unitsLateNew*d.unmeasured)*d.unitTime
}

// drainTime returns how long the last leased units of a demand take to finish.
func (d *demand) drainTime() float64 {
	if d.gate {
		return 0
	}
	return (unitsInFlight + unitsInFlightNew*d.unmeasured) * d.unitTime
}

// deadlineStatus says whether a demand meets its deadline. The forecast must treat all deadlines as urgent, because the
// scheduler serves other work first only while there is slack.
func (f *forecast) deadlineStatus(d *demand) DeadlineState {
	latest := d.latest(f.at)
	switch {
	case !d.hasDeadline():
		return DeadlineUnknown
	case latest <= d.due:
		return DeadlineMet
	case f.at <= d.due:
		return DeadlineAtRisk
	}
	return DeadlineMissed
}

// simulate predicts how the scheduler serves demands, assuming no new work and a constant fleet. With allUrgent, all
// deadlines are urgent from the start.
func simulate(demands []demand, allUrgent bool) []forecast {
	s := simulation{
		demands:   demands,
		remaining: make([]float64, len(demands)),
		speed:     make([]float64, len(demands)),
		urgent:    make([]bool, len(demands)),
		out:       make([]forecast, len(demands)),
	}

	byResource := make(map[string][]int)
	for i := range demands {
		s.remaining[i] = demands[i].duration
		s.urgent[i] = allUrgent && demands[i].hasDeadline()
		byResource[demands[i].resource] = append(byResource[demands[i].resource], i)
	}
	for _, indices := range byResource { // resources are independent, so map order does not matter
		s.runResource(indices)
	}
	return s.out
}

// simulation is the state of the forecast simulation.
type simulation struct {
	demands []demand
	// The other slices are parallel to demands. remaining is each demand's remaining duration, speed the fraction of
	// its workers that it has now, and urgent whether its deadline is urgent.
	remaining, speed []float64
	urgent           []bool
	out              []forecast
}

// epsilon is the tolerance for floating-point error in times.
const epsilon = 1e-3

// runResource is a discrete-event simulation of the demands on one resource; open has their indices. It gives each
// demand its share of the capacity, in scheduling order, until none is free. It then advances to the next event: a
// demand finishes, or another deadline becomes urgent.
func (s *simulation) runResource(open []int) {
	// A demand with nothing pending finishes regardless of the order.
	finished := func(i int) bool { return s.remaining[i] <= epsilon }
	for _, i := range open {
		s.out[i] = forecast{at: s.demands[i].drainTime()}
	}

	open = slices.DeleteFunc(open, finished)
	slices.SortFunc(open, s.order)

	withDeadline := lists.Filter(open, func(i int) bool { return s.demands[i].hasDeadline() })

	slices.SortFunc(withDeadline, func(i, j int) int {
		return cmp.Or(cmp.Compare(s.demands[i].due, s.demands[j].due),
			cmp.Compare(s.demands[i].campaign, s.demands[j].campaign))
	})

	now := 0.0
	urgentTime := 0.0 // the capacity × time given to urgent demands so far
	for len(open) > 0 {
		// Move the demands whose deadlines have become urgent to their new places in the order. step is the time until
		// the next event.
		newlyUrgent, step := s.markUrgent(withDeadline, now)
		for _, i := range newlyUrgent {
			s.out[i].urgent = now == 0 // a forecast reports only what is urgent at the start
		}

		if len(newlyUrgent) > 0 {
			open = slices.DeleteFunc(open, func(i int) bool { return slices.Contains(newlyUrgent, i) })
		}

		for _, i := range newlyUrgent {
			at, _ := slices.BinarySearchFunc(open, i, s.order)
			open = slices.Insert(open, at, i)
		}

		// Hand out the capacity in order. A demand that gets less than its share runs proportionally slower.
		served := 0
		free := 1.0
		urgentShare := 0.0
		for ; served < len(open) && free > 0; served++ {
			i := open[served]
			share := s.demands[i].share
			allocated := min(share, free)
			free -= allocated
			s.speed[i] = allocated / share
			step = min(step, s.remaining[i]/s.speed[i])
			if s.urgent[i] {
				urgentShare += allocated
			}
		}

		// Advance to the event, and record a forecast for each demand that has finished. The loop goes backwards
		// because it deletes from open.
		now += step
		urgentTime += step * urgentShare
		for k := served - 1; k >= 0; k-- {
			i := open[k]
			s.remaining[i] -= step * s.speed[i]
			if !finished(i) {
				continue
			}

			s.recordFinish(i, now, urgentTime)

			open = slices.Delete(open, k, k+1)
			if at := slices.Index(withDeadline, i); at >= 0 {
				withDeadline = slices.Delete(withDeadline, at, at+1)
			}
		}
	}
}

// recordFinish sets the forecast of demand i, whose last pending work is served at now. urgentTime is the capacity ×
// time that urgent demands have had by then.
func (s *simulation) recordFinish(i int, now, urgentTime float64) {
	d := &s.demands[i]
	waitTime := max(0, now-d.duration)
	ownUrgentTime := 0.0 // the demand's own part of urgentTime, which is not waiting
	if s.urgent[i] {
		ownUrgentTime = d.duration * d.share
	}

	s.out[i] = forecast{
		at:         now + d.startDelay + d.drainTime(),
		waitTime:   waitTime,
		urgentWait: min(waitTime, urgentTime-ownUrgentTime),
		urgent:     s.out[i].urgent,
	}
}

// markUrgent marks the deadlines that are urgent at now; withDeadline is sorted by deadline. It returns the newly
// urgent demands, and the time until the next becomes urgent.
func (s *simulation) markUrgent(withDeadline []int, now float64) (newlyUrgent []int, next float64) {
	next = math.Inf(1)

	// A deadline is urgent if the work that is due by then leaves no slack. All earlier deadlines are then urgent too.
	work := 0.0
	urgentCount := 0
	for k, i := range withDeadline {
		work += s.remaining[i] * s.demands[i].share
		if slack := schedule.Slack(work, s.demands[i].due-now); slack <= epsilon {
			urgentCount = k + 1
		} else if !s.urgent[i] {
			next = min(next, slack)
		}
	}

	for _, i := range withDeadline[:urgentCount] {
		if !s.urgent[i] {
			s.urgent[i] = true
			newlyUrgent = append(newlyUrgent, i)
		}
	}
	return newlyUrgent, next
}

// order compares two demands in scheduling order.
func (s *simulation) order(i, j int) int {
	a := &s.demands[i]
	b := &s.demands[j]
	if a.priority != b.priority {
		return b.priority - a.priority
	}

	if s.urgent[i] != s.urgent[j] {
		if s.urgent[i] {
			return -1
		}
		return 1
	}
	if s.urgent[i] && a.due != b.due {
		return cmp.Compare(a.due, b.due)
	}
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.campaign, b.campaign))
}

// deadlineStatuses says of each campaign whether all of its demands are met by its deadline.
func deadlineStatuses(demands []demand) map[string]DeadlineState {
	all := make(map[string]DeadlineState)
	for i, f := range simulate(demands, true /* allUrgent */) {
		d := &demands[i]
		all[d.campaign] = max(all[d.campaign], f.deadlineStatus(d)) // a worse status is greater
	}
	return all
}

// admit reports whether the campaign of demands[target] meets its deadline, and finds the earliest deadline that it
// can meet, to within 1%, by bisection. A deadline also counts as missed if it makes another campaign miss a deadline
// that it would otherwise meet.
func admit(demands []demand, target int) (status DeadlineState, earliest float64) {
	demands = slices.Clone(demands)
	name := demands[target].campaign
	wanted := demands[target].due
	setDeadline := func(due float64) {
		for i := range demands {
			if demands[i].campaign == name {
				demands[i].due = due
			}
		}
	}

	// Without a deadline, the campaign gives the others' baseline, and a first upper bound for the bisection.
	setDeadline(math.Inf(1))
	baseline := deadlineStatuses(demands)

	high := 0.0
	for i, f := range simulate(demands, true /* allUrgent */) {
		if demands[i].campaign == name {
			high = max(high, demands[i].latest(f.at))
		}
	}

	// try returns the campaign's status if its deadline were in due seconds.
	try := func(due float64) DeadlineState {
		setDeadline(due)
		statuses := deadlineStatuses(demands)
		for other, status := range statuses {
			if other != name && status == DeadlineMissed && baseline[other] != DeadlineMissed {
				return DeadlineMissed
			}
		}
		return statuses[name]
	}
	status = try(wanted)
	if status == DeadlineMet {
		return status, wanted
	}

	// Raise the bound while it makes other campaigns miss their deadlines.
	const maxDoublings = 8
	for range maxDoublings {
		if try(high) == DeadlineMet {
			break
		}
		high *= 2
	}

	low := 0.0
	for high-low > high/100 {
		if middle := (low + high) / 2; try(middle) == DeadlineMet {
			high = middle
		} else {
			low = middle
		}
	}
	return status, high
}
