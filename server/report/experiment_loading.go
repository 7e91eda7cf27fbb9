package report

import (
	"cmp"
	"context"
	"html/template"
	"math"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/server/comparison"
	"hone/server/describe"
)

// ExperimentOptions say how an experiment's page shows its samples.
type ExperimentOptions struct {
	Images *ImageSource
	// Linked is set if the page may link to others of the web UI.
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
	if verdict.Conclusion == comparison.Worse {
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

	err := add(loader.real(ctx, steered))
	if err == nil {
		err = add(loader.generated(ctx, control, "Samples of the control", "true", mainGallery))
	}
	if err == nil && e.UsesSamples() {
		err = add(loader.generated(ctx, steered, "Samples of "+e.Title(), "true", mainGallery))
	}
	return err
}

func (e *Experiment) addAdvice(ctx context.Context, q *querier) error {
	round, err := q.client.Round(ctx, q.arm.Name, q.arm.Round, 0)
	if err != nil || round.Decision == nil {
		return ignoreRefusal(err)
	}

	advice := round.Decision.Advice
	if advice != nil && e.Summary.Project != "" {
		advice.Apply = "To follow this advice, edit space.yaml, and repeat hone run."
	}
	e.Advice = describe.Advice(advice, math.MaxInt)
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
	source := &comparison.Source{Query: q.runSQL, Space: e.space, Schema: q.arm.schema, Sequence: q.arm.Sequence}
	models := lists.Map(e.Runs, func(run api.PairedRun) string { return run.Model })
	controls := lists.Map(e.Runs, func(run api.PairedRun) string { return run.ControlModel })
	e.Classes, err = Classes(ctx, source, cmp.Or(e.EvalSet, loop.NoEvalSet), task, models, controls)
	return err
}

// FirstSamples renders the images of an experiment without a verdict, so that a user can check the labels before the
// trainings end. It returns "" if there are none yet.
func FirstSamples(ctx context.Context, client *api.Client, name string, o ExperimentOptions) (template.HTML, error) {
	control, err := openArm(ctx, client, arms.Campaign(name, arms.Control, 0))
	if err != nil {
		return "", ignoreRefusal(err)
	}

	q := &querier{client: client, runSQL: client.OwnSQL, arm: control}
	samples, err := newGalleryLoader(client, o).generated(ctx, q, "The control's first samples", "round = 1", mainGallery)
	if err != nil || len(samples.Items) == 0 {
		return "", err
	}

	var out strings.Builder
	err = experimentLayout.ExecuteTemplate(&out, "first-samples", samples)
	return template.HTML(out.String()), err
}
