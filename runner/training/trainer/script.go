package trainer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/dataset/files/export"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/loop"
	"hone/loop/arms"
	loopspace "hone/loop/space"
	"hone/runner/project"
)

// RunScript runs the training command on each round that has no model yet, and posts what it leaves. Once ctx ends,
// it starts no further round, but finishes the one that has begun, unless roundCtx ends too.
func (t *Runner) RunScript(ctx, roundCtx context.Context, j project.Job) (err error) {
	dir, err := filepath.Abs(cmp.Or(t.TemporaryDir, project.ResultsDir(j.Campaign)))
	if err != nil {
		return err
	}
	folder := t.newFolder(dir, j)

	// Erasing a sample on the server would not remove its exported copy, so the copies do not outlive the job.
	// A job that the user has started may outlive an interrupted run, and so keeps them until the run is resumed.
	defer func() {
		if err == nil || !t.External {
			defer activity.Begin("Deleting the exported training data")()
			_ = folder.Remove()
		}
	}()

	for {
		number, err := t.MissingRound(ctx, j.Campaign)
		if err != nil || number == 0 {
			return err
		}

		// Poll until the round is published; the request waits for up to a second. The round may not be open yet, or
		// never open, if the campaign ends short.
		round, err := t.Client.Round(ctx, j.Campaign, number, time.Second)
		isUndecided := errors.Is(err, loop.ErrNotFound)
		if isUndecided || (err == nil && round.State != api.RoundPublished) {
			continue
		}
		if err == nil && round.Dataset == "" {
			return fmt.Errorf("round %d of %s has no training samples: all were abandoned", number, j.Campaign)
		}
		replacement := ""
		if err == nil && t.DatasetOf != nil {
			replacement, err = t.DatasetOf(ctx, j, number)
		}
		if err == nil {
			err = t.trainRound(roundCtx, j, number, cmp.Or(replacement, round.Dataset), folder)
		}
		if err == nil {
			err = t.AfterRound(roundCtx, j)
		}
		if err != nil {
			return err
		}
	}
}

// newFolder returns the folder {data} of a job whose files are in dir.
func (t *Runner) newFolder(dir string, j project.Job) *export.Folder {
	folder := &export.Folder{
		Dir:         filepath.Join(dir, "data"),
		Format:      t.Script.Format,
		ClassFactor: t.ClassFactor(),
		Warn:        t.Warn,
		Reading:     t.Reading(""),
		TestMasks:   t.TestMasks,
	}
	folder.Levels = drawnLevels(&t.Space, folder.ClassFactor)
	folder.Renamed = loopspace.RenamedLevels(&t.Space)[folder.ClassFactor]
	if t.Script.Validation != "" {
		folder.Validation, _ = filepath.Abs(t.Script.Validation) // the working directory was found above
	}
	if t.Labelled != nil {
		folder.Mixing = &export.Mixing{Set: t.Labelled, Share: t.Script.Labels.Share, Alone: j.Arm == arms.LabelsAlone}
	}
	return folder
}

// drawnLevels returns the levels of a factor or derived label that occur in samples, sorted. It omits those that the
// space forbids or retires, and perhaps very rare ones.
func drawnLevels(space *loop.Space, name string) []string {
	const draws = 10_000
	factor := space.Factor(name)
	label := slices.IndexFunc(space.Derived, func(d loopspace.Derived) bool { return d.Name == name })
	if factor >= 0 && space.Factors[factor].Kind == loopspace.Numeric { // its classes are values, and its levels are bins
		return nil
	}
	scenarios, _ := space.Draw(nil, draws, 1) // without levels, the samples' own classes count

	levels := map[string]bool{}
	for _, scenario := range scenarios {
		if label >= 0 {
			levels[space.Derived[label].Levels[space.Derive(scenario.Codes)[label]]] = true
		} else if factor >= 0 && scenario.Codes[factor].IsLevel() {
			levels[space.Text(factor, scenario.Codes[factor])] = true
		}
	}
	return lists.SortedKeys(levels)
}

// markerPrefix begins the name of the file in {results} that says that a training has succeeded, but is not posted yet.
const markerPrefix = "hone-done-"

// trainRound exports a round, runs the training command on it, and seals the model. If an earlier run was stopped after
// the command had succeeded, it only posts that command's results.
func (t *Runner) trainRound(ctx context.Context, j project.Job, round int, dataset string, folder *export.Folder) error {
	dir := filepath.Join(filepath.Dir(folder.Dir), fmt.Sprint("round-", round))
	marker := filepath.Join(dir, markerPrefix+j.History) // another history may have used the same folder
	command, err := t.ScriptCommand(j, round, folder.Dir, dir, "" /* production */)
	if err != nil {
		return err
	}

	samples, err := t.digestOfSamples(ctx, dataset)
	if err != nil {
		return err
	}
	j.TrainsAs, err = t.takeFinished(j, round, samples, marker)
	if err != nil {
		return err
	}

	// The job that the user has started for an earlier run may still be using both folders.
	script, _ := os.ReadFile(filepath.Join(dir, externalScript))
	mayBeRunning := t.External && bytes.Contains(script, []byte(filepath.Base(marker))) && project.Exists(folder.Dir)
	if mayBeRunning && !project.Exists(marker) {
		if err := t.awaitScript(ctx, j, command, marker); err != nil {
			return err
		}
	}

	if err := t.exportAndCall(ctx, j, round, dataset, folder, command, marker); err != nil {
		return err
	}

	training := finished{History: j.History, Samples: samples, Campaign: j.TrainsAs}
	if err := project.WriteState(filepath.Join(dir, finishedFile), training); err != nil {
		return err
	}

	isReplaced := humanize.Unversioned(dataset) != j.Campaign
	if isReplaced && j.Arm == arms.LabelsAlone { // the control's data have given it only their size
		dataset = humanize.Versioned(j.Campaign, round)
	}
	outputs := scriptResults{
		isReplaced:   isReplaced,
		Runner:       t,
		resultsDir:   dir,
		dataFolder:   folder,
		modelLine:    j.Campaign,
		modelVersion: strconv.Itoa(round),
	}
	if t.TemporaryDir != "" { // no later run can post these results
		return outputs.post(ctx, dataset)
	}
	if err := outputs.post(ctx, dataset); err != nil {
		return t.unreadError(err, dir)
	}
	return os.Remove(marker)
}

// exportAndCall fills {data}, and runs the training command unless the marker says that it has succeeded. Scores name the
// files of the export, so even a finished command needs it.
func (t *Runner) exportAndCall(
	ctx context.Context, j project.Job, round int, dataset string, folder *export.Folder, command, marker string,
) error {
	if err := t.export(ctx, j, dataset, folder); err != nil {
		return fmt.Errorf("export round %d of %s: %w", round, j.Campaign, err)
	}
	if err := t.CheckData(ctx, j.Campaign, round, folder); err != nil || project.Exists(marker) {
		return err
	}
	return t.callScript(ctx, j, command, marker)
}

// export fills the folder {data}. The labels alone replace the control's last samples, and so get their number and form.
func (t *Runner) export(ctx context.Context, j project.Job, dataset string, folder *export.Folder) error {
	defer activity.Begin("Exporting the training data")()

	progress := export.Progress{Note: t.notef}
	if j.Arm != arms.LabelsAlone {
		err := folder.Update(ctx, t.Client, dataset, progress)
		t.wrotePolygons.Store(folder.HasPolygons)
		return err
	}
	if t.Before != "" { // the dataset is the control's already
		return folder.Update(ctx, t.Client, dataset, progress)
	}

	control, err := t.Client.Dataset(ctx, strings.TrimSuffix(j.Campaign, j.Arm)+arms.Control, 0 /* the latest version */)
	if err != nil {
		return err
	}
	return folder.Update(ctx, t.Client, humanize.Versioned(control.Name, control.Version), progress)
}

// callScript runs a round's training command, and creates the file marker in {results} if the command succeeds.
func (t *Runner) callScript(ctx context.Context, j project.Job, command, marker string) error {
	if err := t.ClearResults(j.Campaign, filepath.Dir(marker)); err != nil {
		return err
	}

	if t.External { // the user runs the command
		return t.awaitScript(ctx, j, command, marker)
	}
	if err := t.runScript(ctx, j, command, filepath.Dir(marker)); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o644)
}

// ClearResults empties the folder {results} of a model line, so that the tables of an earlier training are not taken for those
// of the next. It keeps those files in another folder.
func (t *Runner) ClearResults(line, dir string) error {
	entries, _ := os.ReadDir(dir) // it may not exist
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != externalScript }) {
		kept := ""
		for n := 1; kept == "" || project.Exists(kept); n++ {
			kept = filepath.Join(filepath.Dir(dir), fmt.Sprintf("earlier-%d-%s", n, filepath.Base(dir)))
		}
		if err := os.Rename(dir, kept); err != nil {
			return err
		}
		t.notef("%s: the training starts again. The files of the earlier one, such as checkpoints, are now in %s.", line, kept)
	}
	return private.MkdirAll(dir, private.ChosenGroup)
}
