package night

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/training/trainer"
	"hone/runner/workspace"
)

// evaluator implements [steps.Evaluator].
type evaluator struct {
	*session
	fixed *fixedSet
}

func absolute(path string) string {
	path, _ = filepath.Abs(path) // the working directory is the project's
	return path
}

// predictionsDir returns {results} for the command predict.
func (s *session) predictionsDir() string { return absolute(filepath.Join(s.stateDir, "predictions")) }

// predict applies a night's model to a folder of images, and returns the path of the predictions. It uses the copy that
// production would get, beside which the training's other files are missing.
func predict(ctx context.Context, s *session, night *api.Night, images string) (predictions string, err error) {
	if err := s.results.Keep(night); err != nil {
		return "", err
	}
	model := s.results.Promoted(night)
	stamps := s.ws.Sources.BeforeJob()
	defer s.ws.Sources.AfterJob(stamps)
	return s.ws.Trainer.RunPredict(ctx, absolute(model), absolute(images), s.predictionsDir())
}

func (e *evaluator) Edition(ctx context.Context, number int) string {
	return e.ws.Trainer.ProjectSet(ctx, e.fixed.name, number).EvalSet
}

func (e *evaluator) OnFixedSet(ctx context.Context, model steps.Model, edition int) (examples int64, _ error) {
	path, on, err := e.predictFixedSet(ctx, model, edition)
	if err != nil {
		return 0, err
	}
	return e.ws.Trainer.PostPredictions(ctx, model.Night.Model.Name, path, on)
}

// predictFixedSet applies a model to an edition of the fixed set. It returns the path of the results, and how to read them.
func (e *evaluator) predictFixedSet(ctx context.Context, model steps.Model, edition int) (string, *trainer.Labelled, error) {
	on := e.ws.Trainer.ProjectSet(ctx, e.fixed.name, edition)
	dir := filepath.Join(e.stateDir, "fixed-set")
	defer filetree.RemoveAll(dir) //nolint:errcheck // the next call removes what is left
	images, err := files.LinkTests(e.fixed.examples, on.GroundTruth, dir)
	if err != nil {
		return "", nil, err
	}
	on.Original = images.Original
	on.Classes = spellValues(model.Classes, e.asInFixedSet())

	path, err := predict(ctx, e.session, model.Night, images.Path)
	if err != nil && ctx.Err() == nil && model.Night.Day == e.day {
		err = fmt.Errorf("%w\nThe command predict got only %s. If the model needs further files, name their folder "+
			"under nightly: model. To train again, delete %s", err, e.ws.Nightly.Model, e.ws.Path(e.results.OfNight(e.day)))
	}
	if err != nil || len(images.Classes) == 0 {
		return path, on, err
	}
	table, err := e.task.onFixedSet(e, ctx, model, path, fixedImages{images, edition})
	on.HasClassNames = table != ""
	return cmp.Or(table, path), on, err
}

func (e *evaluator) Predict(ctx context.Context, model steps.Model, photographs plan.Log) (predicted, error) {
	if e.task.onPhotographs == nil {
		return nil, nil
	}
	path, photographs, err := e.predictReadable(ctx, model.Night, photographs)
	if err != nil || len(photographs) == 0 {
		return nil, err
	}
	return e.task.onPhotographs(e, ctx, model, path, photographs)
}

func (e *evaluator) IsTrainedOn(ctx context.Context, night *api.Night, evalSet string) (bool, error) {
	status, err := e.ws.Client.Status(ctx)
	if err != nil {
		return false, err
	}
	copied, err := workspace.QueryRows[string](ctx, e.ws, status.Sequence, func(string) string {
		return queries.Text("overlapping_sets", e.name, night.Version())
	})
	return slices.Contains(copied, humanize.Unversioned(evalSet)), err
}

func (e *evaluator) Figures(ctx context.Context, night *api.Night, evalSet string) ([]api.ModelFigure, error) {
	return figuresOf(ctx, e.ws, api.Model{ModelLine: e.name, Version: night.Version()}, evalSet)
}

func (e *evaluator) Compare(ctx context.Context, models [2]string, scope verdicts.Scope) (*verdicts.Gate, error) {
	return verdicts.Versions(ctx, e.ws.Client, models, scope)
}
