package api_test

import (
	"reflect"
	"testing"

	"hone/api"
	"hone/loop/evidence"
	"hone/loop/space"
)

func TestEveryTrainingSampleHasACause(t *testing.T) {
	slice := map[string]string{"light": "low"}
	decision := api.Decision{
		Canary: &api.CanaryArm{Tilt: &api.Tilt{Models: []string{evidence.Likeness, "net@1"}}},
		Components: []api.Component{
			{Domain: "train", Quota: 40},
			{Domain: "train", Quota: 20, Slice: slice},
			{Domain: "train", Quota: 5, Rows: 5},
			{Domain: "train", Quota: 15, Signal: "unseen_failures"},
			{Domain: "train", Quota: 10, Signal: "photographs", Canary: true},
			{Domain: "train", Quota: 10, Signal: "unseen_failures", Canary: true},
			{Domain: "evaluation", Quota: 99},
		},
	}

	want := api.Attribution{Samples: 100, Causes: []api.Cause{
		{Name: "photographs", Samples: 10, Tilt: true},
		{Name: "sample_scores", Samples: 10, Tilt: true},
		{Name: "unseen_failures", Samples: 25},
		{Name: api.CauseRequest, Samples: 20},
		{Name: api.CauseCoverage, Samples: 5},
		{Name: api.CauseBase, Samples: 40},
	}}
	if got := decision.Attribution(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAReasonHasFailuresOnlyIfTheyWereCounted(t *testing.T) {
	for _, tc := range []struct {
		name   string
		reason space.Reason
		want   bool
	}{
		{"a failing slice", space.Reason{Rows: 99, Failures: 40, Support: 99, Value: 1}, true},
		{"a pinned slice that never fails", space.Reason{Rows: 9, Support: 9, Pin: &space.Override{}}, true},
		{"a weak class", space.Reason{Rows: 9, Failures: 3, Support: 9, Class: "nut"}, true},
		{"a fitted model of the failures", space.Reason{Rows: 600}, false},
		{"a pin without outcomes", space.Reason{Pin: &space.Override{}}, false},
		{"a class with severities", space.Reason{Rows: 9, Support: 9, Class: "nut", Graded: &space.Grade{}}, false},
		{"a slice of an earlier round", space.Reason{Rows: 99, Failures: 40, Support: 99}, false},
	} {
		if got := api.FiguresOf(&tc.reason).Failures != nil; got != tc.want {
			t.Errorf("%s has failures: %t, want %t", tc.name, got, tc.want)
		}
	}
}
