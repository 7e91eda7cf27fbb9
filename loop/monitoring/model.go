package monitoring

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"hone/internal/lists"
)

// The rules on a model's results. Package api has the same names.
const (
	ruleFailures = "failures"
	ruleVersion  = "version"
	ruleLimit    = "limit"
)

// maxEndedAlerts is the number of the latest ended alerts that are returned for the series on the same examples.
const maxEndedAlerts = 50

// Model is the history of a model line in one space, on the examples from one source.
type Model struct {
	Name   string
	Series []Series
	// LineOutlines lists the series of all the line's sources. It is nil if there is no other source.
	LineOutlines func() []Outline
	// Limits correspond to the entries of each night's Selected.
	Limits []Limit
	// Space names the space, whose newest version SpaceVersion was stored at SpaceAt.
	Space        string
	SpaceVersion int
	SpaceAt      int64
}

// outlines lists the series of all the line's sources.
func (m *Model) outlines() []Outline {
	if m.LineOutlines == nil {
		return Outlines(m.Series)
	}
	return m.LineOutlines()
}

// ModelAlert is an alert on a model's results.
type ModelAlert struct {
	Alert
	// Version is the version with which the problem was found.
	Version  string
	Examples Examples

	episode
	series     *Series
	firstFocus Slice
	// location has the sentences of Summary that name the slices.
	location string
	// mayBeTraining is false if the data show that the examples have changed, and not the model.
	mayBeTraining bool
}

// Examples selects the outcomes that an alert's figures come from.
type Examples struct {
	Stream
	// Slice is the slice that the alert is mainly about.
	Slice Slice
	// Limit is the index of the limit whose slice that is, or -1.
	Limit int
	// Days are the starts of the days of capture. An empty list selects any day, and likewise for the other lists.
	Days               []int64
	Versions, EvalSets []string
}

// Alerts returns a line's open alerts and its latest ended ones, oldest first. now is in Unix microseconds.
func (m *Model) Alerts(now int64) (all []ModelAlert) {
	byExamples := map[string][]*Series{}
	for i := range m.Series {
		key := m.Series[i].examplesKey()
		byExamples[key] = append(byExamples[key], &m.Series[i])
	}

	for _, measures := range lists.SortedValues(byExamples) {
		lists.SortBy(measures, func(s *Series) string { return s.Metric }) // the failure rate is first
		var losses, breaches []ModelAlert
		for _, s := range measures {
			losses = append(losses, m.regressions(s, now)...)
			for _, period := range s.periods() {
				losses = append(losses, endedBySilence(m.rises(period), period.last().At, now)...)
				breaches = append(breaches, endedBySilence(m.breaches(period), period.last().At, now)...)
			}
		}
		all = append(all, latestAlerts(slices.Concat(withDistinctKeys(merged(losses)), breaches))...)
	}
	sortBySince(all)
	return all
}

// An import of past days is taken to be under way for importPause after each post, until it is within currentDays of
// today.
const (
	importPause = 10 * time.Second
	currentDays = 3
)

// MayEndSoon reports whether an open alert's series is still being imported, so that its next days may end the alert.
func (a *ModelAlert) MayEndSoon(now int64) bool {
	last := a.series.last()
	isBehind := now-last.At > (currentDays * 24 * time.Hour).Microseconds()
	return a.IsOpen() && a.series.IsDated && isBehind && now-last.PostedAt < importPause.Microseconds()
}

func sortBySince(alerts []ModelAlert) {
	slices.SortStableFunc(alerts, func(a, b ModelAlert) int { return cmp.Compare(a.Since, b.Since) })
}

func (a *ModelAlert) isOpenAt(at int64) bool {
	return a.Since <= at && at < cmp.Or(a.Until, math.MaxInt64)
}

// newModelAlert returns the alert of an episode, without its texts. nights are those of its figures.
func newModelAlert(rule string, s *Series, e episode, slice Slice, nights []int) ModelAlert {
	a := ModelAlert{episode: e, series: s, mayBeTraining: true}
	a.Rule = rule
	a.Slice = slice.String()
	a.Key = fmt.Sprintf("%s/%s/%s", rule, s.examplesKey(), a.Slice)
	if !s.isRate() {
		a.Key += "/" + s.Metric
	}
	a.Version = s.Nights[e.found].Version.Name
	a.Since = s.Nights[e.found].At
	if !e.isOpen() {
		a.Until = s.Nights[e.end].At
	}

	a.Examples = Examples{Stream: s.Stream, Slice: slice, Limit: -1}
	for _, night := range nights {
		n := &s.Nights[night]
		a.Examples.Versions = lists.AppendUnique(a.Examples.Versions, n.Version.Name)
		if s.IsDated {
			a.Examples.Days = append(a.Examples.Days, n.At)
			continue
		}
		for _, set := range n.EvalSets {
			a.Examples.EvalSets = lists.AppendUnique(a.Examples.EvalSets, set)
		}
	}
	return a
}

// rises returns the alerts of the rule failures. Where nights share examples, it watches both the new examples and the
// whole set. The former show a change of deployment, and the latter a change of the model.
func (m *Model) rises(s *Series) (alerts []ModelAlert) {
	fresh := findRises(s.Measure, s.freshNights())
	for _, r := range fresh {
		isPartOfNight := s.Nights[r.account.nights[0]].Repeated > 0
		alerts = append(alerts, m.riseAlert(s, r, isPartOfNight))
	}
	if !s.hasRepeats() {
		return alerts
	}

	for _, r := range findRises(s.Measure, s.Nights) {
		isKnown := slices.ContainsFunc(fresh, func(other *rise) bool {
			return other.found <= r.found && (other.isOpen() || other.end > r.onset)
		})
		if !isKnown && s.Nights[r.found].Repeated > 0 {
			alerts = append(alerts, m.riseAlert(s, r, false /* isOfFresh */))
		}
	}
	return alerts
}

func (m *Model) riseAlert(s *Series, r *rise, isOfFresh bool) ModelAlert {
	a := newModelAlert(ruleFailures, s, r.episode, r.account.slice, r.account.nights)
	a.firstFocus = r.firstFocus
	a.Examples.Slice = r.account.focus()
	a.Command = m.historyCommand(s, r.account.focus())
	a.location = locationSentences(s, &r.account)
	if a.Slice != "" {
		a.location = sliceSentence(s, &r.account.excess) + a.location
	}

	cause, mayBeTraining := causeSentences(s, r, isOfFresh)
	a.Summary = m.riseSentence(s, r, isOfFresh) + locationSentences(s, &r.account) + cause + undatedSentence(s, r.found)
	a.mayBeTraining = mayBeTraining
	return a
}

// regressions returns the alerts of the rule version.
func (m *Model) regressions(s *Series, now int64) []ModelAlert {
	if len(s.steps) == 0 {
		return nil
	}

	pairs := lists.Map(s.steps, func(st step) Pair { return st.Pair })
	alerts := lists.Map(findRegressions(s.Measure, pairs), func(e episode) ModelAlert {
		st := &s.steps[e.found]
		night := slices.IndexFunc(s.Nights, func(n Night) bool { return n.Version.Name == st.newer.Name })
		if night < 0 { // its predecessor was the first on all its examples
			night = max(0, sort.Search(len(s.Nights), func(i int) bool { return s.Nights[i].At > st.at })-1)
		}

		a := newModelAlert(ruleVersion, s, episode{onset: night, found: night}, nil, nil)
		a.Version = st.newer.Name
		a.Since = st.at
		if !e.isOpen() {
			a.Until = s.steps[e.end].at
		}
		a.Summary = m.regressionSentence(s, st)
		a.Command = m.compareCommand(st)
		a.Examples.Versions = []string{st.newer.Name}
		a.Examples.EvalSets = st.evalSets
		return a
	})
	return endedBySilence(alerts, max(s.last().At, s.steps[len(s.steps)-1].at), now)
}

// breaches returns the alerts of the rule limit.
func (m *Model) breaches(s *Series) (alerts []ModelAlert) {
	if !s.isRate() {
		return nil
	}

	for i, limit := range m.Limits {
		nights := lists.Map(s.Nights, func(n Night) Results { return n.Selection(i) })
		for _, b := range findBreaches(nights, limit.AtMost) {
			if !b.isOpen() && s.Nights[b.end].PostedAt < m.SpaceAt { // the limit may not have existed then
				continue
			}
			shown := b.first
			if b.isOpen() {
				shown = b.latest
			}

			a := newModelAlert(ruleLimit, s, b.episode, limit.Slice, nightsOf(shown))
			a.Key += fmt.Sprint("/", limit.AtMost)
			a.Summary = m.breachSentences(s, &limit, b.onset, shown)
			a.Command = m.historyCommand(s, limit.Slice)
			a.Examples.Limit = i
			a.mayBeTraining = !s.continuesVersion(b.onset)
			alerts = append(alerts, a)
		}
	}
	return alerts
}

// endedBySilence ends the open alerts of a series that has ended. lastAt is the time of its last results.
func endedBySilence(alerts []ModelAlert, lastAt, now int64) []ModelAlert {
	for i := range alerts {
		switch a := &alerts[i]; {
		case !a.IsOpen():
		case len(a.series.laterVersions) >= RecentVersions:
			a.Until = a.series.laterVersions[RecentVersions-1].At
		case now-lastAt > MaxSilence.Microseconds():
			a.Until = lastAt + MaxSilence.Microseconds()
		}
	}
	return alerts
}

// merged leaves one alert for an event that several rules or measures have found. The first of them stays, and lasts
// as long as any of the others.
func merged(alerts []ModelAlert) (kept []ModelAlert) {
	sortBySince(alerts)
	for _, a := range alerts {
		first := lists.Find(kept, func(other *ModelAlert) bool { return other.hasEventOf(&a) })
		if first == nil {
			kept = append(kept, a)
			continue
		}

		switch {
		case a.IsOpen() && !first.IsOpen():
			first.Summary = a.Summary
			first.Command = a.Command
			first.Examples = a.Examples
		case a.Rule == ruleVersion:
		case first.Rule == ruleVersion && first.location == "" && a.IsOpen() == first.IsOpen():
			first.location = a.location
			first.Summary += a.location
			first.Examples.Slice = a.Examples.Slice
		}
		if a.IsOpen() || (!first.IsOpen() && a.Until > first.Until) {
			first.Until = a.Until
		}
	}
	return kept
}

// hasEventOf reports whether a later alert of another rule or measure is about the same event.
func (a *ModelAlert) hasEventOf(later *ModelAlert) bool {
	if !a.isOpenAt(later.Since) || (a.Rule == later.Rule && a.series.Measure == later.series.Measure) {
		return false
	}
	if later.Rule == ruleVersion { // a dated night begins before its version is posted
		return a.Version == later.Version || a.series.Nights[a.onset].Version.Name == later.Version
	}

	// Another measure's loss in other examples is another event.
	if len(a.firstFocus) > 0 && !slices.Equal(a.firstFocus, later.firstFocus) {
		return false
	}

	nights := later.series.Nights
	onset := a.series.Nights[a.onset].At
	return onset >= nights[max(0, later.onset-relatedNights+1)].At
}

// withDistinctKeys numbers the alerts that begin while another with the same key lasts. A person who has accepted a
// loss then still learns of a further one.
func withDistinctKeys(alerts []ModelAlert) []ModelAlert {
	for i := range alerts {
		a := &alerts[i]
		key := a.Key
		isTaken := func(other ModelAlert) bool { return other.Key == a.Key && other.isOpenAt(a.Since) }
		for number := 2; slices.ContainsFunc(alerts[:i], isTaken); number++ {
			a.Key = fmt.Sprint(key, "#", number)
		}
	}
	return alerts
}

// latestAlerts drops the alerts that ended first, beyond maxEndedAlerts.
func latestAlerts(alerts []ModelAlert) []ModelAlert {
	ended := lists.Filter(alerts, func(a ModelAlert) bool { return !a.IsOpen() })
	lists.SortBy(ended, func(a ModelAlert) int64 { return a.Until })
	open := lists.Filter(alerts, func(a ModelAlert) bool { return a.IsOpen() })
	return slices.Concat(lastOf(ended, maxEndedAlerts), open)
}
