package night

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/runner/generation/request"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/trainer"
	"hone/runner/workspace"
	"hone/spec"
	"hone/spec/specfile"
	"hone/spec/usage"
	"hone/verdicts"
)

// This file keeps the loop's own space: the project's, with a current camera.

const loopDescription = "The nightly loop of the project "

// createSpace gives a new loop its space, and the data of its experiment's best arm.
func (r *nightRun) createSpace(ctx context.Context) error {
	existing, err := request.FetchSpace(ctx, r.ws.Client, r.name, 1)
	if err == nil && !strings.HasPrefix(existing.Description, loopDescription) {
		return loop.Conflict("", "the loop needs the space %s, but the server has another of that name: change the name in %s",
			r.name, r.ws.Path(r.ws.CampaignFile.Name))
	}
	if err != nil && !errors.Is(err, loop.ErrNotFound) {
		return err
	}

	arm, err := r.findLaunch(ctx)
	if err != nil {
		return err
	}
	if err := r.storePlainSpace(ctx); err != nil || arm == nil {
		return err
	}

	// The arm's space has its camera. The fitted space would exclude, for good, the values that the arm has not needed.
	isUnchanged, err := r.isSpaceOf(ctx, arm)
	if err != nil || !isUnchanged {
		return err
	}
	document, err := r.spaceDocument(ctx, arm.Space)
	if err != nil {
		return err
	}
	r.terms.Predecessor = humanize.Versioned(arm.Name, arm.Round)
	r.terms.NeedsCamera = false // the arm has the camera, or has won without it
	_, err = r.putSpace(ctx, document)
	return err
}

// findLaunch sets the datasets of the launch, and returns the campaign of the arm that has them, if there is one.
func (r *nightRun) findLaunch(ctx context.Context) (*api.Campaign, error) {
	list, err := r.ws.Client.Experiments(ctx, api.ListQuery{Search: r.ws.BaseCampaign.Name})
	if err != nil {
		return nil, err
	}
	experiment, found := lists.First(list.Experiments, func(e api.ExperimentSummary) bool {
		isOwn := !r.ws.IsEmbedded() || slices.Contains(history.Names(), e.Experiment)
		return isOwn && e.Project == r.ws.BaseCampaign.Name && e.Space == r.ws.Space.Name && e.State == api.ExperimentDone
	})
	switch {
	case !found && r.ws.Before != "" && !r.isCheck:
		return nil, loop.Conflict("", "the nights train on the data of before, which an experiment imports: run hone run first")
	case !found && r.isCheck:
		return nil, nil //nolint:nilnil // the temporary server has no experiment
	case !found:
		r.notes = append(r.notes, "The server has no finished experiment of this project, so the loop begins without samples.")
		return nil, nil //nolint:nilnil // there is no arm
	}

	name, _, err := request.BestArm(&experiment)
	if errors.Is(err, loop.ErrConflict) { // no arm of Hone's has won
		name = experiment.Arms[0]
	}
	c, err := r.ws.Client.Campaign(ctx, arms.Campaign(experiment.Experiment, name, 0))
	if err != nil {
		return nil, fmt.Errorf("the loop begins with the arm %s of experiment %s: %w", name, experiment.Experiment, err)
	}
	models, err := r.ws.Trainer.SealedModels(ctx, c.Name)
	if err != nil {
		return nil, err
	}

	r.terms.Launch = []string{humanize.Versioned(c.Name, c.Round)}
	if newest, found := lists.First(models, func(m api.Model) bool { return m.Version == fmt.Sprint(c.Round) }); found {
		r.terms.Launch = trainer.DatasetsOf(newest)
	}
	r.notes = append(r.notes, fmt.Sprintf("The loop begins with the data of the arm %s of experiment %s.", name, experiment.Experiment))
	if verdicts.IsPlaceholder(c.Membership) {
		return nil, nil //nolint:nilnil // its campaign has generated no data
	}
	return &c, nil
}

// isSpaceOf reports whether the project's space is still that of an arm's experiment.
func (r *nightRun) isSpaceOf(ctx context.Context, arm *api.Campaign) (bool, error) {
	terms, err := workspace.StoredTerms(ctx, r.ws.Client, arm.Membership.Experiment)
	if err != nil {
		return false, err
	}
	stored, err := r.ws.Client.ShowSpace(ctx, r.ws.Space.Name, terms.SpaceVersion)
	return stored.Document == string(r.ws.SpaceFile.Text), err
}

func (r *nightRun) spaceDocument(ctx context.Context, versioned string) ([]byte, error) {
	name, version, err := usage.ParseVersioned(versioned)
	if err != nil {
		return nil, err
	}
	stored, err := r.ws.Client.ShowSpace(ctx, name, version)
	return []byte(stored.Document), err
}

// putSpace stores the document of any space as the next version of the loop's.
func (r *nightRun) putSpace(ctx context.Context, document []byte) (api.Put, error) {
	renamed, err := spec.ExtendSpace(document, r.name, loopDescription+r.ws.BaseCampaign.Name, nil /* factors */)
	if err != nil {
		return api.Put{}, err
	}
	return r.ws.Client.PutSpace(ctx, renamed)
}

// storePlainSpace stores the project's space as the loop's, unless it and the key camera are unchanged.
func (r *nightRun) storePlainSpace(ctx context.Context) error {
	digest := project.DigestOfValues(r.ws.Space, r.ws.Camera.Enabled, r.ws.Camera.Values)
	if digest == r.terms.Space {
		return nil
	}

	put, err := r.putSpace(ctx, r.ws.SpaceFile.Text)
	if err != nil {
		return specfile.WithPath(r.ws.Path(r.ws.SpaceFile.Name), err)
	}
	r.terms.Space = digest
	r.terms.PlainVersion = put.Version
	r.terms.NeedsCamera = r.ws.Camera.Enabled && !space.HasCamera(&r.ws.Space)
	return nil
}

// updateCamera fits the camera if the space lacks it, or if the last round has found the photographs outside its ranges.
func (r *nightRun) updateCamera(ctx context.Context, photographs string, last *api.Campaign) error {
	if last.Round > 0 && r.ws.Camera.Enabled {
		round, err := r.ws.Client.Round(ctx, last.Name, last.Round, 0)
		if err != nil {
			return err
		}
		hasLeftRanges := func(p api.FollowedPhotographs) bool { return p.Advice != "" }
		r.terms.NeedsCamera = r.terms.NeedsCamera ||
			(round.Decision != nil && slices.ContainsFunc(round.Decision.Photographs, hasLeftRanges))
	}
	if !r.terms.NeedsCamera || photographs == "" {
		return nil
	}

	campaign := r.ws.BaseCampaign
	campaign.Seed += uint64(r.night.Number)
	id := project.DigestOfValues(r.night.Day, r.terms.Space, r.ws.Campaigns.PinnedGenerator)[:6]
	if _, err := r.data.FitCamera(ctx, campaign, r.terms.PlainVersion, photographs, id); err != nil {
		if _, isInvalid := invalid.As(err); !isInvalid || ctx.Err() != nil {
			return err
		}
		r.ws.Warnf("The camera could not be fitted, and the next night tries again: %v.", err)
		return nil
	}

	r.terms.NeedsCamera = false
	if r.night.Photographs != nil {
		r.night.Photographs.FitsCamera = true
	}
	return nil
}
