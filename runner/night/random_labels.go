package night

import (
	"cmp"
	"context"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/dataio/labelled"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/training/trainer"
)

// This file has the command predict measure two models on the random labels since the photographs last changed.

const (
	// randomSet is the evaluation set of the random labels.
	randomSet = "random-labels"
	// randomName is in the name of each of their files.
	randomName = "hone-random"
	// A night asks for randomLabels, and a change of the photographs for auditLabels.
	randomLabels = 2
	auditLabels  = 100
	// The models are measured on the newest maxRandomLabels.
	maxRandomLabels = 200
	// An alert on the photographs within sameChangeNights of another is about the same change. One that ends within
	// usualAfterNights says that they have changed back; later, they have merely become usual.
	sameChangeNights = 4
	usualAfterNights = 14
)

// randomSetVersion returns the evaluation set of tonight's random labels.
func (r *nightRun) randomSetVersion() string { return humanize.Versioned(randomSet, r.night.Number) }

// dueRandomLabels returns how many of the auditLabels for the last change have not been asked for.
func (r *nightRun) dueRandomLabels() int {
	switch {
	case !r.night.Photographs.CanMeasure:
		return 0
	case r.night.Photographs.Changed:
		return auditLabels
	}
	return r.terms.DueRandomLabels
}

// randomLabels returns the random labels since the photographs last changed, or nil, and a folder of their images.
func (r *nightRun) randomLabels(ctx context.Context) (_ *labelled.Set, images string, _ error) {
	if r.night.Photographs == nil || r.night.Photographs.Changed {
		return nil, "", nil
	}
	answers, err := r.answers(ctx)
	if err != nil {
		return nil, "", err
	}
	rows, err := files.Rows(ctx, r.ws.Client, answers.Random)
	if err != nil {
		return nil, "", err
	}

	since := cmp.Or(r.standing.LastChange(), &api.Night{}).Day
	rows = lists.Filter(rows, func(row api.Row) bool { return r.dayOf(&row) >= since })
	lists.SortByDescending(rows, func(row api.Row) string { return r.dayOf(&row) })
	return r.writeAnswers(ctx, randomName, lists.Head(rows, maxRandomLabels))
}

// postRandomResults posts the results on the random labels, and returns the nights whose models have them.
func (r *nightRun) postRandomResults(ctx context.Context) (measured []*api.Night, _ error) {
	if r.ws.Predict == "" {
		return nil, nil
	}
	set, images, err := r.randomLabels(ctx)
	if err != nil || set == nil {
		return nil, err
	}
	r.randomCount = int64(len(set.Examples))

	// The model in production is first, so that the alerts watch its results.
	measured = []*api.Night{&r.night}
	if production := r.standing.Production(); production != nil {
		if err := r.results.Keep(production); err != nil {
			r.ws.Warnf("The model in production is not measured on the random labels: %v.", err)
		} else {
			measured = []*api.Night{production, &r.night}
		}
	}

	random := r.asEvaluationSet(set)
	for _, night := range measured {
		predictions, err := r.predict(ctx, night, images)
		if err != nil {
			return nil, err
		}
		if _, err := r.postPredictions(ctx, night.Model.Name, predictions, random); err != nil {
			return nil, err
		}
	}
	return measured, nil
}

// postPredictions also accepts a classifier's table that has only a score for each class.
func (r *nightRun) postPredictions(ctx context.Context, model, table string, on *trainer.Labelled) (int64, error) {
	examples, failure := r.ws.Trainer.PostPredictions(ctx, model, table, on)
	if failure == nil || r.ws.Script.Format != "imagefolder" {
		return examples, failure
	}

	topClasses, _ := files.WriteTopClasses(table, on.Has, r.offeredClasses()) // the first error says more
	if topClasses == "" {
		return 0, failure
	}
	return r.ws.Trainer.PostPredictions(ctx, model, topClasses, on)
}

func (r *nightRun) asEvaluationSet(set *labelled.Set) *trainer.Labelled {
	// East of Greenwich, a night's day may not have begun in UTC, and the server rejects a date in the future.
	today := time.Now().UTC().Format(time.DateOnly)
	dayOf := func(example string) string {
		day, _, _ := strings.Cut(filepath.Base(example), "_")
		if _, err := time.Parse(time.DateOnly, day); err != nil {
			return ""
		}
		return min(day, today)
	}

	stems := lists.Set(lists.Map(set.Examples, func(e labelled.Example) string { return files.StemOf(e.Path) }))
	return &trainer.Labelled{
		GroundTruth: set.Dir,
		EvalSet:     r.randomSetVersion(),
		Classes:     r.local.Classes,
		DayOf:       dayOf,
		Has:         func(example string) bool { return stems[files.StemOf(example)] },
	}
}

// noticeChange notes whether the server's alerts say that tonight's photographs are unlike the earlier ones.
func (r *nightRun) noticeChange(ctx context.Context) error {
	photographs := r.night.Photographs
	if photographs == nil {
		return nil
	}
	if photographs.Dataset == "" {
		return nil
	}
	list, err := r.ws.Client.Alerts(ctx, api.AlertOptions{})
	if err != nil {
		return err
	}

	own := lists.Filter(list.Alerts, func(a api.Alert) bool { return a.Space == r.name && a.Rule == api.RulePhotographs })
	open := lists.Map(own, func(a api.Alert) string { return a.ID })
	nightsSince := math.MaxInt
	if change := r.standing.LastChange(); change != nil {
		nightsSince = r.night.Number - change.Number
	}

	isNew := slices.ContainsFunc(open, func(id string) bool { return !slices.Contains(r.terms.PhotographAlerts, id) })
	hasReturned := len(open) == 0 && len(r.terms.PhotographAlerts) > 0 && nightsSince < usualAfterNights
	photographs.Changed = photographs.Changed || hasReturned || (isNew && nightsSince > sameChangeNights)
	r.terms.PhotographAlerts = open
	r.terms.NeedsCamera = r.terms.NeedsCamera || (photographs.Changed && r.ws.Camera.Enabled)
	return nil
}
