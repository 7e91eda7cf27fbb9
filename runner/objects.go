package runner

import (
	"context"
	"fmt"
	"slices"

	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/photos"
)

// This file lets the boxes or masks under the key like, or else under labels, steer Hone's arm.

// chooseObjects adds the labelled objects to the terms of a new experiment, and says which photographs steer. It follows
// readLabels, which refuses test images.
func (d *realData) chooseObjects(ctx context.Context) error {
	terms := &d.entry.Terms.Objects
	switch {
	case !d.campaigns.HasBegun:
		d.objects, *terms = d.findObjects(ctx)
	case terms.Dataset != "":
		d.objects, _ = d.findObjects(ctx)
		if d.objects.Dataset != terms.Dataset {
			d.WarnNow("The labelled objects have changed, but the earlier ones steer this experiment. " +
				"To use the present ones, run again with --fresh.")
		}
	}

	if images := d.photographs.Folder; images != nil && !terms.Alone {
		d.noteRealSet("like: read %s as %s.", d.Path(d.Like), images.Summary())
		if warning := images.SuspectMasks(); warning != "" {
			d.WarnNow(warning)
		}
	}
	if terms.Dataset != "" && !d.campaigns.HasBegun {
		d.Notef(`Steering by %s. To turn that off, add "objects: false" to hone.yaml.`, d.objects.Summary())
	}
	return d.SteerByObjects(*terms)
}

func (d *realData) findObjects(ctx context.Context) (photos.Objects, project.ObjectTerms) {
	if !d.AllowsObjects() {
		return photos.Objects{}, project.ObjectTerms{}
	}
	if found := d.objectsOfLike(ctx); found.Dataset != "" {
		return found, project.ObjectTerms{Dataset: found.Dataset, Alone: found.Labelled.IsWholeFolder}
	}
	if found := d.objectsOfLabels(ctx); found.Dataset != "" {
		return found, project.ObjectTerms{Dataset: found.Dataset, Alone: d.Like == ""}
	}
	return photos.Objects{}, project.ObjectTerms{}
}

func (d *realData) objectsOfLike(ctx context.Context) photos.Objects {
	if d.photographs.Folder == nil {
		return photos.Objects{}
	}
	found := photos.FindObjects(ctx, d.likeSession(), "like", d.Like, d.Reading(""))
	if found.Dataset == "" {
		return found
	}

	if checks.RefuseTestImages(ctx, d.Project, d.sources.TrainingPaths(), found.Files(), d.WarnNow) != nil {
		d.likeSession().NoteUnusedObjects(d.Like, "it has test or validation images; keep each in only one of the two")
		return photos.Objects{}
	}
	return found
}

func (d *realData) objectsOfLabels(ctx context.Context) photos.Objects {
	key := d.Script.Labels
	if key == nil || !slices.Contains([]string{"yolo", "coco", "files"}, d.Script.Format) {
		return photos.Objects{}
	}
	found := photos.FindObjects(ctx, d.likeSession(), "labels", key.Folder, d.Reading(""))
	if obstacle := d.obstacleToTilt(); found.Dataset != "" && obstacle != "" {
		d.likeSession().NoteUnusedObjects(key.Folder, obstacle)
		return photos.Objects{}
	}
	return found
}

// obstacleToTilt says why the project's campaign cannot be tilted by the gate likeness, or returns "".
func (d *realData) obstacleToTilt() string {
	c := &d.BaseCampaign
	needsRounds := c.SearchSamples == 0 && (c.Rounds == 1 || d.TrainOnce == project.TrainOnceBoth)
	switch {
	case c.TiltBy != "" || slices.Contains(c.Gates, loop.LikenessGate):
		return "the campaign has its own tilt_by or gate likeness"
	case len(d.LearnFrom("")) >= evidence.MaxLearned:
		return "the campaign learns from too many sets"
	case c.Rounds == 1 && len(c.Until) > 0 && d.Like == "":
		return "the campaign has one round; raise its key rounds"
	case needsRounds && c.Samples < request.MinTilted:
		return fmt.Sprintf("the campaign is too small; ask for at least %d samples", request.MinTilted)
	}
	return ""
}
