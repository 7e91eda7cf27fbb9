package night

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/training/trainer"
	"hone/runner/workspace"
	"hone/verdicts"
)

// evaluator implements [steps.Evaluator].
type evaluator struct {
	*session
	fixed *fixedSet
}

// predict applies a night's model to a folder of images, and returns the path of the predictions. It uses the copy that
// production would get, beside which the training's other files are missing.
func predict(ctx context.Context, s *session, night *api.Night, images string) (predictions string, err error) {
	if err := s.results.Keep(night); err != nil {
		return "", err
	}
	model := s.results.Promoted(night)
	absolute := func(path string) string {
		path, _ = filepath.Abs(path) // the working directory is the project's
		return path
	}

	results := absolute(filepath.Join(s.stateDir, "predictions"))
	stamps := s.ws.Sources.BeforeJob()
	defer s.ws.Sources.AfterJob(stamps)
	return s.ws.Trainer.RunPredict(ctx, absolute(model), absolute(images), results)
}

func (e *evaluator) Edition(ctx context.Context, number int) string {
	return e.ws.Trainer.ProjectSet(ctx, e.fixed.name, number).EvalSet
}

func (e *evaluator) OnFixedSet(ctx context.Context, model steps.Model, edition int) (examples int64, _ error) {
	on := e.ws.Trainer.ProjectSet(ctx, e.fixed.name, edition)
	dir := filepath.Join(e.stateDir, "fixed-set")
	defer filetree.RemoveAll(dir) //nolint:errcheck // the next call removes what is left
	images, err := files.LinkTests(e.fixed.examples, on.GroundTruth, dir)
	if err != nil {
		return 0, err
	}
	on.Has = images.Has
	on.Original = images.Original

	examples, err = e.evaluate(ctx, model, images.Path, *on)
	if err != nil && ctx.Err() == nil && model.Night.Day == e.day {
		err = fmt.Errorf("%w\nThe command predict got only %s. If the model needs further files, name their folder "+
			"under nightly: model. To train again, delete %s", err, e.ws.Nightly.Model, e.ws.Path(e.results.OfNight(e.day)))
	}
	return examples, err
}

func (e *evaluator) Predict(
	ctx context.Context, model steps.Model, photographs plan.Log,
) (map[*plan.Photograph]plan.Prediction, error) {
	dir := filepath.Join(e.stateDir, "to-predict")
	defer filetree.RemoveAll(dir) //nolint:errcheck // the next call removes what is left
	if err := files.Link(dir, photographs); err != nil {
		return nil, err
	}
	table, err := predict(ctx, e.session, model.Night, dir)
	if err != nil {
		return nil, err
	}
	classes, err := e.results.Classes(model.Night.Day)
	if err != nil {
		return nil, err
	}

	reader := files.Predictions{Numbering: classes.Predicted, Rename: e.ws.Script.Rename, IsDetector: e.isDetector()}
	reader.Classes = lists.SortedValues(model.Classes)
	if reader.Numbering == nil && len(e.ws.Script.Classes) > 0 {
		reader.Numbering = maps.Collect(slices.All(e.ws.Script.Classes))
	}
	predictions, err := reader.Read(table, photographs)
	if err != nil {
		e.ws.WarnOnce("unread predictions", fmt.Sprintf("predict: the labels are random, and measure no model, because %v.", err))
		return nil, nil
	}
	e.nameModel(model, photographs, predictions)
	return predictions, nil
}

// nameModel makes a classifier's predictions count, including those that its table lacks. If the table has no class at all,
// Hone has misread it, so none counts.
func (e *evaluator) nameModel(model steps.Model, photographs plan.Log, predictions map[*plan.Photograph]plan.Prediction) {
	all := slices.Collect(maps.Values(predictions))
	if len(all) > 0 && !slices.ContainsFunc(all, func(p plan.Prediction) bool { return p.Margin != nil }) {
		e.ws.WarnOnce("no scores", "predict: Hone asks for random photographs, because the predictions have no scores. "+
			"Add a column for each class's probability, or the column margin or confidence.")
	}
	if e.ws.Script.Format != "imagefolder" {
		return
	}
	if !slices.ContainsFunc(all, func(p plan.Prediction) bool { return p.Class != "" }) {
		e.ws.WarnOnce("no classes", "predict: the answers measure no model, because the predictions name no class. "+
			"Add the column prediction.")
		return
	}
	for _, p := range photographs {
		prediction := predictions[p]
		prediction.Model = model.Night.Model.Name
		predictions[p] = prediction
	}
}

// evaluate applies a model to a folder of images, and posts its results. It also accepts a classifier's table that has
// only a score for each class.
func (e *evaluator) evaluate(ctx context.Context, model steps.Model, images string, on trainer.Labelled) (int64, error) {
	table, err := predict(ctx, e.session, model.Night, images)
	if err != nil {
		return 0, err
	}

	name := model.Night.Model.Name
	on.Classes = model.Classes
	results, err := e.ws.Trainer.PostPredictions(ctx, name, table, &on)
	if err != nil && e.ws.Script.Format == "imagefolder" {
		topClasses, _ := files.WriteTopClasses(table, on.Has, offeredClasses(e.ws.Project, model)) // the first error says more
		if topClasses != "" {
			results, err = e.ws.Trainer.PostPredictions(ctx, name, topClasses, &on)
		}
	}
	if err != nil {
		return 0, err
	}
	classes := files.Classes{Trained: model.Classes, Predicted: results.Numbering}
	return results.Distinct, e.results.SaveClasses(model.Night.Day, classes)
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
