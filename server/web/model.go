package web

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/server/report"
)

// A model's page counts at most maxLevels levels, and shows at most maxSliceRows of them.
const maxLevels, maxSliceRows = 256, 12

const onlySummaries = "The results on this set are figures of classes or of the whole set."

// modelView is a model version on one evaluation set, alone or beside a control.
type modelView struct {
	modelRow
	// Control is nil without a comparison.
	Control *modelRow
	// Campaign is the one whose learn_from entry defines a failure, if any.
	Campaign string
	// Obstacle says why there are no examples to show.
	Obstacle string
	// MissingSet is the set that the URL names, if the model has no results on it.
	MissingSet string
	Choices    filters
	Examples   examplesView
	Summary    deferred[modelSummary]
	Confusion  deferred[confusionView]
	// Errors, if set, replace the obstacle.
	Errors *detectorErrors
	// Comparison is set while the page waits for the comparison that chooses its set, or if that has failed.
	Comparison *deferred[*verdicts.Gate]
	// Classes is the table of results by class. It is empty if the model has none.
	Classes deferred[report.ClassTable]
	// Trainings is the model's sweep, or nil.
	Trainings *deferred[trainingsView]

	r *request
	// compared has the control, if any, and then the model.
	compared  []modelRow
	selection verdicts.Request
	// shownSet is one of allSets, the model's evaluation sets.
	shownSet verdicts.Set
	allSets  []string
	// controls are the versions that the model can be compared with.
	controls []string
	// awaitsGate is set if the examples are listed while the comparison in the field gate is being computed.
	awaitsGate bool
	// gate is the result of "hone model compare", if the page shows that.
	gate *verdicts.Gate
}

// modelSummary is the accuracy over the whole set, and by level.
type modelSummary struct {
	verdicts.Result
	// Verdict is empty without a control. If Obstacle is set, it is the only field.
	Verdict, Obstacle string
	// ExperimentURL is set if the two models are of one experiment.
	ExperimentURL string
	Notes         []string
	Slices        []modelSlice
	// Omitted counts the levels that are not shown.
	Omitted int
}

type modelSlice struct {
	Name string
	// URL shows the examples that were fixed or broken, or else the wrong ones. Beside shows them beside generated
	// samples.
	URL, Beside       string
	Examples          int64
	Accuracy, Control float64
	Change            badge
}

// openModels finds a model version, its control unless that is empty, and the evaluation set to show, which is chosen
// if set is empty.
func (r *request) openModels(ctx context.Context, name, control, set string) (*modelView, error) {
	view, err := r.findModels(ctx, name, control, set)
	if err != nil || view.selection.Space == nil {
		return view, err
	}
	if view.Obstacle == "" {
		view.compareVersions()
		view.listEarly(ctx)
		if view.Comparison != nil {
			return view, nil
		}
		if err := view.chooseSet(ctx); err != nil {
			return nil, err
		}
	}
	view.addChoices(control)
	return view, nil
}

// findModels is the first step of [request.openModels]. It neither compares the models nor chooses a set.
func (r *request) findModels(ctx context.Context, name, control, set string) (*modelView, error) {
	all, err := r.models(ctx)
	if err != nil {
		return nil, err
	}

	// The control is the version that the model is compared with.
	view := &modelView{r: r}
	for _, wanted := range nonEmpty(control, name) {
		model, ok := lists.First(all, func(model modelRow) bool { return model.Name == wanted })
		if !ok {
			return nil, loop.NotFound("model", "there is no model version %q", wanted)
		}
		view.compared = append(view.compared, model)
	}

	view.modelRow = view.compared[len(view.compared)-1]

	if control != "" {
		view.Control = &view.compared[0]
	}
	evaluated, err := r.evaluatedModels(ctx, view.compared)
	if err != nil {
		return nil, err
	}

	// A version may have outcomes in several spaces. The set decides which.
	inSpaces := lists.Filter(evaluated, func(e verdicts.Evaluated) bool { return e.String() == name })
	if len(inSpaces) == 0 {
		view.Obstacle = name + " has no outcomes."
		if view.StartedAt != "" && !view.Sealed {
			view.Obstacle += " When its training finishes, the results of the final epoch become its outcomes."
		}
		return view, nil
	}

	setName, _ := splitVersion(set)
	isRequestedSet := func(s string) bool { return strings.HasPrefix(s+"@", setName+"@") } // NAME or NAME@VERSION
	model := inSpaces[0]
	for _, e := range inSpaces {
		view.allSets = append(view.allSets, e.Sets...)
		if slices.ContainsFunc(e.Sets, isRequestedSet) {
			model = e
		}
	}

	if set != "" && !slices.ContainsFunc(view.allSets, isRequestedSet) {
		view.MissingSet = set
		set = ""
	}

	// Build the comparison: Sides[0] is the control, and Sides[1] the model. The models of the line's rounds are offered
	// as controls, and then the latest other versions with outcomes in the same space.
	view.Campaign = model.Campaign
	view.selection = verdicts.Request{EvalSet: set, BySeed: control != ""}
	if task := r.query("task"); task != "" {
		view.selection.Task = &task
	}

	view.controls = modelNames(lists.Head(lists.Filter(modelsOfRounds(all, view.ModelLine), func(m modelRow) bool {
		return m.Name != name
	}), recentModels))
	view.selection.Sides[1] = []verdicts.Model{model.Model}
	for _, e := range evaluated {
		if e.Space == model.Space && e.String() != name {
			view.controls = lists.AppendUnique(view.controls, e.String())
			if e.String() == control {
				view.selection.Sides[0] = []verdicts.Model{e.Model}
			}
		}
	}

	view.selection.Source, err = r.tables(ctx, model.Space)
	if err != nil {
		return nil, err
	}

	if control != "" && view.selection.Sides[0] == nil {
		view.Obstacle = "No comparison: " + control +
			" is not another model version with outcomes in the space " + model.Space + "."
	}
	return view, nil
}

// chooseSet chooses the evaluation set to show. If there is none, it sets the obstacle, which replaces the examples.
func (v *modelView) chooseSet(ctx context.Context) (err error) {
	key := []any{v.selection.EvalSet, v.r.query("task"), len(v.selection.Sides[0])}
	v.shownSet, err = cachedForModels(ctx, v.r, v.compared, key, v.inspect)
	if err != nil {
		v.Obstacle, err = verdicts.Obstacle(err)
		return err
	}
	v.selection.EvalSet = v.shownSet.Name
	return nil
}

// inspect returns the set to show. For a single model, the default is a set with real examples.
func (v *modelView) inspect(ctx context.Context) (verdicts.Set, error) {
	request := v.selection
	if request.EvalSet == "" && request.Sides[0] == nil {
		return request.InspectReal(ctx)
	}
	return request.Inspect(ctx)
}

// addChoices adds the choices of the set, the task and the control.
func (v *modelView) addChoices(control string) {
	set := v.selection.EvalSet

	// If the set has only one version, select it by its full name.
	versions := lists.Filter(v.allSets, func(s string) bool { return strings.HasPrefix(s+"@", set+"@") })
	if len(versions) == 1 {
		set = versions[0]
	}

	// A campaign's own set stays unnamed in the URL, so that a comparison can choose the one that both models share.
	sets := newChoice("set", "On", set, v.allSets)
	if v.r.query("set") == "" && loop.EvaluatedCampaign(set) != "" {
		lists.Find(sets.Options, func(o *option) bool { return o.Selected }).Value = ""
	}

	choices := []choice{sets, newChoice("vs", "Compare with", control, v.controls, option{Text: "no other model"})}
	tasks := lists.Map(v.selection.Space.Tasks, func(task space.Task) string { return task.Name })
	if len(tasks) > 1 {
		choices = append(choices,
			newChoice("task", "Task", v.r.query("task"), tasks, option{Text: "all tasks together"}))
	}

	v.Choices = v.r.filters("model", choices...)
	v.Choices.Kept.Del("offset")
	v.Choices.Kept.Del("result") // fixed and broken need a control
}

func (v *modelView) examples(ctx context.Context, l *verdicts.Listing) (examplesView, error) {
	return v.r.examples(ctx, v.selection.Space, l, []any{v.selection.Sides, v.shownSet, v.r.query("task")},
		func(ctx context.Context) (verdicts.Page, error) {
			return v.selection.Examples(ctx, &v.shownSet, l)
		})
}

func loadModel(r *request) (page, error) {
	ctx := r.Context()
	ofLoop, err := r.openLoopModel(r.PathValue("model"))
	if err != nil {
		return page{}, err
	}
	v, err := r.openModels(ctx, r.PathValue("model"), r.query("vs"), r.query("set"))
	if err != nil {
		return page{}, err
	}
	v.OfLoop = ofLoop
	if v.Comparison != nil {
		return page{Title: v.Name, JSON: "/v1/models", Data: v}, nil
	}
	if v.shownSet.OnlySummaries {
		v.Obstacle = onlySummaries
	}
	if v.Obstacle != "" {
		v.Errors, err = v.detectorErrors(ctx)
		if err != nil {
			return page{}, err
		}
		loader := r.deferredLoader()
		v.Classes.load(loader, v.classes)
		v.Trainings, err = r.trainings(loader, v.isTrialOf)
		loader.wait()
		if table := v.Classes.Value; table != nil && len(table.Rows) > 0 && (v.Control == nil || table.HasControl) {
			v.Obstacle = onlySummaries
		}
		return page{Title: v.Name, JSON: "/v1/models", Data: v}, err
	}

	// Without pairs, no example is fixed or broken.
	result := r.query("result")
	if v.IsUnpaired() && (result == "fixed" || result == "broken") {
		result = anyResult
	}
	listing := &verdicts.Listing{
		Result: result,
		Sort:   cmp.Or(r.query("sort"), "-loss"),
		Offset: r.offset(),
		Limit:  galleryPage,
		Cell:   verdicts.Cell{Label: r.query("label"), Prediction: r.query("prediction")},
	}
	v.Examples, err = v.examples(ctx, listing)
	if err != nil {
		return page{}, err
	}

	v.Examples.OnlyCounted = v.shownSet.HasCounts

	// Offer the filters by result, with their counts, and those by level. An example is fixed if the control failed on
	// it and the model does not, and broken in the opposite case. For segments, a link's URL is the parameter's value.
	for _, result := range []string{anyResult, "fixed", "broken", "wrong", "right"} {
		if n, ok := v.Examples.Counts[result]; ok {
			v.Examples.Results = append(v.Examples.Results, link{
				Text: capitalise(cmp.Or(result, "all")) + " " + count(float64(n)),
				URL:  result,
			})
		}
	}

	sort, err := r.sortChoice(ctx, &v.selection.Source, "true", listing.Sort, "loss", "score")
	if err != nil {
		return page{}, err
	}

	v.Examples.Results = r.segments("result", v.Examples.Results...)
	v.Examples.Filters = r.levelFilters(v.selection.Space, sort)

	// The summary and the confusion matrix count the whole set, so the page does not wait long for them.
	loader := r.deferredLoader()
	if !v.awaitsGate {
		v.Summary.load(loader, func(ctx context.Context) (modelSummary, error) {
			return cachedForModels(ctx, r, v.compared,
				[]any{v.shownSet, r.query("set"), r.query("task"), v.selection.Space.Version}, v.summarise)
		})
	}
	v.Classes.load(loader, v.classes)
	v.Confusion.load(loader, func(ctx context.Context) (confusionView, error) { return v.confusion(ctx, listing) })
	v.Trainings, err = r.trainings(loader, v.isTrialOf)
	loader.wait()

	p := page{Title: v.Name, JSON: sqlRoute(v.Examples.Query), Data: v}
	if v.gate != nil {
		p.Command = command("model", "compare", v.Control.Name, v.Name)
		if r.query("set") != "" {
			p.Command += " --eval-set " + humanize.ShellQuote(v.gate.EvalSet)
		}
	}
	return p, err
}

// classes returns the results by class on the shown set. A model without examples has no shown set.
func (v *modelView) classes(ctx context.Context) (report.ClassTable, error) {
	if len(v.allSets) == 0 {
		return report.ClassTable{}, nil
	}

	set := cmp.Or(v.selection.EvalSet, v.allSets[0])
	task := v.r.query("task")
	controls := lists.Map(v.selection.Sides[0], verdicts.Model.String)
	return cachedForModels(ctx, v.r, v.compared, []any{set, task}, func(ctx context.Context) (report.ClassTable, error) {
		return report.Classes(ctx, &v.selection.Source, set, task, []string{v.Name}, controls)
	})
}

// summarise measures the model, or compares it with the control, overall and for each level.
func (v *modelView) summarise(ctx context.Context) (out modelSummary, err error) {
	request := v.selection
	space := v.selection.Space
	where := map[string]string{} // from a slice's name to its URL parameter

	// Request a slice for each level, but skip a factor whose levels would exceed maxLevels.
	allLevels := 0
	for f, factor := range space.Factors {
		allLevels += len(factor.Levels)
		if len(request.Slices)+len(factor.Levels) > maxLevels {
			continue
		}
		for level := range factor.Levels {
			slice := loop.Slice{{Factor: f, Level: level}}
			request.Slices = append(request.Slices, slice)
			where[space.Describe(slice)] = factor.Name + "=" + factor.Levels[level].Name
		}
	}

	switch {
	case v.gate != nil:
		out.Set.Origin = v.gate.Origin
	case v.Control != nil:
		out.Result, err = request.Compare(ctx)
	case v.shownSet.Origin == verdicts.Mixed:
		request.OnlyReal = true
		out.Result, err = request.Measure(ctx)
	default:
		out.Result, err = request.MeasureOn(ctx, v.shownSet)
	}
	if err != nil {
		out.Obstacle, err = verdicts.Obstacle(err)
		return out, err
	}

	query := url.Values{"set": {v.shownSet.Name}, "task": {v.r.query("task")}}
	if v.Control != nil {
		query.Set("vs", v.Control.Name)
	}
	if v.gate != nil {
		if v.IsUnpaired() {
			query.Set("set", v.r.query("set"))
		}
		out.Verdict, out.Notes = describeGate(v.gate)
		isShown := func(s api.ImpactSlice) bool {
			return where[s.Name] != "" && (s.Differs || s.Examples >= verdicts.MinGroups)
		}
		out.Slices = v.sliceRows(lists.Filter(v.gate.Slices, isShown), where, query)
		out.Omitted = allLevels - len(out.Slices)
		return out, nil
	}

	out.Notes = out.Set.Caveats()
	if v.Control != nil {
		out.Verdict = out.Figures(v.Name, v.Control.Name)
		out.Notes = append([]string{out.Scope()}, out.Warnings...)

		// The experiment's verdict may have more seeds than these two models.
		campaign, _ := v.r.API.Campaign(ctx, v.Campaign) // the model may have none
		if m := campaign.Membership; m.Counterpart != "" && m.Counterpart == out.Sides[0][0].Campaign {
			out.Notes = out.Warnings
			out.ExperimentURL = armURL(m)
		}
	}

	overall, bySlice := request.BySlice(&out.Result)
	if overall.Examples > out.Examples {
		out.Notes = append(out.Notes,
			"The accuracy is the share of correct outcomes. Examples have several, such as one for each object or task, and are wrong if any fails.")
	}
	if slices.ContainsFunc(v.compared, func(m modelRow) bool { return !m.Sealed }) {
		out.Notes = append(out.Notes,
			"A version that is not sealed may lack outcomes. If an example was posted again, all its rows count until then.")
	}

	out.Slices = v.sliceRows(bySlice, where, query)
	out.Omitted = allLevels - len(out.Slices)
	return out, nil
}

// describeGate returns a comparison's overall result and its notes.
func describeGate(g *verdicts.Gate) (verdict string, notes []string) {
	if !g.Paired {
		verdict = fmt.Sprintf("%s %s, %s %s, on different examples of %s", g.B, humanize.Percent(1-g.Everything.B),
			g.A, humanize.Percent(1-g.Everything.A), g.EvalSet)
		return verdict, g.Notes
	}

	notes = []string{"Paired by example on " + cmp.Or(strings.TrimPrefix(g.EvalSet, loop.NoEvalSet), "the unnamed set") + "."}
	for _, set := range g.Sets {
		if len(set.Worse) > 0 {
			notes = append(notes, fmt.Sprintf("%s is worse%s in %s, on %s.",
				g.B, humanize.Optional(" by %s", set.Metric), joinAbbreviated(set.Worse), set.EvalSet))
		}
	}
	return g.Verdict, append(notes, g.Notes...)
}

// sliceRows returns the most important levels, with links to their examples. where has each level's URL parameter.
func (v *modelView) sliceRows(bySlice []api.ImpactSlice, where map[string]string, query url.Values) (rows []modelSlice) {
	// Show the levels with the highest failure rates. With a control, only significant regressions rank that way.
	// A is the control's failure rate and B the model's. Without a control, Measure makes them equal.
	urgency := func(impact api.ImpactSlice) float64 {
		if v.Control == nil || (impact.Differs && impact.B > impact.A) {
			return impact.B
		}
		return 0
	}
	lists.SortByDescending(bySlice, urgency)

	for _, impact := range lists.Head(bySlice, maxSliceRows) {
		row := modelSlice{Name: impact.Name, Examples: impact.Examples, Accuracy: 1 - impact.B, Control: 1 - impact.A}
		result := "wrong"
		if impact.B < impact.A {
			result = "fixed"
			row.Change = badge{Text: "higher"}
		} else if impact.B > impact.A {
			result = "broken"
			row.Change = badge{Text: "lower"}
		}

		if v.shownSet.HasCounts || v.IsUnpaired() { // no example is known to be fixed or broken
			result = "wrong"
		}
		if !impact.Differs { // the change is not significant
			row.Change = badge{}
		}

		query["where"] = []string{where[impact.Name]}
		query["result"] = []string{result}
		row.URL = modelURL(v.Name, query)
		if v.Campaign != "" {
			row.Beside = withQuery(campaignURL(v.Campaign)+"/slice",
				url.Values{"where": query["where"], "model": {v.Name}, "set": query["set"]})
		}
		rows = append(rows, row)
	}
	return rows
}
