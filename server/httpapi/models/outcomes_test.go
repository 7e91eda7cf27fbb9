package models

import (
	"encoding/json"
	"errors"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/server/httpapi/route/routetest"
	"hone/spec"
)

const partsSpace = `
name: parts
factors:
  - {name: glove, levels: {"yes": 0.5, "no": 0.5}}
  - {name: distance, kind: numeric, edges: [0, 5, 10]}
tasks:
  - name: detect
    metrics:
      - {name: iou, better: higher, fail: 0.5}
      - {name: error_mm, unit: mm, better: lower, fail: 5}
`

// A summary gives each factor's failure rate for known and for unknown values: a difference means that missing values
// hide failures.
func TestSummarise(t *testing.T) {
	space, err := spec.ParseSpace([]byte(partsSpace))
	if err != nil {
		t.Fatal(err)
	}
	view := routetest.Tables{
		"main.spaces": {Rows: [][]any{{"parts"}}},
		"GROUP BY":    {Rows: [][]any{{"detect", "field@3", int64(9), int64(4), int64(8)}, {"detect", "", int64(2), int64(0), int64(0)}}},
		"count(uri)":  {Rows: [][]any{{10, 4, 3, 10, 9, 2, 3, 7, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 10, 0, 0, 0, 2, 1, 2, 10, 0.75, 2, 0, nil, 0}}, Sequence: 7},
	}
	got, err := summarise(t.Context(), view, &space, &outcomesRequest{ModelPath: route.ModelPath{Line: "detector", Version: "7"}}, 7)
	if err != nil {
		t.Fatal(err)
	}
	want := `{"model":"detector@7","rows":10,"failures":4,"rate":0.4,"uris":3,"factors":[` +
		`{"factor":"glove","known":7,"absent":2,"unknown":1,"known_rate":0.42857142857142855,"unknown_rate":1},` +
		`{"factor":"distance","known":0,"absent":0,"unknown":10,"known_rate":null,"unknown_rate":0.4,"above":2,"above_rate":0.5}],"metrics":[` +
		`{"metric":"iou","measured":10,"mean":0.75,"failures":2},{"metric":"error_mm","unit":"mm","measured":0,"mean":null,"failures":0}],"sequence":7,"sets":[` +
		`{"task":"detect","eval_set":"field@3","rows":9,"failures":4,"rate":0.5},{"task":"detect","rows":2,"failures":0,"rate":null}]}`
	if text, err := json.Marshal(got); string(text) != want || err != nil {
		t.Errorf("%v\n%s, want\n%s", err, text, want)
	}

	view["count(uri)"] = api.Table{Rows: [][]any{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, nil, 0, 0, nil, 0}}}
	if _, err := summarise(t.Context(), view, &space, &outcomesRequest{ModelPath: route.ModelPath{Line: "detector", Version: "8"}}, 7); !errors.Is(err, loop.ErrNotFound) {
		t.Errorf("a version without outcomes: %v", err)
	}
}
