package trainer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/api/spec/usage"
	"hone/internal/lists"
	"hone/runner/project"
)

// This file keeps a script's finished trainings when the user corrects how their results are read.

// finishedFile is the file in {results} that describes a finished training.
const finishedFile = ".hone-training"

// finished is the content of finishedFile.
type finished struct {
	History string `json:"history"` // see [project.Job]
	Samples string `json:"samples"` // the result of digestOfSamples
	// Campaign is the value of HONE_CAMPAIGN, after which the script may have named checkpoints.
	Campaign string `json:"campaign"`
}

// roundDir returns the folder {results} of a round, from the project's folder.
func roundDir(campaign string, round int) string {
	return filepath.Join(project.ResultsDir(campaign), fmt.Sprint("round-", round))
}

// readFinished returns a round's training, or the zero value unless the given history has finished it.
func (t *Runner) readFinished(campaign, history string, round int) finished {
	var training finished
	err := t.ReadState(filepath.Join(roundDir(campaign, round), finishedFile), &training)
	if err != nil || training.History != history {
		return finished{}
	}
	return training
}

// digestOfSamples identifies the names, bytes and scenarios of a dataset version's samples.
func (t *Runner) digestOfSamples(ctx context.Context, dataset string) (string, error) {
	name, version, err := usage.ParseVersioned(dataset)
	if err != nil {
		return "", err
	}
	_, rows, err := t.Client.Rows(ctx, name, version, 0)
	if err != nil {
		return "", err
	}

	digest := sha256.New()
	encoder := json.NewEncoder(digest)
	for row, err := range rows {
		if err == nil {
			err = encoder.Encode([]any{row.Key, row.Digest, row.Erased, row.Described})
		}
		if err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", digest.Sum(nil)), nil
}

// takeFinished moves a corrected experiment's training on the same samples into the job's {results}, and creates the
// marker of its success. It returns the value of HONE_CAMPAIGN for the round, also if there is no such training.
func (t *Runner) takeFinished(j project.Job, round int, samples, marker string) (trainsAs string, _ error) {
	// A script may continue from a checkpoint of its last round.
	trainsAs = cmp.Or(t.readFinished(j.Campaign, j.History, round-1).Campaign, j.Campaign)
	if project.Exists(marker) {
		return cmp.Or(t.readFinished(j.Campaign, j.History, round).Campaign, trainsAs), nil
	}

	hasOtherSamples := false
	for _, campaign := range lists.SortedKeys(j.Corrects) {
		training := t.readFinished(campaign, j.Corrects[campaign], round)
		if training.Samples == samples {
			return training.Campaign, t.moveFinished(j, campaign, round, marker)
		}
		hasOtherSamples = hasOtherSamples || training.Samples != ""
	}
	if !hasOtherSamples {
		return trainsAs, nil
	}

	t.notef("%s: round %d has other samples than before the correction, so it is trained again.", j.Campaign, round)
	if trainsAs != j.Campaign {
		t.Warn(fmt.Sprintf("The rounds of %s before round %d were trained as %s. If the script continues from a "+
			"checkpoint outside {results}, run again with --fresh.", j.Campaign, round, trainsAs))
	}
	return j.Campaign, nil
}

// moveFinished moves a round's folder from another campaign to the job's.
func (t *Runner) moveFinished(j project.Job, campaign string, round int, marker string) error {
	from := roundDir(campaign, round)
	to := roundDir(j.Campaign, round)
	if err := t.ClearResults(j.Campaign, to); err != nil {
		return err
	}
	if err := os.RemoveAll(to); err != nil { // ClearResults has left none of the user's files
		return err
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(to, markerPrefix+j.Corrects[campaign])) // a training whose results were read has none
	t.takenOver.Add(1)
	t.notef("%s: the finished training of round %d is not repeated. Its files have moved from %s to %s.",
		j.Campaign, round, t.Path(from), t.Path(to))

	// What the script has saved beside {results} belongs to its last round.
	if !project.Exists(roundDir(campaign, round+1)) {
		if err := moveOtherFiles(project.ResultsDir(campaign), project.ResultsDir(j.Campaign)); err != nil {
			return err
		}
	}
	return os.WriteFile(marker, nil, 0o644)
}

// moveOtherFiles moves the files of a campaign's folder that belong to no round, and replaces none.
func moveOtherFiles(from, to string) error {
	entries, err := os.ReadDir(from)
	for _, entry := range entries {
		target := filepath.Join(to, entry.Name())
		isHones := strings.HasPrefix(entry.Name(), "round-") || entry.Name() == "data"
		if !isHones && !project.Exists(target) {
			err = errors.Join(err, os.Rename(filepath.Join(from, entry.Name()), target))
		}
	}
	return err
}

// unreadError adds to the error about a finished training's results what becomes of that training.
func (t *Runner) unreadError(err error, dir string) error {
	t.hasUnread.Store(true)
	return fmt.Errorf("%w\nThe finished trainings are kept: correcting outcomes, rename, ground_truth or classes in "+
		"hone.yaml, or the space's tasks, does not repeat them. A change of the trainer or its data does. "+
		"To repeat only this one, delete %s", err, dir)
}

// HasUnread reports whether the results of a finished training could not be read or posted.
func (t *Runner) HasUnread() bool { return t.hasUnread.Load() }

// TakenOver returns the number of trainings that were taken from corrected experiments.
func (t *Runner) TakenOver() int { return int(t.takenOver.Load()) }
