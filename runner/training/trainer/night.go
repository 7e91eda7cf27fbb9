package trainer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"hone/dataset/files/export"
	"hone/gpuworker/program/placeholder"
	"hone/internal/mirror"
	"hone/runner/project"
)

// This file has the commands of a nightly loop: the training, predict and on_promotion.

// Night describes the training of one night. The model's line is the job's campaign.
type Night struct {
	// Dir is {results}, as an absolute path. {data} lies beside it, and lasts from night to night.
	Dir     string
	Number  int
	Version string
	// Dataset has tonight's round, and Further the other samples. Answers has the labels, for the lineage alone.
	Dataset          string
	Further, Answers []string
	// Renamed is [export.Folder].Renamed, by all versions of the loop's space.
	Renamed map[string]string
	// Production is {production}, or "".
	Production string
	// SetVersion numbers the editions of the project's evaluation data.
	SetVersion int
	// MeasuredSet, if set, is the evaluation set on which BeforeSeal measures the model, in place of the trainer.
	MeasuredSet string
	// HoldsOut gives the trainer some of the samples to validate on, in place of the key validation.
	HoldsOut bool
	// Guess is [export.Folder].Guess.
	Guess func(data *export.Folder) ([]export.Guess, error)
	// CopiedSets returns the evaluation sets that have examples in {data}, once that has been checked.
	CopiedSets func() []string
	// BeforeSeal is called once the command has succeeded. It returns the number of examples that it has posted.
	BeforeSeal func(data *export.Folder) (examples int64, _ error)
}

func (n *Night) marker(j project.Job) string { return filepath.Join(n.Dir, markerPrefix+j.History) }

// IsFinished reports whether an earlier attempt has run the training command, but has not posted the results.
func (n *Night) IsFinished(j project.Job) bool { return project.Exists(n.marker(j)) }

// RunNight trains a night's model, posts its results, and seals it. It does not repeat a command that has succeeded.
func (t *Runner) RunNight(ctx context.Context, j project.Job, n *Night) error {
	folder := t.newFolder(filepath.Dir(n.Dir), j)
	folder.Further = n.Further
	folder.Renamed = n.Renamed
	folder.HoldsOut = n.HoldsOut
	folder.IsLasting = true
	folder.Guess = n.Guess

	marker := n.marker(j)
	command, err := t.ScriptCommand(j, n.Number, folder.Dir, n.Dir, n.Production)
	if err != nil {
		return err
	}
	if err := t.exportAndCall(ctx, j, n.Number, n.Dataset, folder, command, marker); err != nil {
		return err
	}
	examples, err := n.BeforeSeal(folder)
	if err != nil {
		return err
	}

	outputs := scriptResults{
		Runner:       t,
		resultsDir:   n.Dir,
		dataFolder:   folder,
		modelLine:    j.Campaign,
		modelVersion: n.Version,
		setVersion:   n.SetVersion,
		measuredSet:  n.MeasuredSet,
		examples:     examples,
		copiedSets:   n.CopiedSets(),
	}
	if err := outputs.post(ctx, n.Dataset, slices.Concat(n.Further, n.Answers)...); err != nil {
		return t.unreadError(err, n.Dir)
	}
	return os.Remove(marker)
}

// RunCommand runs a further command of the project, with its placeholders filled in.
func (t *Runner) RunCommand(ctx context.Context, key, command string, values map[string]string) error {
	line, err := placeholder.Parse(command).Fill(values)
	if err != nil {
		return t.KeyErrorf("%s: %w", key, err)
	}
	return runCommand(ctx, "the command "+key, line, t.jobEnvironment(), t.Stderr)
}

// RunPredict applies a model to a folder of images, and returns the path of the predictions. It empties the folder
// results first. All paths are absolute.
func (t *Runner) RunPredict(ctx context.Context, model, images, results string) (string, error) {
	if err := errors.Join(os.RemoveAll(results), os.MkdirAll(results, 0o755)); err != nil {
		return "", err
	}
	if err := t.predictOnCopy(ctx, model, images, results); err != nil {
		return "", err
	}

	outputs := scriptResults{resultsDir: results}
	tables := outputs.listTables()
	named := outputs.find("predictions.*")
	all := outputs.find("*")
	switch {
	case len(named) == 1:
		return named[0], nil
	case len(tables) == 1:
		return filepath.Join(results, tables[0]), nil
	case len(tables) == 0 && len(all) == 1: // such as a folder of YOLO labels
		return all[0], nil
	case slices.Contains([]string{"imagefolder", "yolo", "coco"}, t.Script.Format): // it may have a file for each image
		return results, nil
	}
	return "", t.KeyErrorf("predict: the command has left %d tables in {results}: write one, such as predictions.csv",
		len(tables))
}

// predictOnCopy runs the command predict on a copy of the images, which it may change (C42). No erasure would reach the
// copy, so it does not outlive the command.
func (t *Runner) predictOnCopy(ctx context.Context, model, images, results string) error {
	copies := &mirror.Mirror{Dir: results + "-" + mirror.Suffix, Warn: t.Warn}
	err := copies.Update([]string{images})
	if err == nil {
		values := map[string]string{"model": model, "images": copies.PathOf(images), "results": results}
		err = t.RunCommand(ctx, "predict", t.Predict, values)
	}
	return errors.Join(err, copies.Remove())
}
