package report

import (
	"cmp"
	"context"
	"fmt"
	"html/template"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// ExperimentOptions say how an experiment's page shows its samples.
type ExperimentOptions struct {
	Images *ImageSource
	// Linked is set for a page of the web UI. Only such a page may link to others, and show real examples: a file can be
	// mailed, and no erasure reaches it.
	Linked bool
}

// DescribeExperiment gathers what an experiment's page shows beside its verdict.
func DescribeExperiment(
	ctx context.Context, client *api.Client, summary *api.ExperimentSummary, verdict *api.Verdict, o ExperimentOptions,
) (*Experiment, error) {
	e := &Experiment{Name: summary.Experiment, Summary: summary, Verdict: verdict, Linked: o.Linked}
	first := verdict.Runs[0]
	steered, err := openArm(ctx, client, first.Campaign)
	if err != nil {
		return nil, err
	}
	control, err := openArm(ctx, client, first.ControlCampaign)
	if err != nil {
		return nil, err
	}

	e.ByLikeness = steered.config.TiltBy == loop.LikenessGate

	preferred := first.Campaign
	if verdict.Data != nil {
		preferred = verdict.Data.Dataset
	}
	if verdict.Conclusion == verdicts.Worse {
		preferred = first.ControlCampaign
	}
	e.ExportCommand = "hone dataset export " + preferred + " --to samples"

	// The verdict has the order of the space's latest version, which may have other levels.
	e.space = steered.space
	for _, shift := range e.Shifts {
		if f := e.space.Factor(shift.Factor); f >= 0 {
			lists.SortBy(shift.Levels, func(l api.LevelShares) int { return e.space.Factors[f].Level(l.Level) })
		}
	}

	ofArm := &querier{client: client, runSQL: client.OwnSQL, arm: steered}
	ofControl := &querier{client: client, runSQL: client.OwnSQL, arm: control}
	loader := newGalleryLoader(client, o)
	if err := e.addDifferences(ctx, ofArm, ofControl); err != nil {
		return nil, err
	}
	if err := e.addGalleries(ctx, loader, ofArm, ofControl); err != nil {
		return nil, err
	}
	if err := e.addMovedFactors(ctx, loader, ofArm, ofControl); err != nil {
		return nil, err
	}
	if err := e.addClasses(ctx, loader, ofArm); err != nil {
		return nil, err
	}
	if err := e.addAdvice(ctx, ofArm); err != nil {
		return nil, err
	}
	e.Objects, err = ofArm.objects(ctx, o.Linked)
	if err != nil {
		return nil, err
	}
	e.History, err = historyOf(ctx, client, summary)
	return e, err
}

func (e *Experiment) addDifferences(ctx context.Context, steered, control *querier) error {
	ofArm, err := steered.facts(ctx)
	if err != nil {
		return err
	}
	ofControl, err := control.facts(ctx)
	if err != nil {
		return err
	}
	e.findDifferences(ofArm, ofControl)
	return nil
}

func (e *Experiment) addGalleries(ctx context.Context, loader *galleryLoader, steered, control *querier) error {
	add := func(g gallery, err error) error {
		e.Galleries = appendGallery(e.Galleries, g)
		return err
	}

	sets, err := loader.realSets(ctx, e.Name)
	e.Galleries = loader.ofRealSets(sets)
	if err == nil && e.Linked && !hasReference(sets, steered.arm) {
		err = add(loader.real(ctx, steered))
	}
	if err == nil && e.Before != nil && e.Linked { // the earlier data may be real too
		err = add(loader.before(ctx, control, e.Before.Dataset))
	} else if err == nil && e.Before == nil {
		err = add(loader.generated(ctx, control, "Samples of the control", "true", mainGallery))
	}

	isTrainedOn := "true"
	if e.Data != nil && e.Data.FromBefore > 0 { // the first rounds were replaced
		isTrainedOn = fmt.Sprint("round = ", steered.arm.Round)
	}
	if err == nil && e.UsesSamples() {
		err = add(loader.generated(ctx, steered, "Samples of "+e.Title(), isTrainedOn, mainGallery))
	}
	return err
}

func (e *Experiment) addAdvice(ctx context.Context, q *querier) error {
	round, err := q.client.Round(ctx, q.arm.Name, q.arm.Round, 0)
	if err != nil || round.Decision == nil {
		return ignoreRefusal(err)
	}

	e.Advice = e.describeAdvice(round.Decision.Advice)
	e.Protections = roundnote.Protections(round.Decision.Notes, round.Decision.CodedNotes)
	return nil
}

func (e *Experiment) addClasses(ctx context.Context, loader *galleryLoader, q *querier) (err error) {
	e.Weak, err = q.weakClasses(ctx, loader)
	if err != nil {
		return err
	}

	task := ""
	if judged := space.VerdictTask(e.space); judged != nil {
		task = judged.Name
	}
	source := &verdicts.Source{Query: q.runSQL, Space: e.space, Schema: q.arm.schema, Sequence: q.arm.Sequence}
	models := lists.Map(e.Runs, func(run api.PairedRun) string { return run.Model })
	controls := lists.Map(e.Runs, func(run api.PairedRun) string { return run.ControlModel })
	e.Classes, err = Classes(ctx, source, cmp.Or(e.EvalSet, loop.NoEvalSet), task, models, controls)
	return err
}

// FirstSamples renders the images of an experiment without a verdict, so that a user can check the labels before the
// trainings end.
func FirstSamples(
	ctx context.Context, client *api.Client, summary *api.ExperimentSummary, o ExperimentOptions,
) (template.HTML, error) {
	loader := newGalleryLoader(client, o)
	sets, err := loader.realSets(ctx, summary.Experiment)
	if err != nil {
		return "", err
	}

	galleries := loader.ofRealSets(sets)
	shown := lists.Head(summary.Arms, 2)
	if summary.Training.Before != "" { // its campaign does not make its data
		shown = shown[1:]
	}
	for _, name := range shown {
		a, err := openArm(ctx, client, arms.Campaign(summary.Experiment, name, 0))
		if failsReport(err) {
			return "", err
		}
		if err != nil { // its campaign does not exist yet
			continue
		}

		q := &querier{client: client, runSQL: client.OwnSQL, arm: a}
		samples, err := loader.generated(ctx, q, "The first samples of "+a.Name, "round = 1", mainGallery)
		if err != nil {
			return "", err
		}
		galleries = appendGallery(galleries, samples)
	}

	var out strings.Builder
	err = experimentLayout.ExecuteTemplate(&out, "first-samples", galleries)
	return template.HTML(out.String()), err
}
