package alerts

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/server/history"
)

const (
	// maxEpisodes is the number of a rule's latest episodes that are recorded for a series.
	maxEpisodes = 50
	// changesTimeout is how long the search for a cause may delay an alert.
	changesTimeout = 30 * time.Second
)

// Models returns the source of the rules on real results: api.RuleFailures, api.RuleVersion and api.RuleLimit. query
// must offer the live tables.
func Models(reader *history.Reader, query history.Query) Source {
	causes := map[string]map[string]string{}
	list := func(s *state.State, now time.Time) (subjects []Subject) {
		lines := history.Lines(s)
		spaces := map[string]int{}
		for _, line := range lines {
			spaces[line.Name]++
		}

		for _, line := range lines {
			if len(line.Versions) == 0 {
				continue
			}

			m := &model{Line: line, reader: reader, query: query, now: now, steering: steeringOf(s, line)}
			m.hasOtherSpaces = spaces[line.Name] > 1
			m.causes = causes
			subjects = append(subjects, Subject{
				Name:     line.Space.Name + "/" + line.Name,
				Revision: fmt.Sprint(line.Revision(), m.steering, now.UTC().Format(time.DateOnly)),
				Find:     m.find,
			})
		}
		return subjects
	}
	return Source{Name: "model", Subjects: whenChanged(list)}
}

// model is the examination of one line.
type model struct {
	*history.Line
	reader   *history.Reader
	query    history.Query
	now      time.Time
	steering steering
	// A command names the space and the series only if the line has others.
	hasOtherSpaces, hasOtherSeries bool
	// causes is shared by all examinations. It has the sentence on the last change, by line and open alert.
	causes map[string]map[string]string
}

// finding is an episode of a series, with the first sentences of its alert.
type finding struct {
	monitoring.Episode
	rule, key string
	// slice names the levels that it concerns, by factor. It is empty for all examples.
	slice map[string]string
	// worst is a slice that stands out among all examples.
	worst map[string]string
	// text includes where, the sentences on that slice. command is empty for the line's history.
	text, where, command string
}

func (m *model) find(ctx context.Context) (alerts []state.Alert, _ error) {
	all, err := m.reader.Series(ctx, m.Line)
	if err != nil {
		return nil, err
	}

	m.hasOtherSeries = len(all) > 1

	// The query of the changes reads all samples, so it runs only for an alert that is new.
	subject := m.Space.Name + "/" + m.Name
	known := m.causes[subject]
	m.causes[subject] = map[string]string{}
	readChanges := sync.OnceValues(func() ([]api.HistoryChange, error) {
		ctx, cancel := context.WithTimeout(ctx, changesTimeout)
		defer cancel()
		return history.Changes(ctx, m.query, m.Line)
	})
	for i := range all {
		s := &all[i]
		pairs, err := m.reader.Pairs(ctx, m.Line, s)
		if err != nil {
			return nil, err
		}

		regressions := m.regressions(s, pairs)
		rises := withoutRepeats(m.rises(s, pairs), regressions)
		for _, rule := range [][]finding{rises, regressions, m.breaches(s)} {
			for _, f := range rule[max(0, len(rule)-maxEpisodes):] {
				alert := m.alert(s, &f)
				if alert.IsOpen() {
					id := fmt.Sprint(alert.Key, alert.Since)
					cause, isKnown := known[id]
					if !isKnown {
						// The alert matters more than its cause, so a failed query only postpones the cause.
						changes, err := readChanges()
						cause = m.changeBefore(s, &f, changes)
						isKnown = err == nil
					}
					if isKnown {
						m.causes[subject][id] = cause
					}
					alert.Summary += cause + m.steering.response(&f)
				}
				alerts = append(alerts, alert)
			}
		}
	}
	return alerts, nil
}

// alert returns the alert of a finding.
func (m *model) alert(s *history.Series, f *finding) state.Alert {
	found := &s.Nights[f.Found]
	a := state.Alert{
		Key:          fmt.Sprintf("%s/%s/%s/%s", f.rule, s.Task, s.Pattern, f.key),
		Rule:         f.rule,
		Since:        found.At,
		Summary:      f.text,
		Command:      cmp.Or(f.command, m.historyCommand(s, f)),
		Space:        m.Space.Name,
		ModelLine:    m.Name,
		ModelVersion: m.Versions[found.Version].Name,
		Campaign:     m.steering.campaign,
		Slice:        describe(f.slice),
	}

	if m.hasOtherSpaces {
		a.Command += " --space " + m.Space.Name
	}

	last := &s.Nights[len(s.Nights)-1]
	switch {
	case !f.IsOpen():
		a.Until = s.Nights[f.End].At
	case last.Version+history.RecentVersions < len(m.Versions):
		a.Until = m.Versions[last.Version+history.RecentVersions].At
	case m.now.Sub(time.UnixMicro(last.At)) > monitoring.MaxSilence:
		a.Until = last.At + monitoring.MaxSilence.Microseconds()
	}
	return a
}

func (m *model) rises(s *history.Series, pairs []monitoring.Pair) []finding {
	return lists.Map(monitoring.Rises(s.Counts()), func(r monitoring.Rise) finding {
		f := finding{Episode: r.Episode, rule: api.RuleFailures, slice: sliceOf(r.Level)}
		f.key = describe(f.slice)
		earlier := "up from " + percent(r.Usual/r.Rows)
		if r.IsNew && f.key != "" {
			earlier = "which is new; the others fail on " + percent(r.Usual/r.Rows)
		}
		f.text = fmt.Sprintf("Since version %s, model %s fails on %s (%s) of the %s%s, %s.",
			m.Versions[s.Nights[r.Onset].Version].Name, m.Name, percent(r.Rate()), counted(r.Count), s.Title(),
			humanize.Optional(" with %s", f.key), earlier)

		f.where = whereItFails(&r)
		if r.Worst != nil {
			f.worst = sliceOf(r.Worst.Level)
		}
		f.text += f.where
		if isOfNewLevel := r.IsNew && (f.key != "" || r.Worst != nil); !isOfNewLevel {
			f.text += mixtureCause(r.Excess) + m.versionCause(s, &r, pairs)
		}
		return f
	})
}

// withoutRepeats leaves out the rises that a worse version explains. Its alert names their slices, and lasts as long.
func withoutRepeats(rises, regressions []finding) []finding {
	return lists.Filter(rises, func(r finding) bool {
		worse := lists.Find(regressions, func(v *finding) bool {
			return r.Onset <= v.Found && v.Found <= r.Found && (v.IsOpen() || v.End > r.Found)
		})
		if worse == nil {
			return true
		}

		worse.worst = r.worst
		if len(r.slice) > 0 {
			worse.worst = r.slice
			worse.text += fmt.Sprintf(" It fails more with %s.", r.key)
		}
		worse.text += r.where
		if r.IsOpen() || (!worse.IsOpen() && r.End > worse.End) {
			worse.End = r.End
		}
		return false
	})
}

func (m *model) regressions(s *history.Series, pairs []monitoring.Pair) []finding {
	// A version's pair counts once, on its first night. Further nights neither raise nor end an alert.
	var firstNights []int
	for i, n := range s.Nights {
		if i == 0 || n.Version != s.Nights[i-1].Version {
			firstNights = append(firstNights, i)
		}
	}
	ofNights := lists.Map(firstNights, func(night int) monitoring.Pair { return pairs[s.Nights[night].Version] })

	return lists.Map(monitoring.Regressions(ofNights), func(e monitoring.Episode) finding {
		pair := ofNights[e.Found]
		night := firstNights[e.Found]
		version := s.Nights[night].Version
		return finding{
			Episode: monitoring.Episode{Onset: night, Found: night, End: firstNights[e.End]},
			rule:    api.RuleVersion,
			command: m.compareCommand(&s.Nights[night]),
			text: fmt.Sprintf("Version %s of model %s is worse than version %s: it has %.0f failures instead of %.0f "+
				"on the same %.0f %s.", m.Versions[version].Name, m.Name, m.Versions[m.Predecessor(version)].Name,
				pair.After, pair.Before, pair.Examples, s.Title()),
		}
	})
}

func (m *model) breaches(s *history.Series) (all []finding) {
	for i, limit := range m.Space.FailureLimits {
		nights := lists.Map(s.Nights, func(n history.Night) monitoring.Night { return n.InSlice(i) })
		for _, b := range monitoring.Breaches(nights, limit.AtMost) {
			if !b.IsOpen() && s.Nights[b.End].At < m.SpaceAt { // the limit may not have existed then
				continue
			}

			f := finding{Episode: b.Episode, rule: api.RuleLimit, slice: m.Space.Names(limit.Slice)}
			f.key = fmt.Sprint(describe(f.slice), "/", limit.AtMost)
			f.text = fmt.Sprintf("Model %s fails on %s (%s) of the %s%s, which is above the limit of %s%s.",
				m.Name, percent(b.Rate()), counted(b.Count), s.Title(),
				humanize.Optional(" with %s", describe(f.slice)),
				percent(limit.AtMost), humanize.Optional(" (%s)", humanize.Truncate(limit.Reason, maxQuoted, "…")))
			if len(limit.Slice) == 0 && b.Onset > 0 {
				f.text += mixtureCause(monitoring.SinceNight(s.Counts(), b.Onset))
			}
			all = append(all, f)
		}
	}
	return all
}

func counted(c monitoring.Count) string { return fmt.Sprintf("%.0f of %.0f", c.Failures, c.Rows) }
