package night

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/coordinator/gate"
	"hone/dataset/files/export"
	"hone/dataset/files/labelled"
	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/keytag"
	"hone/runner/generation/request"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/training/trainer"
)

// answersShare is the labels' share beside the samples, unless the project has the key labels.
const answersShare = 0.5

// training implements [steps.Trainer].
type training struct {
	*session
	fixed *fixedSet
}

func (t *training) IsSealed(ctx context.Context, night *api.Night) (bool, error) {
	models, err := t.ws.Trainer.SealedModels(ctx, t.name)
	return slices.ContainsFunc(models, func(m api.Model) bool { return m.Version == night.Version() }), err
}

func (t *training) Train(ctx context.Context, order *steps.Training) error {
	night := order.Night
	own := t.ws.Trainer.Labelled
	answers, err := t.addLabels(order)
	if err != nil {
		return err
	}
	further, err := t.findDatasets(ctx, order.Datasets)
	if err != nil {
		return err
	}
	dir, err := filepath.Abs(t.results.OfNight(night.Day))
	if err != nil {
		return err
	}

	call := &trainer.Night{
		Dir:        dir,
		Number:     night.Number,
		Version:    night.Version(),
		Dataset:    night.Round,
		Further:    further,
		Answers:    answers,
		Renamed:    t.classes.renamed,
		SetVersion: order.Edition,
		HoldsOut:   t.fixed.holdsOut,
		CopiedSets: func() []string { return t.data.Tests.CopiedSets(t.name) },
	}
	if t.fixed.examples != nil {
		call.MeasuredSet = t.fixed.name
	}
	lent := filepath.Join(filepath.Dir(dir), "start")
	defer filetree.RemoveAll(lent) //nolint:errcheck // the next night replaces what is left
	var startedFrom string
	call.Production, startedFrom = t.lendProduction(order, lent)

	var guesses []export.Guess
	var teacherErr error // the trainer would report it as an error of the export
	call.Guess = func(data *export.Folder) ([]export.Guess, error) {
		guesses, teacherErr = t.guess(ctx, order, data, own)
		return guesses, teacherErr
	}
	call.BeforeSeal = func(data *export.Folder) (int64, error) {
		model, err := t.describeModel(call, data)
		if err != nil {
			return 0, err
		}
		model.Guesses = len(guesses)
		model.StartedFrom = startedFrom
		return order.OnTrained(model, data.Classes, t.ws.Trainer.Elapsed())
	}
	t.ws.Trainer.CheckData = func(ctx context.Context, line string, _ int, folder *export.Folder) error {
		return t.data.CheckTrainingData(ctx, line, 0 /* no rounds are read */, folder)
	}

	// A finished command is not repeated, unless the training or its data have changed.
	job := t.ws.NewJob(t.name, arms.Hone, 0)
	job.Server = t.ws.ServerURL
	inputs := t.ws.Sources.TrainingInputs()
	job.History = project.DigestOfValues(inputs, night.Round, further, answers, t.ws.Nightly.Encoder, startedFrom)[:8]
	run := func() error {
		err := t.ws.Trainer.RunNight(ctx, job, call)
		return cmp.Or(teacherErr, err)
	}
	if call.IsFinished(job) { // its files would seem to be the user's, because they are older than this attempt
		return run()
	}
	return t.withOutputs(dir, run)
}

// lendProduction copies the model in production into a folder, if the training asks for it. It returns {production}, and the
// model's name if the history has it.
func (t *training) lendProduction(order *steps.Training, dir string) (path, name string) {
	var err error
	switch {
	case !placeholder.Parse(t.ws.Train).Passes("production"):
	case order.Night.UnknownModel != "":
		path, err = t.results.LendUnknown(t.ws.Nightly.Model, dir)
	case order.Production != nil:
		name = order.Production.Model.Name
		path, err = t.results.Lend(order.Production, dir)
	}
	if err != nil {
		t.ws.Warnf("{production} is empty tonight: %v.", err)
		return "", ""
	}
	return path, name
}

// withOutputs runs commands whose files are no edits. It keeps the user's files that they move into dir (C42).
func (t *training) withOutputs(dir string, run func() error) error {
	keepUsersFiles := func() error {
		message, err := rescue.Folder(dir)
		if message != "" {
			t.ws.WarnNow(message)
		}
		rescue.Unmark(dir)
		return err
	}
	if err := keepUsersFiles(); err != nil { // a killed attempt has left its mark
		return err
	}
	if err := t.ws.Trainer.ClearResults(t.name, dir); err != nil { // the earlier files would seem to be the user's
		return err
	}
	if _, err := rescue.Mark(dir); err != nil {
		return err
	}

	stamps := t.ws.Sources.BeforeJob()
	err := run()
	t.ws.Sources.AfterJob(stamps)
	return errors.Join(err, keepUsersFiles())
}

// addLabels adds the labelled photographs to those that the trainer mixes in, and returns their datasets.
func (t *training) addLabels(order *steps.Training) (datasets []string, _ error) {
	answers, err := readAnswers(t.session, order.Labels)
	if err != nil || answers == nil {
		return nil, err
	}
	t.ws.Trainer.Labelled = labelled.Join(t.ws.Trainer.Labelled, answers)
	if t.ws.Script.Labels == nil {
		t.ws.Script.Labels = new(keytag.Defaults[project.LabelsKey]())
		t.ws.Script.Labels.Share = answersShare
	}
	return order.Answers, nil
}

// guess returns the guesses for {data}. own has the examples under the key labels.
func (t *training) guess(
	ctx context.Context, order *steps.Training, data *export.Folder, own *labelled.Set,
) ([]export.Guess, error) {
	if order.OnBeliefs == nil {
		return nil, nil
	}
	folders := lists.SortedValues(data.Classes)
	t.classes.Add(folders...)
	examples := &teacherData{session: t.session, data: data, own: own, answers: order.Labels, unlabelled: order.Unlabelled}
	beliefs, err := examples.believe(ctx)
	if err != nil {
		return nil, err
	}
	guessed, err := order.OnBeliefs(beliefs)
	folderOf := t.classes.SpellAs(folders)
	return lists.Map(guessed, func(p *plan.Photograph) export.Guess {
		return export.Guess{ID: p.Content, Path: p.Path, Class: folderOf(p.Guess)}
	}), err
}

// findDatasets returns the versions of those datasets that the server has.
func (t *training) findDatasets(ctx context.Context, wanted []string) (datasets []string, _ error) {
	for _, dataset := range wanted {
		name, version, err := gate.SplitDataset(dataset)
		if err != nil {
			return nil, err
		}
		found, err := t.ws.Client.Dataset(ctx, name, version)
		switch {
		case err == nil:
			datasets = append(datasets, humanize.Versioned(found.Name, found.Version))
		case request.IsGone(err):
			t.notef("The dataset %s was deleted, so the night trains without it.", dataset)
		case !errors.Is(err, loop.ErrNotFound): // an edit may have ended a campaign before its first round
			return nil, err
		}
	}
	return datasets, nil
}

// describeModel describes the model that the training has left.
func (t *training) describeModel(call *trainer.Night, data *export.Folder) (*api.NightModel, error) {
	model, err := t.results.FindModel(t.day, t.ws.Nightly.Model)
	if err != nil {
		return nil, t.ws.KeyErrorf("nightly: model: %w", err)
	}

	model.TrainedOn = slices.Concat([]string{call.Dataset}, call.Further, call.Answers)
	for example := range data.Examples() {
		if example.IsReal {
			model.Labels++
		} else {
			model.Samples++
		}
	}
	model.Samples -= data.HeldOut
	return model, nil
}
