package web

import (
	"fmt"
	"strings"
	"testing"

	"hone/api"
	"hone/verdicts/promotion"
)

// detectorsLoop has two nights, whose fixed set has another metric than the answers.
func detectorsLoop() api.Loop {
	l := api.Loop{LoopSummary: api.LoopSummary{Name: "lab"}}
	for number := 1; number <= 2; number++ {
		day := fmt.Sprint("2025-03-0", number)
		model := "lab@" + day
		random := api.ModelFigure{Model: model, Metric: "map50", Random: true, Value: .6, Interval: &[2]float64{.5, .7}}
		random.Examples = promotion.MinAnswers
		random.FirstDay = "2025-02-20"
		random.LastDay = day
		l.Entries = append(l.Entries, api.LoopEntry{Night: &api.Night{
			Day:         day,
			State:       api.NightPromoted,
			Model:       &api.NightModel{Name: model},
			Figures:     []api.ModelFigure{{Model: model, Metric: "map50_95", Value: .4}, random},
			Photographs: &api.NightPhotographs{Dataset: "photos@1"},
		}})
	}
	return l
}

func TestEachMetricOfALoopHasItsOwnChart(t *testing.T) {
	charts := newLoopCharts(detectorsLoop().Entries)

	if len(charts) != 2 {
		t.Fatalf("got %d charts, want 2", len(charts))
	}
	if c := charts[0]; c.Metric != "map50" || c.Fixed != "" || c.Random == "" || c.Intervals == "" || c.Low != "0.49" {
		t.Errorf("the chart of the answers is %+v", c)
	}
	if c := charts[1]; c.Metric != "map50_95" || c.Fixed == "" || c.Random != "" {
		t.Errorf("the chart of the fixed set is %+v", c)
	}
}

func TestALoopsPageStatesIntervalsAndDays(t *testing.T) {
	ui, _ := newUI(map[string]any{"GET /v1/loops/lab": detectorsLoop()})

	html := visit(ui, "/loops/lab", nil).Body.String()

	for _, want := range []string{"map50_95 0.4", "0.5 to 0.7 · 2025-02-20 to 2025-03-02"} {
		if !strings.Contains(html, want) {
			t.Errorf("the page lacks %q:\n%s", want, html)
		}
	}
}

func TestOnlyADetectorsLoopLeadsToItsAnsweredPhotographs(t *testing.T) {
	for _, boxes := range []bool{false, true} {
		queue := api.LabelRequest{LabelQuestion: api.LabelQuestion{Name: "photos@queue", Boxes: boxes}}
		ui, _ := newUI(map[string]any{
			"GET /v1/loops/lab": detectorsLoop(),
			"GET /v1/spaces/lab/label-requests/photos@queue/examples": queue,
		})

		html := visit(ui, "/loops/lab", nil).Body.String()

		if got := strings.Contains(html, "labels/lab/photos@queue?list=answered"); got != boxes {
			t.Errorf("with boxes %t, the page has the link: %t", boxes, got)
		}
	}
}
