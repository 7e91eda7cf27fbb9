package web

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/verdicts/promotion"
)

// loopView is the page of a nightly loop.
type loopView struct {
	api.LoopSummary
	Chart *loopChart
	Rows  []loopRow
	Pager pager
}

// loopRow is an entry of a loop's history.
type loopRow struct {
	Day   string
	Badge badge
	// Model is empty for an action on no model, and for a night without one.
	Model, Text   string
	Fixed, Random string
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
	v := &loopView{LoopSummary: l.LoopSummary, Chart: newLoopChart(l.Entries), Pager: r.pager(pageSize, len(shown))}
	v.Rows = lists.Map(lists.Head(shown[min(r.offset(), len(shown)):], pageSize), newLoopRow)
	return page{Title: l.Name, JSON: "/v1/loops/" + l.Name, Command: command("status"), Data: v}, nil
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
		row.Fixed = promotion.Format(f.Metric, f.Value)
	}
	if f := promotion.RecentFigure(n); f != nil {
		row.Random = fmt.Sprintf("%s from %d answers", promotion.Format(f.Metric, f.Value), f.Examples)
	}
	return row
}

// loopChart shows the figures of the model that was in production after each night. Coordinates run from 0 to 100.
type loopChart struct {
	// Fixed and Random are paths. Changes has the places of the nights on which the photographs changed.
	Fixed, Random       string
	Changes             []float64
	Low, High           string
	First, Last, Metric string
}

// newLoopChart returns nil unless two nights have figures.
func newLoopChart(entries []api.LoopEntry) *loopChart {
	curve := promotion.Curve(entries)
	curve = lists.Filter(curve, func(p promotion.Point) bool { return p.Fixed != nil })
	if len(curve) < 2 {
		return nil
	}

	last := curve[len(curve)-1]
	c := &loopChart{First: curve[0].Night.Day, Last: last.Night.Day, Metric: last.Fixed.Metric}
	valueOf := func(f *api.ModelFigure) float64 {
		if f == nil || f.Metric != c.Metric {
			return math.NaN()
		}
		return f.Value
	}
	fixed := lists.Map(curve, func(p promotion.Point) float64 { return valueOf(p.Fixed) })
	random := lists.Map(curve, func(p promotion.Point) float64 { return valueOf(p.Random) })

	known := slices.DeleteFunc(slices.Concat(fixed, random), math.IsNaN)
	margin := max(.05*(slices.Max(known)-slices.Min(known)), .005)
	low := slices.Min(known) - margin
	high := slices.Max(known) + margin
	if c.Metric == "" {
		low = max(0, low)
		high = min(1, high)
	}
	c.Low = promotion.Format(c.Metric, low)
	c.High = promotion.Format(c.Metric, high)

	x := func(i int) float64 { return math.Round(1e4*float64(i)/float64(len(curve)-1)) / 100 }
	draw := func(values []float64) string {
		var path strings.Builder
		for i, value := range values {
			if math.IsNaN(value) {
				continue
			}
			point := fmt.Sprintf("%g,%.1f", x(i), 100*(high-value)/(high-low))
			if i == 0 || math.IsNaN(values[i-1]) {
				path.WriteString("M" + point)
			}
			path.WriteString("L" + point)
		}
		return path.String()
	}
	c.Fixed = draw(fixed)
	c.Random = draw(random)
	for i, p := range curve {
		if p.Night.Photographs != nil && p.Night.Photographs.Changed {
			c.Changes = append(c.Changes, x(i))
		}
	}
	return c
}
