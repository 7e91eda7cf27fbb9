package runner

import (
	"context"
	"fmt"
	"slices"

	"hone/loop"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/training/checks"
	"hone/runner/userdata/photos"
)

// This file lets the boxes or masks under the key like, or else under labels, steer Hone's arm.

// chooseObjects adds the labelled objects to the terms of a new experiment, and says which photographs steer. It follows
// readLabels, which refuses test images.
func (r *run) chooseObjects(ctx context.Context) error {
	terms := &r.entry.Terms.Objects
	switch {
	case !r.campaigns.HasBegun:
		r.objects, *terms = r.findObjects(ctx)
	case terms.Dataset != "":
		r.objects, _ = r.findObjects(ctx)
		if r.objects.Dataset != terms.Dataset {
			r.WarnNow("The labelled objects have changed, but the earlier ones steer this experiment. " +
				"To use the present ones, run again with --fresh.")
		}
	}

	if images := r.photographs.Folder; images != nil && !terms.Alone {
		r.noteRealSet("like: read %s as %s.", r.Path(r.Like), images.Summary())
		if warning := images.SuspectMasks(); warning != "" {
			r.WarnNow(warning)
		}
	}
	if terms.Dataset != "" && !r.campaigns.HasBegun {
		r.Notef(`Steering by %s. To turn that off, add "objects: false" to hone.yaml.`, r.objects.Summary())
	}
	return r.SteerByObjects(*terms)
}

func (r *run) findObjects(ctx context.Context) (photos.Objects, project.ObjectTerms) {
	if !r.AllowsObjects() {
		return photos.Objects{}, project.ObjectTerms{}
	}
	if found := r.objectsOfLike(ctx); found.Dataset != "" {
		return found, project.ObjectTerms{Dataset: found.Dataset, Alone: found.Labelled.IsWholeFolder}
	}
	if found := r.objectsOfLabels(ctx); found.Dataset != "" {
		return found, project.ObjectTerms{Dataset: found.Dataset, Alone: r.Like == ""}
	}
	return photos.Objects{}, project.ObjectTerms{}
}

func (r *run) objectsOfLike(ctx context.Context) photos.Objects {
	if r.photographs.Folder == nil {
		return photos.Objects{}
	}
	found := photos.FindObjects(ctx, r.likeSession(), "like", r.Like, r.Reading(""))
	if found.Dataset == "" {
		return found
	}

	if checks.RefuseTestImages(ctx, r.Project, r.sources.TrainingPaths(), found.Files(), r.WarnNow) != nil {
		r.likeSession().NoteUnusedObjects(r.Like, "it has test or validation images; keep each in only one of the two")
		return photos.Objects{}
	}
	return found
}

func (r *run) objectsOfLabels(ctx context.Context) photos.Objects {
	key := r.Script.Labels
	if key == nil || !slices.Contains([]string{"yolo", "coco", "files"}, r.Script.Format) {
		return photos.Objects{}
	}
	found := photos.FindObjects(ctx, r.likeSession(), "labels", key.Folder, r.Reading(""))
	if obstacle := r.obstacleToTilt(); found.Dataset != "" && obstacle != "" {
		r.likeSession().NoteUnusedObjects(key.Folder, obstacle)
		return photos.Objects{}
	}
	return found
}

// obstacleToTilt says why the project's campaign cannot be tilted by the gate likeness, or returns "".
func (r *run) obstacleToTilt() string {
	c := &r.BaseCampaign
	needsRounds := c.SearchSamples == 0 && (c.Rounds == 1 || r.TrainOnce == project.TrainOnceBoth)
	switch {
	case c.TiltBy != "" || slices.Contains(c.Gates, loop.LikenessGate):
		return "the campaign has its own tilt_by or gate likeness"
	case len(r.LearnFrom("")) >= loop.MaxLearned:
		return "the campaign learns from too many sets"
	case c.Rounds == 1 && len(c.Until) > 0 && r.Like == "":
		return "the campaign has one round; raise its key rounds"
	case needsRounds && c.Samples < request.MinTilted:
		return fmt.Sprintf("the campaign is too small; ask for at least %d samples", request.MinTilted)
	}
	return ""
}
