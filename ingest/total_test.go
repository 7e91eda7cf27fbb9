package ingest

import (
	"strings"
	"testing"

	"hone/api"
	"hone/loop/space"
)

func TestARowWithAClassAndOnlyMetricsIsItsTotal(t *testing.T) {
	for _, factor := range []string{"light", "label"} {
		w := newWorld()
		w.space = taskSpace()
		w.space.Factors[0].Name = factor
		server, _ := serve(t, w, Options{})

		// The IoU is below the threshold at which an example fails.
		got := post(t, server, api.NDJSON, strings.NewReader(`{"label":"low","iou":0.2}`), "task", "detect")

		if got.status != 200 {
			t.Fatalf("with the factor %s: %s", factor, got.where())
		}
		if row := w.counted[0].Rows[0]; row.Example != "(class) low" || !row.Unjudged {
			t.Errorf("with the factor %s: got %+v", factor, row)
		}
	}
}

func TestARepeatedClassIsAnEpochOnlyForAMetricOfWholeSets(t *testing.T) {
	rows := strings.Repeat(`{"label":"nut","millis":3}`+"\n", 2)
	for isOfWholeSet, want := range map[bool]int{true: 200, false: 422} {
		w := newWorld()
		w.space = taskSpace()
		w.space.Tasks[1].Verdict = &space.Criterion{Metric: "millis", WholeSet: isOfWholeSet}
		server, _ := serve(t, w, Options{})

		got := post(t, server, api.NDJSON, strings.NewReader(rows), "task", "detect")

		if got.status != want {
			t.Errorf("whole_set is %v: got %d, %s", isOfWholeSet, got.status, got.where())
		}
	}
}
