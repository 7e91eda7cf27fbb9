package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"hone/dataio/labelled"
	"hone/dataio/realdata"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/erased"
	"hone/runner/userdata/labelrequest"
)

// readLabels reads the examples of the key labels. It follows the setup, which may write them.
func (r *run) readLabels(ctx context.Context) error {
	defer activity.Begin("Reading the data of the key labels")()

	key := r.Script.Labels
	if key == nil {
		return nil
	}
	if !project.Exists(key.Folder) {
		if err := r.runSetup(ctx); err != nil {
			return err
		}
	}

	set, err := labelled.Read(key.Folder, r.Reading(""))
	if err == nil {
		err = checks.RefuseTestImages(ctx, r.Project, r.sources.TrainingPaths(), set.Paths(), r.WarnNow)
	}
	if err == nil {
		err = r.tests.CheckRows(ctx, set)
	}
	if err != nil {
		return r.KeyErrorf("labels: %w", err)
	}

	if err := erased.Refuse(ctx, r.client, "labels", set.Paths); err != nil {
		return err
	}

	r.trainer.Labelled = set
	r.showSet("labels", set.Dir, set.Source)
	r.warnOfEarlierRules(set.Source, "", func(options realdata.Options) (*realdata.Set, error) {
		present, err := labelled.Read(key.Folder, options)
		return cmp.Or(present, set).Source, err
	})
	r.Notef("Hone repeats these %s, for %.0f %% of the training data.",
		humanize.Count(len(set.Examples), "labelled example"), 100*key.Share)
	if len(set.Examples)+len(set.Source.WithoutClass()) < key.Ask {
		r.Notef("Hone asks only while that folder has no labels. To choose %d photographs, name another.", key.Ask)
	}
	return nil
}

// awaitsLabels reports whether the project asks for labels, and has none yet.
func (r *run) awaitsLabels() bool {
	key := r.Script.Labels
	if key == nil || key.Ask == 0 {
		return false
	}
	_, err := labelled.Read(key.Folder, r.Reading("")) // readLabels reports other errors
	return !project.Exists(key.Folder) || errors.Is(err, labelled.ErrNoLabels)
}

// askForLabels waits until people have labelled the photographs that Hone chooses, unless the project has labels.
func (r *run) askForLabels(ctx context.Context) error {
	if !r.awaitsLabels() {
		return nil
	}

	// The policies are submitted later, because their names depend on the run's entry in the history.
	if err := r.runSetup(ctx); err != nil {
		return err
	}
	if err := r.campaigns.SubmitSpace(ctx); err != nil {
		return err
	}
	asker := labelrequest.Asker{Project: r.Project, Session: r.likeSession(), TrainingPaths: r.sources.TrainingPaths()}
	if err := asker.Ask(ctx); err != nil {
		return fmt.Errorf("labels: %w", err)
	}

	// The folder's new files are a part of the project, and not an edit during the run.
	if err := r.sources.Close(); err != nil {
		return err
	}
	return r.openSources()
}

// recordAnswers gives the label request the answers that people have put into the folder.
func (r *run) recordAnswers(ctx context.Context) {
	if r.trainer.Labelled == nil || r.Script.Labels.Ask == 0 {
		return
	}
	asker := labelrequest.Asker{Project: r.Project, Session: r.likeSession()}
	if err := asker.RecordAnswers(ctx, r.trainer.Labelled); err != nil {
		r.Notef("Warning: the label request stays open, which does not affect the run: %v.", err)
	}
}
