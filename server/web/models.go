package web

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/resultcache"
)

// recentModels is the number of the latest model versions that are offered for a comparison, and searched for
// experiments.
const recentModels = 200

// maxModelSets is the number of evaluation sets whose accuracy the list shows for one model version.
const maxModelSets = 4

// modelsView is the list of model versions, the latest first.
type modelsView struct {
	Rows    []modelRow
	Pager   pager
	Results deferred[modelResults]
	// Trainings is nil if no job has reported one.
	Trainings *deferred[trainingsView]
}

// Lines returns the model lines of the page's versions.
func (v modelsView) Lines() (lines []string) {
	for i := range v.Rows {
		lines = lists.AppendUnique(lines, v.Rows[i].ModelLine)
	}
	return lines
}

type modelRow struct {
	api.Model
	Name, URL string
	TrainedOn []link
	// OfLoop is nil unless a night has decided on the model.
	OfLoop *loopModel
}

// modelResults is the part of the list that needs SQL.
type modelResults struct {
	// Accuracies are by model version.
	Accuracies map[string][]modelAccuracy
	// Experiments link to the comparison of each arm's newest sealed model with that of its control.
	Experiments []link
}

// modelAccuracy is an accuracy with links to the model's examples, and to the wrong ones.
type modelAccuracy struct {
	verdicts.Accuracy
	URL, Wrong string
}

func withLinks(all []verdicts.Accuracy) []modelAccuracy {
	return lists.Map(all, func(a verdicts.Accuracy) modelAccuracy {
		return modelAccuracy{
			a,
			modelURL(a.Model, url.Values{"set": {a.Set}}),
			modelURL(a.Model, url.Values{"set": {a.Set}, "result": {"wrong"}}),
		}
	})
}

// models returns all model versions, the latest first.
func (r *request) models(ctx context.Context) ([]modelRow, error) {
	all, err := r.API.Models(ctx)
	rows := make([]modelRow, len(all))
	for i := range all {
		name := all[i].ModelLine + "@" + all[i].Version
		rows[i] = modelRow{Model: all[i], Name: name, URL: modelURL(name, nil)}
		for dataset := range strings.FieldsSeq(strings.ReplaceAll(all[i].TrainedOn, ",", " ")) {
			rows[i].TrainedOn = append(rows[i].TrainedOn, link{Text: dataset, URL: datasetURL(dataset)})
		}
	}

	lists.SortByDescending(rows, func(m modelRow) uint64 {
		if m.State == loop.TrainingRunning { // its epochs have no sequence
			return math.MaxUint64
		}
		return m.Sequence
	})
	return rows, err
}

// modelsOfRounds returns a line's sealed versions with outcomes that no other trial of their round outranks.
func modelsOfRounds(all []modelRow, line string) []modelRow {
	return lists.Filter(all, func(m modelRow) bool { return m.ModelLine == line && m.Sealed && m.Rows > 0 && len(m.OutrankedBy) == 0 })
}

// cachedForModels is like [cached], for a result that depends only on the outcomes of some models. A page's initial
// load includes their latest posts, whereas a live update (r.Live) may use an older result.
func cachedForModels[T any](
	ctx context.Context, r *request, models []modelRow, key []any, fetch func(context.Context) (T, error),
) (T, error) {
	revision := resultcache.Revision{Sequence: r.node.Sequence}
	atLeast := uint64(0)
	for _, m := range models {
		// The models' names extend the key, and their row counts, seals and sequences make up the revision.
		key = append(key, m.Name)
		revision.Inputs += fmt.Sprint(m.Rows, m.Sealed, m.Sequence, m.LateSequence, ";")
		if !r.Live {
			// The list of models may be newer than r.node.Sequence, which atLeast must not exceed.
			atLeast = max(atLeast, min(max(m.Sequence, m.LateSequence), revision.Sequence))
		}
	}
	return resultcache.Get(ctx, r.results, resultKey[T](r, key), revision, atLeast, fetch)
}

// evaluatedModels returns the spaces, campaigns and evaluation sets of some models, and of the latest others.
func (r *request) evaluatedModels(ctx context.Context, models []modelRow) ([]verdicts.Evaluated, error) {
	return cachedForModels(ctx, r, models, nil, func(ctx context.Context) ([]verdicts.Evaluated, error) {
		source := verdicts.Source{Query: r.API.OwnSQL, Sequence: r.node.Sequence}
		return source.Models(ctx, modelNames(models), recentModels)
	})
}

func modelNames(models []modelRow) []string {
	return lists.Map(models, func(m modelRow) string { return m.Name })
}

// loadModels shows a page of the model versions whose names contain the parameter q.
func loadModels(r *request) (page, error) {
	all, err := r.models(r.Context())
	if err != nil {
		return page{}, err
	}

	all = slices.DeleteFunc(all, func(m modelRow) bool {
		return !strings.Contains(strings.ToLower(m.Name), strings.ToLower(r.query("q")))
	})
	v := modelsView{Pager: r.pager(pageSize, len(all)), Rows: lists.Head(all[min(r.offset(), len(all)):], pageSize)}
	for _, line := range v.Lines() {
		l, err := r.loopOf(r.Context(), line)
		if err != nil {
			return page{}, err
		}
		for i, row := range v.Rows {
			v.Rows[i].OfLoop = cmp.Or(row.OfLoop, l.model(row.Name))
		}
	}
	if len(v.Rows) > 0 {
		loader := r.deferredLoader()
		v.Results.load(loader, func(ctx context.Context) (modelResults, error) { return r.modelResults(ctx, v.Rows) })
		lines := v.Lines()
		v.Trainings, err = r.trainings(loader, func(s sweep) bool { return slices.Contains(lines, s.Line) })
		loader.wait()
	}
	return page{Title: "Models", JSON: "/v1/models", Command: command("model", "list"), Data: v}, err
}

// modelResults queries the accuracies of some models, and finds those that can be compared with a control.
func (r *request) modelResults(ctx context.Context, models []modelRow) (modelResults, error) {
	out := modelResults{Accuracies: map[string][]modelAccuracy{}}
	names := modelNames(models)
	evaluated, err := r.evaluatedModels(ctx, models)
	if err != nil {
		return out, err
	}

	// Find each campaign's newest sealed model. The list is walked from the oldest, so a newer one overwrites an older.
	newest := map[string]string{}
	for _, e := range slices.Backward(evaluated) {
		if e.Sealed && e.Entry == 0 { // only the first model line that the campaign learns from counts
			newest[e.Campaign] = e.String()
		}
	}

	campaigns, err := r.API.Campaigns(ctx)
	if err != nil {
		return out, err
	}
	controls := map[string]string{}
	for _, c := range campaigns {
		controls[c.Name] = verdicts.ControlOf(c.Membership)
	}

	doneSpaces := map[string]bool{}
	for _, e := range evaluated {
		if !slices.Contains(names, e.String()) {
			continue
		}

		control := ""
		if controls[e.Campaign] != "" {
			control = newest[controls[e.Campaign]]
		}
		if control != "" && control != e.String() && newest[e.Campaign] == e.String() {
			out.Experiments = append(out.Experiments, link{
				Text: e.Campaign + " against its control",
				URL:  modelURL(e.String(), url.Values{"vs": {control}}),
			})
		}

		// One query per space yields the accuracies of all the page's models.
		if doneSpaces[e.Space] {
			continue
		}

		doneSpaces[e.Space] = true
		s, err := r.tables(ctx, e.Space)
		if err != nil {
			return out, err
		}

		// The limit allows for 100 evaluation sets per model.
		found, err := cachedForModels(ctx, r, models, []any{e.Space},
			func(ctx context.Context) ([]verdicts.Accuracy, error) {
				return s.Accuracies(ctx, verdicts.OutcomesOfModels(names...), 100*pageSize)
			})
		if err != nil {
			return out, err
		}

		for _, a := range withLinks(found) {
			out.Accuracies[a.Model] = lists.Head(append(out.Accuracies[a.Model], a), maxModelSets)
		}
	}

	return out, nil
}
