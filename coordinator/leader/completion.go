package leader

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// This file answers questions about the future: ETAs, bottlenecks and whether deadlines will be met. It turns each
// campaign's remaining work into demands on the workers and the gates, and outlook.go simulates how these are served.

// Completion is a campaign's estimated time of completion (ETA).
type Completion struct {
	// Expected is the estimate, and Earliest and Latest bound its 90% prediction interval. All are zero if unknown.
	// Training time between rounds is not included.
	Expected, Earliest, Latest time.Time
	Bottleneck                 Bottleneck
	// Deadline is whether the deadline will be met.
	Deadline DeadlineState
}

// Bottleneck is what limits a campaign's throughput.
type Bottleneck int

// The bottlenecks.
const (
	NoBottleneck Bottleneck = iota
	// ByWorkers: more workers would finish it sooner.
	ByWorkers
	// ByNoWorkers: no worker has its generator.
	ByNoWorkers
	// ByMemory: most of the workers that have its generator have too little memory for it.
	ByMemory
	// ByOtherCampaigns: higher-priority or smaller campaigns are served first.
	ByOtherCampaigns
	// ByDeadlines: campaigns with urgent deadlines are served first.
	ByDeadlines
	// ByBudget: the remaining budget does not cover the remaining work.
	ByBudget
	// ByGates: a gate is slower than the workers, or more units await judging than are being generated.
	ByGates
	// ByLoading: loading the generator takes a large part of the time.
	ByLoading
)

// DeadlineState says whether a deadline will be met. The values are ordered: a greater one is worse.
type DeadlineState int

// Assuming that the campaign is served before all work that can wait, its deadline is DeadlineMet if it is after the
// latest estimated end, DeadlineAtRisk if it is between the expected and the latest end, and otherwise DeadlineMissed.
const (
	DeadlineUnknown DeadlineState = iota
	DeadlineMet
	DeadlineAtRisk
	DeadlineMissed
)

func (k DeadlineState) String() string { return [...]string{"unknown", "kept", "at risk", "missed"}[k] }

// outlookTTL is how long an outlook is cached.
const outlookTTL = time.Second

// outlook is the completion forecast for all campaigns. A demand is a campaign's remaining work on one resource: the
// workers, or a gate. forecasts[i] says when demands[i] will finish.
type outlook struct {
	at        time.Time
	capacity  map[string]schedule.Capacity
	demands   []demand
	forecasts []forecast
	// urgentForecasts are the forecasts if all deadlines are treated as urgent from now on.
	urgentForecasts []forecast
	// demandsOf indexes each campaign's demands: first on workers, then on gates.
	demandsOf map[string][]int
	// gateBacklog is, per campaign, the number of units awaiting judging minus the number being generated.
	gateBacklog map[string]int
	// lowMemorySlots counts, per generator, the slots of workers that have too little memory for it.
	lowMemorySlots map[string]int
}

// currentOutlook returns the cached outlook, or computes a new one.
func (l *Leader) currentOutlook(s *state.State, now time.Time) *outlook {
	if l.outlook != nil && now.Sub(l.outlook.at).Abs() < outlookTTL {
		return l.outlook
	}

	o := &outlook{
		at:             now,
		capacity:       l.schedule.Capacities(),
		demandsOf:      make(map[string][]int),
		gateBacklog:    make(map[string]int),
		lowMemorySlots: make(map[string]int),
	}

	for _, name := range lists.SortedKeys(l.campaignInfos) {
		info := l.campaignInfos[name]
		if isStopped(s, name) || info.terms.Total() == 0 {
			continue
		}
		for _, d := range l.campaignDemands(s, o, info.campaign, info.terms) {
			o.demandsOf[name] = append(o.demandsOf[name], len(o.demands))
			o.demands = append(o.demands, d)
		}
	}

	// Collect the evidence for the bottlenecks that the simulation does not model (see dominantBottleneck).
	for _, sess := range l.sessions {
		for generator := range sess.worker.Needs {
			if sess.lacksMemory(generator) {
				o.lowMemorySlots[generator] += sess.worker.Slots
			}
		}

		for u := range sess.leased {
			o.gateBacklog[u.Campaign]--
		}
		for u := range sess.judging {
			o.gateBacklog[u.Campaign]++
		}
	}

	const allUrgent = true
	o.forecasts = simulate(o.demands, !allUrgent)
	o.urgentForecasts = simulate(o.demands, allUrgent)
	l.outlook = o
	return o
}

// earlyBias corrects early throughput estimates, which are too high because the fastest workers deliver first. A
// duration is lengthened by this fraction, times the share of workers whose throughput is not known yet.
const earlyBias = .3

// maxForecast caps forecasts, in seconds.
const maxForecast = 100 * 365 * 24 * 3600

// campaignDemands returns a campaign's demands on workers and gates; none while its throughput is unknown.
func (l *Leader) campaignDemands(s *state.State, o *outlook, c *loop.Campaign, terms schedule.Terms) []demand {
	d, ok := l.workerDemand(o, c, terms)
	if !ok {
		return nil
	}

	gates := c.Gates
	attempts := 1.0 // per committed sample, and at most 10
	if current, ok := s.Campaign(c.Name); ok {
		gates = current.Campaign.Gates
		if current.Total.Committed > 0 { // rejected samples are regenerated
			attempts = min(1+float64(current.Total.Rejected)/float64(current.Total.Committed), 10)
		}
	}

	all := append([]demand{d}, l.gateDemands(&d, c, gates, terms.Total())...)
	for i := range all {
		all[i].duration *= attempts
	}
	return all
}

// lastDemand returns the index of the campaign's demand that finishes last.
func (o *outlook) lastDemand(name string, forecasts []forecast) (i int, ok bool) {
	if len(o.demandsOf[name]) == 0 {
		return 0, false
	}
	return slices.MaxFunc(o.demandsOf[name], func(i, j int) int {
		return cmp.Compare(forecasts[i].at, forecasts[j].at)
	}), true
}

// deadlineStatus says whether a campaign will meet its deadline.
func (o *outlook) deadlineStatus(name string) (worst DeadlineState) {
	for _, i := range o.demandsOf[name] {
		worst = max(worst, o.urgentForecasts[i].deadlineStatus(&o.demands[i]))
	}
	return worst
}

// workerDemand returns a campaign's demand on workers; ok is false while its throughput is unknown. terms are what the
// scheduler knows of the campaign: its priority, deadline and remaining samples. All times are in seconds from o.at.
func (l *Leader) workerDemand(o *outlook, c *loop.Campaign, terms schedule.Terms) (d demand, ok bool) {
	capacity := o.capacity[c.Generator]
	samples := terms.Total()
	if capacity.Rate == 0 {
		return d, false
	}

	// Generators that share workers form a group, which is the resource that their campaigns compete for. If 4 of a
	// group's 10 slots have this generator, share is 0.4. rank orders campaigns as the scheduler's fair queueing does.
	//
	// rate is the samples per second that all workers of the generator make with the campaign's settings.
	rate := capacity.Rate / l.schedule.Slowdown(c.Generator, c.SettingsFor.Overall(c.Settings))
	secondsPerSample := float64(capacity.Slots) / rate
	waiting := samples - min(samples, l.schedule.SamplesInFlight(c.Name))
	d = demand{
		campaign:   c.Name,
		resource:   capacity.Group,
		share:      float64(capacity.Slots) / float64(capacity.GroupSlots),
		unmeasured: capacity.ColdShare,
		planned:    l.schedule.PlannedFinish(c.Name).Sub(o.at).Seconds(),
		priority:   terms.Priority,
		due:        math.Inf(1),
		duration:   min(float64(waiting)/rate*(1+earlyBias*capacity.ColdShare), maxForecast),
		startDelay: capacity.Loading,
		unitTime:   secondsPerSample * float64(min(samples, uint64(c.UnitSize))),
		rank:       l.schedule.VirtualTime(c.Name, c.Generator, samples),
	}
	if !terms.Deadline.IsZero() {
		d.due = terms.Deadline.Sub(o.at).Seconds()
	}
	return d, true
}

// Completion returns the ETA of an existing campaign; the zero value if it is not generating anything.
func (l *Leader) Completion(s *state.State, name string, now time.Time) Completion {
	o := l.currentOutlook(s, now)
	info := l.campaignInfos[name]
	if info == nil || info.terms.Total() == 0 {
		return Completion{}
	}

	i, ok := o.lastDemand(name, o.forecasts)
	if !ok {
		// There is no forecast. The cause is known only if the campaign is running and has no usable worker.
		generator := info.campaign.Generator
		if isStopped(s, name) || o.capacity[generator].Slots > 0 {
			return Completion{}
		}
		if o.lowMemorySlots[generator] > 0 {
			return Completion{Bottleneck: ByMemory}
		}
		return Completion{Bottleneck: ByNoWorkers}
	}

	c := o.toCompletion(&o.demands[i], &o.forecasts[i])
	c.Deadline = o.deadlineStatus(name)
	c.Bottleneck = l.dominantBottleneck(s, o, name, c.Bottleneck)
	return c
}

// forecastTime returns the time that lies a forecast number of seconds after start.
func forecastTime(start time.Time, seconds float64) time.Time {
	return start.Add(time.Duration(min(seconds, maxForecast) * float64(time.Second)))
}

// toCompletion converts a demand's forecast to times, and names what the demand mostly waits for.
func (o *outlook) toCompletion(d *demand, f *forecast) Completion {
	earliest, latest := f.interval(d)
	c := Completion{
		Expected:   forecastTime(o.at, f.at),
		Earliest:   forecastTime(o.at, earliest),
		Latest:     forecastTime(o.at, latest),
		Bottleneck: ByWorkers,
	}

	switch {
	case d.gate:
		c.Bottleneck = ByGates
	case f.waitTime <= d.duration: // it works for longer than it waits, so the workers are the limit
	case f.urgentWait > f.waitTime/2: // it mostly waits for campaigns with urgent deadlines
		c.Bottleneck = ByDeadlines
	default:
		c.Bottleneck = ByOtherCampaigns
	}
	return c
}

// dominantBottleneck returns a campaign's bottleneck: the forecast's, unless a cause that the forecast ignores
// dominates.
func (l *Leader) dominantBottleneck(s *state.State, o *outlook, name string, forecastCause Bottleneck) Bottleneck {
	spec, _ := s.CampaignSpec(name)
	spent, _ := s.Spent(name)
	capacity := o.capacity[spec.Generator]
	onWorkers := o.demandsOf[name][0]
	neededMillis := o.demands[onWorkers].duration * float64(capacity.GPUs) * 1000 // generator time, over all GPUs
	switch {
	case spec.Money > 0 && spec.Price.Known() && neededMillis > l.affordableMillis(spec, spent):
		return ByBudget
	case o.lowMemorySlots[spec.Generator] > capacity.Slots:
		return ByMemory
	case o.gateBacklog[name] > 0, forecastCause == ByGates:
		return ByGates
	case 4*spent.Loading > spent.Millis: // more than a quarter of the time
		return ByLoading
	}

	return forecastCause
}

// AdmitDeadline is admission control for deadlines. It reports whether an existing or new campaign can meet a deadline,
// and the earliest deadline that it can meet without making another campaign miss its own. The result is
// DeadlineUnknown while the throughput is unknown.
func (l *Leader) AdmitDeadline(
	s *state.State, c *loop.Campaign, deadline time.Time, now time.Time,
) (status DeadlineState, possible time.Time) {
	others, own := l.splitDemands(s, c, deadline, now)
	if len(own) == 0 {
		return DeadlineUnknown, time.Time{}
	}

	const firstOwnDemand = 0
	status, earliestSeconds := admit(append(own, others...), firstOwnDemand)
	return status, forecastTime(now, earliestSeconds)
}

// splitDemands returns the demands of all other campaigns, and those of c with the given deadline.
func (l *Leader) splitDemands(s *state.State, c *loop.Campaign, deadline, now time.Time) (others, own []demand) {
	o := l.currentOutlook(s, now)
	// A new campaign has all its samples ahead of it. For one that has begun, the leader knows how many remain.
	terms := schedule.Terms{Remaining: c.Samples + uint64(c.Rounds)*c.Evaluation.Samples()}
	if info := l.campaignInfos[c.Name]; info != nil && info.terms.Total() > 0 {
		terms = info.terms
	}
	terms.Priority = int(c.Priority)
	terms.Deadline = deadline

	others = lists.Filter(o.demands, func(d demand) bool { return d.campaign != c.Name })
	return others, l.campaignDemands(s, o, c, terms)
}

// Endangers lists the campaigns whose deadlines are at risk or missed because of the running campaign c: those whose
// forecast is worse with c than without it.
func (l *Leader) Endangers(s *state.State, c *state.Campaign, now time.Time) (names []string) {
	o := l.currentOutlook(s, now)
	if c.State != state.Running || !slices.ContainsFunc(o.demands, demand.hasDeadline) {
		return nil
	}

	var deadline time.Time
	if c.Deadline > 0 {
		deadline = time.UnixMicro(c.Deadline)
	}

	others, own := l.splitDemands(s, c.Campaign, deadline, now)
	without := deadlineStatuses(others)
	with := deadlineStatuses(append(own, others...))
	for name, status := range without {
		if with[name] > status {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return names
}

// FinalCompletion returns the completion of a finished campaign with a deadline: when its last round was published, and
// whether that was in time. It depends only on state, so any node can compute it at any time.
func FinalCompletion(s *state.State, name string) (ended Completion, ok bool) {
	if _, deadline := s.Terms(name); deadline == 0 {
		return ended, false
	}

	c, _ := s.Campaign(name)
	var at int64
	for _, set := range []string{name, loop.EvaluationSet(name)} {
		if v, published := s.Dataset(set, c.Round); published {
			at = max(at, v.At)
		}
	}

	if c.State != state.Done || at == 0 {
		return ended, false
	}

	when := time.UnixMicro(at)
	ended = Completion{Expected: when, Earliest: when, Latest: when, Deadline: DeadlineMet}
	if at > c.Deadline {
		ended.Deadline = DeadlineMissed
	}
	return ended, true
}

// logDeadlines logs when deadlines become at risk or missed, because workers have left or demand has grown, and when
// they are safe again.
func (l *Leader) logDeadlines(s *state.State, now time.Time) {
	hasDeadline := func(info *campaignInfo) bool {
		return !info.terms.Deadline.IsZero() && info.terms.Total() > 0
	}
	maps.DeleteFunc(l.loggedDeadlines, func(name string, _ DeadlineState) bool {
		return !hasDeadline(l.campaignInfos[name])
	})

	var o *outlook
	for _, name := range lists.SortedKeys(l.campaignInfos) {
		if !hasDeadline(l.campaignInfos[name]) {
			continue
		}
		if o == nil {
			o = l.currentOutlook(s, now)
		}

		i, ok := o.lastDemand(name, o.urgentForecasts)
		if !ok {
			continue
		}

		d := &o.demands[i]
		f := &o.urgentForecasts[i]
		status := o.deadlineStatus(name)
		_, latest := f.interval(d)
		logged := l.loggedDeadlines[name]
		switch {
		case status > max(logged, DeadlineMet): // endangered, and worse than last logged
			l.loggedDeadlines[name] = status
			l.logLine("a deadline is "+status.String(), "campaign", name, "deadline",
				l.campaignInfos[name].terms.Deadline.UTC(), "expected", o.toCompletion(d, f).Expected.UTC())
		case logged > DeadlineMet && latest < safeFraction*d.due:
			delete(l.loggedDeadlines, name)
			l.logLine("a deadline is safe again", "campaign", name)
		}
	}
}

// safeFraction adds hysteresis against repeated log lines: a deadline is safe again only when the campaign needs less
// than this fraction of the remaining time.
const safeFraction = .9
