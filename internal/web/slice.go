package web

import (
	"context"
	"maps"
	"slices"

	"hone/api"
	"hone/loop"
)

// sliceView is one slice of a campaign.
type sliceView struct {
	*campaignFrame
	Slice string
	// Boosts are the parts of the latest round that overlap with it by definition: the slice itself, and those that
	// contain it or that it contains.
	Boosts     []part
	Overrides  []form
	Accuracy   deferred[accuracyCharts]
	Gates      deferred[api.PassRates]
	Overall    deferred[api.PassRates]
	Gallery    deferred[gallery]
	SamplesURL string
}

// sliceSamples is the number of samples that a slice's view shows.
const sliceSamples = 16

func loadSlice(r *request) (page, error) {
	f, err := r.openCampaign()
	if err != nil {
		return page{}, err
	}
	slice, selection := r.slice(), api.Selection{Where: r.where()}
	if err := f.checkSlice(slice); err != nil {
		return page{}, err
	}
	v := sliceView{campaignFrame: f, Slice: sliceName(slice), SamplesURL: withWhere(f.URL+"/samples", selection.Where)}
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
	v.Gallery.load(slow, func(ctx context.Context) (gallery, error) {
		return f.gallery(ctx, api.SampleFilter{Selection: selection, Limit: sliceSamples}, api.ThumbnailOptions{})
	})
	slow.wait()
	return f.page("", page{Title: v.Slice, JSON: r.forward(f.Route+"/accuracy", "where", "control", "exam"), Data: v}), nil
}

// checkSlice returns an error unless the campaign's space has a slice's factors and levels.
func (f *campaignFrame) checkSlice(slice map[string]string) error {
	space, err := f.space()
	if err != nil {
		return err
	}
	if len(slice) == 0 {
		return &loop.Error{Field: "where", Problem: "the address names no slice", Remedy: "add ?where=FACTOR=LEVEL, or open a cell of the coverage map"}
	}
	for _, factor := range slices.Sorted(maps.Keys(slice)) {
		if space.Factor(factor) < 0 {
			return loop.NotFound("where", "space %s has no factor %q", f.Space, factor)
		}
		if _, err := space.Predicate("where", space.Factor(factor), slice[factor]); err != nil {
			return err
		}
	}
	return nil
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
