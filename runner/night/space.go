package night

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/api/spec/usage"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/generation/request"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/trainer"
	"hone/runner/workspace"
)

// This file keeps the loop's own space: the project's, with a current camera.

const loopDescription = "The nightly loop of the project "

func (g *generator) FindLaunch(ctx context.Context) (launch steps.Launch, _ error) {
	existing, err := request.FetchSpace(ctx, g.ws.Client, g.name, 1)
	if err == nil && !strings.HasPrefix(existing.Description, loopDescription) {
		return launch, loop.Conflict("", "the loop needs the space %s, but the server has another of that name: change the name in %s",
			g.name, g.ws.Path(g.ws.CampaignFile.Name))
	}
	if err != nil && !errors.Is(err, loop.ErrNotFound) {
		return launch, err
	}

	arm, err := g.findArm(ctx)
	if err != nil || arm.Name == "" {
		return launch, err
	}
	models, err := g.ws.Trainer.SealedModels(ctx, arm.Name)
	if err != nil {
		return launch, err
	}
	round := humanize.Versioned(arm.Name, arm.Round)
	launch.Datasets = []string{round}
	if newest, found := lists.First(models, func(m api.Model) bool { return m.Version == fmt.Sprint(arm.Round) }); found {
		launch.Datasets = trainer.DatasetsOf(newest)
		figures, err := figuresOf(ctx, g.ws, newest, g.ws.VerdictSet())
		if err != nil {
			return launch, err
		}
		if len(figures) > 0 {
			launch.Figure = &figures[0]
		}
	}
	if verdicts.IsPlaceholder(arm.Membership) { // its campaign has generated no data
		return launch, nil
	}

	// The arm's space has its camera. The fitted space would exclude, for good, the values that the arm has not needed.
	isUnchanged, err := g.isSpaceOf(ctx, &arm)
	if err != nil || !isUnchanged {
		return launch, err
	}
	launch.Round = round
	launch.Space, err = g.spaceDocument(ctx, arm.Space)
	return launch, err
}

// findArm returns the campaign of the best arm of the project's experiment. It is zero if there is no experiment.
func (g *generator) findArm(ctx context.Context) (none api.Campaign, _ error) {
	list, err := g.ws.Client.Experiments(ctx, api.ListQuery{Search: g.ws.BaseCampaign.Name})
	if err != nil {
		return none, err
	}
	experiment, found := lists.First(list.Experiments, func(e api.ExperimentSummary) bool {
		isOwn := !g.ws.IsEmbedded() || slices.Contains(history.Names(), e.Experiment)
		return isOwn && e.Project == g.ws.BaseCampaign.Name && e.Space == g.ws.Space.Name && e.State == api.ExperimentDone
	})
	switch {
	case !found && g.ws.Before != "" && !g.isCheck:
		return none, loop.Conflict("", "the nights train on the data of before, which an experiment imports: run hone run first")
	case !found && g.isCheck:
		return none, nil // the temporary server has no experiment
	case !found:
		g.notef("The server has no finished experiment of this project, so the loop begins without samples.")
		return none, nil
	}

	name, _, err := request.BestArm(&experiment)
	if errors.Is(err, loop.ErrConflict) { // no arm of Hone's has won
		name = experiment.Arms[0]
	}
	c, err := g.ws.Client.Campaign(ctx, arms.Campaign(experiment.Experiment, name, 0))
	if err != nil {
		return none, fmt.Errorf("the loop begins with the arm %s of experiment %s: %w", name, experiment.Experiment, err)
	}
	g.notef("The loop begins with the data of the arm %s of experiment %s.", name, experiment.Experiment)
	return c, nil
}

// isSpaceOf reports whether the project's space is still that of an arm's experiment.
func (g *generator) isSpaceOf(ctx context.Context, arm *api.Campaign) (bool, error) {
	terms, err := workspace.StoredTerms(ctx, g.ws.Client, arm.Membership.Experiment)
	if err != nil {
		return false, err
	}
	stored, err := g.ws.Client.ShowSpace(ctx, g.ws.Space.Name, terms.SpaceVersion)
	return stored.Document == string(g.ws.SpaceFile.Text), err
}

func (g *generator) spaceDocument(ctx context.Context, versioned string) ([]byte, error) {
	name, version, err := usage.ParseVersioned(versioned)
	if err != nil {
		return nil, err
	}
	stored, err := g.ws.Client.ShowSpace(ctx, name, version)
	return []byte(stored.Document), err
}

func (g *generator) StoreSpace(ctx context.Context, document []byte) (version int, err error) {
	isProjects := document == nil
	if isProjects {
		document = g.ws.SpaceFile.Text
	}

	var put api.Put
	renamed, err := spec.ExtendSpace(document, g.name, loopDescription+g.ws.BaseCampaign.Name, nil /* factors */)
	if err == nil {
		put, err = g.ws.Client.PutSpace(ctx, renamed)
	}
	if err != nil && isProjects {
		err = specfile.WithPath(g.ws.Path(g.ws.SpaceFile.Name), err)
	}
	return put.Version, err
}

func (g *generator) HasLeftRanges(ctx context.Context, c *api.Campaign) (bool, error) {
	round, err := g.ws.Client.Round(ctx, c.Name, c.Round, 0)
	hasAdvice := func(p api.FollowedPhotographs) bool { return p.Advice != "" }
	return round.Decision != nil && slices.ContainsFunc(round.Decision.Photographs, hasAdvice), err
}

func (g *generator) FitCamera(ctx context.Context, night *api.Night, spaceVersion int) (bool, error) {
	if g.reference == "" {
		return false, nil
	}

	campaign := g.ws.BaseCampaign
	campaign.Seed += uint64(night.Number)
	id := project.DigestOfValues(night.Day, g.space, g.ws.Campaigns.PinnedGenerator)[:6]
	_, err := g.data.FitCamera(ctx, campaign, spaceVersion, g.reference, id)
	if _, isInvalid := invalid.As(err); isInvalid && ctx.Err() == nil {
		g.ws.Warnf("The camera could not be fitted, and the next night tries again: %v.", err)
		return false, nil
	}
	return err == nil, err
}
