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
