package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/tests/await"
)

const (
	walkLoop     = "lab-nightly"
	walkLoopPage = "/loops/" + walkLoop
	// walkExamples is the size of the loop's fixed set.
	walkExamples = 100
)

func walkModel(night int) string { return walkLoop + "@" + dayOfNight(night) }

var nightEvents = []walkEvent{
	{
		name: "two promotions",
		happen: func(w *walk) {
			w.put([]byte("{name: "+walkLoop+", factors: [{name: light, levels: [day, low]}]}"), nil, nil)
			w.train(1, 80)
			w.train(2, 90)
		},
		shows: map[string][]string{walkLoopPage + "#figures": {"In production 2025-03-02", "90.0%", "100 examples of test@1"}},
	},
	{
		name:   "a refusal",
		happen: func(w *walk) { w.train(3, 50) },
		shows: map[string][]string{
			walkLoopPage + "#figures":              {"In production 2025-03-02", "90.0%", "!50.0%"},
			walkLoopPage + "#today":                {"refused", "50.0% instead of 90.0%"},
			"/models/" + walkModel(3) + "#head":    {"against " + walkModel(2)},
			"/models/" + walkModel(3) + "#fate":    {"was refused", "worse than " + walkModel(2) + " on the fixed set test@1"},
			"/models/" + walkModel(3) + "#summary": {"-40.0 points", "!from chance"},
			"/models/" + walkModel(3) + "#tiles":   {"broken", "!right"},
		},
	},
	{
		name: "a rollback",
		happen: func(w *walk) {
			w.record(api.LoopEntry{Action: api.LoopRollback, Model: walkModel(1), Steer: api.Steer{Author: "ann", Reason: "too slow"}})
		},
		shows: map[string][]string{
			walkLoopPage + "#figures":           {"In production 2025-03-01", "80.0%", "!90.0%"},
			walkLoopPage + "#curve":             {"fixed set 80.0%"},
			walkLoopPage + "#actions":           {"Release"},
			"/models/" + walkModel(2) + "#fate": {"rolled back"},
		},
	},
	{
		name:   "a failed night",
		happen: func(w *walk) { w.fail(4) },
		shows:  map[string][]string{"/#loop-" + walkLoop: {"The night of 2025-03-04 has failed", "Details"}, "/#attention": {"!has failed"}},
	},
	{
		name: "an acknowledgement",
		happen: func(w *walk) {
			output[api.Alert](w, "alert", "acknowledge", w.awaitAlert(dayOfNight(4)), "--reason", "the disk was full")
		},
		shows: map[string][]string{"/#loop-" + walkLoop: {"The night of 2025-03-04 has failed", "!Details"}},
	},
	{
		name: "four further failed nights",
		happen: func(w *walk) {
			for night := 5; night <= 8; night++ {
				w.fail(night)
			}
		},
		shows: map[string][]string{"/#loop-" + walkLoop: {"The night of 2025-03-08 has failed", "5 failed nights in a row", "Details"}},
	},
	{
		name: "a night after the release",
		happen: func(w *walk) {
			w.record(api.LoopEntry{Action: api.LoopRelease})
			w.train(9, 85)
		},
		shows: map[string][]string{walkLoopPage + "#today": {"The model of 2025-03-09 was promoted", "To do Nothing."}},
	},
}

var nightAgreements = []walkAgreement{
	{"the loop's pages and hone status", func(w *walk) {
		l := output[struct{ Loops []api.LoopSummary }](w, "status").Loops[0]
		figure := promotion.Format(l.Figure.Metric, l.Figure.Value)
		steps := lists.Map(l.Steps, func(step api.LoopStep) string { return step.Summary })

		for _, part := range []string{"/#loop-" + walkLoop, walkLoopPage} {
			w.shows(part, l.Why, l.Quality, l.Decision)
			w.shows(part, steps...)
			w.showsIf(len(steps) == 0, part, "To do Nothing.")
		}
		for _, step := range steps {
			w.shows("/#attention", "!"+step)
		}
		w.shows(walkLoopPage+"#figures", figure, l.Figure.EvalSet)
		w.shows(walkLoopPage+"#curve", "fixed set "+figure)

		for _, model := range output[[]api.Model](w, "model", "list") {
			if name := model.ModelLine + "@" + model.Version; model.ModelLine == walkLoop {
				w.showsIf(name == l.Production.Name, "/models#model-"+name, promotion.InProduction)
			}
		}
		w.shows("/models/"+l.Production.Name+"#summary", figure)
	}},
}

// loop returns the loop, which may have no night yet.
func (w *walk) loop() api.Loop {
	l, err := w.client.Loop(w.ctx, walkLoop)
	if !errors.Is(err, loop.ErrNotFound) {
		noError(w.t, err)
	}
	return l
}

func (w *walk) record(entry api.LoopEntry) {
	_, err := w.client.ChangeLoop(w.ctx, walkLoop, api.LoopChange{Revision: w.loop().Revision, LoopEntry: entry})
	noError(w.t, err)
}

// train records a night whose model gets the first examples of the fixed set right. Any loss is significant.
func (w *walk) train(number, right int) {
	model := walkModel(number)
	rows := lists.Tabulate(walkExamples, func(i int) string {
		return fmt.Sprintf(`{"example": "e%d", "light": "day", "correct": %t}`, i, i < right)
	})
	options := api.OutcomesOptions{Space: walkLoop, Model: model, EvalSet: "test@1"}
	_, err := w.client.PostOutcomes(w.ctx, options, strings.NewReader(strings.Join(rows, "\n")))
	noError(w.t, err)
	output[any](w, "model", "seal", model, "--rows", fmt.Sprint(walkExamples))

	figure := api.ModelFigure{Model: model, EvalSet: "test@1", Measured: true, Value: float64(right) / walkExamples, Examples: walkExamples}
	night := &api.Night{Day: dayOfNight(number), Number: number, Figures: []api.ModelFigure{figure}}
	night.Model = &api.NightModel{Name: model, TrainedOn: []string{}}
	standing := promotion.Replay(w.loop().Entries)
	if rival := standing.Champion(); rival != nil {
		c := api.NightComparison{Against: rival.Model.Name, EvalSet: "test@1", Old: standing.FixedFigure(rival).Value, New: figure.Value}
		if c.New < c.Old {
			c.Worse = []string{promotion.Everything}
		}
		night.Comparisons = []api.NightComparison{c}
	}
	standing.Decide(night, promotion.Conditions{})
	w.record(api.LoopEntry{Night: night})
}

func (w *walk) fail(number int) {
	night := &api.Night{Day: dayOfNight(number), Number: number, State: api.NightFailed, Reason: "it could not train the model"}
	w.record(api.LoopEntry{Night: night})
	w.awaitAlert(night.Day)
}

// awaitAlert returns the ID of the open alert that names a day.
func (w *walk) awaitAlert(day string) (id string) {
	w.await("an alert on "+day, func() error {
		steps := w.loop().Steps
		i := slices.IndexFunc(steps, func(s api.LoopStep) bool { return s.Alert != "" && strings.Contains(s.Summary, day) })
		if i >= 0 {
			id = steps[i].Alert
		}
		return await.That(i >= 0, steps)
	})
	return id
}
