package web

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"strconv"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report"
)

// sliceView is one slice of a campaign.
type sliceView struct {
	*campaignFrame
	Slice string
	// Boosts are the parts of the latest round whose conditions include its own, or are included in them.
	Boosts []mixturePart
	// Overrides are the forms that pin or ban the slice in the campaign's policy.
	Overrides []form
	Accuracy  deferred[accuracyCharts]
	// Gates has the gates' pass rates in the slice, and Overall those in the whole campaign.
	Gates   deferred[api.PassRates]
	Overall deferred[api.PassRates]
	// Failures stand beside Columns, which have the samples of an early and of the latest round.
	Failures deferred[sliceFailures]
	Columns  []*sliceColumn
}

type sliceColumn struct {
	Title, URL string
	Gallery    deferred[gallery]
	Empty      emptyState
}

// sliceSamples is the number of samples in a column of a slice's view.
const sliceSamples = 12

// maxSearchedSets bounds the evaluation sets that are searched for failures.
const maxSearchedSets = 8

func loadSlice(r *request, f *campaignFrame) (page, error) {
	slice := r.slice()
	selection := api.Selection{Where: r.where()}
	space, err := f.space()
	if err != nil {
		return page{}, err
	}
	if len(slice) == 0 {
		return page{}, invalid.Errorf("where", "the address names no slice").
			WithRemedy("add ?where=FACTOR=LEVEL, or open a cell of the coverage map")
	}
	if _, err := r.sliceOf(space); err != nil {
		return page{}, err
	}

	v := sliceView{campaignFrame: f, Slice: sliceName(slice)}
	firstRound := 1
	decision, err := f.decision(f.Round)
	if err != nil {
		return page{}, err
	}

	if decision != nil {
		overlaps := func(p mixturePart) bool {
			return len(p.Slice) > 0 && (lists.HasEntries(p.Slice, slice) || lists.HasEntries(slice, p.Slice))
		}
		v.Boosts = lists.Head(lists.Filter(f.parts(decision), overlaps), maxParts)
		remembered, _ := lists.First(decision.Memory, func(m api.Memory) bool { return maps.Equal(m.Slice, slice) })
		if remembered.Since < f.Round {
			firstRound = max(1, remembered.Since)
		}
	}

	policy, err := f.policy()
	if err != nil {
		return page{}, err
	}

	if policy != nil && policy.CanEdit {
		for _, verb := range []string{"pin", "ban"} {
			override := policy.override(f, verb, slice)
			override.Hidden["leave"] = "true" // continue on the decisions page: see changeOverride
			v.Overrides = append(v.Overrides, override)
		}
	}

	// Load the slice's accuracy, and its pass rates beside those of the whole campaign.
	loader := f.deferredLoader()
	v.Accuracy.load(loader, f.accuracy)
	v.Gates.load(loader, func(ctx context.Context) (api.PassRates, error) {
		return r.API.PassRates(ctx, f.Name, selection)
	})
	v.Overall.load(loader, func(ctx context.Context) (api.PassRates, error) {
		return r.API.PassRates(ctx, f.Name, api.Selection{})
	})

	// Load the columns of images: the failures, the round of the first boost or else round 1, and the latest round.
	v.Failures.load(loader, f.newestFailures)
	v.addRound(loader, firstRound)
	if f.Round > 1 {
		v.addRound(loader, f.Round)
	}

	loader.wait()
	return f.page("", page{
		Title: v.Slice,
		JSON: withQuery(f.Route+"/accuracy", url.Values{
			"where":       r.URL.Query()["where"],
			"control":     {r.query("control")},
			"exam":        {r.query("exam")},
			"prefer_real": {"true"},
		}),
		Data: v,
	}), nil
}

// sliceOf returns the slice in the request's URL, or an error if a space lacks its factors or levels.
func (r *request) sliceOf(space *loop.Space) (out loop.Slice, _ error) {
	levels := r.slice()
	for _, factor := range lists.SortedKeys(levels) {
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

// addRound loads a column with training samples of a round.
func (v *sliceView) addRound(loader *deferredLoader, round int) {
	number := strconv.Itoa(round)
	filter := api.SampleFilter{
		Selection: api.Selection{Where: v.r.where()},
		Split:     "train",
		Round:     round,
		Limit:     sliceSamples,
	}
	c := &sliceColumn{
		Title: "Generated in round " + number,
		URL:   withWhere(v.URL+"/samples", filter.Where) + "&split=train&round=" + number,
		Empty: emptyState{"No samples of this slice yet", "A pin gives it a share of every round.", ""},
	}
	c.Gallery.load(loader, func(ctx context.Context) (gallery, error) {
		g, err := v.gallery(ctx, filter, api.ThumbnailOptions{})
		g.ID = "-" + number
		return g, err
	})
	v.Columns = append(v.Columns, c)
}

// sliceFailures are some examples of a slice on which a model fails.
type sliceFailures struct {
	examplesView
	// Model is empty if no model has outcomes. Sets are those with examples of the slice: the one that has the failures,
	// or else all that were searched.
	Model string
	Sets  []string
	// IsReal is set if only real examples were counted.
	IsReal bool
	// URL leads to all failures.
	URL string
}

// newestFailures takes the model and the set from the request's URL. The default is the campaign's newest model with
// outcomes on real examples, or else its newest model.
func (f *campaignFrame) newestFailures(ctx context.Context) (sliceFailures, error) {
	name := f.r.query("model")
	firstSet := f.r.query("set")
	if name == "" {
		curves, err := f.r.API.Accuracy(ctx, f.Name, f.r.accuracyOptions())
		if err != nil || len(curves.Slices[0].Campaign) == 0 {
			return sliceFailures{}, err
		}
		name = cmp.Or(curves.Model, modelOf(report.NewFigure(&curves.Slices[0]).Now))
		firstSet = cmp.Or(firstSet, curves.Exam)
	}

	sets, err := f.r.openSets(ctx, name, firstSet)
	if err != nil {
		return sliceFailures{}, err
	}
	return findFailures(ctx, name, sets)
}

// openSets opens a model on firstSet, and then on its other sets, unless the request's URL names one. It omits the sets
// without examples.
func (r *request) openSets(ctx context.Context, name, firstSet string) (opened []*modelView, _ error) {
	sets := []string{firstSet}

	// The model's sets are known only once it has been opened, so the list grows in the first iteration.
	for i := 0; i < min(len(sets), maxSearchedSets); i++ {
		model, err := r.openModels(ctx, name, "", sets[i])
		if err != nil {
			return nil, err
		}
		if i == 0 && r.query("set") == "" {
			sets = append(sets, model.allSets...)
		}
		if model.Obstacle == "" {
			opened = append(opened, model)
		}
	}
	return opened, nil
}

// findFailures returns a model's failures in the request's slice, from the first set that has any. It prefers real examples.
func findFailures(ctx context.Context, name string, sets []*modelView) (sliceFailures, error) {
	none := sliceFailures{Model: name}
	for _, onlyReal := range []bool{true, false} {
		for _, model := range sets {
			if onlyReal && model.shownSet.Origin == verdicts.Synthetic {
				continue
			}
			found, err := model.examples(ctx, &verdicts.Listing{Result: "wrong", Real: onlyReal, Sort: "-loss", Limit: sliceSamples})
			if err != nil {
				return none, err
			}

			set := model.shownSet.Name
			if found.Counts["wrong"] > 0 {
				found.Gallery.ID = "-failed"
				all := modelURL(name, url.Values{"set": {set}, "where": model.r.where(), "result": {"wrong"}})
				return sliceFailures{examplesView: found, Model: name, Sets: []string{set}, IsReal: onlyReal, URL: all}, nil
			}
			if found.Counts[anyResult] > 0 {
				none.Sets = lists.AppendUnique(none.Sets, set)
			}
		}
	}
	return none, nil
}

// OverallRate returns a gate's pass rate in the whole campaign, or nil while it is unknown.
func (v sliceView) OverallRate(gate string) *float64 {
	if all := v.Overall.Value; all != nil {
		found := lists.Find(all.Gates, func(g *api.PassRate) bool { return g.Name == gate })
		if found != nil && found.Attempts > 0 {
			return &found.Rate
		}
	}
	return nil
}
