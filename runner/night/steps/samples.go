package steps

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/plan"
)

// launch gives a new loop its space, and the data of its experiment's best arm.
func (a *attempt) launch(ctx context.Context) error {
	if err := a.world.Project.SetUp(ctx); err != nil {
		return err
	}
	launch, err := a.world.Generator.FindLaunch(ctx)
	if err != nil {
		return err
	}
	a.terms.Launch = launch.Datasets
	a.terms.Experiment = launch.Figure
	if err := a.storeSpace(ctx); err != nil || launch.Space == nil {
		return err
	}

	a.terms.Predecessor = launch.Round
	a.terms.NeedsCamera = false // the arm has the camera, or has won without it
	_, err = a.world.Generator.StoreSpace(ctx, launch.Space)
	return err
}

// storeSpace stores the project's space as the loop's, unless that space and the key camera are unchanged.
func (a *attempt) storeSpace(ctx context.Context) error {
	if a.settings.Space == a.terms.Space {
		return nil
	}
	version, err := a.world.Generator.StoreSpace(ctx, nil /* the project's document */)
	if err != nil {
		return err
	}
	a.terms = a.terms.WithSpace(a.settings, version)
	return nil
}

// generate completes the night's round, which it records first.
func (a *attempt) generate(ctx context.Context) error {
	if isSealed, err := a.isSealed(ctx); err != nil || isSealed {
		return err
	}
	design, stop, err := a.world.Generator.Start(ctx)
	if err != nil {
		return err
	}
	defer stop()

	campaign, err := a.chooseCampaign(ctx, design)
	if err != nil {
		return err
	}
	round, isRecorded := a.terms.RoundOf(a.night, campaign)
	if !isRecorded {
		if err := a.beginRound(ctx, campaign, round); err != nil {
			return err
		}
	}

	finished, err := a.world.Generator.Generate(ctx, a.terms, campaign, round)
	if err != nil {
		return err
	}
	reasons := strings.Join(lists.Head(finished.Reasons, 3), "; ")
	if finished.Round < round {
		return fmt.Errorf("campaign %s has ended before round %d: %s", finished.Name, round, reasons)
	}
	a.night.Generated, a.night.Cost = a.terms.CostOfRound(&finished)
	if a.night.Generated == 0 {
		return fmt.Errorf("all samples of round %d of %s were abandoned: %s", round, finished.Name, reasons)
	}
	return nil
}

// chooseCampaign makes the terms' last campaign the one for tonight, and returns it. The result is zero if the server
// does not have that campaign yet.
func (a *attempt) chooseCampaign(ctx context.Context, design string) (_ *api.Campaign, err error) {
	var last api.Campaign
	isUsable := false
	if name := a.terms.LastCampaign().Name; name != "" {
		last, isUsable, err = a.world.Generator.Find(ctx, name)
		if err != nil {
			return nil, err
		}
	}

	if !isUsable || !a.terms.Continues(&last, design) {
		if last.Name != "" && !last.Ended() {
			if err := a.world.Generator.Close(ctx, last.Name); err != nil {
				return nil, err
			}
		}
		a.terms = a.terms.WithNextCampaign(a.loop.History.Name, &last, design)
		last = api.Campaign{}
	}
	a.terms = a.terms.WithWindow(a.settings, a.night)
	return &last, nil
}

// beginRound brings the camera up to date, and records the night's round.
func (a *attempt) beginRound(ctx context.Context, campaign *api.Campaign, round int) error {
	if err := a.updateCamera(ctx, campaign); err != nil {
		return err
	}
	a.night.Round = humanize.Versioned(a.terms.LastCampaign().Name, round)
	a.night.Generated = 0
	a.terms.Spent = plan.SpentBy(campaign)
	return a.record(ctx)
}

// updateCamera fits the camera if the space lacks it, or if the last round has found the photographs outside its ranges.
func (a *attempt) updateCamera(ctx context.Context, campaign *api.Campaign) error {
	if campaign.Round > 0 && a.settings.FitsCamera {
		hasLeftRanges, err := a.world.Generator.HasLeftRanges(ctx, campaign)
		if err != nil {
			return err
		}
		a.terms.NeedsCamera = a.terms.NeedsCamera || hasLeftRanges
	}
	lacksPhotographs := a.night.Photographs != nil && !plan.HasPhotographs(a.night)
	if !a.terms.NeedsCamera || lacksPhotographs {
		return nil
	}

	isFitted, err := a.world.Generator.FitCamera(ctx, a.night, a.terms.PlainVersion)
	if err != nil || !isFitted {
		return err
	}
	a.terms.NeedsCamera = false
	if a.night.Photographs != nil {
		a.night.Photographs.FitsCamera = true
	}
	return nil
}
