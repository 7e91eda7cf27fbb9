package web

import (
	"context"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/api/queuename"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// loopView is the page of a nightly loop. All its facts are those of package promotion, as in hone status.
type loopView struct {
	loopSummary
	Actions []form
	// Fixed is the figure of the model in production on the fixed set. Recent is nil unless Figure is from answers.
	Fixed, Recent *api.ModelFigure
	// ChangeDay and IsSinceChange are those of [promotion.Standing.RecentChange].
	ChangeDay     string
	IsSinceChange bool
	// MeasuredOn is the day of the night that has measured Recent.
	MeasuredOn string
	Teacher    *api.NightTeacher
	// QueueURL leads to the loop's label queue, or is "".
	QueueURL string
	Pictures loopPictures
	Periods  []link
	Charts   []*loopChart
	Table    loopTable
}

// loopSummary is what the overview and a loop's page say about the loop.
type loopSummary struct {
	api.LoopSummary
	// LastBadge is the [nightlyLoop.badge] of the last night, if there is one.
	LastBadge badge
}

// HasUnusedModel reports whether the last night's model is still refused, or still left to a person.
func (s loopSummary) HasUnusedModel() bool {
	return s.LastBadge.Text == api.NightRefused || s.LastBadge.Text == api.NightWaiting
}

// HasCommands reports whether a step shows a command.
func (s loopSummary) HasCommands() bool {
	return slices.ContainsFunc(s.Steps, func(step api.LoopStep) bool { return step.Command != "" && step.Alert+step.Request == "" })
}

func (l *nightlyLoop) summary() loopSummary {
	s := loopSummary{LoopSummary: l.LoopSummary}
	if last := l.Standing.Last(); last != nil {
		s.LastBadge = l.badge(last)
	}
	return s
}

// loopSummaries completes the summaries of the overview.
func (r *request) loopSummaries(loops []api.LoopSummary) (summaries []loopSummary, _ error) {
	for _, listed := range loops {
		l, err := r.loopOf(r.Context(), listed.Name)
		if err != nil {
			return nil, err
		}
		if l != nil { // its space may just have been deleted
			summaries = append(summaries, l.summary())
		}
	}
	return summaries, nil
}

// badge shows what has become of a night's model, or else that the night is running or has failed.
func (l *nightlyLoop) badge(n *api.Night) badge {
	state := n.State
	if promotion.IsDecided(n) {
		state, _ = l.Fate(n)
	}
	return badge{state, nightTones[state]}
}

var nightTones = map[string]string{
	api.NightRefused:       "warn",
	api.NightWaiting:       "warn",
	api.NightFailed:        "bad",
	api.NightRunning:       "info",
	api.LoopRollback:       "info",
	api.LoopPromote:        "info",
	api.LoopDeployFailed:   "bad",
	promotion.InProduction: "good",
	promotion.Undeployed:   "warn",
	promotion.RolledBack:   "warn",
	promotion.Replaced:     "quiet",
	promotion.PassedOver:   "quiet",
}

func loopURL(name string) string { return "/loops/" + url.PathEscape(name) }

// nightlyLoop is a loop with its replayed history.
type nightlyLoop struct {
	api.Loop
	*promotion.Standing
	curve []promotion.Point
	kept  promotion.Retention
}

// openLoop reads a loop.
func (r *request) openLoop(ctx context.Context, name string) (*nightlyLoop, error) {
	l, err := r.API.Loop(ctx, name)
	if err != nil {
		return nil, err
	}
	standing := promotion.Replay(l.Entries)
	return &nightlyLoop{Loop: l, Standing: standing, curve: promotion.Curve(l.Entries), kept: standing.Retention()}, nil
}

// loopOf returns the loop that trains a model line, or nil.
func (r *request) loopOf(ctx context.Context, line string) (*nightlyLoop, error) {
	l, err := r.openLoop(ctx, line)
	if errors.Is(err, loop.ErrNotFound) {
		return nil, nil
	}
	return l, err
}

func loadLoop(r *request) (page, error) {
	l, err := r.openLoop(r.Context(), r.PathValue("name"))
	if err != nil {
		return page{}, err
	}
	days, err := r.intParameter("days")
	if err != nil {
		return page{}, err
	}

	v := &loopView{loopSummary: l.summary()}
	v.Table, err = r.loopTable(l)
	if err != nil {
		return page{}, err
	}
	v.Periods, v.Charts = r.loopCharts(l, days)
	if r.canSteer(l) {
		v.Actions = l.actions()
	}
	if l.LoopSummary.Production != nil {
		v.Fixed = l.FixedFigure(l.Deployed())
	}
	if l.Figure != nil && l.Figure.Random {
		v.Recent = l.Figure
		v.MeasuredOn = l.LastDecided().Day
		v.ChangeDay, v.IsSinceChange = l.RecentChange()
	}
	if n := l.LastDecided(); n != nil && n.Teacher != nil && n.Teacher.Encoder != "" {
		v.Teacher = n.Teacher
	}
	if l.Labels.Asked > 0 {
		v.QueueURL = labelsURL(l.Name, queuename.Of(l.Camera()))
	}

	v.Pictures.load(r, l)
	return page{Title: l.Name, JSON: "/v1/loops/" + l.Name, Command: command("status"), Data: v}, nil
}

// loopModel is a model that a night has decided on.
type loopModel struct {
	// Loop is the URL of the loop's page.
	Loop  string
	Badge badge
	// Story completes a sentence whose subject is the model.
	Story   string
	Actions []form
	// Wrong has its failures among the photographs that it has predicted for production.
	Wrong failedAnswers

	night *api.Night
	// fixed is its newest figure on the fixed set, or nil.
	fixed *api.ModelFigure
}

// model returns one of the loop's models, or nil. l may be nil.
func (l *nightlyLoop) model(name string) *loopModel {
	if l == nil || l.OriginOf(name) == nil {
		return nil
	}
	m := &loopModel{Loop: loopURL(l.Name), night: l.OriginOf(name)}
	m.fixed = l.FixedFigure(m.night)
	m.Badge = l.badge(m.night)
	_, m.Story = l.Fate(m.night)
	return m
}

// openLoopModel returns the model of a page if it is a loop's, and otherwise nil. Unless the request chooses what to show, it
// gets the parameters of [loopModel.firstView].
func (r *request) openLoopModel(name string) (*loopModel, error) {
	l, err := r.loopOf(r.Context(), humanize.Unversioned(name))
	m := l.model(name)
	if m == nil {
		return nil, err
	}
	if r.canSteer(l) {
		m.Actions = l.promotion(m.night)
	}
	loader := r.patientLoader(picturesTimeout)
	m.Wrong.load(r, loader, l, name)
	loader.wait()

	query := r.URL.Query()
	if !query.Has("set") && !query.Has("vs") && !query.Has("result") {
		maps.Copy(query, m.firstView())
		r.Request = r.Clone(r.Context())
		r.URL.RawQuery = query.Encode()
	}
	return m, nil
}

// firstView returns the parameters with which the model's page opens. A refused model opens on the examples that it has lost,
// and any other on its fixed set.
func (m *loopModel) firstView() url.Values {
	query := url.Values{}
	if m.fixed != nil {
		query.Set("set", m.fixed.EvalSet)
	}
	if m.night.State == api.NightPromoted || m.Badge.Text == promotion.InProduction {
		return query
	}

	hasExamples := func(c api.NightComparison) bool { return c.EvalSet != promotion.AnswersSet }
	if loss := promotion.RefusingLoss(m.night); loss != nil && hasExamples(*loss) {
		return url.Values{"set": {loss.EvalSet}, "vs": {loss.Against}, "result": {"broken"}}
	}
	if first, found := lists.First(m.night.Comparisons, hasExamples); found {
		return url.Values{"set": {first.EvalSet}, "vs": {first.Against}}
	}
	return query
}

// dateByNight gives the points of the loop's models the days of their nights, which may have been run later. l may be nil.
func (l *nightlyLoop) dateByNight(points []api.HistoryPoint) {
	if l == nil {
		return
	}
	for i := range points {
		day, _, _ := strings.Cut(points[i].ModelVersion, ".")
		if l.NightOn(day) != nil {
			points[i].At = day + "T00:00:00Z"
		}
	}
	lists.SortBy(points, func(p api.HistoryPoint) string { return p.At })
}

// dateEvents does the same for the alerts and the changes of a history. l may be nil.
func (l *nightlyLoop) dateEvents(h *api.ModelHistory) {
	if l == nil {
		return
	}
	backdate := func(at string) string { return l.Backdate(parseTime(at)).Format(time.RFC3339) }

	for i := range h.Changes {
		h.Changes[i].At = backdate(h.Changes[i].At)
	}
	for i := range h.Alerts {
		a := &h.Alerts[i]
		if day := l.changeDayOf(a); day != "" {
			a.Since = day + "T00:00:00Z"
		} else {
			a.Since = backdate(a.Since)
		}
		if a.Until != "" {
			a.Until = max(a.Since, backdate(a.Until))
		}
	}
}

// changeDayOf returns the date of the change that an alert on the loop's photographs reports, and otherwise "". l may be nil.
func (l *nightlyLoop) changeDayOf(a *api.Alert) string {
	if l == nil || a.Rule != api.RulePhotographs {
		return ""
	}
	return l.ChangeDay(parseTime(a.Since))
}
