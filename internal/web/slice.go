package web

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"hone/api"
	"hone/internal/comparison"
	"hone/loop"
)

// sliceView is one slice of a campaign.
type sliceView struct {
	*campaignFrame
	Slice string
	// Boosts are the parts of the latest round that overlap with it by definition: the slice itself, and those that
	// contain it or that it contains.
	Boosts    []part
	Overrides []form
	Accuracy  deferred[accuracyCharts]
	Gates     deferred[api.PassRates]
	Overall   deferred[api.PassRates]
	// Columns show real failures beside the samples of the first and of the latest round.
	Columns []sliceColumn
}

type sliceColumn struct {
	Title, URL string
	Gallery    deferred[gallery]
	Empty      empty
}

// sliceSamples is the number of samples in a column of a slice's view.
const sliceSamples = 12

func loadSlice(r *request) (page, error) {
	f, err := r.openCampaign()
	if err != nil {
		return page{}, err
	}
	slice, selection := r.slice(), api.Selection{Where: r.where()}
	space, err := f.space()
	if err != nil {
		return page{}, err
	}
	if len(slice) == 0 {
		return page{}, &loop.Error{Field: "where", Problem: "the address names no slice", Remedy: "add ?where=FACTOR=LEVEL, or open a cell of the coverage map"}
	}
	if _, err := r.sliceOf(space); err != nil {
		return page{}, err
	}
	v := sliceView{campaignFrame: f, Slice: sliceName(slice)}
	decision, err := f.decision(f.Round)
	if err != nil {
		return page{}, err
	}
	if decision != nil {
		v.Boosts = first(slices.DeleteFunc(f.parts(decision), func(p part) bool {
			return len(p.Slice) == 0 || !within(p.Slice, slice) && !within(slice, p.Slice)
		}), maxParts)
	}
	policy, err := f.policy()
	if err != nil {
		return page{}, err
	}
	if policy != nil && policy.CanEdit {
		for _, verb := range []string{"pin", "ban"} {
			override := policy.override(f, verb, slice)
			override.Hidden["leave"], v.Overrides = "true", append(v.Overrides, override)
		}
	}
	slow := f.slowParts()
	v.Accuracy.load(slow, f.accuracy)
	v.Gates.load(slow, func(ctx context.Context) (api.PassRates, error) { return r.API.PassRates(ctx, f.Name, selection) })
	v.Overall.load(slow, func(ctx context.Context) (api.PassRates, error) { return r.API.PassRates(ctx, f.Name, api.Selection{}) })
	latest := f.Round
	v.Columns = make([]sliceColumn, 2+min(1, max(0, latest-1)))
	v.Columns[0].Title, v.Columns[0].Empty = "Real failures", empty{"No real failures", "The newest model has no failed outcome on a real example of this slice.", ""}
	v.Columns[0].Gallery.load(slow, f.realFailures)
	f.column(slow, &v.Columns[1], "Generated in round 1", api.SampleFilter{Selection: selection, Split: "train", Round: 1})
	if latest > 1 {
		f.column(slow, &v.Columns[2], "Generated in round "+strconv.Itoa(latest), api.SampleFilter{Selection: selection, Split: "train", Round: latest})
	}
	slow.wait()
	return f.page("", page{Title: v.Slice, JSON: r.forward(f.Route+"/accuracy", "where", "control", "exam"), Data: v}), nil
}

// sliceOf returns the slice in the request's URL, or an error if a space lacks its factors or levels.
func (r *request) sliceOf(space *loop.Space) (out loop.Slice, _ error) {
	levels := r.slice()
	for _, factor := range slices.Sorted(maps.Keys(levels)) {
		if space.Factor(factor) < 0 {
			return nil, loop.NotFound("where", "space %s@%d has no factor %q", space.Name, space.Version, factor)
		}
		p, err := space.Predicate("where", space.Factor(factor), levels[factor])
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}

// column loads the first samples that a filter selects.
func (f *campaignFrame) column(slow *slowParts, c *sliceColumn, title string, filter api.SampleFilter) {
	c.Title, c.URL, filter.Limit = title, withWhere(f.URL+"/samples", filter.Where), sliceSamples
	if filter.Round > 0 {
		c.URL += "&split=train&round=" + strconv.Itoa(filter.Round)
	}
	c.Empty = empty{"No samples of this slice yet", "A pin gives it a share of every round.", ""}
	c.Gallery.load(slow, func(ctx context.Context) (gallery, error) { return f.gallery(ctx, filter, api.ThumbnailOptions{}) })
}

// realFailures loads the real examples of the request's slice on which the campaign's newest model with such outcomes
// fails, on any evaluation set.
func (f *campaignFrame) realFailures(ctx context.Context) (g gallery, _ error) {
	curves, err := f.r.API.Accuracy(ctx, f.Name, api.AccuracyOptions{Selection: api.Selection{Where: f.r.where()}, Control: f.r.query("control"), Exam: f.r.query("exam")})
	if err != nil || curves.Model == "" {
		return g, err
	}
	m, err := f.r.openModels(ctx, curves.Model, "", curves.Exam)
	if err != nil || m.Obstacle != "" {
		return g, err
	}
	found, err := m.examples(ctx, &comparison.Listing{Result: "wrong", Real: true, Sort: "-loss", Limit: sliceSamples})
	g = found.Gallery
	g.Next = modelURL(m.Name, url.Values{"set": {m.set.Name}, "where": f.r.where(), "result": {"wrong"}})
	return g, err
}

// within reports whether inner has all conditions of outer.
func within(inner, outer map[string]string) bool {
	for factor, level := range outer {
		if inner[factor] != level {
			return false
		}
	}
	return true
}

// OverallRate returns a gate's pass rate in the whole campaign, or nil while it is unknown.
func (v sliceView) OverallRate(gate string) *float64 {
	if all := v.Overall.Value; all != nil {
		if i := slices.IndexFunc(all.Gates, func(g api.PassRate) bool { return g.Name == gate }); i >= 0 && all.Gates[i].Attempts > 0 {
			return &all.Gates[i].Rate
		}
	}
	return nil
}
