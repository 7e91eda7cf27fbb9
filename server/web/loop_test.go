package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/server/report/describe"
)

// loopHistory builds the entries of the loop lab. Its first night is that of 1 March 2025.
type loopHistory []api.LoopEntry

func dayOfLoop(number int) string {
	return time.Date(2025, time.March, number, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
}

func modelOfLoop(number int) string { return "lab@" + dayOfLoop(number) }

// nights adds a night for each accuracy on the fixed set.
func (h loopHistory) nights(state string, accuracies ...float64) loopHistory {
	for _, accuracy := range accuracies {
		number := len(promotion.Replay(h).Nights) + 1
		figure := api.ModelFigure{Model: modelOfLoop(number), EvalSet: "test@1", Value: accuracy, Examples: 100, Measured: true}
		figure.Interval = &[2]float64{accuracy - .02, accuracy + .02}
		h = append(slices.Clip(h), api.LoopEntry{Night: &api.Night{
			Day:     dayOfLoop(number),
			Number:  number,
			State:   state,
			Reason:  "of its results",
			Model:   &api.NightModel{Name: modelOfLoop(number)},
			Figures: []api.ModelFigure{figure},
		}})
	}
	return h
}

func (h loopHistory) promoted(accuracies ...float64) loopHistory {
	return h.nights(api.NightPromoted, accuracies...)
}

// rollback returns to a night's model, on the day of the last night.
func (h loopHistory) rollback(number int) loopHistory {
	at := promotion.Replay(h).Last().Day + "T09:00:00Z"
	return append(slices.Clip(h), api.LoopEntry{Action: api.LoopRollback, Model: modelOfLoop(number), At: at})
}

func (h loopHistory) ui(responses map[string]any) *Handler {
	l := api.Loop{LoopSummary: promotion.Replay(h).Summary("lab"), Revision: len(h), Entries: h}
	ui, server := newUI(responses)
	server.set("GET /v1/loops/lab", l)
	return ui
}

func (h loopHistory) charts() []*loopChart {
	r := &request{Request: &http.Request{URL: &url.URL{}}}
	_, charts := r.loopCharts(&nightlyLoop{Standing: promotion.Replay(h), curve: promotion.Curve(h)}, 0)
	return charts
}

// withAnswers gives each night a detector's figure from answers, in another metric than that of the fixed set.
func (h loopHistory) withAnswers() loopHistory {
	for _, e := range h {
		random := api.ModelFigure{Metric: "map50", Random: true, Value: .6, Interval: &[2]float64{.5, .7}}
		random.Examples = promotion.MinAnswers
		random.FirstDay = "2025-02-20"
		random.LastDay = e.Night.Day
		e.Night.Figures[0].Metric = "map50_95"
		e.Night.Figures = append(e.Night.Figures, random)
	}
	return h
}

func TestEachMetricOfALoopHasItsOwnChart(t *testing.T) {
	charts := loopHistory{}.promoted(.4, .4).withAnswers().charts()

	if len(charts) != 2 {
		t.Fatalf("got %d charts, want 2", len(charts))
	}
	if c := charts[0]; c.Metric != "map50" || c.Fixed.Line != "" || c.Random.Line == "" || c.Random.Band == "" {
		t.Errorf("the chart of the answers is %+v", c)
	}
	if c := charts[1]; c.Metric != "map50_95" || c.Fixed.Line == "" || c.Random.Line != "" {
		t.Errorf("the chart of the fixed set is %+v", c)
	}
}

func TestALoopsChartEndsAtTheFigureOfProductionAfterRollbacks(t *testing.T) {
	c := loopHistory{}.promoted(.47, .8, .91).rollback(2).rollback(1).charts()[0]

	if c.Fixed.Last.Value != .47 {
		t.Errorf("the chart ends at %v, want 0.47", c.Fixed.Last.Value)
	}
	if len(c.Rows) != 1 || c.Rows[0].Kind.Text != "rollback" || len(c.Rows[0].Marks) != 2 {
		t.Errorf("got the marks %+v, want two rollbacks", c.Rows)
	}
}

func TestAnActionOnALoopThatReplaysThePastStandsBesideItsLastNight(t *testing.T) {
	h := loopHistory{}.promoted(.8, .9).rollback(1)
	h[2].At = "2027-01-01T09:00:00Z"

	if charts := h.charts(); len(charts) != 1 || charts[0].First != dayOfLoop(1) || charts[0].Fixed.Last.Value != .8 {
		t.Errorf("got %+v", charts)
	}
}

func TestFailedAndRefusedNightsHaveTheirDatesOnALoopsChart(t *testing.T) {
	c := loopHistory{}.promoted(.9).nights(api.NightFailed, 0, 0).nights(api.NightRefused, .1).promoted(.9).charts()[0]

	got := lists.Map(c.Rows, func(row loopMarkRow) string {
		return fmt.Sprint(row.Kind.Text, lists.Map(row.Marks, func(m loopMark) float64 { return m.X }))
	})

	if want := []string{"refused[70]", "failed[30 50]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestALoopsChartDoesNotJoinTwoFixedSets(t *testing.T) {
	h := loopHistory{}.promoted(.9, .9, .7, .7)
	h[2].Night.Figures[0].EvalSet = "test@2"
	h[3].Night.Figures[0].EvalSet = "test@2"

	if line := h.charts()[0].Fixed.Line; strings.Count(line, "M") != 2 {
		t.Errorf("the line is %q, want two parts", line)
	}
}

func TestALoopsPageNamesTheModelTheSetAndTheDaysOfItsFigures(t *testing.T) {
	ui := loopHistory{}.promoted(.4, .4).withAnswers().ui(nil)

	expect(t, visit(ui, "/loops/lab", nil), http.StatusOK,
		"map50_95 0.4", "2025-03-02; 100 examples of test@1", "0.5 to 0.7 · 20 answers, 2025-02-20 to 2025-03-02")
}

func TestUneventfulNightsShareARow(t *testing.T) {
	ui := loopHistory{}.promoted(.9, .91, .92, .93, .94).nights(api.NightRefused, .1).promoted(.9, .9, .9).ui(nil)

	events := visit(ui, "/loops/lab", nil)
	every := visit(ui, "/loops/lab?nights=all", nil)

	expect(t, events, http.StatusOK, "4 promoted", "2025-03-02 to <span>2025-03-05", "91.0% to 94.0%", "nights=all&amp;offset=4")
	if rows := strings.Count(events.Body.String(), `<tr id="entry-`); rows != 6 {
		t.Errorf("got %d rows, want the first night, the run, the refusal and three more", rows)
	}
	if rows := strings.Count(every.Body.String(), `<tr id="entry-`); rows != 9 {
		t.Errorf("got %d rows for every night, want 9", rows)
	}
}

func TestTheLinkOfARefusalLeadsToTheRefusedModel(t *testing.T) {
	ui := loopHistory{}.promoted(.9).nights(api.NightRefused, .1).ui(nil)

	expect(t, visit(ui, "/loops/lab", nil), http.StatusOK,
		`models/lab@2025-03-02">See where it is worse`, `models/lab@2025-03-01">Its results`)
}

func TestARefusedModelOpensOnTheExamplesThatItHasLost(t *testing.T) {
	h := loopHistory{}.promoted(.9, .9).nights(api.NightRefused, .1)
	h[2].Night.Comparisons = []api.NightComparison{
		{Against: modelOfLoop(2), EvalSet: "test@1"},
		{Against: modelOfLoop(1), EvalSet: "night-shift@1", Worse: []string{promotion.Everything}},
	}
	l := &nightlyLoop{Standing: promotion.Replay(h)}

	for number, want := range map[int]string{
		2: "set=test@1",
		3: "result=broken&set=night-shift@1&vs=lab@2025-03-01",
	} {
		if got, _ := url.QueryUnescape(l.model(modelOfLoop(number)).firstView().Encode()); got != want {
			t.Errorf("the model of night %d opens with %s, want %s", number, got, want)
		}
	}
}

func TestTheListOfModelsMarksTheOneInProduction(t *testing.T) {
	models := lists.Map([]int{1, 2}, func(number int) api.Model { return api.Model{ModelLine: "lab", Version: dayOfLoop(number)} })
	ui := loopHistory{}.promoted(.9).nights(api.NightRefused, .1).ui(map[string]any{"GET /v1/models": api.ModelList{Models: models}})

	expect(t, visit(ui, "/models", nil), http.StatusOK,
		`lab@2025-03-01</a> <span class="badge good">in production`, `lab@2025-03-02</a> <span class="badge warn">refused`)
}

func TestALoopsHistoryHasTheDaysOfItsNights(t *testing.T) {
	l := &nightlyLoop{Standing: promotion.Replay(loopHistory{}.promoted(.9, .9))}
	points := []api.HistoryPoint{
		{ModelVersion: "2025-03-01", At: "2026-01-01T10:00:00Z"},
		{ModelVersion: "2025-03-02.2", At: "2026-01-01T10:01:00Z"},
	}

	l.dateByNight(points)

	if name := newTimeAxis(points, defaultNights).name(1); name != "2 Mar 2025" {
		t.Errorf("the second night is called %q", name)
	}
}

func TestOnlyATunerIsOfferedTheModelsThatTheProjectKeeps(t *testing.T) {
	h := loopHistory{}.promoted(.9).nights(api.NightRefused, .1).promoted(slices.Repeat([]float64{.9}, 8)...).nights(api.NightRefused, .1)
	viewer := map[string]any{"GET /v1/whoami": api.Identity{Caller: api.Caller{Role: api.RoleViewer}}}

	expect(t, visit(h.ui(nil), "/loops/lab?nights=all", nil), http.StatusOK,
		"Roll back to lab@2025-03-09?", "Put lab@2025-03-11 into", "Hold production?",
		"It was refused, because of its results. It has 10.0%", "The model in production has 90.0% on test@1",
		"!Put lab@2025-03-02 into", "!Put lab@2025-03-10 into")
	expect(t, visit(h.ui(viewer), "/loops/lab", nil), http.StatusOK, "!Roll back", "!Promote", "!Hold production?")
}

func TestARollbackFromThePageIsRemoteAndAppliesToTheModelThatWasSeen(t *testing.T) {
	var posted []api.LoopChange
	ui := loopHistory{}.promoted(.9, .9).ui(map[string]any{"POST /v1/loops/lab": func(_ http.ResponseWriter, r *http.Request) any {
		var change api.LoopChange
		_ = json.NewDecoder(r.Body).Decode(&change)
		posted = append(posted, change)
		return api.LoopRevision{}
	}})
	form := func(seen int) url.Values {
		return url.Values{"model": {modelOfLoop(1)}, "production": {modelOfLoop(seen)}, "reason": {"too slow"}}
	}

	expect(t, visit(ui, "/loops/lab/rollback", form(1)), http.StatusConflict, "has changed to lab@2025-03-02")
	expect(t, visit(ui, "/loops/lab/rollback", form(2)), http.StatusSeeOther)

	want := api.LoopEntry{Action: api.LoopRollback, Model: modelOfLoop(1), IsRemote: true, Steer: api.Steer{Author: "web", Reason: "too slow"}}
	if len(posted) != 1 || posted[0].LoopEntry != want || posted[0].Revision != 2 {
		t.Errorf("got %+v, want only %+v", posted, want)
	}
}

// answered gives the last night a figure from answers for the photographs since a night.
func (h loopHistory) answered(since int, accuracy float64) loopHistory {
	n := h[len(h)-1].Night
	figure := api.ModelFigure{EvalSet: promotion.AnswersSet, Random: true, Value: accuracy, Examples: 30}
	figure.FirstDay = dayOfLoop(since)
	figure.LastDay = n.Day
	n.Figures = append(n.Figures, figure)
	return h
}

// changed says that the last night has noticed a change of the photographs.
func (h loopHistory) changed() loopHistory {
	h[len(h)-1].Night.Photographs = &api.NightPhotographs{Changed: true}
	return h
}

// expectPart is like expect, for the part of a page from one text to the next.
func expectPart(t *testing.T, ui *Handler, target, from, to string, texts ...string) {
	t.Helper()
	w := visit(ui, target, nil)
	_, rest, _ := strings.Cut(w.Body.String(), from)
	part, _, _ := strings.Cut(rest, to)
	w.Body.Reset()
	w.Body.WriteString(part)
	expect(t, w, http.StatusOK, texts...)
}

func TestALoopsHeadlineHasTheAccuracySinceThePhotographsChanged(t *testing.T) {
	changed := func() loopHistory { return loopHistory{}.promoted(.9, .9).changed().promoted(.9).answered(1, .888) }
	measured := changed().answered(2, .621).ui(nil)

	expectPart(t, measured, "/loops/lab", `id="recent"`, "</div>",
		"Since the photographs changed", "62.1%", "30 answers, as of", "!88.8%", "!too few")
	expectPart(t, measured, "/loops/lab", `id="curve"`, `id="details"`, "recent photographs <b>62.1%", `>62.1%<span`, "!88.8%")
	expectPart(t, changed().ui(nil), "/loops/lab", `id="recent"`, "</div>", "88.8%", "too few answers since a change", dayOfLoop(2))
}

func TestALoopsPageShowsWhatHasBecomeOfEachModel(t *testing.T) {
	ui := loopHistory{}.promoted(.9, .9, .9).rollback(2).ui(nil)

	expectPart(t, ui, "/loops/lab", `id="today"`, "</section>", `badge warn">rolled back`, "HONE_SERVER")
	for number, state := range map[int]string{1: promotion.Replaced, 2: promotion.InProduction, 3: promotion.RolledBack} {
		expectPart(t, ui, "/loops/lab", `id="entry-`+anchorOf(dayOfLoop(number)), "</tr>", `">`+state+"</span>")
	}
}

func TestARefusalStaysAfterItsNightIsRunAgain(t *testing.T) {
	again := loopHistory{}.promoted(.9, .9)[1]
	again.Night.Replays = 1
	again.Night.Model.Name += ".2"
	h := append(loopHistory{}.promoted(.9).nights(api.NightRefused, .1), again)
	models := []api.Model{{ModelLine: "lab", Version: dayOfLoop(2)}}
	ui := h.ui(map[string]any{"GET /v1/models": api.ModelList{Models: models}})

	expect(t, visit(ui, "/loops/lab", nil), http.StatusOK, `badge warn">refused`, "The night was run again.", "!Put lab@2025-03-02 into")
	expect(t, visit(ui, "/models", nil), http.StatusOK, `lab@2025-03-02</a> <span class="badge warn">refused`)
}

func TestALoopsTableCountsTheLabelsOfAudits(t *testing.T) {
	h := loopHistory{}.promoted(.9)
	h[0].Night.Photographs = &api.NightPhotographs{Dataset: "camera@1", AskedLabels: 5}
	request := func(name string, total int) api.LabelRequest {
		return api.LabelRequest{LabelQuestion: api.LabelQuestion{Name: name, Dataset: "camera", Version: 1}, Total: total}
	}
	requests := api.LabelRequestList{Requests: []api.LabelRequest{request("night-1", 5), request(promotion.AuditPrefix+"1", 40)}}

	expect(t, visit(h.ui(map[string]any{"GET /v1/label-requests": requests}), "/loops/lab", nil), http.StatusOK,
		`5<span class="note">+ 40 in an audit`)
}

func TestALoopHasAPageBeforeItHasASpace(t *testing.T) {
	noSpace := map[string]any{"GET /v1/label-requests": api.NewProblem(http.StatusNotFound, "there is no space")}

	expect(t, visit(loopHistory{}.nights(api.NightFailed, 0).ui(noSpace), "/loops/lab", nil), http.StatusOK, "has failed")
}

func TestTheLoopItsHistoryAndAnAlertGiveAChangeOneDate(t *testing.T) {
	h := loopHistory{}.promoted(.9, .9).changed().promoted(.9)
	for i := range h {
		h[i].At = fmt.Sprintf("2026-01-01T10:0%d:00Z", i+1)
	}
	alert := api.Alert{ID: "a", Rule: api.RulePhotographs, Space: "lab", Since: "2026-01-01T10:01:30Z"}
	ui := h.ui(map[string]any{"GET /v1/alerts": api.AlertList{Alerts: []api.Alert{alert}}})
	history := api.ModelHistory{Alerts: []api.Alert{alert}}
	history.Alerts[0].Until = "2026-01-01T10:02:30Z"

	(&nightlyLoop{Standing: promotion.Replay(h)}).dateEvents(&history)

	expect(t, visit(ui, "/loops/lab", nil), http.StatusOK, "noticed on 2025-03-02")
	expect(t, visit(ui, "/alerts/a", nil), http.StatusOK, "noticed on 2025-03-02", "!2026-01-01")
	if since := history.Alerts[0].Since; !strings.HasPrefix(since, "2025-03-02") {
		t.Errorf("in the history, the alert begins on %s", since)
	}
	if got := describe.AlertChange(&history.Alerts[0]); got != "Ended on 2025-03-03." {
		t.Errorf("the history says %q of the alert", got)
	}
}
