package steps_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
)

// This file has the accidents that must not replace the model in production.

func (w *world) requireProduction(day string) {
	w.t.Helper()
	if w.inProduction != day || w.delivered != strings.TrimPrefix(day, setAside) {
		w.t.Fatalf("%s: the folder has %q and on_promotion has last got %q, want %q", w.today.date, w.inProduction, w.delivered, day)
	}
}

func (w *world) requireRefusal(text string) {
	w.t.Helper()
	revision := w.record.Revision
	err := w.playNight(fault{})
	if !errors.Is(err, loop.ErrConflict) || w.record.Revision != revision {
		w.t.Fatalf("%s: the night was not refused: %v", w.today.date, err)
	}
	requireText(w.t, err.Error(), text)
}

func (w *world) mustAct(action string) {
	w.t.Helper()
	w.today.action = action
	if err := w.act(fault{}); err != nil {
		w.t.Fatalf("%s: %s: %v", w.today.date, action, err)
	}
}

func TestAPersonOverrulesANightAtAnyMomentC51(t *testing.T) {
	days := ordinaryDays(4)
	before := playDays(t, 1, days[:3])
	before.beginDay(days[3])
	rehearsal := before.clone()
	rehearsal.mustPlay()

	for _, action := range []string{api.LoopRollback, api.LoopHold} {
		states := map[string]bool{}
		for call := range len(rehearsal.calls) {
			w := before.clone()
			var chosen string
			w.meanwhile = map[int]func(){call + 1: func() {
				w.mustAct(action)
				chosen = w.history().Standing.Champion().Day
				w.requireProduction(chosen)
			}}

			night := w.mustPlay()

			states[night.State] = true
			w.requireProduction(chosen)
			rival := loopName + "@" + chosen
			if night.State == api.NightWaiting && night.Comparisons[0].Against != rival {
				t.Errorf("after a %s before %q, the model was compared with %s", action, rehearsal.calls[call], night.Comparisons[0].Against)
			}
			if asked := w.askedOn(night.Day); asked != rehearsal.askedOn(night.Day) {
				t.Errorf("after a %s before %q, the night has asked for %d labels", action, rehearsal.calls[call], asked)
			}
		}
		if !states[api.NightWaiting] || !states[api.NightPromoted] {
			t.Errorf("the %s has not come both before and after the decision: %v", action, states)
		}
	}
}

func TestALoopWithoutItsHistoryLeavesProductionToAPersonC51(t *testing.T) {
	days := ordinaryDays(6)
	backups := map[string]api.Loop{"lost": {}, "restored from a backup": playDays(t, 1, days[:1]).record}
	for name, backup := range backups {
		t.Run(name, func(t *testing.T) {
			w := playDays(t, 1, days[:3])
			w.record = backup
			w.beginDay(days[3])

			w.requireRefusal("--take-over")
			w.requireProduction(days[2].date)

			w.turn.TakeOver = true
			requireText(t, w.mustPlay().Reason, "not in the loop's history")
			w.turn.TakeOver = false
			w.playDay(days[4])
			w.mustAct(api.LoopHold)
			w.mustAct(api.LoopRelease)
			w.requireProduction(setAside + days[2].date)
			requireText(t, fmt.Sprint(w.problems()), "waiting")
			requireText(t, w.summary().Why, setAside+days[2].date+" stays in production")

			w.mustAct(api.LoopPromote)
			w.requireProduction(days[4].date)
			requireText(t, w.summary().Why, days[4].date+" was promoted")
			w.playDay(days[5])
			w.requireProduction(days[5].date)
		})
	}
}

func TestOnlyACopyWithTheLoopsModelsContinuesIt(t *testing.T) {
	days := ordinaryDays(3)
	w := playDays(t, 1, days[:1])
	w.runner = "a copy with hone-results"
	w.playDay(days[1])

	w.runner = "another project"
	w.models = newModels()
	w.requireRefusal("of another project")
	w.beginDay(days[2])
	w.requireRefusal("of another project")
}

func TestAFirstModelThatIsWorseThanTheExperimentsWaitsC51(t *testing.T) {
	for _, isDetector := range []bool{false, true} {
		w := newWorld(t, 1)
		w.isDetector = isDetector
		w.experiment = &api.ModelFigure{Model: "parts.hone@3", Metric: w.metric(), Value: 0.9}
		if !isDetector {
			w.experiment.Interval = &[2]float64{0.82, 0.95}
		}
		days := steadyDays(2, 0.12)
		days[0].errorRate = 0.4

		w.playDay(days[0])
		requireText(t, w.history().Standing.Last().Reason, "worse than the experiment's model parts.hone@3")
		w.requireProduction("")

		w.playDay(days[1])
		if w.inProduction != days[1].date {
			t.Errorf("a sound model is not promoted, because %s", w.history().Standing.Last().Reason)
		}
	}
}

func TestAWrongClockBlocksNoLaterNight(t *testing.T) {
	days := ordinaryDays(5)
	days[2].date = dateOf(400)
	w := playDays(t, 1, days[:4])
	w.requireProduction(days[3].date)

	w.today.date = "1970-01-01"
	w.requireRefusal("Correct the clock")

	w.playDay(days[4])
	w.requireProduction(days[4].date)
}

func TestARefusedNightIsPlayedAgainAfterARepair(t *testing.T) {
	days := ordinaryDays(2)
	days[1].errorRate = 0.7
	before := playDays(t, 1, days)
	refused := before.history().Standing.Last()
	before.today.errorRate = 0.05
	before.turn.Again = true
	rehearsal := before.clone()
	rehearsal.mustPlay()

	for call := range len(rehearsal.calls) + 1 {
		w := before.clone()
		_ = w.playNight(fault{call: call, kills: true})
		w.turn.Again = w.history().Standing.Last().Replays == 0 // a replay that has begun is continued like any night
		night := w.mustPlay()

		w.requireProduction(days[1].date)
		w.requireNothingDue()
		if night.Model.Name != refused.Model.Name+".2" || night.Round != refused.Round || len(w.history().Standing.Refused) > 0 {
			t.Fatalf("after a kill in call %d, the night is %+v", call, night)
		}
		w.turn.Again = true
		w.requireRefusal("has been in production")
	}
}

// A copy of the whole project has the same ID, so only the history shows that it has played meanwhile.
func TestANightThatAnotherCopyHasOvertakenRecordsNothingC51(t *testing.T) {
	days := ordinaryDays(3)
	before := playDays(t, 1, days[:1])
	before.beginDay(days[1])
	rehearsal := before.clone()
	rehearsal.mustPlay()

	for call := range slices.Index(rehearsal.calls, "ask") {
		w := before.clone()
		var revision int
		w.meanwhile = map[int]func(){call + 1: func() {
			other := w.clone()
			other.playDay(days[2])
			w.record = other.record
			revision = w.record.Revision
			w.changeModel(days[2].date, func(m *model) { *m = other.byDay[days[2].date] })
		}}

		err := w.playNight(fault{})

		if err == nil || w.record.Revision != revision {
			t.Errorf("overtaken before %q, the night has added %d entries: %v", rehearsal.calls[call], w.record.Revision-revision, err)
		}
	}
}

func TestAFailedDeploymentLeavesTheEarlierModelInProductionC51(t *testing.T) {
	days := ordinaryDays(2)
	for _, isDetector := range []bool{false, true} { // only the classifier has on_promotion
		before := newWorld(t, 1)
		before.isDetector = isDetector
		before.playDay(days[0])
		before.beginDay(days[1])
		rehearsal := before.clone()
		rehearsal.mustPlay()

		for call := slices.Index(rehearsal.calls, "ask"); call < len(rehearsal.calls); call++ {
			for _, kills := range []bool{false, true} {
				w := before.clone()
				_ = w.playNight(fault{call: call + 1, kills: kills})

				// A command that cannot record a deployment has replaced the model, but does not claim that.
				summary := w.summary()
				named := dayOfModel(summary.Production.Name)
				isUnconfirmed := w.history().Standing.IsPending && named == days[0].date && w.inProduction == days[1].date
				mayBeUnconfirmed := w.faultyCall() == "record" || (kills && w.faultyCall() == "on_promotion")
				hasModel := w.inProduction == named && (isDetector || w.delivered == named)
				if !hasModel && (!isUnconfirmed || !mayBeUnconfirmed) {
					t.Errorf("after a fault in %q, the folder has %s and on_promotion has got %s, but: %s",
						w.faultyCall(), w.inProduction, w.delivered, summary.Why)
				}

				w.mustPlay()
				if summary := w.summary(); dayOfModel(summary.Production.Name) != days[1].date || summary.Undeployed != nil {
					t.Errorf("after the repair: %s", summary.Why)
				}
			}
		}
	}
}
