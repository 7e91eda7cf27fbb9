package runcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"hone/api"
	"hone/cli/results"
	"hone/dataio/export"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/program/placeholder"
)

// trainingScript has the keys of hone.yaml for a training command with placeholders, which runs once for each round.
// Hone exports the round's samples into the folder {data}, and the command leaves its outcomes in the folder {results}.
type trainingScript struct {
	// Format is the layout of the folder {data}, and Validation the user's data to which {data}/val leads.
	Format     string `yaml:"format" want:"one layout, such as imagefolder"`
	Validation string `yaml:"validation" want:"the name of one folder"`
	// Outcomes maps evaluation sets to their tables in {results}. Rename maps the tables' columns to Hone's.
	Outcomes map[string]string `yaml:"outcomes" want:"a file for each evaluation set, such as {held-out: results.csv}"`
	Rename   map[string]string `yaml:"rename" want:"Hone's name for each column, such as {file: example}"`
}

// checkScript validates a training command with placeholders, and its keys.
func (p *project) checkScript() error {
	if !slices.Contains(export.FolderFormats, p.Script.Format) {
		formats := humanize.List(export.FolderFormats)
		return fmt.Errorf("%s: format: name the layout of {data}: %s", p.path("hone.yaml"), formats)
	}
	if p.Script.Validation != "" && !exists(p.Script.Validation) && p.Setup == "" { // a setup may yet create it
		return fmt.Errorf("%s: validation: %s does not exist", p.path("hone.yaml"), p.Script.Validation)
	}
	if len(p.parsedSpace.Tasks) > 1 && space.VerdictTask(&p.parsedSpace) == nil {
		return fmt.Errorf("%s: tasks: there are several; add the key verdict to the one that the training script "+
			"reports, as in verdict: correct", p.path(p.space.name))
	}

	// Only the project's path can make a value unsafe, so this checks the placeholders for all rounds.
	dir, _ := filepath.Abs(".") // the project has been opened there
	if _, err := p.scriptCommand(job{}, 0, dir, dir); err != nil {
		return fmt.Errorf("%s: train: %w", p.path("hone.yaml"), err)
	}
	return nil
}

// scriptCommand returns the shell command that trains on a round.
func (p *project) scriptCommand(j job, round int, data, results string) (string, error) {
	return placeholder.Parse(p.Train).Fill(map[string]string{
		"data":    data,
		"results": results,
		"round":   strconv.Itoa(round),
		"seed":    j.Seed,
		"slot":    j.Slot,
	})
}

// runScript runs the training command on each round that has no model yet, and posts what it leaves. Once ctx ends,
// it starts no further round, but finishes the one that has begun.
func (r *run) runScript(ctx context.Context, j job) (err error) {
	dir, err := filepath.Abs(results.Dir(j.Campaign))
	if err != nil {
		return err
	}
	folder := &export.Folder{
		Dir:         filepath.Join(dir, "data"),
		Format:      r.Script.Format,
		ClassFactor: cmp.Or(r.baseCampaign.QuotaBy, "label"), // the campaign's quota_by is taken to be the class
		Warn:        r.warnNow,
	}
	folder.Levels = drawnLevels(&r.parsedSpace, folder.ClassFactor)
	if r.Script.Validation != "" {
		folder.Validation, _ = filepath.Abs(r.Script.Validation) // the working directory was found above
	}

	// Erasing a sample on the server would not remove its exported copy, so the copies do not outlive the job.
	// A job that the user has started may outlive an interrupted run, and so keeps them until the run is resumed.
	defer func() {
		if err == nil || !r.external {
			_ = folder.Remove()
		}
	}()

	for {
		number, err := r.missingRound(ctx, j.Campaign)
		if err != nil || number == 0 {
			return err
		}

		// Poll until the round is published; the request waits for up to a second. The round may not be open yet, or
		// never open, if the campaign ends short.
		round, err := r.client.Round(ctx, j.Campaign, number, time.Second)
		isUndecided := errors.Is(err, loop.ErrNotFound)
		if isUndecided || (err == nil && round.State != api.RoundPublished) {
			continue
		}
		if err == nil && round.Dataset == "" {
			return fmt.Errorf("round %d of %s has no training samples: all were abandoned", number, j.Campaign)
		}
		if err == nil {
			err = r.trainRound(r.untilInterrupt, j, number, round.Dataset, folder)
		}
		if err == nil {
			err = r.warnOfFirstModel(r.untilInterrupt, j)
		}
		if err != nil {
			return err
		}
	}
}

// drawnLevels returns the levels of a factor or derived label that occur in samples, sorted. It omits those that the
// space forbids or retires, and perhaps very rare ones.
func drawnLevels(space *loop.Space, name string) []string {
	const draws = 10_000
	factor := space.Factor(name)
	label := slices.IndexFunc(space.Derived, func(d loop.Derived) bool { return d.Name == name })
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

// trainRound exports a round, runs the training command on it, and seals the model. If an earlier run was stopped after
// the command had succeeded, it only posts that command's results.
func (r *run) trainRound(ctx context.Context, j job, round int, dataset string, folder *export.Folder) error {
	dir := filepath.Join(filepath.Dir(folder.Dir), fmt.Sprint("round-", round))
	marker := filepath.Join(dir, "hone-done-"+r.entry.Suffix) // another history may have used the same folder
	command, err := r.scriptCommand(j, round, folder.Dir, dir)
	if err != nil {
		return err
	}

	// The job that the user has started for an earlier run may still be using both folders.
	script, _ := os.ReadFile(filepath.Join(dir, externalScript))
	mayBeRunning := r.external && bytes.Contains(script, []byte(filepath.Base(marker))) && exists(folder.Dir)
	if mayBeRunning && !exists(marker) {
		if err := r.awaitScript(ctx, j, command, marker); err != nil {
			return err
		}
	}

	// Scores name the files of the export, so even a finished command needs it.
	if err := folder.Update(ctx, r.client, dataset, export.Progress{Note: r.notef}); err != nil {
		return fmt.Errorf("export round %d of %s: %w", round, j.Campaign, err)
	}
	r.wrotePolygons.Store(folder.HasPolygons)
	if !exists(marker) {
		if err := r.callScript(ctx, j, command, marker); err != nil {
			return err
		}
	}

	outputs := scriptResults{
		run:          r,
		resultsDir:   dir,
		dataFolder:   folder,
		modelLine:    j.Campaign,
		modelVersion: strconv.Itoa(round),
	}
	if err := outputs.post(ctx, dataset); err != nil {
		return fmt.Errorf("%w\nUnless you edit the project, the next run posts the same results. To train again instead, delete %s", err, dir)
	}
	return os.Remove(marker)
}

// callScript runs a round's training command, and creates the file marker in {results} if the command succeeds.
func (r *run) callScript(ctx context.Context, j job, command, marker string) error {
	kept, err := setAside(filepath.Dir(marker))
	if err != nil {
		return err
	}
	if kept != "" {
		r.notef("%s: the training starts again. The files of the earlier one, such as checkpoints, are now in %s.",
			j.Campaign, kept)
	}

	if r.external { // the user runs the command
		return r.awaitScript(ctx, j, command, marker)
	}
	if err := r.runJob(ctx, j, command); err != nil {
		return err
	}
	return os.WriteFile(marker, nil, 0o644)
}
