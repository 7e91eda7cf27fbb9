package night

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/dataio/export"
	"hone/gate"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/rescue"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/generation/request"
	"hone/runner/night/files"
	"hone/runner/project"
	"hone/runner/training/trainer"
)

// This file trains a night's model.

func (r *nightRun) modelName() string { return r.name + "@" + r.night.Day }

// sealedModel returns the night's model if an attempt has sealed it, and otherwise nil.
func (r *nightRun) sealedModel(ctx context.Context) (*api.Model, error) {
	if r.night.Model == nil { // the record precedes the seal
		return nil, nil //nolint:nilnil // there is none
	}
	models, err := r.ws.Trainer.SealedModels(ctx, r.name)
	return lists.Find(models, func(m *api.Model) bool { return m.Version == r.night.Day }), err
}

// train trains the night's model on the samples and all labels so far, and posts its results.
func (r *nightRun) train(ctx context.Context) error {
	if model, err := r.sealedModel(ctx); err != nil || model != nil {
		return err
	}
	answers, err := r.addAnswers(ctx)
	if err != nil {
		return err
	}
	further, err := r.furtherDatasets(ctx)
	if err != nil {
		return err
	}
	dir, err := filepath.Abs(r.results.OfNight(r.night.Day))
	if err != nil {
		return err
	}

	training := &trainer.Night{
		Dir:        dir,
		Number:     r.night.Number,
		Version:    r.night.Day,
		Dataset:    r.night.Round,
		Further:    further,
		Answers:    answers,
		SetVersion: r.terms.TestVersion,
		HoldsOut:   r.fixed.holdsOut,
		CopiedSets: func() []string { return r.data.Tests.CopiedSets(r.name) },
	}
	if r.fixed.examples != nil {
		training.MeasuredSet = r.fixed.name
	}
	training.BeforeSeal = func(data *export.Folder) (int64, error) {
		if err := r.describeModel(ctx, training, data); err != nil || r.fixed.examples == nil {
			return 0, err
		}
		examples, err := r.measureOnFixedSet(ctx, &r.night)
		if err != nil && ctx.Err() == nil {
			err = fmt.Errorf("%w\nThe command predict got only %s. If the model needs further files, name their folder "+
				"under nightly: model. To train again, delete %s", err, r.ws.Nightly.Model, r.ws.Path(r.results.OfNight(r.night.Day)))
		}
		return examples, err
	}
	r.ws.Trainer.CheckData = func(ctx context.Context, line string, _ int, folder *export.Folder) error {
		return r.data.CheckTrainingData(ctx, line, 0 /* no rounds are read */, folder)
	}

	// A finished command is not repeated, unless the training or its data have changed.
	job := project.Job{
		Server:     r.ws.ServerURL,
		Campaign:   r.name,
		Arm:        arms.Hone,
		Seed:       r.ws.JobSeed(0),
		Slot:       "0",
		FirstRound: "1",
		History:    project.DigestOfValues(r.ws.Sources.TrainingInputs(), r.night.Round)[:8],
	}
	run := func() error { return r.ws.Trainer.RunNight(ctx, job, training) }
	if training.IsFinished(job) { // its files would seem to be the user's, because they are older than this attempt
		return run()
	}
	return r.withOutputs(dir, run)
}

// withOutputs runs commands whose files are no edits. It keeps the user's files that they move into dir (C42).
func (r *nightRun) withOutputs(dir string, run func() error) error {
	keepUsersFiles := func() error {
		message, err := rescue.Folder(dir)
		if message != "" {
			r.ws.WarnNow(message)
		}
		rescue.Unmark(dir)
		return err
	}
	if err := keepUsersFiles(); err != nil { // a killed attempt has left its mark
		return err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	if _, err := rescue.Mark(dir); err != nil {
		return err
	}

	stamps := r.ws.Sources.BeforeJob()
	err := run()
	r.ws.Sources.AfterJob(stamps)
	return errors.Join(err, keepUsersFiles())
}

// furtherDatasets returns those of the launch, and the last version of each earlier campaign of the window.
func (r *nightRun) furtherDatasets(ctx context.Context) (datasets []string, _ error) {
	wanted := append([]string{}, r.terms.Launch...)
	for _, c := range r.terms.Campaigns[:len(r.terms.Campaigns)-1] {
		wanted = append(wanted, c.Name)
	}

	for _, dataset := range wanted {
		name, version, err := gate.SplitDataset(dataset)
		if err != nil {
			return nil, err
		}
		found, err := r.ws.Client.Dataset(ctx, name, version)
		switch {
		case err == nil:
			datasets = append(datasets, humanize.Versioned(found.Name, found.Version))
		case request.IsGone(err):
			r.notes = append(r.notes, fmt.Sprintf("The dataset %s was deleted, so the night trains without it.", dataset))
		case !errors.Is(err, loop.ErrNotFound): // an edit may have ended a campaign before its first round
			return nil, err
		}
	}
	return datasets, nil
}

// describeModel records the model that the training has left.
func (r *nightRun) describeModel(ctx context.Context, training *trainer.Night, data *export.Folder) error {
	path, err := r.results.FindModel(r.night.Day, r.ws.Nightly.Model)
	if err != nil {
		return r.ws.KeyErrorf("nightly: model: %w", err)
	}
	digest, err := files.Digest(path)
	if err != nil {
		return r.ws.KeyErrorf("nightly: model: %w", err)
	}

	model := &api.NightModel{Name: r.modelName(), Path: path, SHA256: digest}
	model.TrainedOn = slices.Concat([]string{training.Dataset}, training.Further, training.Answers)
	for example := range data.Examples() {
		if example.IsReal {
			model.Labels++
		} else {
			model.Samples++
		}
	}
	model.Samples -= data.HeldOut
	r.night.Model = model
	r.night.TrainingSeconds += r.ws.Trainer.Elapsed().Seconds()

	r.local.Classes = data.Classes
	return errors.Join(r.saveLocal(), r.record(ctx))
}
