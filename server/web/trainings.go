package web

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/statistics"
)

// This file has the panel of trainings, which several pages share. learning_curves.go has its chart.

// Bounds that keep the panel small.
const (
	maxTrials           = 200
	maxParameterColumns = 20
)

// sweep is the trials of a model line in one round of a campaign, or its trainings that belong to no round.
type sweep struct {
	Line, Campaign string
	Round          int
}

// String is the sweep's value of the parameter trials.
func (s sweep) String() string { return fmt.Sprint(s.Line, ":", s.Campaign, ":", s.Round) }

// Title names the sweep in a list.
func (s sweep) Title() string {
	if s.Campaign == "" {
		return s.Line
	}
	return fmt.Sprintf("%s, round %d of %s", s.Line, s.Round, s.Campaign)
}

// sweeps returns the sweeps to which a version belongs.
func (m *modelRow) sweeps() []sweep {
	if len(m.Rounds) == 0 && m.StartedAt != "" {
		return []sweep{{Line: m.ModelLine}}
	}
	return lists.Map(lists.SortedKeys(m.Rounds), func(name string) sweep { return sweep{m.ModelLine, name, m.Rounds[name]} })
}

func (m *modelRow) isTrialOf(s sweep) bool { return slices.Contains(m.sweeps(), s) }

// StateBadge returns the state of the version's training.
func (m modelRow) StateBadge() badge {
	tones := map[loop.TrainingState]string{
		loop.TrainingRunning:  "info",
		loop.TrainingFailed:   "bad",
		loop.TrainingFinished: "quiet",
	}
	return badge{cmp.Or(string(m.State), "not sealed"), cmp.Or(tones[m.State], "warn")}
}

// trainingsView is one sweep, for the component "trainings".
type trainingsView struct {
	sweep
	// Trials are ordered by their results, after the marked ones. Omitted counts those beyond maxTrials.
	Trials  []*trial
	Omitted int
	// Differing names the parameters that have a column, and Shared has those that are equal in all trials.
	Differing []string
	Shared    map[string]string
	// Chart is nil without epochs.
	Chart   *learningChart
	Filters filters
}

// trial is a row of the table, and a curve of the chart.
type trial struct {
	modelRow
	// Mark is set for the trial that steers, and IsOpened for the one whose page this is.
	Mark       string
	IsOpened   bool
	IsDiverged bool
	// Colour is a series class, which depends only on the order in which the trials began.
	Colour string
	// Values has the parameters as text, by name.
	Values map[string]string
	// Result is the point of the best epoch, or else of the last. It is nil without points.
	Result *epochPoint
	points []epochPoint
}

// trainings starts loading the panel, which offers the sweeps that have a reported training and for which keep holds.
// It returns nil if there is none.
func (r *request) trainings(loader *deferredLoader, keep func(sweep) bool) (*deferred[trainingsView], error) {
	models, err := r.models(r.Context())
	if err != nil {
		return nil, err
	}
	slices.SortFunc(models, func(a, b modelRow) int {
		return cmp.Or(cmp.Compare(b.StartedAt, a.StartedAt), cmp.Compare(b.Name, a.Name))
	})

	var offered []sweep
	for _, m := range models {
		for _, s := range m.sweeps() {
			if m.StartedAt != "" && keep(s) && len(offered) < recentModels {
				offered = lists.AppendUnique(offered, s)
			}
		}
	}
	if len(offered) == 0 {
		return nil, nil
	}

	ofRound := lists.Prefer(offered, func(s sweep) bool { return strconv.Itoa(s.Round) == r.query("round") })
	v := trainingsView{sweep: ofRound[0]}
	rounds := choice{ID: "choose-trials", Name: "trials", Label: "Trials of"}
	if chosen, ok := lists.First(offered, func(s sweep) bool { return s.String() == r.query("trials") }); ok {
		v.sweep = chosen
	}
	for _, s := range offered {
		rounds.Options = append(rounds.Options, option{Value: s.String(), Text: s.Title(), Selected: s == v.sweep})
	}
	if r.query("trials") == "" { // a change of the metric must not stop the panel from following new rounds
		rounds.Options[slices.Index(offered, v.sweep)].Value = ""
	}

	panel := new(deferred[trainingsView])
	panel.load(loader, func(ctx context.Context) (trainingsView, error) {
		if err := v.addTrials(ctx, r, models); err != nil {
			return v, err
		}
		choices, err := v.addCurves(ctx, r)
		if len(offered) > 1 {
			choices = slices.Insert(choices, 0, rounds)
		}
		v.Filters = r.filters("trainings", choices...)
		return v, err
	})
	return panel, nil
}

// addTrials takes the sweep's trials from all models, which are ordered by their start, the latest first.
func (v *trainingsView) addTrials(ctx context.Context, r *request, models []modelRow) (err error) {
	models = lists.Filter(models, func(m modelRow) bool { return m.isTrialOf(v.sweep) })

	var campaign api.Campaign
	if v.Campaign != "" {
		campaign, err = r.API.Campaign(ctx, v.Campaign)
	}
	isRunning := func(m modelRow) bool { return m.State == loop.TrainingRunning }
	waits := campaign.Wait.Code == api.WaitTrials || campaign.Wait.Code == api.WaitChoice
	isOpen := campaign.Round == v.Round && (waits || slices.ContainsFunc(models, isRunning))

	for i, m := range models {
		t := &trial{modelRow: m, IsOpened: m.Name == r.PathValue("model"), Values: map[string]string{}}
		t.Colour = fmt.Sprint("series", (len(models)-1-i)%seriesColours)
		if v.Campaign != "" && m.Sealed && m.OutrankedBy[v.Campaign] == "" && (m.Rows+m.Scores > 0 || m.IsChosen) {
			t.Mark = "steers"
			if isOpen && !m.IsChosen {
				t.Mark = "best so far"
			}
		}

		if i < maxTrials || t.IsOpened || t.Mark != "" {
			flatten(t.Values, "", m.Parameters)
			v.Trials = append(v.Trials, t)
		}
	}
	v.Omitted = len(models) - len(v.Trials)
	v.splitParameters()
	return err
}

// flatten adds parameters to values as text. The names of nested ones are joined by dots.
func flatten(values map[string]string, prefix string, parameters map[string]any) {
	for name, value := range parameters {
		switch value := value.(type) {
		case map[string]any:
			flatten(values, prefix+name+".", value)
		case string:
			values[prefix+name] = value
		default:
			text, _ := json.Marshal(value) // it was decoded from JSON
			values[prefix+name] = string(text)
		}
	}
}

// splitParameters finds the parameters in which the trials differ. A trial that has reported none does not count.
func (v *trainingsView) splitParameters() {
	reporting := lists.Filter(v.Trials, func(t *trial) bool { return len(t.Values) > 0 })
	v.Shared = map[string]string{}
	for _, t := range reporting {
		maps.Copy(v.Shared, t.Values)
	}

	for _, name := range lists.SortedKeys(v.Shared) {
		if slices.ContainsFunc(reporting, func(t *trial) bool { return t.Values[name] != v.Shared[name] }) {
			v.Differing = append(v.Differing, name)
			delete(v.Shared, name)
		}
	}
}

// Columns returns the differing parameters that the table has room for.
func (v trainingsView) Columns() []string { return lists.Head(v.Differing, maxParameterColumns) }

// sortTrials puts the marked trials first, and then the better results.
func (v *trainingsView) sortTrials(isLowerBetter bool) {
	lists.SortBy(v.Trials, func(t *trial) float64 {
		switch {
		case t.Mark != "" || t.IsOpened:
			return math.Inf(-1)
		case t.Result == nil || !statistics.Finite(t.Result.Value):
			return math.Inf(1)
		case isLowerBetter:
			return t.Result.Value
		}
		return -t.Result.Value
	})
}

// States counts the trials by their state, as in "2 failed, 5 finished".
func (v trainingsView) States() string {
	counts := map[string]int{}
	for _, t := range v.Trials {
		counts[t.StateBadge().Text]++
	}
	return humanize.List(lists.Map(lists.SortedKeys(counts), func(state string) string { return fmt.Sprint(counts[state], " ", state) }))
}
