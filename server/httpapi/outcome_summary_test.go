package httpapi_test

import (
	"encoding/json"
	"errors"
	"testing"

	"hone/api"
	"hone/api/spec"
	"hone/loop"
	"hone/server/httpapi/models"
	"hone/server/httpapi/route"
	"hone/server/httpapi/route/routetest"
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

// TestOutcomeSummary in the integration tests checks the numbers, which the queries compute.
func TestSummarise(t *testing.T) {
	space, err := spec.ParseSpace([]byte(partsSpace))
	if err != nil {
		t.Fatal(err)
	}
	view := routetest.Tables{
		"main.spaces": {Rows: [][]any{{"parts"}}},
		"GROUP BY": {
			Columns: []string{"task", "eval_set", "rows", "failures", "rate"},
			Rows:    [][]any{{"detect", "field@3", 9, 4, 0.5}, {"detect", "", 2, 0, nil}},
		},
		"count(uri)": {
			Columns: []string{"rows", "failures", "rate", "uris", "factors", "metrics"},
			Rows: [][]any{{10, 4, 0.4, 3,
				[]any{map[string]any{"factor": "glove", "known": 7, "absent": 2, "unknown": 1, "unknown_rate": 1}},
				[]any{map[string]any{"metric": "iou", "unit": "", "measured": 10, "mean": 0.75, "failures": 2}},
			}},
			Sequence: 7,
		},
	}
	got, err := models.Summarise(t.Context(), view, &space, &models.OutcomesRequest{ModelPath: route.ModelPath{Line: "detector", Version: "7"}}, 7)
	if err != nil {
		t.Fatal(err)
	}
	want := `{"model":"detector@7","rows":10,"failures":4,"rate":0.4,"uris":3,"factors":[` +
		`{"factor":"glove","known":7,"absent":2,"unknown":1,"known_rate":null,"unknown_rate":1}],"metrics":[` +
		`{"metric":"iou","measured":10,"mean":0.75,"failures":2}],"sequence":7,"sets":[` +
		`{"task":"detect","eval_set":"field@3","rows":9,"failures":4,"rate":0.5},{"task":"detect","rows":2,"failures":0,"rate":null}]}`
	if text, err := json.Marshal(got); string(text) != want || err != nil {
		t.Errorf("%v\n%s, want\n%s", err, text, want)
	}

	view["count(uri)"] = api.Table{Columns: []string{"rows"}, Rows: [][]any{{0}}}
	if _, err := models.Summarise(t.Context(), view, &space, &models.OutcomesRequest{ModelPath: route.ModelPath{Line: "detector", Version: "8"}}, 7); !errors.Is(err, loop.ErrNotFound) {
		t.Errorf("a version without outcomes: %v", err)
	}
}
