package web

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report/describe"
)

// defaultNights is the number of the latest nights that a history shows, unless the visitor chooses another.
const defaultNights = 365

// maxSourceOptions is the number of cameras or sites that the form offers. The URL can name any.
const maxSourceOptions = 5000

// conjunction separates the predicates in the name of a slice.
const conjunction = " ∧ "

// targetChange is the kind of change that a campaign which follows deployment may have every night.
const targetChange = "target"

// historyView is a model line's accuracy on real examples over time, alone or beside another line, the control.
type historyView struct {
	Line, Control string
	History       deferred[lineHistory]
	// Loop is the nightly loop that trains the line, or nil.
	Loop *nightlyLoop

	r       *request
	options api.HistoryOptions
	nights  int
	// otherLines are offered as controls.
	otherLines []string
}

// lineHistory is the part of the page that needs SQL. Its points, alerts and changes are those of the period shown.
type lineHistory struct {
	api.ModelHistory
	Choices filters
	// Chart is nil without points.
	Chart *timeline
	// Latest is the last night, and Rows a page of all nights, the latest first.
	Latest nightRow
	Rows   []nightRow
	Pager  pager
	// Open alerts come first, and otherwise the latest events.
	AlertEvents, ChangeEvents []historyEvent
	OpenAlerts                int
	// Rounds replace the chart if the line has no results on real examples.
	Rounds *roundResults
}

// nightRow is a point of the line, beside the control's point of the same night, if there is one.
type nightRow struct {
	Own, Control *plottedPoint
}

// historyEvent is an alert or a change.
type historyEvent struct {
	// ID is the anchor to which its mark in the chart leads.
	ID   string
	Kind badge
	// When has its dates, or its nights.
	When   string
	Alert  *api.Alert
	Change *api.HistoryChange
	// Link leads to the history of an alert's slice, or to its photographs.
	Link link
	// from and to are its place on the axis.
	from, to float64
	// isElsewhere is set for the alert of another camera or site, which the chart does not mark.
	isElsewhere bool
}

// IsOpen reports whether the event is an alert that needs attention.
func (e *historyEvent) IsOpen() bool {
	return e.Alert != nil && e.Alert.Until == "" && !describe.IsMuted(e.Alert)
}

// Title describes the event in one sentence.
func (e *historyEvent) Title() string {
	if e.Alert != nil {
		return describe.FirstSentence(e.Alert.Summary)
	}

	title := fmt.Sprintf("The %s changed in round %d of %s", e.Change.Kind, e.Change.Round, e.Change.Campaign)
	if e.Change.Kind != targetChange { // the shares are in the difference
		title += humanize.Optional(" from %s", e.Change.Before) + humanize.Optional(" to %s", e.Change.After)
	}
	return title + "."
}

func historyURL(line string) string { return "/models/" + url.PathEscape(line) }

func loadHistory(r *request) (page, error) {
	v := &historyView{Line: r.PathValue("model"), Control: r.query("vs"), r: r}
	models, err := r.API.Models(r.Context())
	if err != nil {
		return page{}, err
	}

	lines := lists.Set(lists.Map(models, func(m api.Model) string { return m.ModelLine }))
	for _, line := range nonEmpty(v.Line, v.Control) {
		if !lines[line] {
			return page{}, loop.NotFound("model", "there is no model line %q", line)
		}
	}
	delete(lines, v.Line)
	v.otherLines = lists.Head(lists.SortedKeys(lines), recentModels)

	v.Loop, err = r.loopOf(r.Context(), v.Line)
	if err != nil {
		return page{}, err
	}

	nights, err := r.intParameter("nights")
	if err != nil {
		return page{}, err
	}
	v.nights = cmp.Or(nights, defaultNights)
	v.options = api.HistoryOptions{Space: r.query("space"), Task: r.query("task"), EvalSet: r.query("set")}
	v.options.CapturedBy = r.query("source")
	v.options.Metric = r.query("metric")
	for _, slice := range r.where() {
		v.options.Where = append(v.options.Where, strings.Split(slice, conjunction)...)
	}

	loader := r.deferredLoader()
	v.History.load(loader, v.load)
	loader.wait()

	query := url.Values{
		"where":       v.options.Where,
		"space":       {v.options.Space},
		"task":        {v.options.Task},
		"eval_set":    {v.options.EvalSet},
		"captured_by": {v.options.CapturedBy},
		"metric":      {v.options.Metric},
	}
	arguments := []string{"model", "history", v.Line}
	for _, name := range lists.SortedKeys(query) {
		for _, value := range nonEmpty(query[name]...) {
			arguments = append(arguments, "--"+strings.ReplaceAll(name, "_", "-"), value)
		}
	}
	return page{
		Title:   v.Line,
		JSON:    withQuery("/v1"+historyURL(v.Line)+"/history", query),
		Command: command(arguments...),
		Data:    v,
	}, nil
}

// load reads the histories, and lays them out.
func (v *historyView) load(ctx context.Context) (h lineHistory, err error) {
	h.ModelHistory, err = describe.History(ctx, v.r.API.ModelHistory, v.Line, v.options)
	if err != nil {
		return h, err
	}

	// A slice may lack some nights, so the axis is that of all examples.
	overall := h.ModelHistory
	options := api.HistoryOptions{Space: h.Space, Task: h.Task, EvalSet: h.EvalSet}
	options.CapturedBy = h.CapturedBy
	options.Metric = h.Metric
	if len(v.options.Where) > 0 {
		overall, err = v.r.API.ModelHistory(ctx, v.Line, options)
		if err != nil {
			return h, err
		}
	}

	h.Choices, err = v.choices(ctx, &h.ModelHistory, len(overall.Points))
	if err == nil && len(h.Series) == 0 {
		h.Rounds, err = v.r.roundResults(ctx, v.Line)
	}
	if err != nil || len(overall.Points) == 0 {
		return h, err
	}

	var control api.ModelHistory
	if v.Control != "" {
		options.Where = v.options.Where
		control, err = v.r.API.ModelHistory(ctx, v.Control, options)
		if err != nil {
			h.Notes = append([]string{"No comparison: " + sentence(api.ProblemFrom(err).Detail)}, h.Notes...)
		}
		if ctx.Err() != nil {
			return h, ctx.Err()
		}
	}

	v.Loop.dateByNight(overall.Points)
	v.Loop.dateByNight(h.Points)
	v.Loop.dateEvents(&h.ModelHistory)
	axis := newTimeAxis(overall.Points, v.nights)
	v.addEvents(&h, axis)
	own := v.plot(axis, &h.ModelHistory)
	if len(own) > 0 {
		other := v.plot(axis, &control)
		h.Chart = newTimeline(axis, own, other, slices.Concat(h.AlertEvents, h.ChangeEvents), h.Slice != "")
		v.addRows(&h, own, other)
	}
	return h, nil
}

// choices returns the form that selects the series, the slice, the period and the control.
func (v *historyView) choices(ctx context.Context, h *api.ModelHistory, nights int) (filters, error) {
	var choices []choice
	var tasks, sets, sources []string
	for _, s := range h.Series {
		tasks = lists.AppendUnique(tasks, s.Task)
		if s.Task == h.Task {
			sets = lists.AppendUnique(sets, s.EvalSet)
			sources = append(sources, s.CapturedBy)
		}
	}

	if len(h.Spaces) > 1 {
		choices = append(choices, newChoice("space", "Space", h.Space, h.Spaces))
	}

	// The default task and set stay unnamed in the URL, so that the space can change without them.
	unnamed := option{Text: "default"}
	if len(tasks) > 1 {
		choices = append(choices, newChoice("task", "Task", v.options.Task, nonEmpty(tasks...), unnamed))
	}
	if len(sets) > 1 {
		choices = append(choices, newChoice("set", "On", v.options.EvalSet, sets, unnamed))
	}
	sources = lists.SortedKeys(lists.Set(append(lists.Head(sources, maxSourceOptions), h.CapturedBy)))
	if len(sources) > 1 {
		choices = append(choices, newChoice("source", "From", v.options.CapturedBy, nonEmpty(sources...), unnamed))
	}
	if len(h.Metrics) > 0 {
		choices = append(choices, newChoice("metric", "Metric", v.options.Metric, h.Metrics, unnamed))
	}

	space, err := v.r.latestSpace(ctx, h.Space)
	if err != nil {
		return filters{}, err
	}
	var levels []string
	for _, a := range h.Alerts {
		levels = lists.AppendUnique(levels, a.Slice)
	}
	for _, factor := range space.Factors {
		for _, level := range lists.Head(factor.Levels, max(0, maxFilterOptions-len(levels))) {
			levels = lists.AppendUnique(levels, factor.Name+"="+level.Name)
		}
	}
	choices = append(choices, newChoice("where", "Slice", h.Slice, nonEmpty(levels...), option{Text: "all examples"}))

	if nights > 30 {
		periods := []string{"30", "90", strconv.Itoa(defaultNights), strconv.Itoa(10 * defaultNights)}
		choices = append(choices, newChoice("nights", "Nights", strconv.Itoa(v.nights), periods))
	}
	if len(v.otherLines) > 0 {
		none := option{Text: "no other line"}
		choices = append(choices, newChoice("vs", "Compare with", v.Control, v.otherLines, none))
	}

	form := v.r.filters("history", choices...)
	form.Kept.Del("offset")
	return form, nil
}

// plot returns the points of a history that lie in the period, with links to their failures.
func (v *historyView) plot(axis *timeAxis, h *api.ModelHistory) (points []plottedPoint) {
	for i := range h.Points {
		p := plottedPoint{HistoryPoint: &h.Points[i], Model: h.ModelLine + "@" + h.Points[i].ModelVersion}
		p.night = axis.nightOf(p.HistoryPoint)
		if p.night < 0 {
			continue
		}

		p.Metric = h.Metric
		p.When = axis.name(p.night)
		query := url.Values{
			"set":   lists.Head(p.EvalSets, 1),
			"task":  {v.options.Task},
			"where": v.options.Where,
		}
		if h.Metric == "" {
			query.Set("result", "wrong")
		}
		p.URL = modelURL(p.Model, query)
		points = append(points, p)
	}
	return points
}

// addRows tabulates the nights.
func (v *historyView) addRows(h *lineHistory, own, control []plottedPoint) {
	ofNight := map[int]*plottedPoint{}
	for i := range control {
		ofNight[control[i].night] = &control[i]
	}

	var rows []nightRow
	for i := range slices.Backward(own) {
		rows = append(rows, nightRow{&own[i], ofNight[own[i].night]})
	}
	h.Latest = rows[0]
	h.Pager = v.r.pager(pageSize, len(rows))
	h.Rows = lists.Head(rows[min(v.r.offset(), len(rows)):], pageSize)
}

// addEvents places the alerts and the changes that reach into the period.
func (v *historyView) addEvents(h *lineHistory, axis *timeAxis) {
	for i := range slices.Backward(h.Changes) {
		c := &h.Changes[i]
		night := axis.firstNightWith(c)
		e := historyEvent{Kind: badge{c.Kind, "info"}, Change: c}
		e.ID = "change-" + anchorOf(c.Campaign, c.Kind, c.At, c.After)
		if axis.place(&e, c.At, c.At, night, night) {
			h.ChangeEvents = append(h.ChangeEvents, e)
		}
	}

	for i := range slices.Backward(h.Alerts) {
		a := &h.Alerts[i]
		e := historyEvent{Kind: badge{a.Rule, alertTone(a.Rule)}, Alert: a}
		e.isElsewhere = a.CapturedBy != "" && a.CapturedBy != h.CapturedBy
		e.ID = "alert-" + anchorOf(a.Rule, a.Since, a.Slice, a.Command)
		if a.Rule == api.RulePhotographs {
			e.Link = link{Text: "Examples", URL: photographsURL(a.Command)}
		} else if e.isElsewhere {
			e.Link = link{Text: "History of " + a.CapturedBy, URL: v.r.with("source", a.CapturedBy)}
		} else if a.Slice != "" && a.Slice != h.Slice {
			e.Link = link{Text: "History of " + a.Slice, URL: v.r.with("where", a.Slice)}
		}

		isShown := axis.place(&e, a.Since, a.Until, axis.nightAt(a.Since), axis.nightAt(a.Until))
		if e.IsOpen() {
			h.AlertEvents = slices.Insert(h.AlertEvents, h.OpenAlerts, e)
			h.OpenAlerts++
		} else if isShown || a.Until == "" {
			h.AlertEvents = append(h.AlertEvents, e)
		}
	}
}

// anchorOf returns a part of an element's ID that stays the same while a list grows.
func anchorOf(identity ...string) string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(fmt.Appendf(nil, "%q", identity))), 36)
}
