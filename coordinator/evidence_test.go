package coordinator_test

import (
	"reflect"
	"testing"

	"hone/coordinator"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/coordinatortest"
)

// A round's evidence is requested entry by entry, for the versions of the space and the window of the policy, with the
// usage of that window's rounds. Usage includes time only if the policy requires it.
func TestEvidenceQuery(t *testing.T) {
	inWorld(t, coordinator.Options{}, func(t *testing.T, w *world) {
		w.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		w.Must("POST", "/v1/policies", "name: timed\nstrategy: uniform\nwindow: 2\nvalue: {time: true}\n")
		w.Must("POST", "/v1/campaigns", `name: c
space: lab
policy: timed
generator: shapes
unit_size: 10
samples: 40
rounds: 4
evaluation: {target: 3, probe: 4, pinned: [{slice: {light: low}, count: 5}]}
learn_from:
  - {model_line: net, task: detect}
  - {model_line: net, task: detect, metric: loss, importance: 2}
`)

		s := w.Join("ann")
		for _, version := range []string{"v1", "v2", "v3"} {
			w.Work(s, "ann")
			w.Train(version)
		}

		r := w.round("c", 4)
		if r.Round != 4 || len(w.View.Asked) != 3 {
			t.Fatalf("evidence was asked for %d times; round 4: %+v", len(w.View.Asked), r)
		}
		if made := w.Show("c").Evaluation; made.Requested != 4*12 || made.Committed != 3*12 {
			t.Errorf("evaluation: %+v", made)
		}

		q := w.View.Asked[2]
		low := loop.Slice{{Factor: 0, Level: 0}}
		want := loop.EvidenceQuery{Space: "lab", SpaceVersion: 1, AtLeast: q.AtLeast, Campaign: "c", FirstRound: 2, LastRound: 3, Timed: true, Scores: true,
			Learn: []loop.LearnFrom{{ModelLine: "net", Task: "detect"}, {ModelLine: "net", Task: "detect", Metric: "loss", Importance: 2}},
			Models: []loop.EvidenceModel{
				{ModelLine: "net", Version: "v3", Task: "detect"}, {ModelLine: "net", Version: "v2", Task: "detect", Age: 1},
				{ModelLine: "net", Version: "v3", Task: "detect", Metric: "loss", From: 1}, {ModelLine: "net", Version: "v2", Task: "detect", Metric: "loss", From: 1, Age: 1}},
			Sliced: []loop.Sliced{{Round: 2, Domain: sample.Evaluation, Component: 1, Slice: low}, {Round: 3, Domain: sample.Evaluation, Component: 1, Slice: low}}}
		if !reflect.DeepEqual(q, want) {
			t.Errorf("asked for\n%+v, want\n%+v", q, want)
		}
	})
}
