package alerts

import (
	"slices"
	"testing"

	"hone/coordinator/state"
)

func TestALastingProblemIsOneAlertC49(t *testing.T) {
	const now, hour = 100 * 3600e6, 3600e6
	alert := func(since, until int64, summary string) state.Alert {
		return state.Alert{Key: "k", Since: since, Until: until, Summary: summary}
	}
	reworded := state.Alert{Key: "k", Since: 5, Summary: "b", FirstSummary: "a"}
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
		if got := reconcile(c.stored, c.findings, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
