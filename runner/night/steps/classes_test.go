package steps_test

import (
	"fmt"
	"slices"
	"testing"

	"hone/api"
	"hone/internal/lists"
)

func forEachTask(t *testing.T, test func(t *testing.T, w *world)) {
	for name, isDetector := range map[string]bool{"classifier": false, "detector": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 1)
			w.isDetector = isDetector
			test(t, w)
		})
	}
}

func (w *world) statesAfter(days []day) []string {
	for _, d := range days {
		w.playDay(d)
	}
	return lists.Map(w.history().Standing.Nights, func(n *api.Night) string { return n.State })
}

func TestAClassThatProductionHasPredictedWronglyHasNotVanished(t *testing.T) {
	for _, c := range []struct {
		falseShare   float64
		isUnanswered bool
		want         string
	}{
		{0.06, true, api.NightPromoted}, // the fixed set shows that the model has the class
		{0.06, false, api.NightPromoted},
		{0.4, false, api.NightPromoted}, // the answers refute production
		{0.4, true, api.NightRefused},   // nothing tells this from a lost class
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			forEachTask(t, func(t *testing.T, w *world) {
				days := steadyDays(2, 0)
				for i := range days {
					days[i].photographs = 150
					days[i].absent = "bolt"
					days[i].isUnanswered = c.isUnanswered
				}
				days[0].falseShare = c.falseShare

				if states := w.statesAfter(days); states[1] != c.want {
					t.Errorf("the perfect model is %s, because %s", states[1], w.summary().Last.Reason)
				}
			})
		})
	}
}

func TestARefusalForALostClassAsksForThatClass(t *testing.T) {
	days := steadyDays(3, 0)
	for i := range days {
		days[i].absent = "bolt"
	}
	days[0].falseShare = 0.25
	w := newWorld(t, 1)
	w.playDay(days[0])
	w.open = nil // nobody answers the first request

	if states := w.statesAfter(days[1:]); !slices.Equal(states[1:], []string{api.NightRefused, api.NightPromoted}) {
		t.Errorf("the nights are %v", states)
	}
}

func TestAnswersThatConfirmProductionExcuseNoLostClass(t *testing.T) {
	forEachTask(t, func(t *testing.T, w *world) {
		days := steadyDays(3, 0.05)
		days[2].lostClass = "nut"

		if states := w.statesAfter(days); states[2] != api.NightRefused {
			t.Errorf("the model is %s", states[2])
		}
	})
}

func TestARenamedClassIsNeitherLostNorWrong(t *testing.T) {
	days := steadyDays(4, 0)
	days[2].classes = []string{"bolt", "hexnut", "washer"}
	days[2].renamed = map[string]string{"nut": "hexnut"}
	days[3].classes = []string{"anchor", "bolt", "washer"}
	days[3].renamed = map[string]string{"nut": "anchor", "hexnut": "anchor"}
	w := newWorld(t, 1)

	states := w.statesAfter(days)

	if figure := w.summary().Figure; slices.Contains(states, api.NightRefused) || !figure.Random || figure.Value < 0.999 {
		t.Errorf("the nights are %v, and production has %+v", states, figure)
	}
}
