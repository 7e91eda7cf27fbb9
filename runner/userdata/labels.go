package userdata

import (
	"context"

	"hone/dataset/files/labelled"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/runner/project"
	"hone/runner/userdata/erased"
)

// ReadLabels reads the examples of the key labels. It follows the setup, which may write them.
func (d *Data) ReadLabels(ctx context.Context) error {
	defer activity.Begin("Reading the data of the key labels")()

	key := d.ws.Script.Labels
	if key == nil {
		return nil
	}
	if !project.Exists(key.Folder) {
		if err := d.ws.RunSetup(ctx); err != nil {
			return err
		}
	}

	set, err := labelled.Read(key.Folder, d.ws.Reading(""))
	if err == nil {
		d.Tests.NoteContents(set)
		err = d.refuseTestImages(ctx, set.Paths())
	}
	if err == nil {
		err = d.Tests.CheckRows(ctx, set)
	}
	if err != nil {
		return d.ws.KeyErrorf("labels: %w", err)
	}

	if err := erased.Refuse(ctx, d.ws.Client, "labels", set.Paths); err != nil {
		return err
	}

	d.ws.Trainer.Labelled = set
	d.showSet("labels", set.Dir, set.Source)
	d.ws.Notef("Hone repeats these %s, for %.0f %% of the training data.",
		humanize.Count(len(set.Examples), "labelled example"), 100*key.Share)
	if len(set.Examples)+len(set.Source.WithoutClass()) < key.Ask {
		d.ws.Notef("Hone asks only while that folder has no labels. To choose %d photographs, name another.", key.Ask)
	}
	return nil
}

// refuseTestImages returns an error if any of some images is a test image.
func (d *Data) refuseTestImages(ctx context.Context, images []string) error {
	return d.Tests.Images(ctx, d.ws.Sources.TrainingPaths()).Refuse(ctx, images, d.ws.WarnNow)
}

// AwaitsLabels reports whether the project asks for labels, and has none yet.
func (d *Data) AwaitsLabels() bool {
	key := d.ws.Script.Labels
	if key == nil || key.Ask == 0 {
		return false
	}
	return !project.Exists(key.Folder) || labelled.LacksLabels(key.Folder, d.ws.Reading("")) // ReadLabels reports other errors
}
