package steps_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/tests/long"
)

// steadyDays returns days with 50 photographs, whose models have the same rate of errors.
func steadyDays(count int, errorRate float64) []day {
	days := ordinaryDays(count)
	for i := range days {
		days[i].photographs = 50
		days[i].errorRate = errorRate
	}
	return days
}

func playDays(t *testing.T, seed uint64, days []day) *world {
	t.Helper()
	w := newWorld(t, seed)
	for _, d := range days {
		w.playDay(d)
	}
	return w
}

func (w *world) summary() api.LoopSummary { return w.history().Standing.Summary(loopName) }

func (w *world) problems() []string {
	return lists.Map(w.history().Standing.Problems(loopName), func(p promotion.Problem) string { return p.Key })
}

func requireText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q lacks %q", text, part)
		}
	}
}

// trueAccuracy returns the share of some days' photographs that production had right.
func (w *world) trueAccuracy(first, last string) float64 {
	own := lists.Filter(w.log, func(p plan.Photograph) bool { return first <= p.Day && p.Day <= last })
	right := lists.Count(own, func(p plan.Photograph) bool { return p.Production.Class == w.classes[idOf(p.Digest)] })
	return float64(right) / float64(len(own))
}

func TestABurstIsRepaidSoThatAskIsTheAverage(t *testing.T) {
	days := steadyDays(18, 0.1)
	changePhotographs(days[9:])

	w := playDays(t, 1, days)

	asked := lists.Map(days, func(d day) int { return w.askedOn(d.date) })
	if want := []int{20, 2, 2, 2, 2, 2, 5, 5, 5, 20, 2, 2, 2, 2, 2, 5, 5, 5}; !slices.Equal(asked, want) {
		t.Errorf("the nights have asked for %v, want %v", asked, want)
	}
}

func TestEveryBudgetIsKeptAndGivesAFigure(t *testing.T) {
	for _, ask := range []int{1, 2, 3, 40} {
		days := steadyDays(30, 0.1)
		for i := range days {
			days[i].ask = ask
		}

		w := playDays(t, 1, days)

		if total := lists.Sum(lists.SortedValues(w.requests)); total != ask*len(days) || !w.summary().Figure.Random {
			t.Errorf("with ask: %d, the nights have asked for %d labels, and say: %s", ask, total, w.summary().Quality)
		}
	}
}

func TestTheFigureIsUnbiasedAlthoughMostAnswersAreForDoubtfulPhotographs(t *testing.T) {
	long.Medium(t)
	const seeds = 60
	var covered, bias, unweightedBias float64
	for seed := range uint64(seeds) {
		days := steadyDays(23, 0.2)
		changePhotographs(days[8:]) // its burst falls on a poor model
		days[7].dailyErrors = 0.4
		w := playDays(t, seed, days)

		figure := w.summary().Figure
		truth := w.trueAccuracy(figure.FirstDay, figure.LastDay)
		if figure.Interval[0] <= truth && truth <= figure.Interval[1] {
			covered++
		}
		bias += (figure.Value - truth) / seeds

		drawn := lists.Filter(w.log, func(p plan.Photograph) bool { return p.IsDrawn })
		right := lists.Count(drawn, func(p plan.Photograph) bool { return p.Production.Class == w.classes[idOf(p.Digest)] })
		unweightedBias += (float64(right)/float64(len(drawn)) - truth) / seeds
	}

	if covered < 0.9*seeds || bias < -0.02 || bias > 0.02 || unweightedBias > -0.1 {
		t.Errorf("%v of %d intervals cover; the bias is %.3f, and without weights %.3f", covered, seeds, bias, unweightedBias)
	}
}

func TestTooFewOrOldAnswersGiveNoFigure(t *testing.T) {
	days := steadyDays(20, 0.1)
	days[0].photographs = 12
	for i := range days[4:] {
		days[4+i].isUnanswered = true
	}
	want := map[int]string{
		1:  "none had an answer",
		2:  "on the night of 2026-01-02 they had 12 of the 20 answers",
		17: "the photographs of 2026-01-01 to 2026-01-03, from 21 weighted answers",
		18: "the newest answer was for a photograph of 2026-01-03",
	}
	days[1].ask = 8
	days[2].ask = 8

	w := newWorld(t, 1)
	for i, d := range days {
		w.playDay(d)
		requireText(t, w.summary().Quality, want[i+1])
	}
}

func TestPhotographsOfNoClassCountAsFailures(t *testing.T) {
	days := steadyDays(12, 0)
	for i := range days {
		days[i].strangers = 0.3
		days[i].ask = 20
	}

	summary := playDays(t, 1, days).summary()

	if f := summary.Figure; f.None < 0.2 || f.None > 0.4 || fmt.Sprintf("%.6f", f.Value+f.None) != "1.000000" {
		t.Errorf("a model that knows every class has the figure %+v", f)
	}
	requireText(t, summary.Quality, "none of the classes")
}

func TestAFallOfTheAccuracyRaisesAnAlertAndHasItsOwnFigure(t *testing.T) {
	days := steadyDays(14, 0.05)
	changePhotographs(days[10:])
	for i := range days[10:] {
		days[10+i].strangers = 0.7
	}

	w := playDays(t, 1, days)

	requireText(t, w.summary().Quality, "Since the photographs changed", "2026-01-11 to 2026-01-13")
	if f := w.summary().Figure; f.FirstDay != "2026-01-11" {
		t.Errorf("production's figure is %+v, want that since the change", f)
	}
	if !slices.Contains(w.problems(), "accuracy") {
		t.Errorf("the problems are %v", w.problems())
	}
}

func TestAnAuditNarrowsTheFigureAndThenTrains(t *testing.T) {
	days := steadyDays(11, 0.2)
	w := playDays(t, 1, days[:10])
	unaudited := w.clone()
	unaudited.playDay(days[10])

	for range 2 { // the second audit asks for other photographs
		err := w.command(fault{}, func(l *steps.Loop) error {
			asked, err := l.Audit(t.Context(), 100)
			if asked != 100 {
				t.Errorf("the audit has asked for %d labels", asked)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	w.playDay(days[10])

	width := func(w *world) float64 { return w.summary().Figure.Interval[1] - w.summary().Figure.Interval[0] }
	further := w.summary().Production.Labels - unaudited.summary().Production.Labels
	if width(w) > width(unaudited)/2 || further != 200 || w.askedOn(days[10].date) != 5 {
		t.Errorf("the interval's width is %.2f instead of %.2f, with %d further labels, and the night asks for %d",
			width(w), width(unaudited), further, w.askedOn(days[10].date))
	}
}

func TestAWholeAuditDoesNotNarrowTheIntervalOfLaterDays(t *testing.T) {
	days := steadyDays(6, 0.5)
	w := playDays(t, 1, days[:4])
	err := w.command(fault{}, func(l *steps.Loop) error {
		_, err := l.Audit(t.Context(), 1000)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	w.playDay(days[4])
	requireText(t, w.summary().Quality, "% accuracy on the photographs", "from 209 weighted answers")

	// One answer stands for 50 of the 262 photographs, so chance alone moves the figure by about 10 points either way.
	w.playDay(days[5])

	if interval := w.summary().Figure.Interval; interval[1]-interval[0] < 0.2 {
		t.Errorf("the interval is %v", interval)
	}
}

func TestOnlyAHelpfulTeacherGivesGuesses(t *testing.T) {
	for teacherErrors, want := range map[float64]string{0.05: "are on. It leads production by", 0.7: "are off"} {
		days := steadyDays(14, 0.35)
		for i := range days {
			days[i].teacherErrors = teacherErrors
			days[i].ask = 20
		}

		summary := playDays(t, 1, days).summary()

		requireText(t, summary.Teacher, want)
		if strings.Contains(summary.Teacher, "backbone") != (teacherErrors < 0.5) {
			t.Errorf("a lead of 30 points, and only that, shows a weak backbone: %s", summary.Teacher)
		}
		model := summary.Last.Model
		if wantGuesses := 14*50 + 13*latePhotos - model.Labels; (model.Guesses == wantGuesses) != (teacherErrors < 0.5) {
			t.Errorf("with a teacher's errors of %v, the model is %+v", teacherErrors, model)
		}
	}
}

func TestTestImagesAndErasedPhotographsAreNeitherAskedForNorTrainedOnC35(t *testing.T) {
	days := steadyDays(4, 0.6)
	w := newWorld(t, 1)
	w.testImages = lists.Set(lists.Tabulate(100, func(i int) int { return 2 * i }))
	for _, d := range days[:3] {
		d.teacherErrors = 0.05
		w.playDay(d)
	}

	w.erased = lists.Set(lists.Indices(100)[50:])
	w.firstTrained = map[int]string{}
	days[3].teacherErrors = 0.05
	w.playDay(days[3])

	for id := range w.firstTrained {
		if w.erased[id] || w.testImages[id] {
			t.Errorf("the model has trained on photograph %d", id)
		}
	}
	for _, p := range w.log {
		if id := idOf(p.Digest); w.erased[id] || (p.IsDrawn && w.testImages[id]) {
			t.Errorf("the log has %+v", p)
		}
	}
	if model := w.summary().Last.Model; model.Guesses == 0 || w.askedOn(days[0].date) != 20 {
		t.Errorf("the model is %+v, and the first night has asked for %d labels", model, w.askedOn(days[0].date))
	}
}
