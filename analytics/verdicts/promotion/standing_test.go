package promotion

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/monitoring"
)

// history builds a loop's entries.
type history []api.LoopEntry

func (h history) night(state string, accuracy float64) history {
	number := len(Replay(h).Nights) + 1
	model := fmt.Sprint("m@", number)
	return append(h, api.LoopEntry{Night: &api.Night{
		Day: fmt.Sprint("day-", number), Number: number, State: state, Model: &api.NightModel{Name: model},
		Figures: []api.ModelFigure{{Model: model, EvalSet: "test@1", Value: accuracy, Examples: 100, Measured: true}},
	}})
}

func (h history) act(action, model string) history {
	return append(h, api.LoopEntry{Action: action, Model: model})
}

func (h history) promoted(accuracies ...float64) history {
	for _, accuracy := range accuracies {
		h = h.night(api.NightPromoted, accuracy)
	}
	return h
}

func (h history) problems() []string {
	return lists.Map(Replay(h).Problems("m"), func(p Problem) string { return p.Key })
}

func TestOnlyPromotionsAndPeopleChangeProductionC51(t *testing.T) {
	three := func() history { return history{}.promoted(.9, .9, .9) }
	for want, h := range map[string]history{
		"m@3": three().night(api.NightRefused, .1).night(api.NightFailed, 0).night(api.NightWaiting, 1),
		"m@4": three().night(api.NightRefused, .1).act(api.LoopPromote, "m@4"),
		"m@2": three().act(api.LoopRollback, "m@2"),
		"m@1": three().act(api.LoopRollback, "m@2").act(api.LoopRollback, "m@1"),
	} {
		if got := Replay(h).Champion().Model.Name; got != want {
			t.Errorf("production has %s, want %s", got, want)
		}
	}

	returned := three().act(api.LoopPromote, "m@1").act(api.LoopRollback, "m@3").act(api.LoopRollback, "m@2")
	if earlier := Replay(returned).Promoted; len(earlier) != 2 || earlier[0].Number != 1 {
		t.Errorf("a second promotion of the first model has removed its first: %v", earlier)
	}

	promoted := Replay(three().act(api.LoopRollback, "m@2").promoted(.9)).Promoted
	if got := lists.Map(promoted, func(n *api.Night) int { return n.Number }); !slices.Equal(got, []int{1, 2, 4}) {
		t.Errorf("a rollback can return to the nights %v, although the third was rolled back", got)
	}
}

func TestTheBestModelIsOneThatNoPersonHasOverruled(t *testing.T) {
	figure := &api.ModelFigure{EvalSet: "test@1"}
	h := history{}.promoted(.8, .95, .9).night(api.NightRefused, .7)
	if best := Replay(h).Best(figure); best.Number != 2 {
		t.Errorf("the best night is %d", best.Number)
	}
	if best := Replay(h).Best(&api.ModelFigure{EvalSet: "test@1", LowerIsBetter: true}); best.Number != 1 {
		t.Errorf("by a loss, the best night is %d", best.Number)
	}
	if best := Replay(h).Best(&api.ModelFigure{EvalSet: "test@2"}); best != nil {
		t.Errorf("night %d competes on a set that it has no figure on", best.Number)
	}
	if best := Replay(h.act(api.LoopPromote, "m@4")).Best(figure); best.Number != 4 {
		t.Errorf("after a person has accepted a loss, the best night is %d", best.Number)
	}
}

func TestDecide(t *testing.T) {
	two := history{}.promoted(.9, .9)
	held := slices.Clone(two).act(api.LoopHold, "")
	rolledBack := slices.Clone(two).act(api.LoopRollback, "m@1")
	loss := func(against string, worse ...string) []api.NightComparison {
		return []api.NightComparison{{Against: "m@2"}, {Against: against, EvalSet: "test@1", Old: .9, New: .5, Worse: worse}}
	}
	for _, c := range []struct {
		h             history
		comparisons   []api.NightComparison
		undecided     string
		needsApproval bool
		state, reason string
	}{
		{nil, nil, "", false, api.NightPromoted, "the first model"},
		{two, loss("m@1"), "", false, api.NightPromoted, "not significantly worse than m@2"},
		{two, loss("m@2", Everything), "", false, api.NightRefused, "worse than m@2 on the fixed set test@1: 50.0% instead of 90.0%"},
		{held, loss("m@1", "label=cat"), "", true, api.NightRefused, "m@1, the best earlier model, on the fixed set test@1 in label=cat"},
		{two, nil, "too few", false, api.NightWaiting, "too few"},
		{held, nil, "", false, api.NightWaiting, "held"},
		{rolledBack, nil, "", false, api.NightWaiting, "held"},
		{slices.Clone(rolledBack).act(api.LoopRelease, ""), nil, "", false, api.NightPromoted, "m@1"},
		{slices.Clone(rolledBack).promoted(.9), nil, "", false, api.NightPromoted, "m@3"},
		{two, nil, "", true, api.NightWaiting, "needs approval"},
	} {
		n := *history{}.promoted(.9)[0].Night
		n.Comparisons = c.comparisons
		Replay(c.h).Decide(&n, Conditions{Doubt: c.undecided, NeedsApproval: c.needsApproval})
		if n.State != c.state || !strings.Contains(n.Reason, c.reason) {
			t.Errorf("%s, because %s; want %s, because of %q", n.State, n.Reason, c.state, c.reason)
		}
	}
}

func TestARefusalSaysWhetherItsSetIsTheFixedSet(t *testing.T) {
	for set, want := range map[string]string{
		"test":            "on the fixed set test:",
		"test@1":          "on the fixed set test@1:",
		"random-labels@3": "on the set random-labels@3:",
	} {
		night := api.Night{
			Model:       &api.NightModel{},
			Figures:     []api.ModelFigure{{EvalSet: "random-labels@3", Random: true}, {EvalSet: "test@1"}},
			Comparisons: []api.NightComparison{{Against: "m@1", EvalSet: set, Worse: []string{Everything}}},
		}

		Replay(history{}.promoted(.9)).Decide(&night, Conditions{})

		if !strings.Contains(night.Reason, want) {
			t.Errorf("got the reason %q, want it to have %q", night.Reason, want)
		}
	}
}

func TestAProblemLastsUntilItsRemedy(t *testing.T) {
	h := history{}.promoted(.9)
	step := func(next history, want ...string) {
		t.Helper()
		h = next
		if got := h.problems(); !slices.Equal(got, want) {
			t.Errorf("after %d entries, the problems are %v, want %v", len(h), got, want)
		}
	}
	step(h.night(api.NightRefused, 0).night(api.NightRefused, 0).night(api.NightRefused, 0))
	step(h.night(api.NightFailed, 0), "failed")
	step(h.night(api.NightRefused, 0), "refusals")
	step(h.night(api.NightWaiting, 1), "waiting")
	step(h.act(api.LoopPromote, "m@7").act(api.LoopDeployFailed, "m@7"), "undelivered")
	step(h.act(api.LoopDeployed, "m@7"))

	h = h.promoted(1, 1, 1)
	for _, e := range h[len(h)-3:] {
		e.Night.Photographs = &api.NightPhotographs{}
	}
	step(h, "photographs")
}

func TestOnlyTheLastNightsDatedFigureDescribesProduction(t *testing.T) {
	const fixed = "m@1 has 90.0% accuracy on the 100 examples of the fixed set test@1."
	dated := api.ModelFigure{Model: "m@1", Random: true, Value: .4, Examples: 30, FirstDay: "day-1", LastDay: "day-2"}
	undated := api.ModelFigure{Model: "m@1", Random: true, Value: .4, Examples: 100} // as 0.7 has stored it
	later := func(day string) string {
		return " Answers given after the night of " + day + " count from the next night on."
	}

	h := history{}.promoted(.9)
	for _, c := range []struct {
		figures []api.ModelFigure
		changed bool
		want    string
	}{
		{[]api.ModelFigure{undated}, false, fixed},
		{[]api.ModelFigure{dated}, false, "40.0% accuracy on the photographs of day-1 to day-2, from 30 weighted answers." + later("day-3")},
		{[]api.ModelFigure{dated}, true, "The photographs have changed (noticed on day-4), and have too few answers since." + later("day-4")},
		{nil, false, fixed + " The photographs have changed (noticed on day-4), so that set may no longer resemble them."},
	} {
		h = h.night(api.NightRefused, 0)
		n := h[len(h)-1].Night
		n.Photographs = &api.NightPhotographs{Changed: c.changed}
		n.Figures = append(n.Figures, c.figures...)

		if got := Replay(h).Summary("m").Quality; !strings.HasSuffix(got, c.want) {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestARefusedModelThatIsBetterOverallIsOfferedToAPerson(t *testing.T) {
	for accuracy, wantSteps := range map[float64]int{.86: 1, .6: 0} {
		first := &api.Night{Day: "1", State: api.NightPromoted, Model: &api.NightModel{Name: "m@1"}}
		second := &api.Night{Day: "2", State: api.NightRefused, Model: &api.NightModel{Name: "m@2"}}
		second.Comparisons = []api.NightComparison{
			{Old: .67, New: accuracy, Worse: []string{"label=nut"}, WorstSlice: "label=nut has 57.5% instead of 100.0%"},
		}

		steps := Replay([]api.LoopEntry{{Night: first}, {Night: second}}).Summary("m").Steps

		if len(steps) != wantSteps || (wantSteps > 0 && !strings.HasPrefix(steps[0].Command, "hone model promote 2 ")) {
			t.Errorf("with an accuracy of %v: %+v", accuracy, steps)
		}
	}
}

func TestAFirstModelThatHasLearnedNothingWaits(t *testing.T) {
	for name, c := range map[string]struct {
		figures []api.ModelFigure
		want    string
	}{
		"a sound classifier":     {[]api.ModelFigure{{Value: .6, Interval: &[2]float64{.53, .67}}}, api.NightPromoted},
		"a lucky guesser":        {[]api.ModelFigure{{Value: .54, Interval: &[2]float64{.47, .61}}}, api.NightWaiting},
		"a blind detector":       {[]api.ModelFigure{{Metric: "map50"}}, api.NightWaiting},
		"a loss of zero":         {[]api.ModelFigure{{Metric: "loss", LowerIsBetter: true}}, api.NightPromoted},
		"a model with no result": {nil, api.NightWaiting},
	} {
		night := api.Night{Model: &api.NightModel{}, Figures: c.figures}

		Replay(nil).Decide(&night, Conditions{Classes: 2})

		if night.State != c.want {
			t.Errorf("%s is %s, because %s", name, night.State, night.Reason)
		}
	}
}

func TestTheBestAndTheChosenModelsLast(t *testing.T) {
	h := history{}.promoted(.7, .95, .9).night(api.NightRefused, .6).act(api.LoopPromote, "m@4").promoted(.8, .7).
		night(api.NightWaiting, .99).promoted(.7, .7)

	lasting := lists.Map(Replay(h).Lasting(), func(n *api.Night) int { return n.Number })

	// These are the best promoted model, the chosen one, the best since that choice, and the best of all.
	if want := []int{2, 4, 5, 7}; !slices.Equal(lasting, want) {
		t.Errorf("the models of the nights %v last, want %v", lasting, want)
	}
}

func TestAModelThatIsMeasuredAgainHasTheNewFigure(t *testing.T) {
	h := history{}.promoted(.9).night(api.NightRefused, .1)
	h[0].Night.Figures[0].Measured = false
	if quality := Replay(h).Summary("m").Quality; !strings.HasSuffix(quality, "as the trainer reports.") {
		t.Errorf("before the measurement: %s", quality)
	}

	again := api.ModelFigure{Model: "m@1", EvalSet: "test@2", Value: .5, Examples: 60, Measured: true}
	h[1].Night.Figures = append(h[1].Night.Figures, again)

	if quality := Replay(h).Summary("m").Quality; quality != "m@1 has 50.0% accuracy on the 60 examples of the fixed set test@2." {
		t.Errorf("after the measurement: %s", quality)
	}
}

func TestADarkSiteIsAProblemUntilANightFindsItSound(t *testing.T) {
	withSites := func(h history, dark ...api.DarkSite) history {
		h = h.promoted(.9)
		h[len(h)-1].Night.Photographs = &api.NightPhotographs{Imported: 1, DarkSites: dark}
		return h
	}
	dark := withSites(nil, api.DarkSite{CapturedBy: "plant/south"})

	for _, h := range []history{dark, slices.Clip(dark).night(api.NightRunning, 0)} {
		if keys := h.problems(); len(keys) != 1 || monitoring.SourceOf(keys[0]) != "plant/south" {
			t.Errorf("the problems %q do not name the site as their source", keys)
		}
	}
	if keys := withSites(dark).problems(); len(keys) > 0 {
		t.Errorf("the site has recovered, but the problems are %q", keys)
	}
}

func TestAKilledNightHasAStepThatContinuesIt(t *testing.T) {
	entries := []api.LoopEntry{{Night: &api.Night{Day: "2026-01-02", Number: 1, State: api.NightRunning}}}

	steps := Replay(entries).Summary("lab").Steps

	if len(steps) != 1 || steps[0].Command != "hone night --date 2026-01-02" {
		t.Errorf("the steps are %+v", steps)
	}
}

func TestTheLastNightsSentenceSaysWhatBecameOfIt(t *testing.T) {
	start := func() history { return history{}.promoted(.9) }
	failed := func(h history) history { return h.night(api.NightFailed, 0) }
	for want, h := range map[string]history{
		"The model of day-1 was promoted.":      start(),
		"The model of day-2 was refused":        start().night(api.NightRefused, .1),
		"The night of day-2 is running":         start().night(api.NightRunning, 0),
		"That makes 3 failed nights in a row.":  failed(failed(failed(start()))),
		"A rollback has taken it out":           start().promoted(.9).act(api.LoopRollback, "m@1"),
		"was refused, because . m@2 was promot": start().night(api.NightRefused, .1).act(api.LoopPromote, "m@2"),
	} {
		if got := Replay(h).Summary("m").Decision; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestEachModelHasOneFate(t *testing.T) {
	h := history{}.promoted(.9, .9, .9).act(api.LoopRollback, "m@2")
	s := Replay(h.night(api.NightWaiting, .9).night(api.NightWaiting, .9).night(api.NightRefused, .1))

	got := lists.Map(s.Nights, func(n *api.Night) string {
		state, _ := s.Fate(n)
		return state
	})

	if want := []string{Replaced, InProduction, RolledBack, PassedOver, api.NightWaiting, api.NightRefused}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnUnfinishedNightDoesNotDenyTheCommandPredict(t *testing.T) {
	for _, state := range []string{api.NightRunning, api.NightFailed} {
		h := history{}.promoted(.9).night(state, 0)
		h[0].Night.Photographs = &api.NightPhotographs{Changed: true, CanMeasure: true}
		h[1].Night.Photographs = &api.NightPhotographs{}

		if steps := fmt.Sprint(Replay(h).Summary("m").Steps); strings.Contains(steps, "predict") {
			t.Errorf("after a night that is %s: %s", state, steps)
		}
	}
}

func TestARemoteActionAwaitsItsDeployment(t *testing.T) {
	remote := func() history {
		return append(history{}.promoted(.9, .9), api.LoopEntry{Action: api.LoopRollback, Model: "m@1", IsRemote: true})
	}

	if summary := Replay(remote()).Summary("m"); !summary.AwaitsDeployment || summary.Steps[0].Command != "hone model deploy" {
		t.Errorf("after the action: %+v", summary)
	}
	s := Replay(remote())
	if state, _ := s.Fate(s.Champion()); state != Undeployed {
		t.Errorf("the model is %s", state)
	}
	for _, action := range []string{api.LoopDeployed, api.LoopDeployFailed} {
		if Replay(remote().act(action, "m@1")).AwaitsDeployment {
			t.Errorf("the model still awaits its deployment after the action %s", action)
		}
	}
}

func TestAnAcceptedFallCoversItsOwnIntervalOnly(t *testing.T) {
	fall := func(low, high float64) Problem {
		return Problem{Summary: fmt.Sprint(low), fallen: &api.ModelFigure{Interval: &[2]float64{low, high}}}
	}
	accepted := []Problem{fall(.6, .7)}

	if !fall(.55, .65).IsCoveredBy(accepted) || fall(.4, .5).IsCoveredBy(accepted) {
		t.Error("only a figure below the accepted interval should be news")
	}
}

func TestProductionsFigureIsThatSinceThePhotographsChanged(t *testing.T) {
	h := history{}.promoted(.9, .9, .9)
	h[1].Night.Photographs = &api.NightPhotographs{Changed: true}
	h[2].Night.Figures = append(h[2].Night.Figures,
		api.ModelFigure{EvalSet: AnswersSet, Random: true, Value: .888, Examples: 149, FirstDay: "day-1", LastDay: "day-3"},
		api.ModelFigure{EvalSet: AnswersSet, Random: true, Value: .621, Examples: 30, FirstDay: "day-2", LastDay: "day-3"})

	summary := Replay(h).Summary("m")

	if summary.Figure.Value != .621 || Curve(h)[2].Random.Value != .621 {
		t.Errorf("the summary has %v and the curve %v, want 0.621", summary.Figure.Value, Curve(h)[2].Random.Value)
	}
	const start = "Since the photographs changed (noticed on day-2), the models in production had 62.1%"
	if !strings.HasPrefix(summary.Quality, start) || !strings.Contains(summary.Quality, "With the earlier days, they had 88.8%") {
		t.Errorf("the summary says: %s", summary.Quality)
	}
}

func TestAModelsStoryMentionsAHoldOnlyAsLongAsItLasts(t *testing.T) {
	h := history{}.promoted(.9).act(api.LoopHold, "").night(api.NightWaiting, .9)
	h[2].Night.Reason = "it passed" + isHeld
	released := slices.Clip(h).act(api.LoopRelease, "")

	for name, c := range map[string]struct {
		history history
		want    string
	}{
		"held":     {h, "but production is held"},
		"released": {released, "and production was held on its night"},
		"promoted": {slices.Clip(released).act(api.LoopPromote, "m@2"), "and production was held on its night"},
	} {
		if got := Replay(c.history).Summary("m").Decision; !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTheStepOfAHoldQuotesOnlyTheRollbackThatChoseTheChampion(t *testing.T) {
	rollback := func(h history, model, reason string) history {
		return append(slices.Clip(h), api.LoopEntry{Action: api.LoopRollback, Model: model, Steer: api.Steer{Reason: reason}})
	}
	first := rollback(history{}.promoted(.9, .9, .9), "m@2", "too slow")

	for want, h := range map[string]history{
		"Production was rolled back (too slow),":     first,
		"Production was rolled back (too large),":    rollback(first, "m@1", "too large"),
		"Production is still held after a rollback,": slices.Clip(first).act(api.LoopPromote, "m@3"),
	} {
		if steps := Replay(h).Summary("m").Steps; len(steps) != 1 || !strings.HasPrefix(steps[0].Summary, want) {
			t.Errorf("got %+v, want %q", steps, want)
		}
	}
}

func TestTheCostOfANightTellsElapsedTimeFromGeneratorTime(t *testing.T) {
	night := &api.Night{Day: "day-1", Seconds: 112.4, Generated: 100, Cost: api.Cost{GPUSeconds: 138}}

	const want = "The night of day-1 took 112.4 s. It generated 100 samples in 2.3 min, summed over all generator slots."
	if got := describeCost(night); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
