package steps_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/plan"
	"hone/tests/long"
)

// The world checks with each call that no model is measured on a photograph that it has trained on, that a model's
// class numbers are read with its own classes, and that the history promotes no model without a copy.

// playDay begins a day, takes the person's action, and plays the night without a fault.
func (w *world) playDay(d day) {
	w.t.Helper()
	w.beginDayAndAct(d)
	if !d.isSkipped {
		w.mustPlay()
	}
}

func (w *world) beginDayAndAct(d day) {
	w.t.Helper()
	w.beginDay(d)
	if err := w.act(fault{}); err != nil && !errors.Is(err, loop.ErrConflict) && !errors.Is(err, loop.ErrNotFound) {
		w.t.Fatalf("%s: %s: %v", d.date, d.action, err)
	}
}

func (w *world) mustPlay() *api.Night {
	w.t.Helper()
	if err := w.playNight(fault{}); err != nil {
		w.t.Fatalf("%s: %v", w.today.date, err)
	}
	return w.history().Standing.NightOn(w.today.date)
}

// result describes all that a finished night leaves to people and to later nights.
func (w *world) result() string {
	h := w.history()
	text, err := json.Marshal([]any{
		h.Standing.Last(), h.Terms, h.Standing.Problems(loopName), w.inProduction, w.delivered,
		w.firstUnseen, w.campaigns[h.Terms.LastCampaign().Name].Committed, w.open, w.drafts, w.log,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	return string(text)
}

// repeatAfter plays tonight's night with a fault, and then again. It reports false if the night has instead gone on
// with a warning, and so may differ.
func (w *world) repeatAfter(f fault) (call string, isRepeated bool) {
	w.t.Helper()
	_ = w.playNight(f)
	call = w.faultyCall()
	w.mustPlay()
	return call, f.kills || (call != predictEarlier && call != keepEarlier) || call == ""
}

func TestARepeatedNightEndsAsAnUninterruptedOne(t *testing.T) {
	long.Medium(t)
	faulty := map[string]bool{}
	repeatEachCall(t, newWorld(t, 1), eventfulDays(), faulty)

	detector := newWorld(t, 1)
	detector.isDetector = true
	repeatEachCall(t, detector, eventfulDays()[:2], faulty)

	for _, call := range []string{"find the launch", "fit the camera", predictEarlier, "ask", "on_promotion"} {
		if !faulty[call] {
			t.Errorf("no night has made the call %q", call)
		}
	}
}

// repeatEachCall plays some days, and each of their nights also with each fault in each call. It adds those calls to faulty.
func repeatEachCall(t *testing.T, w *world, days []day, faulty map[string]bool) {
	for _, d := range days {
		w.beginDayAndAct(d)
		before := w.clone()
		w.mustPlay()
		want := w.result()

		for call := range len(w.calls) {
			for _, f := range faultKinds {
				f.call = call + 1
				interrupted := before.clone()
				name, isRepeated := interrupted.repeatAfter(f)
				faulty[name] = true
				if got := interrupted.result(); isRepeated && got != want {
					t.Fatalf("%s, after the fault %+v in %q, ends with\n%s\ninstead of\n%s", d.date, f, name, got, want)
				}
			}
		}
	}
}

func TestANightThatIsNotRepeatedLosesNothingThatWasDue(t *testing.T) {
	long.Medium(t)
	w := newWorld(t, 1)
	days := eventfulDays()
	for i, d := range days[:len(days)-2] {
		w.beginDayAndAct(d)
		before := w.clone()
		w.mustPlay()

		for call := range len(w.calls) {
			for _, f := range faultKinds {
				f.call = call + 1
				abandoned := before.clone()
				abandoned.requireProductionOrAlert(abandoned.playNight(f))
				abandoned.playDay(days[i+1])
				abandoned.requireNothingDue()
			}
		}
	}
}

func TestAFailedNightStillDeploysAnEarlierPromotionC51(t *testing.T) {
	w := newWorld(t, 1)
	playWithFaultIn := func(d day, call string, f fault) {
		w.beginDay(d)
		rehearsal := w.clone()
		rehearsal.mustPlay()
		f.call = 1 + slices.Index(rehearsal.calls, call)
		if err := w.playNight(f); err == nil {
			t.Fatalf("%s has no fault in %q", d.date, call)
		}
	}
	days := ordinaryDays(2)

	playWithFaultIn(days[0], "publish", fault{kills: true})
	playWithFaultIn(days[1], "train", fault{})

	if w.inProduction != days[0].date || w.delivered != days[0].date {
		t.Errorf("the folder has the model of %q, and on_promotion has got that of %q", w.inProduction, w.delivered)
	}
}

// requireNothingDue checks, after a finished night, that it has caught up with all earlier days.
func (w *world) requireNothingDue() {
	w.t.Helper()
	h := w.history()
	night := h.Standing.Last()
	fail := func(format string, args ...any) {
		w.t.Helper()
		w.t.Fatalf("%s: %s", night.Day, fmt.Sprintf(format, args...))
	}

	if unseen := len(w.classes) - w.firstUnseen; unseen > latePhotos {
		fail("%d photographs are not imported", unseen)
	}
	if want := len(w.answers); night.Model.Labels != want {
		fail("the model has trained on %d of the %d labels", night.Model.Labels, want)
	}
	if production := h.Standing.Champion(); production != nil && !w.isDetector && w.delivered != production.Day {
		fail("on_promotion has last got the model of %s, and production has that of %s", w.delivered, production.Day)
	}
	if !plan.HasPhotographs(night) {
		return
	}

	change := h.Standing.LastChange()
	if w.today.alert != "" && (change == nil || "since "+change.Day < w.today.alert) {
		fail("no night has noticed the alert %s", w.today.alert)
	}

	// The nights may have borrowed one burst. The first labels after a change are at least those of an ordinary night.
	const burst = 20
	if asked := lists.Sum(lists.SortedValues(w.requests)); asked > w.today.ask*(night.Number-1)+burst {
		fail("%d nights have asked for %d labels", night.Number, asked)
	}
	if change == night && w.askedOn(night.Day) < min(w.today.ask, int(night.Photographs.Imported)) {
		fail("the night has asked for only %d labels after a change", w.askedOn(night.Day))
	}
}

// requireProductionOrAlert checks the deployment after a command. One that was killed, or has lost the server,
// can raise no alert, and leaves the repair to the next command.
func (w *world) requireProductionOrAlert(commandErr error) {
	w.t.Helper()
	standing := w.history().Standing
	production := standing.Champion()
	canRecord := !slices.Contains([]string{"record", "read the history", "identify", "inspect"}, w.faultyCall())
	if production == nil || errors.Is(commandErr, errKilled) || !canRecord {
		return
	}

	hasAlert := slices.ContainsFunc(standing.Problems(loopName), func(p promotion.Problem) bool { return p.Key == "undelivered" })
	isDeployed := w.inProduction == production.Day && (w.isDetector || w.delivered == production.Day)
	if !isDeployed && !hasAlert {
		w.t.Fatalf("%s: after a fault in %q, the history has the model of %s, the folder %q and on_promotion %q, without an alert",
			w.today.date, w.faultyCall(), production.Day, w.inProduction, w.delivered)
	}
	if commandErr == nil && hasAlert {
		w.t.Fatalf("%s: the alert on the deployment lasts after a command has succeeded", w.today.date)
	}
}

// playYear plays a year, of a detector if the seed is even, in which every third command has a fault, and half of the failed nights are repeated.
func playYear(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 1))
	anyFault := func(calls int) fault {
		f := faultKinds[random.IntN(len(faultKinds))]
		f.call = 1 + random.IntN(3*calls)
		return f
	}

	w := newWorld(t, seed)
	w.isDetector = seed%2 == 0
	for _, d := range randomYear(seed) {
		w.beginDay(d)
		if revision := w.record.Revision; d.action != "" {
			err := w.act(anyFault(4))
			if w.record.Revision > revision { // otherwise the action was refused
				w.requireProductionOrAlert(err)
			}
		}
		for isPlayed := !d.isSkipped; isPlayed; {
			err := w.playNight(anyFault(50))
			w.requireProductionOrAlert(err)
			if err == nil {
				w.requireNothingDue()
			}
			isPlayed = err != nil && random.IntN(2) == 0
		}
	}

	nights := w.history().Standing.Nights
	for _, state := range []string{api.NightPromoted, api.NightRefused, api.NightWaiting, api.NightFailed, api.NightRunning} {
		if lists.Count(nights, func(n *api.Night) bool { return n.State == state }) < 3 {
			t.Errorf("hardly any night of the year is %s", state)
		}
	}
}

func TestAYearOfFaultsKeepsProductionAndItsLabelsC51(t *testing.T) {
	playYear(t, 1)
}

// decideDays plays some days, and each of their nights also with a model that is worse on the fixed set.
func decideDays(t *testing.T, seed uint64, days []day) {
	favour := map[string]int{api.NightRefused: 0, api.NightWaiting: 1, api.NightPromoted: 2}
	random := rand.New(rand.NewPCG(seed, 2))
	w := newWorld(t, seed)
	w.isDetector = seed%2 == 0

	stricter := 0
	for _, d := range days {
		w.beginDayAndAct(d)
		before := w.clone()
		want := w.mustPlay()

		before.handicap = random.Float64()
		got := before.mustPlay()
		if favour[got.State] > favour[want.State] {
			t.Fatalf("%s: the model is %s because %s. With further errors of %v, it is %s",
				d.date, want.State, want.Reason, before.handicap, got.State)
		}
		if got.State != want.State {
			stricter++
		}
	}
	if stricter < len(days)/10 {
		t.Errorf("further errors have changed only %d decisions", stricter)
	}
}

func TestWorseResultsNeverGiveAMoreFavourableDecision(t *testing.T) {
	decideDays(t, 1, randomYear(1)[:80])

	// A detector's total may show a loss, while a missing class leaves a doubt.
	days := ordinaryDays(20)
	for i := range days {
		days[i].lacksClass = i%2 == 1
	}
	decideDays(t, 2, days)
}

func TestManyYears(t *testing.T) {
	long.Large(t)
	for seed := uint64(3); seed < 9; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			playYear(t, seed)
			decideDays(t, seed, randomYear(seed))
		})
	}
}
