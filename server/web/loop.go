package web

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/verdicts/promotion"
)

// loopView is the page of a nightly loop.
type loopView struct {
	api.LoopSummary
	Charts []*loopChart
	Rows   []loopRow
	Pager  pager
	// Answers is the URL of a detector's answered photographs, or "".
	Answers string
}

// loopRow is an entry of a loop's history.
type loopRow struct {
	Day   string
	Badge badge
	// Model is empty for an action on no model, and for a night without one.
	Model, Text   string
	Fixed, Random string
	// RandomDetail has the interval and the days of Random.
	RandomDetail string
}

var nightTones = map[string]string{
	api.NightPromoted: "good", api.NightRefused: "warn", api.NightWaiting: "warn", api.NightFailed: "bad",
	api.LoopDeployFailed: "bad",
}

func loadLoop(r *request) (page, error) {
	l, err := r.API.Loop(r.Context(), r.PathValue("name"))
	if err != nil {
		return page{}, err
	}

	shown := lists.Filter(l.Entries, func(e api.LoopEntry) bool { return e.Action != api.LoopDeployed })
	slices.Reverse(shown)
	v := &loopView{LoopSummary: l.LoopSummary, Charts: newLoopCharts(l.Entries), Pager: r.pager(pageSize, len(shown))}
	v.Rows = lists.Map(lists.Head(shown[min(r.offset(), len(shown)):], pageSize), newLoopRow)
	v.Answers, err = r.answersURL(&l)
	return page{Title: l.Name, JSON: "/v1/loops/" + l.Name, Command: command("status"), Data: v}, err
}

// answersURL returns the page of a loop's answered photographs, or "" unless its label queue asks for boxes.
func (r *request) answersURL(l *api.Loop) (string, error) {
	for _, e := range slices.Backward(l.Entries) {
		if e.Night == nil || e.Night.Photographs == nil || e.Night.Photographs.Dataset == "" {
			continue
		}

		queue, err := r.API.LabelQueue(r.Context(), l.Name, humanize.Unversioned(e.Night.Photographs.Dataset), false /* expired */)
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return "", err
		}
		if queue.Boxes {
			return labelsURL(l.Name, queue.Name) + "?list=answered", nil
		}
		break
	}
	return "", nil
}

func newLoopRow(e api.LoopEntry) loopRow {
	n := e.Night
	if n == nil {
		day, _, _ := strings.Cut(e.At, "T")
		return loopRow{
			Day:   day,
			Badge: badge{strings.ReplaceAll(e.Action, "_", " "), nightTones[e.Action]},
			Model: e.Model,
			Text:  strings.TrimSpace(e.Model + humanize.Optional(" by %s", e.Author) + humanize.Optional(": %s", e.Reason)),
		}
	}

	row := loopRow{Day: n.Day, Badge: badge{n.State, nightTones[n.State]}}
	row.Text = humanize.Optional("%s.", capitalise(n.Reason)) + humanize.Optional(" Edited: %s.", n.Edit)
	if p := n.Photographs; p != nil && p.Changed {
		row.Text += " The photographs have changed."
	}
	if p := n.Photographs; p != nil && p.FitsCamera {
		row.Text += " The camera was fitted."
	}
	if !promotion.IsDecided(n) {
		return row
	}

	row.Model = n.Model.Name
	if f := promotion.FixedFigure(n); f != nil {
		row.Fixed = formatFigure(f)
	}
	if f := promotion.RecentFigure(n); f != nil {
		row.Random = fmt.Sprintf("%s from %d answers", formatFigure(f), f.Examples)
		row.RandomDetail = strings.Join(slices.Compact([]string{f.FirstDay, f.LastDay}), " to ")
		if f.Interval != nil && f.Interval[0] < f.Interval[1] {
			interval := promotion.Format(f.Metric, f.Interval[0]) + " to " + promotion.Format(f.Metric, f.Interval[1])
			row.RandomDetail = interval + humanize.Optional(" · %s", row.RandomDetail)
		}
	}
	return row
}

// formatFigure names a figure's metric, because the fixed set and the answers may have different ones.
func formatFigure(f *api.ModelFigure) string {
	return humanize.Optional("%s ", f.Metric) + promotion.Format(f.Metric, f.Value)
}
