package alerts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop/monitoring"
	"hone/server/history"
	"hone/server/photographs"
)

// Nights returns the source of the alerts on nightly loops: api.RuleNight and api.RuleOverdue.
func Nights() Source {
	list := func(s *state.State, now time.Time) []Subject {
		stored := s.Alerts()
		return lists.Map(s.Loops(), func(l state.Loop) Subject {
			return Subject{
				Name:     l.Name,
				Title:    "the loop " + l.Name,
				Space:    l.Name,
				Revision: fmt.Sprint(l.Revision, now.Truncate(time.Hour).Unix()),
				Find:     func(context.Context) ([]state.Alert, error) { return nightAlerts(&l, stored, now), nil },
			}
		})
	}
	return Source{Name: "night", Subjects: list, IsIncremental: true}
}

func nightAlerts(l *state.Loop, stored []state.Alert, now time.Time) (alerts []state.Alert) {
	add := func(rule string, p promotion.Problem) {
		alerts = append(alerts,
			state.Alert{Key: p.Key, Rule: rule, Space: l.Name, Summary: p.Summary, Command: p.Command})
	}
	for _, problem := range promotion.Replay(history.LoopEntries(l)).Problems(l.Name) {
		problem.Key = keyOf(problem, l, stored)
		add(api.RuleNight, problem)
	}

	// A night that was killed, or that hangs, has recorded no failure.
	var ends []int64
	for _, e := range slices.Backward(l.Entries) {
		if e.IsFinal {
			ends = append(ends, e.At)
		}
	}
	if len(ends) == 0 {
		ends = []int64{l.Entries[0].At}
	}
	if last := time.UnixMicro(ends[0]); photographs.IsOverdue(ends, now) && now.Sub(last) < monitoring.MaxSilence {
		add(api.RuleOverdue, promotion.Problem{
			Key: api.RuleOverdue,
			Summary: fmt.Sprintf("The loop %s has finished no night since %s. Check the job that starts hone night.",
				l.Name, last.UTC().Format(time.DateOnly)),
			Command: "hone night",
		})
	}
	return alerts
}

// keyOf returns the key of a problem's newest alert, so that a lasting problem stays one alert (C49). If a person has
// acknowledged that alert and more has happened since, it returns a new key.
func keyOf(p promotion.Problem, l *state.Loop, stored []state.Alert) string {
	for _, a := range slices.Backward(stored) {
		key := strings.TrimPrefix(a.Key, a.Subject+"/")
		isOfProblem := key == p.Key || strings.HasPrefix(key, p.Key+"/after-")
		if a.Space != l.Name || a.Rule != api.RuleNight || !isOfProblem {
			continue
		}
		if a.Muting == nil || a.Muting.Until != state.MutedForever {
			return key
		}

		then := *l
		then.Entries = lists.Filter(l.Entries, func(e state.LoopEntry) bool { return e.At <= a.Muting.At })
		if p.IsCoveredBy(promotion.Replay(history.LoopEntries(&then)).Problems(l.Name)) {
			return key
		}
		return p.Key + "/after-" + a.ID()
	}
	return p.Key
}
