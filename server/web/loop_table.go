package web

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// minFolded is the fewest uneventful nights in a row that share a row of the table.
const minFolded = 3

// loopTable is a page of a loop's history, the newest entry first.
type loopTable struct {
	Rows  []loopRow
	Views []link
	Pager pager
}

// loopRow is an entry of a loop's history, or a run of uneventful nights.
type loopRow struct {
	// FirstDay is set for a run, whose last day is Day.
	ID, Day, FirstDay string
	Badge             badge
	// URL leads to the row's model, or to a run's nights. It may be empty.
	URL, Text string
	// Fixed is the figure of the row's model, and Random that of the models in production.
	Fixed, Random tableFigure
	// Asked counts the labels that the night has asked for, and Audited those that audits have asked for its photographs.
	Asked, Audited int
	Actions        []form
}

// tableFigure is a figure, with its set or its days as a note.
type tableFigure struct{ Value, Note string }

func (r *request) loopTable(l *nightlyLoop) (loopTable, error) {
	audited, err := r.auditedLabels(l)
	if err != nil {
		return loopTable{}, err
	}
	points := slices.Clone(l.curve)
	slices.Reverse(points)

	// Each run is a range of points. A night's row stays apart from the runs if its model is the newest, or in production.
	var runs [][2]int
	isFoldable := func(i int) bool {
		n := points[i].Entry.Night
		isCurrent := n == l.Standing.Last() || n == l.Champion() || n == l.Deployed()
		return r.query("nights") == "" && !isCurrent && l.isUneventful(points[i:])
	}
	for first := 0; first < len(points); first = runs[len(runs)-1][1] {
		end := first
		for end < len(points) && isFoldable(end) {
			end++
		}
		if end-first < minFolded {
			end = first + 1
		}
		runs = append(runs, [2]int{first, end})
	}

	table := loopTable{Pager: r.pager(pageSize, len(runs))}
	table.Views = r.segments("nights", link{Text: "Events"}, link{Text: "Every night", URL: "all"})
	canSteer := r.canSteer(l)
	for _, run := range lists.Head(runs[min(r.offset(), len(runs)):], pageSize) {
		own := points[run[0]:run[1]]
		row := l.row(own[0])
		row.Asked = lists.SumOf(own, func(p promotion.Point) int { return l.photographsOf(p).AskedLabels })
		row.Audited = lists.SumOf(own, func(p promotion.Point) int { return audited[l.photographsOf(p).Dataset] })
		if len(own) > 1 {
			row.fold(own)
			row.URL = r.with("nights", "all", "offset", strconv.Itoa(run[0])) + "#nights"
		} else if n := own[0].Entry.Night; n != nil && canSteer {
			row.Actions = l.promotion(n)
		}
		table.Rows = append(table.Rows, row)
	}
	return table, nil
}

// auditedLabels counts the labels that audits have asked for, by the dataset version of their photographs.
func (r *request) auditedLabels(l *nightlyLoop) (map[string]int, error) {
	requests, err := r.API.LabelRequests(r.Context(), l.Name, false /* open */)
	if errors.Is(err, loop.ErrNotFound) { // the first night has yet to store the space
		return nil, nil
	}

	audited := map[string]int{}
	for _, request := range requests {
		if strings.HasPrefix(request.Name, promotion.AuditPrefix) {
			audited[humanize.Versioned(request.Dataset, request.Version)] += request.Total
		}
	}
	return audited, err
}

// photographsOf returns the record of a point's photographs, which may be zero. Those of a night that was run again count
// only for its last run.
func (l *nightlyLoop) photographsOf(p promotion.Point) api.NightPhotographs {
	n := p.Entry.Night
	if n == nil || n.Photographs == nil || l.IsDiscarded(n) {
		return api.NightPhotographs{}
	}
	return *n.Photographs
}

// isUneventful reports whether the first of some points, the newest first, is a night that has only promoted its model.
func (l *nightlyLoop) isUneventful(points []promotion.Point) bool {
	n := points[0].Entry.Night
	if n == nil || n.State != api.NightPromoted || l.badge(n).Text != promotion.Replaced || len(points) == 1 {
		return false
	}
	hasTolerated := slices.ContainsFunc(n.Comparisons, func(c api.NightComparison) bool { return c.IsTolerated })
	return describeEvents(n) == "" && !hasTolerated && points[1].Production != nil
}

// describeEvents returns a sentence, after a space, for each thing that has changed on a night.
func describeEvents(n *api.Night) string {
	text := humanize.Optional(" Edited: %s.", n.Edit)
	if p := n.Photographs; p != nil && p.Changed {
		text += " The photographs have changed."
	}
	if p := n.Photographs; p != nil && p.FitsCamera {
		text += " The camera was fitted."
	}
	return text
}

// row returns the row of one point, without its labels and actions.
func (l *nightlyLoop) row(p promotion.Point) loopRow {
	e := p.Entry
	n := e.Night
	if n == nil {
		return actionRow(p)
	}

	row := loopRow{ID: "entry-" + anchorOf(n.Version()), Day: n.Version(), Badge: l.badge(n), Text: sentence(n.Reason)}
	if promotion.IsDecided(n) {
		row.Text = "The model " + l.DescribeDecision(n)
		row.URL = modelURL(n.Model.Name, nil)
		row.Fixed = newTableFigure(promotion.FixedFigure(n))
		row.Random = newTableFigure(p.Random)
	}
	if l.IsDiscarded(n) {
		row.Text += " The night was run again."
	}
	row.Text = strings.TrimSpace(row.Text + describeEvents(n))
	return row
}

func actionRow(p promotion.Point) loopRow {
	e := p.Entry
	row := loopRow{Day: p.Day, Badge: badge{strings.ReplaceAll(e.Action, "_", " "), nightTones[e.Action]}, Text: describeAction(e)}
	row.ID = "entry-" + anchorOf(p.Day, e.Action, e.Model, e.Reason, e.At)
	if e.Model != "" {
		row.URL = modelURL(e.Model, nil)
	}
	if p.Production != nil && p.Production.Model.Name == e.Model {
		row.Fixed = newTableFigure(p.Fixed)
	}
	return row
}

// fold makes the row of a run's newest night stand for the whole run.
func (row *loopRow) fold(run []promotion.Point) {
	row.FirstDay = run[len(run)-1].Day
	row.Badge = badge{fmt.Sprint(len(run), " promoted"), "quiet"}
	row.Text = "Each model passed its tests, and nothing else changed."

	figures := lists.Filter(lists.Map(run, func(p promotion.Point) *api.ModelFigure { return p.Fixed }),
		func(f *api.ModelFigure) bool { return f != nil })
	lists.SortBy(figures, func(f *api.ModelFigure) float64 { return f.Value })
	if len(figures) > 0 {
		highest := figures[len(figures)-1]
		if formatFigure(figures[0]) != formatFigure(highest) {
			row.Fixed.Value = formatFigure(figures[0]) + " to " + promotion.Format(highest.Metric, highest.Value)
		}
	}
}

// describeAction gives the model, the author and the reason of an action.
func describeAction(e *api.LoopEntry) string {
	author := e.Author
	if e.IsAutomatic {
		author = "the loop"
	}
	if e.Model == "" {
		return strings.TrimPrefix(humanize.Optional("By %s", author)+humanize.Optional(": %s", e.Reason), ": ")
	}
	return e.Model + humanize.Optional(", by %s", author) + humanize.Optional(": %s", e.Reason)
}

func newTableFigure(f *api.ModelFigure) tableFigure {
	switch {
	case f == nil:
		return tableFigure{}
	case f.Random:
		return tableFigure{formatFigure(f), humanize.Optional("%s · ", formatInterval(f)) + describeBasis(f)}
	}
	return tableFigure{formatFigure(f), f.EvalSet}
}

// formatFigure names a figure's metric, because the fixed set and the answers may have different ones.
func formatFigure(f *api.ModelFigure) string {
	return humanize.Optional("%s ", f.Metric) + promotion.Format(f.Metric, f.Value)
}

// formatInterval returns "" for a figure without an interval.
func formatInterval(f *api.ModelFigure) string {
	if f.Interval == nil || f.Interval[0] >= f.Interval[1] {
		return ""
	}
	return promotion.Format(f.Metric, f.Interval[0]) + " to " + promotion.Format(f.Metric, f.Interval[1])
}

// describeBasis names the examples of a figure.
func describeBasis(f *api.ModelFigure) string {
	if f.Random {
		days := strings.Join(slices.Compact([]string{f.FirstDay, f.LastDay}), " to ")
		return humanize.Count(f.Examples, "answer") + humanize.Optional(", %s", days)
	}
	if f.Examples == 0 {
		return f.EvalSet
	}
	return humanize.Count(f.Examples, "example") + " of " + f.EvalSet
}
