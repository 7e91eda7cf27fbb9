package alerts

import (
	"slices"
	"strings"
	"testing"

	"hone/coordinator/state"
)

func TestALastingProblemIsOneAlertC49(t *testing.T) {
	const now, hour = 100 * 3600e6, 3600e6
	alert := func(since, until int64, summary string) state.Alert {
		return state.Alert{Key: "k", Since: since, Until: until, Summary: summary, HasCurrentRules: true}
	}
	reworded := state.Alert{Key: "k", Since: 5, Summary: "b", FirstSummary: "a", HasCurrentRules: true}
	type list = []state.Alert

	for name, c := range map[string]struct{ stored, findings, want list }{
		"a new problem":                  {nil, list{alert(5, 0, "a")}, list{alert(5, 0, "a")}},
		"without a known beginning":      {nil, list{alert(0, 0, "a")}, list{alert(now, 0, "a")}},
		"a new leader finds it again":    {list{alert(5, 0, "a")}, list{alert(0, 0, "a")}, nil},
		"late results move its start":    {list{alert(5, 0, "a")}, list{alert(7, 0, "b")}, list{reworded}},
		"it is gone":                     {list{alert(5, 0, "a")}, nil, list{alert(5, now, "a")}},
		"it ends with its first text":    {list{reworded}, list{alert(5, 9, "c")}, list{alert(5, 9, "a")}},
		"history is not rewritten":       {list{alert(5, 9, "a")}, list{alert(6, 10, "b")}, nil},
		"an unseen episode is recorded":  {nil, list{alert(5, 9, "a")}, list{alert(5, 9, "a")}},
		"two episodes between two looks": {list{alert(5, 0, "a")}, list{alert(5, 9, "a"), alert(9, 0, "b")}, list{alert(5, 9, "a"), alert(9, 0, "b")}},
		"it returns within the hour":     {list{alert(5, now-hour/2, "a")}, list{alert(0, 0, "a")}, list{alert(5, 0, "a")}},
		"it returns later":               {list{alert(5, now-2*hour, "a")}, list{alert(0, 0, "a")}, list{alert(now, 0, "a")}},
	} {
		if got := reconcile(c.stored, c.findings, now, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// period returns an alert from one day to another, or an open one if until is 0. key is RULE/TASK/PATTERN/REST.
func period(key string, since, until int64) state.Alert {
	rule, _, _ := strings.Cut(key, "/")
	return state.Alert{
		Subject: "model/lab/m",
		Key:     "model/lab/m/" + key,
		Rule:    rule,
		Since:   since * microsPerDay,
		Until:   until * microsPerDay,
	}
}

// examinedOn returns the stored alerts after a leader that was elected on a day has examined them.
func examinedOn(day int64, stored, findings []state.Alert) []state.Alert {
	all := slices.Clone(stored)
	for _, next := range reconcile(stored, findings, day*microsPerDay, day*microsPerDay+1) {
		all = slices.DeleteFunc(all, func(a state.Alert) bool { return a.ID() == next.ID() })
		all = append(all, next)
	}
	return all
}

// announced returns the IDs that the attention list, and so a webhook, has.
func announced(alerts []state.Alert) (ids []string) {
	for _, a := range alerts {
		if a.NeedsAttention(0) {
			ids = append(ids, a.ID())
		}
	}
	slices.Sort(ids)
	return ids
}

const (
	overallKey = "failures//field/"
	levelKey   = "failures//field/light=low"
	versionKey = "version//field/"
)

func TestAnUpgradeAnnouncesNoOldAlertAgainC49(t *testing.T) {
	const upgrade = 100
	type list = []state.Alert
	open := period(overallKey, 90, 0)
	ended := period(overallKey, 40, 68)
	later := period(levelKey, upgrade+1, 0)
	elsewhere := period("failures//audit/", 90, 0)
	newLimit := period("limit//field//0.1", 50, 0)

	for name, c := range map[string]struct{ stored, findings, afterwards, want list }{
		"another night and level": {list{open}, list{period(levelKey, 88, 0)}, nil, list{open}},
		"the other rule":          {list{open}, list{period(versionKey, 91, 0)}, nil, list{open}},
		"two findings":            {list{open}, list{period(versionKey, 91, 0), period(levelKey, 92, 0)}, nil, list{open}},
		"one of them has ended":   {list{open}, list{period(overallKey, 90, 92), period(levelKey, 92, 0)}, nil, list{open}},
		"ended after 28 nights":   {list{ended}, list{period(overallKey, 40, 0)}, nil, nil},
		"found after its end":     {list{ended}, list{period(levelKey, 70, 0)}, nil, nil},
		"one finding for two":     {list{ended, open}, list{period(overallKey, 40, 0)}, nil, list{open}},
		"a loss that was missed":  {list{ended}, list{open}, nil, list{open}},
		"another series":          {list{open}, list{elsewhere}, nil, list{elsewhere}},
		"another limit":           {list{period("limit//field//0.2", 40, 68)}, nil, list{newLimit}, list{newLimit}},
		"a further fall":          {list{open}, list{open}, list{later}, list{open, later}},
		"a new loss soon after":   {list{period(levelKey, 90, 99)}, nil, list{later}, list{later}},
	} {
		findings := slices.Concat(c.findings, c.afterwards)
		stored := examinedOn(upgrade+2, examinedOn(upgrade, c.stored, c.findings), findings)
		if !slices.Equal(announced(stored), announced(c.want)) {
			t.Errorf("%s: the alerts are %+v, want these to be open: %+v", name, stored, c.want)
		}
		if again := examinedOn(upgrade+3, stored, findings); !slices.Equal(again, stored) {
			t.Errorf("%s: a new leader changes %+v to %+v", name, stored, again)
		}
	}
}

func TestLateResultsKeepAnAcknowledgementC49(t *testing.T) {
	type list = []state.Alert
	earlier := period(overallKey, 80, 89)
	accepted := period(overallKey, 90, 0)
	further := period(overallKey+"#2", 92, 0)
	stored := examinedOn(95, nil, list{earlier, accepted})
	stored[1].Muting = &state.Muting{Until: state.MutedForever}

	for name, c := range map[string]struct {
		findings, want list
		added          int
	}{
		"it begins earlier":          {list{period(overallKey, 80, 86), period(overallKey, 87, 0)}, nil, 0},
		"the earlier one ends later": {list{period(overallKey, 80, 91), period(overallKey, 92, 0)}, nil, 0},
		"the earlier one moves away": {list{period(overallKey, 77, 79), accepted}, nil, 0},
		"it is in a level":           {list{earlier, period(levelKey, 91, 0)}, nil, 0},
		"last year is imported":      {list{period(overallKey, 5, 20), earlier, accepted}, nil, 1},
		"a further fall":             {list{earlier, accepted, further}, list{further}, 1},
	} {
		got := examinedOn(96, stored, c.findings)
		if !slices.Equal(announced(got), announced(c.want)) || len(got) != len(stored)+c.added {
			t.Errorf("%s: the alerts are %+v", name, got)
		}
	}
}

func TestAnAcknowledgedAlertKeepsTheTextThatWasAccepted(t *testing.T) {
	finding := period(overallKey, 90, 0)
	finding.Summary = "nuts fail"
	stored := examinedOn(95, nil, []state.Alert{finding})
	stored[0].Muting = &state.Muting{Until: state.MutedForever}

	finding.Summary = "bolts fail"
	if got := examinedOn(96, stored, []state.Alert{finding}); got[0].Summary != "nuts fail" {
		t.Errorf("the alert says %q", got[0].Summary)
	}
}
