package web

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/report"
)

// fixedSamples is the number of pictures in a story's last step, which also has a table.
const fixedSamples = 4

// story follows one boosted slice through the loop, in three steps: the failures that caused the boost, the samples
// that were generated for it, and the results of the later models. An empty slice stands for the latest round's samples
// that follow failures anywhere in the space.
type story struct {
	api.Memory
	// URL leads to the slice's page, ReasonURL to the mixture that first boosted it, and SamplesURL to that round's samples.
	URL, ReasonURL, SamplesURL string
	Filters                    filters
	Failures                   deferred[sliceFailures]
	Generated                  deferred[gallery]
	Effect                     deferred[sliceEffect]
}

// sliceEffect is how the models have changed in a slice since its boost.
type sliceEffect struct {
	api.Age
	// Before is the last model before the boost, or nil if it has no outcomes in the slice.
	Before *api.AccuracyPoint
	// Later has the first model after the boost, and then the newest one, if that is another.
	Later []laterModel
	// Control is the counterpart of the newest model in the campaign ControlName, or nil.
	Control     *api.AccuracyPoint
	ControlName string
	// These are the results of Before, of the newest model and of Control in the whole space. They may be nil.
	OverallBefore  *api.AccuracyPoint
	Overall        laterModel
	OverallControl *api.AccuracyPoint
	// Fixed has examples that Before gets wrong, and the newest model gets right. It is nil if they share no examples.
	Fixed *examplesView
	// Note says what limits the comparison, if anything.
	Note string
}

type laterModel struct {
	*api.AccuracyPoint
	// URL leads to the comparison with the model before the boost.
	URL    string
	Change badge
}

// Newest returns the last of the later models, or nil.
func (e *sliceEffect) Newest() *laterModel {
	if len(e.Later) == 0 {
		return nil
	}
	return &e.Later[len(e.Later)-1]
}

// boostedSlices returns the slices that failures have boosted up to a round, those with the most samples first, and then
// the empty slice. The quarantined ones come last, because the campaign has stopped investing in them.
func boostedSlices(d *api.Decision, round int) []api.Memory {
	boosted := slices.Clone(d.Memory)

	anywhere := api.Memory{Name: sliceName(nil), Since: round}
	for _, c := range d.Components {
		if c.Domain != sample.Train.String() || c.Reason == nil {
			continue
		}
		if c.Replay || c.Over == string(space.OverCurriculum) {
			anywhere.Samples += c.Quota
			continue
		}

		// Only some strategies keep a memory.
		isListed := slices.ContainsFunc(boosted, func(m api.Memory) bool { return maps.Equal(m.Slice, c.Slice) })
		if len(c.Slice) > 0 && c.Reason.Failures > 0 && !isListed {
			since := cmp.Or(c.Reason.Since, round)
			boosted = append(boosted, api.Memory{Name: sliceName(c.Slice), Slice: c.Slice, Since: since, Samples: c.Quota})
		}
	}

	lists.SortByDescending(boosted, func(m api.Memory) uint64 { return m.Samples })
	if anywhere.Samples > 0 {
		boosted = append(boosted, anywhere)
	}
	isQuarantined := func(m api.Memory) bool { return m.Quarantined }
	quarantined := lists.Filter(boosted, isQuarantined)
	return append(slices.DeleteFunc(boosted, isQuarantined), quarantined...)
}

// story returns the story of the slice that the request's URL names, or else of the first of boosted. It is nil if
// there is none.
func (f *campaignFrame) story(loader *deferredLoader, boosted []api.Memory) *story {
	if len(boosted) == 0 {
		return nil
	}
	names := lists.Map(boosted, func(m api.Memory) string { return m.Name })
	s := &story{Memory: boosted[max(0, slices.Index(names, f.r.query("story")))]}
	s.Filters = f.r.filters("story", newChoice("story", "Slice", s.Name, lists.Head(names, maxParts)))
	s.URL = f.SliceURL(s.Slice)
	s.ReasonURL = f.r.with("round", strconv.Itoa(s.Since)) + "#mixture"
	s.SamplesURL = withQuery(f.URL+"/samples", url.Values{"where": api.Where(s.Slice), "split": {"train"}, "round": {strconv.Itoa(s.Since)}})

	inSlice := f.within(s.Slice)
	s.Failures.load(loader, func(ctx context.Context) (sliceFailures, error) {
		curves, err := f.r.API.Accuracy(ctx, f.Name, inSlice.r.accuracyOptions())
		if err != nil {
			return sliceFailures{}, err
		}
		before, _ := splitAtRound(curves.Slices[0].Campaign, s.Since)
		if before == nil {
			return sliceFailures{}, nil
		}
		sets, err := inSlice.r.openSets(ctx, modelOf(before), before.EvalSet)
		if err != nil {
			return sliceFailures{}, err
		}
		return findFailures(ctx, modelOf(before), lists.Prefer(sets, func(set *modelView) bool { return set.shownSet.Steers }))
	})
	s.Generated.load(loader, func(ctx context.Context) (gallery, error) {
		filter := api.SampleFilter{Where: api.Where(s.Slice), Split: "train", Round: s.Since, Limit: sliceSamples}
		g, err := inSlice.gallery(ctx, filter, api.ThumbnailOptions{})
		g.ID = "-generated"
		return g, err
	})
	s.Effect.load(loader, func(ctx context.Context) (sliceEffect, error) { return inSlice.effect(ctx, s.Since) })
	return s
}

// within returns the frame of a request whose URL selects a slice.
func (f *campaignFrame) within(slice map[string]string) *campaignFrame {
	query := url.Values{"where": api.Where(slice), "control": {f.r.query("control")}, "exam": {f.r.query("exam")}}
	narrowed := *f.r
	narrowed.Request = f.r.Clone(f.r.Context())
	narrowed.URL.RawQuery = query.Encode()
	return &campaignFrame{Campaign: f.Campaign, URL: f.URL, r: &narrowed}
}

// splitAtRound returns a curve's last point before a round, or nil, and its points from that round on.
func splitAtRound(curve []api.AccuracyPoint, round int) (before *api.AccuracyPoint, later []api.AccuracyPoint) {
	for i := range curve {
		if curve[i].Round >= round {
			return before, curve[i:]
		}
		before = &curve[i]
	}
	return before, nil
}

// effect compares the models before and since a round, in the request's slice.
func (f *campaignFrame) effect(ctx context.Context, round int) (e sliceEffect, _ error) {
	curves, err := f.r.API.Accuracy(ctx, f.Name, f.r.accuracyOptions())
	if err != nil {
		return e, err
	}
	curve := &curves.Slices[0]
	if len(f.r.where()) > 0 {
		curve = &curves.Slices[len(curves.Slices)-1]
	}
	before, later := splitAtRound(curve.Campaign, round)
	e.Age = curves.Age
	e.Before = before
	if before == nil || len(later) == 0 {
		return e, nil
	}

	shown := downsample(later, 2)
	for i := range shown {
		if err := e.compare(ctx, f.r, &shown[i], i == len(shown)-1); err != nil {
			return e, err
		}
	}
	e.Control = report.Counterpart(curve.Control, e.Newest().AccuracyPoint)
	e.ControlName = curves.Control

	overall := &curves.Slices[0]
	overallOf := func(model *api.AccuracyPoint) *api.AccuracyPoint {
		return lists.Find(overall.Campaign, func(p *api.AccuracyPoint) bool { return modelOf(p) == modelOf(model) })
	}
	e.OverallBefore = overallOf(before)
	e.Overall.AccuracyPoint = overallOf(e.Newest().AccuracyPoint)
	e.OverallControl = report.Counterpart(overall.Control, e.Newest().AccuracyPoint)
	return e, nil
}

// compare adds a later model. The newest also provides the overall change, the note and the fixed examples.
func (e *sliceEffect) compare(ctx context.Context, r *request, point *api.AccuracyPoint, isNewest bool) error {
	models, err := r.findModels(ctx, modelOf(point), modelOf(e.Before), point.EvalSet)
	if err != nil {
		return err
	}
	impact, err := cachedForModels(ctx, r, models.compared, []any{point.EvalSet, r.where()}, models.impactInSlice)
	if err != nil {
		return err
	}

	e.Later = append(e.Later, laterModel{point, examplesURL(point, e.Before, r.slice()), changeBadge(impact.Slices)})
	if !isNewest {
		return nil
	}

	e.Overall = laterModel{URL: examplesURL(point, e.Before, nil)}
	if impact.Everything.Examples > 0 {
		e.Overall.Change = changeBadge([]api.ImpactSlice{impact.Everything})
	}
	switch {
	case len(impact.Slices) == 0:
		e.Note = "A test of the change needs " + plural(verdicts.MinGroups, "example") + " of this slice for each model."
	case !impact.Paired:
		e.Note = "The models were evaluated on different examples. A set under fixed_evaluation shows smaller changes."
	case !impact.HeldOut:
		e.Note = "These examples also steer the campaign, so the gain may be overstated."
	}

	if !impact.Paired {
		return nil
	}
	err = models.chooseSet(ctx)
	if err != nil || models.Obstacle != "" || models.shownSet.HasCounts {
		return err
	}
	listing := &verdicts.Listing{Result: "fixed", Real: point.Origin == verdicts.Real, Sort: "-loss", Limit: fixedSamples}
	fixed, err := models.examples(ctx, listing)
	fixed.Gallery.ID = "-fixed"
	e.Fixed = &fixed
	return err
}

// impactInSlice compares the two models in the request's slice. The result is empty if they cannot be compared.
func (v *modelView) impactInSlice(ctx context.Context) (api.DatasetImpact, error) {
	if v.selection.Sides[0] == nil {
		return api.DatasetImpact{}, nil
	}
	slice, err := v.r.sliceOf(v.selection.Space)
	if err != nil {
		return api.DatasetImpact{}, err
	}

	request := v.selection
	request.Slices = []loop.Slice{slice}
	impact, err := request.Impact(ctx, [2]string{v.Control.Name, v.Name}, true)
	if err != nil {
		_, fatal := verdicts.Obstacle(err)
		return api.DatasetImpact{}, fatal
	}
	return impact.DatasetImpact, nil
}

// changeBadge names the result of the test of one slice. tested is empty if the slice has too few examples.
func changeBadge(tested []api.ImpactSlice) badge {
	switch {
	case len(tested) == 0:
		return badge{Text: "too few examples"}
	case !tested[0].Differs:
		return badge{Text: "no clear change"}
	case tested[0].B < tested[0].A: // these are failure rates
		return badge{"better", "good"}
	}
	return badge{"worse", "bad"}
}
