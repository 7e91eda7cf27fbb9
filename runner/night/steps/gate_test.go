package steps_test

import (
	"slices"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/long"
)

func (w *world) corrections() []api.LoopEntry {
	return lists.Filter(w.record.Entries, func(e api.LoopEntry) bool { return e.IsAutomatic })
}

func TestAModelThatHasLostAClassOnTheRecentPhotographsIsRefused(t *testing.T) {
	days := steadyDays(4, 0.1)
	days[2].lostClass = "nut" // it still finds the class on the fixed set

	nights := playDays(t, 1, days).history().Standing.Nights

	if nights[2].State != api.NightRefused || nights[3].State != api.NightPromoted {
		t.Errorf("the nights are %s and %s", nights[2].State, nights[3].State)
	}
	requireText(t, nights[2].Reason, "lost the class nut", "of 20 recent photographs")
}

// staleDays returns days on which the photographs change. Production then fails on most of them. The later models do not, but
// have lost some accuracy on the fixed set.
func staleDays(count int, fixedLoss float64) []day {
	days := steadyDays(count, 0.01)
	changePhotographs(days[7:])
	for i := range days {
		if i >= 7 {
			days[i].hardFor = days[7].date
		}
		if i >= 8 {
			days[i].errorRate += fixedLoss
			days[i].dailyErrors = -fixedLoss
		}
	}
	return days
}

func TestAStaleFixedSetToleratesAModerateLossOnlyWhilePeopleAnswer(t *testing.T) {
	for isUnanswered, want := range map[bool]string{false: api.NightPromoted, true: api.NightRefused} {
		days := staleDays(9, 0.09)
		for i := range days {
			days[i].isUnanswered = isUnanswered
		}

		night := playDays(t, 2, days).summary().Last

		if night.State != want || len(night.Comparisons[0].Worse) == 0 {
			t.Errorf("the model is %s, because %s; want %s despite a loss", night.State, night.Reason, want)
		}
	}
}

func TestAnswersPromoteARefusedModelThatIsBetterOnTodaysPhotographsC51(t *testing.T) {
	w := playDays(t, 1, staleDays(14, 0.3))

	corrections := w.corrections()
	if len(corrections) != 1 || corrections[0].Action != api.LoopPromote || w.inProduction < dateOf(13) {
		t.Errorf("production has the model of %s, after the corrections %+v", w.inProduction, corrections)
	}
}

func TestAPersonsHoldOutranksTheAnswers(t *testing.T) {
	days := staleDays(14, 0.3)
	days[8].action = api.LoopHold

	w := playDays(t, 1, days)

	if len(w.corrections()) > 0 || w.inProduction != dateOf(8) {
		t.Errorf("production has the model of %s", w.inProduction)
	}
	advice := lists.Map(w.summary().Steps, func(s api.LoopStep) string { return s.Summary })
	requireText(t, advice[len(advice)-1], "The refused model of 2026-01-09 leads production by")
}

// faultyDays returns days on which, from the tenth on, every model has further errors that the fixed set does not show.
func faultyDays(count int, dailyErrors float64) []day {
	days := steadyDays(count, 0.1)
	for i := range days[9:] {
		days[9+i].dailyErrors = dailyErrors
	}
	return days
}

func TestAnswersRestoreThePredecessorOfAModelThatHasPassedWronglyC51(t *testing.T) {
	days := faultyDays(32, 0.6)
	w := playDays(t, 1, days[:20])

	if w.inProduction >= dateOf(10) || !slices.Contains(w.problems(), "restored") || w.summary().Last.State == api.NightPromoted {
		t.Errorf("production has the model of %s, and the problems are %v", w.inProduction, w.problems())
	}
	requireText(t, w.summary().Why, "was restored because", "new answers")

	// Once the training is repaired, the loop goes on without a person.
	for _, d := range days[20:] {
		d.dailyErrors = -0.05
		w.playDay(d)
	}
	if w.inProduction != dateOf(32) || len(w.problems()) > 0 {
		t.Errorf("after the repair, production has the model of %s, and the problems are %v", w.inProduction, w.problems())
	}
}

// The manual quotes the logged figures.
func TestThePowerOfTheChallengers(t *testing.T) {
	long.Large(t)
	const seeds = 40
	// nightsUntil returns the sorted numbers of nights after which production was corrected, for the seeds in which it was.
	nightsUntil := func(days []day, first int) (nights []int) {
		for seed := range uint64(seeds) {
			w := newWorld(t, seed)
			for i, d := range days {
				w.playDay(d)
				if len(w.corrections()) > 0 {
					nights = append(nights, i+1-first)
					break
				}
			}
		}
		slices.Sort(nights)
		return nights
	}

	for name, c := range map[string]struct {
		days         []day
		first        int
		fewest, most int
	}{
		"a wrong refusal, 75 points":   {staleDays(16, 0.3), 9, 38, seeds},
		"a wrong promotion, 60 points": {faultyDays(24, 0.6), 10, 34, seeds},
		"a wrong promotion, 30 points": {faultyDays(24, 0.3), 10, 25, seeds},
		"equal models, 90 nights":      {steadyDays(90, 0.2), 1, 0, 8},
	} {
		nights := nightsUntil(c.days, c.first)
		t.Logf("%s: corrected in %d of %d seeds, after %v nights", name, len(nights), seeds, nights)
		if len(nights) < c.fewest || len(nights) > c.most {
			t.Errorf("%s: want %d to %d corrections", name, c.fewest, c.most)
		}
	}
}
