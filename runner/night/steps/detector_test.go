package steps_test

import (
	"slices"
	"testing"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/plan"
	"hone/tests/long"
)

func playDetector(t *testing.T, seed uint64, days []day) *world {
	t.Helper()
	w := newWorld(t, seed)
	w.isDetector = true
	for _, d := range days {
		w.playDay(d)
	}
	return w
}

func TestADetectorAsksForFifteenRandomPhotographsAndRepaysThem(t *testing.T) {
	w := playDetector(t, 1, steadyDays(6, 0.2))

	asked := lists.Map(w.history().Standing.Nights, func(n *api.Night) int { return n.Photographs.AskedLabels })
	if want := []int{15, 2, 2, 2, 4, 5}; !slices.Equal(asked, want) {
		t.Errorf("the nights have asked for %v labels; want %v", asked, want)
	}
	if slices.ContainsFunc(w.log, func(p plan.Photograph) bool { return p.Stratum != plan.Other }) {
		t.Error("some photographs are likelier to be drawn than others")
	}
}

func TestPeopleCorrectTheConfidentBoxesOfTheModelInProduction(t *testing.T) {
	days := steadyDays(2, 0.1)
	days[1].errorRate = 0.9
	w := playDetector(t, 1, days)

	boxes := 0
	for example, draft := range w.drafts {
		boxes += len(draft.Boxes)
		if draft.Model != loopName+"@"+dateOf(1) || len(draft.Boxes) > 1 {
			t.Errorf("%s has the draft %+v", example, draft)
		}
	}
	if len(w.drafts) != 20 || boxes < 17 {
		t.Errorf("%d questions have %d boxes", len(w.drafts), boxes)
	}
}

func TestTheFirstAnswersGiveADetectorAFigureWithItsIntervalAndItsDays(t *testing.T) {
	days := steadyDays(2, 0.3)
	requireText(t, playDetector(t, 1, days[:1]).summary().Quality, "on the 90 examples of the fixed set", "none had an answer")

	summary := playDetector(t, 1, days).summary()

	if f := summary.Figure; f.Metric != promotion.MeanPrecision || f.Interval[0] >= f.Value || f.Interval[1] <= f.Value {
		t.Errorf("the figure is %+v", f)
	}
	requireText(t, summary.Quality, "on 15 random photographs of 2026-01-01 (95% interval: ", "15 of the answers began as predicted boxes")
	requireText(t, summary.Why, "on 90 photographs, a loss of up to ", " points of map50 could have gone unseen")
}

func TestAFaultyDetectorIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*day)
		isUnanswered bool
		want         string
	}{
		"ruined":                      {func(d *day) { d.errorRate = 0.7 }, true, "on the fixed set held-out@1"},
		"ruined on the camera":        {func(d *day) { d.dailyErrors = 0.8 }, false, "worse than production on 17 recent answers"},
		"without a class, unanswered": {func(d *day) { d.lostClass = "nut" }, true, "it has lost the class nut"},
		"without a class on the set":  {func(d *day) { d.classes = []string{"bolt", "washer"}; d.photographs = 0 }, true, "worse than"},
	} {
		days := steadyDays(3, 0.05)
		for i := range days {
			days[i].isUnanswered = c.isUnanswered
		}
		c.change(&days[2])

		night := playDetector(t, 1, days).summary().Last

		if night.State != api.NightRefused {
			t.Errorf("%s: the model is %s, because %s", name, night.State, night.Reason)
		}
		requireText(t, night.Reason, c.want)
	}
}

func TestAFirstDetectorThatFindsNothingWaitsForAPerson(t *testing.T) {
	night := playDetector(t, 1, steadyDays(1, 1)).summary().Last

	if night.State != api.NightWaiting {
		t.Errorf("the model is %s", night.State)
	}
	requireText(t, night.Reason, "finds almost no object")
}

func TestAnswersPromoteARefusedDetectorThatIsBetterOnTodaysPhotographs(t *testing.T) {
	w := playDetector(t, 1, staleDays(15, 0.3))

	if corrections := w.corrections(); len(corrections) != 1 || corrections[0].Action != api.LoopPromote {
		t.Errorf("production has the model of %s, after the corrections %+v", w.inProduction, corrections)
	}
}

// The benchmark quotes the logged figures.
func TestEqualDetectorsAreRarelyRefusedOrRolledBack(t *testing.T) {
	long.Large(t)
	const seeds, nights = 20, 60
	var refused, corrected int
	for seed := range uint64(seeds) {
		w := playDetector(t, 100+seed, steadyDays(nights, 0.2))
		refused += lists.Count(w.history().Standing.Nights, func(n *api.Night) bool { return n.State == api.NightRefused })
		corrected += min(1, len(w.corrections()))
	}

	t.Logf("%d of %d models were refused, and production was corrected in %d of %d seeds", refused, seeds*nights, corrected, seeds)
	if refused > seeds*nights/20 || corrected > seeds/5 {
		t.Error("those are too many")
	}
}
