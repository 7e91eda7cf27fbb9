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
func (d *realData) readLabels(ctx context.Context) error {
	defer activity.Begin("Reading the data of the key labels")()

	key := d.Script.Labels
	if key == nil {
		return nil
	}
	if !project.Exists(key.Folder) {
		if err := d.runSetup(ctx); err != nil {
			return err
		}
	}

	set, err := labelled.Read(key.Folder, d.Reading(""))
	if err == nil {
		err = checks.RefuseTestImages(ctx, d.Project, d.sources.TrainingPaths(), set.Paths(), d.WarnNow)
	}
	if err == nil {
		err = d.tests.CheckRows(ctx, set)
	}
	if err != nil {
		return d.KeyErrorf("labels: %w", err)
	}

	if err := erased.Refuse(ctx, d.client, "labels", set.Paths); err != nil {
		return err
	}

	d.trainer.Labelled = set
	d.showSet("labels", set.Dir, set.Source)
	d.warnOfEarlierRules(set.Source, "", func(options realdata.Options) (*realdata.Set, error) {
		present, err := labelled.Read(key.Folder, options)
		return cmp.Or(present, set).Source, err
	})
	d.Notef("Hone repeats these %s, for %.0f %% of the training data.",
		humanize.Count(len(set.Examples), "labelled example"), 100*key.Share)
	if len(set.Examples)+len(set.Source.WithoutClass()) < key.Ask {
		d.Notef("Hone asks only while that folder has no labels. To choose %d photographs, name another.", key.Ask)
	}
	return nil
}

// awaitsLabels reports whether the project asks for labels, and has none yet.
func (d *realData) awaitsLabels() bool {
	key := d.Script.Labels
	if key == nil || key.Ask == 0 {
		return false
	}
	_, err := labelled.Read(key.Folder, d.Reading("")) // readLabels reports other errors
	return !project.Exists(key.Folder) || errors.Is(err, labelled.ErrNoLabels)
}

// askForLabels waits until people have labelled the photographs that Hone chooses, unless the project has labels.
func (r *experimentRun) askForLabels(ctx context.Context) error {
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
func (r *experimentRun) recordAnswers(ctx context.Context) {
	if r.trainer.Labelled == nil || r.Script.Labels.Ask == 0 {
		return
	}
	asker := labelrequest.Asker{Project: r.Project, Session: r.likeSession()}
	if err := asker.RecordAnswers(ctx, r.trainer.Labelled); err != nil {
		r.Notef("Warning: the label request stays open, which does not affect the run: %v.", err)
	}
}
