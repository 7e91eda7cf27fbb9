package leader

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// Completion is a campaign's estimated time of completion (ETA).
type Completion struct {
	// Expected is the estimate, and Earliest and Latest bound its 90% prediction interval. All are zero if unknown.
	// Training time between rounds is not included.
	Expected, Earliest, Latest time.Time
	Limit                      Limit
	// Deadline is whether the deadline will be met.
	Deadline Keeping
}

// Limit is a campaign's bottleneck.
type Limit int

// The limits.
const (
	NoLimit Limit = iota
	// ByWorkers: more workers would finish it sooner.
	ByWorkers
	// ByNobody: no worker has its generator.
	ByNobody
	// ByMemory: most of the workers that have its generator have too little memory for it.
	ByMemory
	// ByOthers: higher-priority or smaller campaigns are served first.
	ByOthers
	// ByDeadlines: campaigns with urgent deadlines are served first.
	ByDeadlines
	// ByMoney: the remaining budget does not cover the remaining work.
	ByMoney
	// ByGates: a gate is slower than the workers, or more units await judging than are being generated.
	ByGates
	// ByLoading: loading the generator takes a large part of the time.
	ByLoading
)

// Keeping says whether a deadline will be met.
type Keeping int

// Assuming that the campaign is served before all work that can wait, its deadline is Kept if it is after the latest
// estimated end, AtRisk if it is between the expected and the latest end, and otherwise Missed.
const (
	Unknown Keeping = iota
	Kept
	AtRisk
	Missed
)

func (k Keeping) String() string { return [...]string{"unknown", "kept", "at risk", "missed"}[k] }

// outlookTTL is how long an outlook is cached.
const outlookTTL = time.Second

// outlook is the completion forecast for all campaigns.
type outlook struct {
	at        time.Time
	makers    map[string]schedule.Makers
	demands   []demand
	forecasts []forecast
	// hurried are the forecasts if all deadlines are treated as urgent from now on.
	hurried []forecast
	// of indexes each campaign's demands: first on workers, then on gates.
	of map[string][]int
	// judging is, per campaign, the number of units awaiting judging minus the number being generated.
	judging map[string]int
	// lacking counts, per generator, the slots of workers that have too little memory for it.
	lacking map[string]int
}

// currentOutlook returns the cached outlook, or computes a new one.
func (l *Leader) currentOutlook(s *state.State, now time.Time) *outlook {
	if l.outlook != nil && now.Sub(l.outlook.at).Abs() < outlookTTL {
		return l.outlook
	}
	o := &outlook{at: now, makers: l.schedule.Makers(), of: make(map[string][]int), judging: make(map[string]int), lacking: make(map[string]int)}
	for _, name := range slices.Sorted(maps.Keys(l.campaignInfos)) {
		known := l.campaignInfos[name]
		if steered, _ := s.Steered(name); steered.To == state.Paused || steered.To == state.Closed || known.terms.Left+known.terms.Later == 0 {
			continue
		}
		for _, d := range l.demands(s, o, known.campaign, known.terms) {
			o.of[name] = append(o.of[name], len(o.demands))
			o.demands = append(o.demands, d)
		}
	}
	for _, from := range l.sessions {
		for g := range from.worker.Needs {
			if from.lacks(g) {
				o.lacking[g] += from.worker.Slots
			}
		}
		for u := range from.making {
			o.judging[u.Campaign]--
		}
		for u := range from.judging {
			o.judging[u.Campaign]++
		}
	}
	o.forecasts, o.hurried = simulate(o.demands, false), simulate(o.demands, true)
	l.outlook = o
	return o
}

// earlyBias corrects early throughput estimates, which are too high because the fastest workers deliver first.
const earlyBias = .3

// longest caps forecasts, in seconds.
const longest = 100 * 365 * 24 * 3600

// demands returns a campaign's demands on workers and gates; none while its throughput is unknown.
func (l *Leader) demands(s *state.State, o *outlook, c *loop.Campaign, terms schedule.Terms) []demand {
	d, ok := l.demand(o, c, terms)
	if !ok {
		return nil
	}
	gates, attempts := c.Gates, 1.0
	if known, ok := s.Campaign(c.Name); ok {
		if gates = known.Campaign.Gates; known.Total.Committed > 0 { // rejected samples are regenerated
			attempts = min(1+float64(known.Total.Rejected)/float64(known.Total.Committed), 10)
		}
	}
	all := append([]demand{d}, l.gateDemands(&d, c, gates, terms.Left+terms.Later)...)
	for i := range all {
		all[i].takes *= attempts
	}
	return all
}

// bottleneck returns the index of the campaign's demand that finishes last.
func (o *outlook) bottleneck(name string, forecasts []forecast) (i int, ok bool) {
	if len(o.of[name]) == 0 {
		return 0, false
	}
	return slices.MaxFunc(o.of[name], func(i, j int) int { return cmp.Compare(forecasts[i].at, forecasts[j].at) }), true
}

// keeps says whether a campaign will meet its deadline.
func (o *outlook) keeps(name string) (worst Keeping) {
	for _, i := range o.of[name] {
		worst = max(worst, o.hurried[i].keeps(&o.demands[i]))
	}
	return worst
}

// demand returns a campaign's demand on workers; ok is false while its throughput is unknown.
func (l *Leader) demand(o *outlook, c *loop.Campaign, terms schedule.Terms) (d demand, ok bool) {
	by, samples := o.makers[c.Generator], terms.Left+terms.Later
	if by.Rate == 0 {
		return d, false
	}
	rate := by.Rate / l.schedule.Slower(c.Generator, c.SettingsFor.Overall(c.Settings))
	each := float64(by.Slots) / rate
	waiting := samples - min(samples, l.schedule.Flying(c.Name))
	d = demand{campaign: c.Name, team: by.Team, share: float64(by.Slots) / float64(by.Of), fresh: by.New, planned: l.schedule.Planned(c.Name).Sub(o.at).Seconds(), priority: terms.Priority, due: math.Inf(1),
		takes: min(float64(waiting)/rate*(1+earlyBias*by.New), longest), loads: by.Loading, unit: each * float64(min(samples, uint64(c.UnitSize))), turn: l.schedule.Turn(c.Name, c.Generator, samples)}
	if !terms.Deadline.IsZero() {
		d.due = terms.Deadline.Sub(o.at).Seconds()
	}
	return d, true
}

// Completion returns the ETA of an existing campaign; the zero value if it is not generating anything.
func (l *Leader) Completion(s *state.State, name string, now time.Time) Completion {
	o := l.currentOutlook(s, now)
	known := l.campaignInfos[name]
	if known == nil || known.terms.Left+known.terms.Later == 0 {
		return Completion{}
	}
	i, ok := o.bottleneck(name, o.forecasts)
	if !ok {
		if steered, _ := s.Steered(name); steered.To != state.Paused && steered.To != state.Closed && o.makers[known.campaign.Generator].Slots == 0 {
			if o.lacking[known.campaign.Generator] > 0 {
				return Completion{Limit: ByMemory}
			}
			return Completion{Limit: ByNobody}
		}
		return Completion{}
	}
	c := o.completion(&o.demands[i], &o.forecasts[i])
	c.Deadline = o.keeps(name)
	c.Limit = l.limit(s, o, name, c.Limit)
	return c
}

func (o *outlook) completion(d *demand, f *forecast) Completion {
	when := func(after float64) time.Time {
		return o.at.Add(time.Duration(min(after, longest) * float64(time.Second)))
	}
	earliest, latest := f.within(d)
	c := Completion{Expected: when(f.at), Earliest: when(earliest), Latest: when(latest), Limit: ByWorkers}
	switch {
	case d.gate:
		c.Limit = ByGates
	case f.waits <= d.takes:
	case f.hurried > f.waits/2:
		c.Limit = ByDeadlines
	default:
		c.Limit = ByOthers
	}
	return c
}

// limit returns a campaign's bottleneck: the forecast's, unless a cause that the forecast ignores dominates.
func (l *Leader) limit(s *state.State, o *outlook, name string, expected Limit) Limit {
	asked, _ := s.Asked(name)
	spent, _ := s.Spent(name)
	by := o.makers[asked.Generator]
	needs := o.demands[o.of[name][0]].takes * float64(by.Slots) * 1000
	switch {
	case asked.Money > 0 && asked.Price.Known() && needs > l.affordable(asked, spent):
		return ByMoney
	case o.lacking[asked.Generator] > by.Slots:
		return ByMemory
	case o.judging[name] > 0, expected == ByGates:
		return ByGates
	case 4*spent.Loading > spent.Millis:
		return ByLoading
	}
	return expected
}

// Admit is admission control for deadlines. It reports whether an existing or new campaign can meet a deadline, and
// the earliest deadline that it can meet without making another campaign miss its own. The result is Unknown while the
// throughput is unknown.
func (l *Leader) Admit(s *state.State, c *loop.Campaign, deadline time.Time, now time.Time) (keeps Keeping, possible time.Time) {
	others, own := l.splitDemands(s, c, deadline, now)
	if len(own) == 0 {
		return Unknown, time.Time{}
	}
	keeps, after := admit(append(own, others...), 0)
	return keeps, now.Add(time.Duration(min(after, longest) * float64(time.Second)))
}

// splitDemands returns the demands of all other campaigns, and those of c with the given deadline.
func (l *Leader) splitDemands(s *state.State, c *loop.Campaign, deadline, now time.Time) (others, own []demand) {
	o := l.currentOutlook(s, now)
	terms := schedule.Terms{Left: c.Samples + uint64(c.Rounds)*c.Evaluation.Samples()}
	if known := l.campaignInfos[c.Name]; known != nil && known.terms.Left+known.terms.Later > 0 {
		terms = known.terms
	}
	terms.Priority, terms.Deadline = int(c.Priority), deadline
	return slices.DeleteFunc(slices.Clone(o.demands), func(d demand) bool { return d.campaign == c.Name }), l.demands(s, o, c, terms)
}

// Endangers lists the campaigns whose deadlines are at risk or missed because of a running one.
func (l *Leader) Endangers(s *state.State, c *state.Campaign, now time.Time) (names []string) {
	o := l.currentOutlook(s, now)
	if c.State != state.Running || !slices.ContainsFunc(o.demands, func(d demand) bool { return !math.IsInf(d.due, 1) }) {
		return nil
	}
	var deadline time.Time
	if c.Deadline > 0 {
		deadline = time.UnixMicro(c.Deadline)
	}
	others, own := l.splitDemands(s, c.Campaign, deadline, now)
	without, with := verdicts(others), verdicts(append(own, others...))
	for name, keeps := range without {
		if with[name] > keeps {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Ended returns the completion of a finished campaign with a deadline: when its last round was published, and whether
// that was in time. It depends only on state, so any node can compute it at any time.
func Ended(s *state.State, name string) (ended Completion, ok bool) {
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
	if ended = (Completion{Expected: when, Earliest: when, Latest: when, Deadline: Kept}); at > c.Deadline {
		ended.Deadline = Missed
	}
	return ended, true
}

// logDeadlines logs when deadlines become at risk or missed, because workers have left or demand has grown, and when
// they are safe again.
func (l *Leader) logDeadlines(s *state.State, now time.Time) {
	dated := func(known *campaignInfo) bool {
		return !known.terms.Deadline.IsZero() && known.terms.Left+known.terms.Later > 0
	}
	maps.DeleteFunc(l.warned, func(name string, _ Keeping) bool { return !dated(l.campaignInfos[name]) })
	var o *outlook
	for _, name := range slices.Sorted(maps.Keys(l.campaignInfos)) {
		if !dated(l.campaignInfos[name]) {
			continue
		}
		if o == nil {
			o = l.currentOutlook(s, now)
		}
		i, ok := o.bottleneck(name, o.hurried)
		if !ok {
			continue
		}
		d, f := &o.demands[i], &o.hurried[i]
		keeps := o.keeps(name)
		_, latest := f.within(d)
		switch told := l.warned[name]; {
		case keeps > max(told, Kept):
			if l.warned == nil {
				l.warned = make(map[string]Keeping)
			}
			l.warned[name] = keeps
			l.note("a deadline is "+keeps.String(), "campaign", name, "deadline", l.campaignInfos[name].terms.Deadline.UTC(), "expected", o.completion(d, f).Expected.UTC())
		case told > Kept && latest < safe*d.due:
			delete(l.warned, name)
			l.note("a deadline is safe again", "campaign", name)
		}
	}
}

// safe adds hysteresis against repeated log lines: a deadline is safe again only when the campaign needs less than
// this fraction of the remaining time.
const safe = .9
