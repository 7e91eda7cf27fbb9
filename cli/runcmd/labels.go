package runcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"hone/cli/runcmd/asking"
	"hone/cli/runcmd/overlap"
	"hone/cli/runcmd/project"
	"hone/dataio/labelled"
	"hone/internal/humanize"
)

// readLabels reads the examples of the key labels, and first asks for them if there are none.
func (r *run) readLabels(ctx context.Context) error {
	key := r.Script.Labels
	if key == nil {
		return nil
	}
	if !project.Exists(key.Folder) {
		if err := r.runSetup(ctx); err != nil {
			return err
		}
	}

	set, err := labelled.Read(key.Folder, r.Script.Format)
	if key.Ask > 0 && (errors.Is(err, labelled.ErrNoLabels) || !project.Exists(key.Folder)) {
		set, err = r.askForLabels(ctx)
	}
	if err == nil {
		err = overlap.RefuseTestImages(ctx, r.Project, r.sources.TrainingPaths(), set.Paths())
	}
	if err != nil {
		return fmt.Errorf("%s: labels: %w", r.Path(r.SettingsFile.Name), err)
	}

	r.trainer.Labelled = set
	r.Notef("Read %s as %s: %s, for %.0f %% of the training data.",
		r.Path(set.Dir), set.Kind, humanize.Count(len(set.Examples), "labelled example"), 100*key.Share)
	for _, warning := range set.Warnings {
		r.WarnNow(warning)
	}
	if len(set.Examples) < key.Ask {
		r.Notef("Hone asks only while that folder has no labels. To choose %d photographs, name another.", key.Ask)
	}
	return nil
}

// askForLabels waits until people have labelled the photographs that Hone chooses, and returns those.
func (r *run) askForLabels(ctx context.Context) (*labelled.Set, error) {
	if err := r.setUp(ctx); err != nil {
		return nil, err
	}
	asker := asking.Asker{Project: r.Project, Client: r.client, Notef: r.Notef, TrainingPaths: r.sources.TrainingPaths()}
	if err := asker.Ask(r.cli); err != nil {
		return nil, err
	}

	// The folder's new files are a part of the project, and not an edit during the run.
	closeErr := r.sources.Close()
	if err := cmp.Or(closeErr, r.openSources()); err != nil {
		return nil, err
	}
	return labelled.Read(r.Script.Labels.Folder, r.Script.Format)
}
