package campaigns

import (
	"cmp"
	"context"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/assets"
	"hone/server/httpapi/route"
)

func (c *routes) registerSpaceAdoption(to huma.API) {
	route.Add(to, c, c.adoptSpace,
		route.Post("/v1/campaigns/{name}/space", "adopt-space",
			"Switch a campaign to another version of its space", "Campaigns", api.RoleTuner),
		"Takes effect from the next round. The version may have other factors, levels and ranges, unless the campaign",
		"belongs to an experiment. Rounds already decided keep their version. The request is idempotent.")
}

// adoptSpace switches a campaign to another version of its space, provided that its next round can be decided with
// that version.
func (c *routes) adoptSpace(ctx context.Context, in *campaignRequest[api.AdoptSpace]) (api.Campaign, error) {
	return c.amend(ctx, in.Name, in.Body.Expected,
		func(s *state.State, campaign *state.Campaign, campaignVersion int) (state.Command, func() error, error) {
			adoption, err := requestedAdoption(s, campaign, &in.Body)
			if err != nil {
				return state.Command{}, nil, err
			}

			adoption.Command.Version = campaignVersion
			adoption.Command.Author = in.Body.Author
			adoption.Command.Reason = in.Body.Reason
			command := state.Command{AdoptSpace: adoption.Command}
			if len(campaign.Campaign.Make) > 0 { // it has no policy to dry-run
				return command, nil, nil
			}

			next := s.CampaignSpace(&adoption.Campaign).Space
			decide := dryRun(s, &adoption.Campaign, leader.ArmsOf(s, campaign),
				fmt.Sprintf("follow %s@%d", next.Name, next.Version))
			return command, func() error {
				if err := decide(); err != nil || adoption.Command.Restated == nil {
					return err
				}
				return assets.CheckLicenses(ctx, c.Server, next, campaign.Campaign.ForbidLicenses)
			}, nil
		})
}

func requestedAdoption(s *state.State, campaign *state.Campaign, request *api.AdoptSpace) (*leader.Adoption, error) {
	c := campaign.Campaign
	next, ok := s.Space(c.Space, request.Version)
	if !ok {
		return nil, route.MissingVersion("space", c.Space, request.Version)
	}
	if c.FollowDeployment && next.Space.Version < campaign.SpaceVersion {
		return nil, loop.Conflict("version", "campaign %s has follow_deployment, and would return to the latest version; "+
			"use hone space rollback %s", c.Name, c.Space)
	}

	retiredSamples := cmp.Or(request.RetiredSamples, c.RetiredSamples)
	if retiredSamples != loop.RetiredDrop {
		retiredSamples = ""
	}
	return leader.Adopt(s, campaign, next.Space.Version, retiredSamples)
}
