package state

import "testing"

func recordAlerts(alerts ...Alert) Command {
	return Command{RecordAlerts: &RecordAlerts{Alerts: alerts}}
}

func TestAnAlertIsReplacedByItsKeyAndBeginningC49(t *testing.T) {
	s := atVersion(t, Alerting)
	first := Alert{Space: "lab", Key: "k", Since: 5}
	mustApply[Configured](t, s, recordAlerts(first))
	wantEqual(t, "a retry is a duplicate", mustApply[Configured](t, s, recordAlerts(first)).Duplicate, true)

	frozen := s.Snapshot()
	digest := frozen.Digest()
	first.Until = 9
	second := Alert{Space: "lab", Key: "k", Since: 9}
	mustApply[Configured](t, s, recordAlerts(second, first))
	wantEqual(t, "an earlier snapshot", frozen.Digest(), digest)
	wantSlice(t, "alerts", restored(t, s).Alerts(), []Alert{first, second})

	wantRefused(t, s, NotFound, recordAlerts(Alert{Space: "nowhere", Key: "k"}))
}

func TestOnlyTheOldestEndedAlertsAreDropped(t *testing.T) {
	s := atVersion(t, Alerting)
	all := []Alert{{Space: "lab", Key: "open", Since: 1}}
	for i := range int64(maxEndedAlerts + 1) {
		all = append(all, Alert{Space: "lab", Key: "ended", Since: 2 + i, Until: 3 + i})
	}

	mustApply[Configured](t, s, recordAlerts(all...))
	wantSlice(t, "alerts", s.Alerts(), append(all[:1:1], all[2:]...))
}

func TestAnAcknowledgementSurvivesNewFiguresAndASnapshotC49(t *testing.T) {
	s := atVersion(t, MinimumVersion)
	alert := Alert{Space: "lab", Key: "k", Since: 5}
	mustApply[Configured](t, s, recordAlerts(alert))
	mute := func(until int64) Command {
		return Command{MuteAlert: &MuteAlert{Key: "k", Since: 5, Muting: Muting{Until: until, Reason: "known"}}}
	}

	frozen := s.Snapshot()
	digest := frozen.Digest()
	mustApply[Configured](t, s, mute(MutedForever))
	wantEqual(t, "a retry is a duplicate", mustApply[Configured](t, s, mute(MutedForever)).Duplicate, true)
	wantEqual(t, "an earlier snapshot", frozen.Digest(), digest)

	alert.Summary = "figures that the monitor found before the acknowledgement"
	mustApply[Configured](t, s, recordAlerts(alert))
	wantEqual(t, "needs attention", restored(t, s).Alerts()[0].NeedsAttention(100), false)

	mustApply[Configured](t, s, mute(100))
	wantEqual(t, "needs attention during a silence", s.Alerts()[0].NeedsAttention(99), false)
	wantEqual(t, "needs attention after it", s.Alerts()[0].NeedsAttention(100), true)

	alert.Until = 9
	mustApply[Configured](t, s, recordAlerts(alert))
	wantRefused(t, s, Conflict, mute(0))
}
