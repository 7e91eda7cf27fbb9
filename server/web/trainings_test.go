package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
)

// newSweepUI returns the UI of the campaign c, which waits for the trials of round 1. They are net@0 and so on, and have
// the given curves of a loss. net@1 is the best finished one.
func newSweepUI(states []loop.TrainingState, losses ...[]string) (*Handler, *fakeAPI) {
	h, f := newCampaignUI(2)
	f.set("GET /v1/campaigns/c", api.Campaign{Name: "c", Space: "s@1", Policy: "p@1", Round: 1, Wait: api.Wait{Code: api.WaitTrials}})

	var models api.ModelList
	var points [][]any
	var diverged []string
	for i, state := range states {
		m := api.Model{ModelLine: "net", Version: fmt.Sprint(i), State: state, StartedAt: "2026-01-01T00:00:00Z"}
		m.Spaces = []string{"s"}
		m.Rounds = map[string]int{"c": 1}
		m.Parameters = map[string]any{"width": 64, "optimizer": map[string]any{"rate": 10 * i}}
		m.Sealed = state == loop.TrainingFinished
		m.Rows = int64(lists.OneIf(m.Sealed))
		if m.Sealed && i != 1 {
			m.OutrankedBy = map[string]string{"c": "1"}
		}
		models.Models = append(models.Models, m)
		points = append(points, []any{m.Version, lists.Indices(len(losses[i])), losses[i]})
		if slices.Contains(losses[i], "nan") {
			diverged = append(diverged, m.Version)
		}
	}

	f.set("GET /v1/models", models)
	f.set("POST /v1/sql", func(_ http.ResponseWriter, r *http.Request) any {
		var query api.Query
		_ = json.NewDecoder(r.Body).Decode(&query)
		switch {
		case strings.Contains(query.Query, "AS diverged"):
			return api.Table{Columns: []string{"metric", "diverged"}, Rows: [][]any{{"loss", diverged}}}
		case strings.Contains(query.Query, `AS "values"`):
			return api.Table{Columns: []string{"version", "epochs", "values"}, Rows: points}
		}
		return api.Table{Columns: []string{"name"}, Rows: [][]any{{"s"}}} // the space's schema
	})
	return h, f
}

func TestASweepsTrialsShareAChartAndATable(t *testing.T) {
	states := []loop.TrainingState{loop.TrainingFinished, loop.TrainingFinished, loop.TrainingFailed, loop.TrainingRunning}
	h, _ := newSweepUI(states, []string{"2", "1", "0.75"}, []string{"2", "1", "0.5"}, []string{"2", "1e9", "nan"}, []string{"2", "0.25"})
	const page = "/campaigns/c?wait=1"

	w := visit(h, page, nil)
	expect(t, w, http.StatusOK, "1 failed, 2 finished, 1 running", "<b>net@1</b> best so far", ">diverged<",
		`<th scope="col">optimizer.rate<`, `!<th scope="col">width<`, "width <b>64</b>", `">2</text>`, "!08</text>")
	rows := regexp.MustCompile(`id="trial-net@(\d)"`).FindAllStringSubmatch(w.Body.String(), -1)
	if order := fmt.Sprint(lists.Map(rows, func(row []string) string { return row[1] })); order != "[1 3 0 2]" {
		t.Errorf("the trials have the order %s, want the steering one, then the lower losses, and the diverged one last", order)
	}
	expect(t, visit(h, page+"&outliers=shown", nil), http.StatusOK, "08</text>")
}

func TestACurveWithoutFiniteValuesHasOnlyARow(t *testing.T) {
	h, _ := newSweepUI([]loop.TrainingState{loop.TrainingInterrupted}, []string{"nan", "inf"})
	expect(t, visit(h, "/campaigns/c?wait=1", nil), http.StatusOK, `id="trial-net@0"`, ">interrupted<", `!id="curve-`, "!NaN")
}

func TestOnlyFarValuesAreOutliers(t *testing.T) {
	converged := slices.Repeat([]float64{0.1, 0.101}, 50)
	for name, c := range map[string]struct {
		values, starts []float64
		outliers       int
	}{
		"the descent of a long curve":     {append([]float64{2.3, 1, 0.5}, converged...), []float64{2.3}, 0},
		"the explosion of the only trial": {[]float64{2, 1, 0.5, 1e9}, []float64{2}, 1},
		"one trial of three":              {[]float64{2, 1, 2, 0.5, 1000, 1000}, []float64{2, 2, 1000}, 2},
		"a count that is mostly zero":     {[]float64{0, 0, 0, 3}, []float64{0}, 0},
	} {
		if got := len(c.values) - len(withoutOutliers(c.values, c.starts)); got != c.outliers {
			t.Errorf("%s has %d outliers, want %d", name, got, c.outliers)
		}
	}
}
