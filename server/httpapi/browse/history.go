package browse

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/server/history"
	"hone/server/httpapi/route"
	"hone/server/resultcache"
)

type historyRequest struct {
	Line string `path:"line" doc:"The model line" example:"detector"`
	api.HistoryOptions
}

func (c *routes) history(ctx context.Context, in *historyRequest) (out api.ModelHistory, err error) {
	var lines []*history.Line
	var alerts []state.Alert
	c.View(ctx, func(s *state.State) {
		if _, exists := s.ModelLine(in.Line); !exists {
			err = loop.NotFound("model", "there is no model line %q (hone model list)", in.Line)
		}
		lines = history.LinesNamed(s, in.Line)
		alerts = s.Alerts()
	})
	if err != nil {
		return out, err
	}
	line, err := lineIn(lines, in)
	if err != nil {
		return out, err
	}

	// The key has what must never be stale. The counts of samples and the changes may lag by some seconds.
	key := fmt.Sprintf("history %q %q %s %#v", line.Space.Name, line.Name, line.Revision(), in.HistoryOptions)
	revision := resultcache.Revision{Sequence: line.Sequence}
	for _, campaign := range line.Campaigns {
		key += fmt.Sprintf(" %q %d %d", campaign.Campaign.Name, campaign.At, campaign.Version)
		revision.Inputs += fmt.Sprint(campaign.Round, campaign.Total)
	}
	read := func(ctx context.Context) (api.ModelHistory, error) {
		return c.readHistory(ctx, line, &in.HistoryOptions)
	}
	out, err = shared(ctx, c, key, revision, 0, read)

	out.Spaces = lists.Map(lines, func(l *history.Line) string { return l.Space.Name })
	out.Alerts = alertsOf(line, alerts)
	return out, err
}

// lineIn returns the line in the requested space, or else in the one with the latest outcomes.
func lineIn(lines []*history.Line, in *historyRequest) (*history.Line, error) {
	lines = lists.Filter(lines, func(l *history.Line) bool { return in.Space == "" || l.Space.Name == in.Space })
	if len(lines) == 0 {
		return nil, loop.NotFound("model", "model line %q has no outcomes%s, apart from those of experiments",
			in.Line, humanize.Optional(" in space %q", in.Space))
	}
	lists.SortByDescending(lines, (*history.Line).LastChange)
	return lines[0], nil
}

// readHistory returns a line's history without its alerts.
func (c *routes) readHistory(ctx context.Context, l *history.Line, o *api.HistoryOptions) (api.ModelHistory, error) {
	out := api.ModelHistory{ModelLine: l.Name, Series: []api.HistorySeries{}, Points: []api.HistoryPoint{}}
	out.Space = l.Space.Name
	slice, err := historySliceOf(l.Space, o.Where)
	if err != nil {
		return out, err
	}
	out.Slice = slice.name

	changes, err := history.Changes(ctx, c.Queries.Query, l)
	if err != nil {
		return out, err
	}
	out.Changes = append([]api.HistoryChange{}, changes...)

	h, err := c.History.History(ctx, l)
	if err != nil {
		return out, err
	}
	out.Notes = []string{}
	if note := h.UnsealedNote(); note != "" {
		out.Notes = append(out.Notes, note)
	}

	m, chosen, err := readSeries(ctx, h, o, slice.Selection, &out)
	if err != nil {
		return out, err
	}
	out.Notes = append(out.Notes, m.Notes(chosen)...)
	if chosen == nil {
		return out, nil
	}

	onDrift, err := c.History.DriftNotes(ctx, l)
	if err != nil {
		return out, err
	}
	out.Notes = append(out.Notes, onDrift...)
	out.Points, err = c.historyPoints(ctx, l, chosen, slice)
	return out, err
}

// maxNamedSeries is the number of series that an error lists.
const maxNamedSeries = 10

// readSeries returns the requested series with the model of its source, and names it and the others in out. The series
// is nil if the accuracy is requested, and the line has none.
func readSeries(
	ctx context.Context, h *history.History, o *api.HistoryOptions, selection history.Selection, out *api.ModelHistory,
) (*monitoring.Model, *monitoring.Series, error) {
	// Only one source is read. The outlines of the others come from the index.
	var outlines []monitoring.Outline
	source := ""
	if sources := h.Sources(); len(sources) == 1 {
		source = sources[0].Name
	} else if len(h.Outlines()) > 0 {
		outlines = h.Outlines()
		source = outlines[max(0, chooseSeries(outlines, o))].Source
	}
	m, err := h.Select(ctx, source, selection)
	if err != nil {
		return nil, nil, err
	}

	own := monitoring.Outlines(m.Series)
	if outlines == nil {
		outlines = own
	}
	listed := listSeries(outlines, o.Metric, out)
	switch i := chooseSeries(own, o); {
	case i >= 0:
		out.HistorySeries = seriesName(out.Space, &own[i])
		out.Metric = o.Metric
		return m, &m.Series[i], nil
	case len(listed) > 0:
		titles := humanize.Abbreviate(lists.Map(listed, (*monitoring.Outline).Title), maxNamedSeries)
		return nil, nil, loop.NotFound("eval_set", "model line %q has results only on %s",
			m.Name, humanize.List(titles))
	case o.Metric != "":
		return nil, nil, loop.NotFound("metric", "model line %q has no results in the metric %q%s",
			m.Name, o.Metric, humanize.Optional("; it has %s", humanize.List(out.Metrics)))
	}
	return m, nil, nil
}

func seriesName(space string, s *monitoring.Outline) api.HistorySeries {
	return api.HistorySeries{Space: space, Task: s.Task, EvalSet: s.Name, CapturedBy: s.Source}
}

// listSeries names the metrics, and the distinct series of one metric, in out. It returns those series.
func listSeries(all []monitoring.Outline, metric string, out *api.ModelHistory) (listed []*monitoring.Outline) {
	isListed := map[api.HistorySeries]bool{}
	for i := range all {
		s := &all[i]
		if s.Metric != "" {
			out.Metrics = lists.AppendUnique(out.Metrics, s.Metric)
		}
		if name := seriesName(out.Space, s); s.Metric == metric && !isListed[name] {
			isListed[name] = true
			out.Series = append(out.Series, name)
			listed = append(listed, s)
		}
	}
	return listed
}

// chooseSeries returns the position of the requested series, or -1.
func chooseSeries(all []monitoring.Outline, o *api.HistoryOptions) int {
	chosen := -1
	for i := range all {
		s := &all[i]
		hasTask := o.Task == "" || s.Task == o.Task
		hasSource := o.CapturedBy == "" || s.Source == o.CapturedBy
		isMatch := s.Metric == o.Metric && hasTask && hasSource && (o.EvalSet == "" || s.Has(o.EvalSet))
		if isMatch && (chosen < 0 || isCloserMatch(s, &all[chosen], o)) {
			chosen = i
		}
	}
	return chosen
}

// isCloserMatch reports whether a request names a series more exactly than one that ranks higher. Otherwise, no request
// could select an undated series beside a dated one on the same set, or a series without a source beside others.
func isCloserMatch(s, chosen *monitoring.Outline, o *api.HistoryOptions) bool {
	if s.Name != chosen.Name {
		return s.Name == o.EvalSet
	}
	return s.Source == "" && chosen.Source != ""
}

// historySlice is the selection of a request.
type historySlice struct {
	history.Selection
	// samples is the SQL condition on samples. There is none for a class that is not a factor.
	name, samples string
}

func historySliceOf(space *loop.Space, where []string) (out historySlice, _ error) {
	var ofFactors, classes []string
	for _, predicate := range where {
		class, isClass := strings.CutPrefix(predicate, history.LabelColumn+"=")
		if isClass && history.HasClasses(space) {
			classes = append(classes, class)
		} else {
			ofFactors = append(ofFactors, predicate)
		}
	}
	slice, err := sliceOf(space, ofFactors)
	if err != nil || len(where) == 0 {
		return out, err
	}

	out.Selection = history.Selection{Slice: slice, Classes: classes}
	var names []string
	if len(slice) > 0 {
		names = append(names, space.Describe(slice))
	}
	if len(classes) == 0 {
		out.samples = api.InSlice(space, slice)
	}
	for _, class := range classes {
		names = append(names, history.LabelColumn+"="+class)
	}
	out.name = strings.Join(names, " ∧ ")
	return out, nil
}

func (c *routes) historyPoints(
	ctx context.Context, l *history.Line, s *monitoring.Series, slice historySlice,
) ([]api.HistoryPoint, error) {
	rounds, err := c.History.Samples(ctx, l, cmp.Or(slice.samples, "true"))
	samples := map[string]history.RoundSamples{}
	for _, r := range rounds {
		samples[humanize.Versioned(r.Campaign, r.Round)] = r
	}

	points := []api.HistoryPoint{}
	for _, n := range s.Nights {
		counted := n.Results
		if slice.name != "" {
			counted = n.Selection(0)
		}
		if counted.Rows == 0 {
			continue
		}

		version := &n.Version
		added, isKnown := samples[humanize.Versioned(version.Campaign, version.Round)]
		lower, accuracy, upper := s.Estimate(&counted)
		p := api.HistoryPoint{
			At:           route.RFC3339(n.At),
			ModelVersion: version.Name,
			EvalSets:     n.EvalSets,
			Rows:         int64(counted.Rows),
			Accuracy:     accuracy,
			Lower:        lower,
			Upper:        upper,
			Campaign:     version.Campaign,
			Round:        version.Round,
			Samples:      added.Samples,
		}
		if isKnown && slice.samples != "" {
			p.SliceSamples = &added.InSlice
		}
		points = append(points, p)
	}
	return points, err
}

// alertsOf returns the alerts of a line, of its campaigns, and of its space as a whole.
func alertsOf(l *history.Line, all []state.Alert) []api.Alert {
	campaigns := lists.Set(lists.Map(l.Campaigns, func(c state.Campaign) string { return c.Campaign.Name }))
	out := []api.Alert{}
	for _, a := range all {
		isOfCampaign := a.Rule == api.RuleGenerator || a.Rule == api.RuleRelease || a.Rule == api.RuleEnded
		isOfSpace := a.ModelLine == "" && !isOfCampaign
		concernsLine := a.ModelLine == l.Name || isOfSpace || (isOfCampaign && campaigns[a.Campaign])
		if a.Space != l.Space.Name || !concernsLine {
			continue
		}

		out = append(out, route.Alert(&a))
	}
	return out
}
