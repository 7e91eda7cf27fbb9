package userdata

import (
	"context"
	"fmt"
	"slices"

	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/userdata/photos"
)

// This file lets the boxes or masks under the key like, or else under labels, steer Hone's arm.

// chooseObjects adds the labelled objects to the terms of a new experiment, and says which photographs steer. It follows
// ReadLabels, which refuses test images.
func (d *Data) chooseObjects(ctx context.Context) error {
	terms := &d.ws.Entry.Terms.Objects
	switch {
	case !d.ws.Campaigns.HasBegun:
		d.Objects, *terms = d.findObjects(ctx)
	case terms.Dataset != "":
		d.Objects, _ = d.findObjects(ctx)
		if d.Objects.Dataset != terms.Dataset {
			d.ws.WarnNow("The labelled objects have changed, but the earlier ones steer this experiment. " +
				"To use the present ones, run again with --fresh.")
		}
	}

	if images := d.Photographs.Folder; images != nil && !terms.Alone {
		d.noteRealSet("like: read %s as %s.", d.ws.Path(d.ws.Like), images.Summary())
		if warning := images.SuspectMasks(); warning != "" {
			d.ws.WarnNow(warning)
		}
	}
	if terms.Dataset != "" && !d.ws.Campaigns.HasBegun {
		d.ws.Notef(`Steering by %s. To turn that off, add "objects: false" to hone.yaml.`, d.Objects.Summary())
	}
	return d.ws.SteerByObjects(*terms)
}

func (d *Data) findObjects(ctx context.Context) (photos.Objects, project.ObjectTerms) {
	if !d.ws.AllowsObjects() {
		return photos.Objects{}, project.ObjectTerms{}
	}
	if found := d.objectsOfLike(ctx); found.Dataset != "" {
		return found, project.ObjectTerms{Dataset: found.Dataset, Alone: found.Labelled.IsWholeFolder}
	}
	if found := d.objectsOfLabels(ctx); found.Dataset != "" {
		return found, project.ObjectTerms{Dataset: found.Dataset, Alone: d.ws.Like == ""}
	}
	return photos.Objects{}, project.ObjectTerms{}
}

func (d *Data) objectsOfLike(ctx context.Context) photos.Objects {
	if d.Photographs.Folder == nil {
		return photos.Objects{}
	}
	found := photos.FindObjects(ctx, d.PhotoSession(), "like", d.ws.Like, d.ws.Reading(""))
	if found.Dataset == "" {
		return found
	}

	if d.refuseTestImages(ctx, found.Files()) != nil {
		d.PhotoSession().NoteUnusedObjects(d.ws.Like, "it has test or validation images; keep each in only one of the two")
		return photos.Objects{}
	}
	return found
}

func (d *Data) objectsOfLabels(ctx context.Context) photos.Objects {
	key := d.ws.Script.Labels
	if key == nil || !slices.Contains([]string{"yolo", "coco", "files"}, d.ws.Script.Format) {
		return photos.Objects{}
	}
	found := photos.FindObjects(ctx, d.PhotoSession(), "labels", key.Folder, d.ws.Reading(""))
	if obstacle := d.obstacleToTilt(); found.Dataset != "" && obstacle != "" {
		d.PhotoSession().NoteUnusedObjects(key.Folder, obstacle)
		return photos.Objects{}
	}
	return found
}

// obstacleToTilt says why the project's campaign cannot be tilted by the gate likeness, or returns "".
func (d *Data) obstacleToTilt() string {
	c := &d.ws.BaseCampaign
	needsRounds := c.SearchSamples == 0 && (c.Rounds == 1 || d.ws.TrainOnce == project.TrainOnceBoth)
	switch {
	case c.TiltBy != "" || slices.Contains(c.Gates, loop.LikenessGate):
		return "the campaign has its own tilt_by or gate likeness"
	case len(d.ws.LearnFrom("")) >= evidence.MaxLearned:
		return "the campaign learns from too many sets"
	case c.Rounds == 1 && len(c.Until) > 0 && d.ws.Like == "":
		return "the campaign has one round; raise its key rounds"
	case needsRounds && c.Samples < request.MinTilted:
		return fmt.Sprintf("the campaign is too small; ask for at least %d samples", request.MinTilted)
	}
	return ""
}
