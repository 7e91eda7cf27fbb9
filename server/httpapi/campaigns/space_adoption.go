package campaigns

import (
	"context"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/server/httpapi/route"
)

func (c *routes) registerSpaceAdoption(to huma.API) {
	route.Add(to, c, c.adoptSpace,
		route.Post("/v1/campaigns/{name}/space", "adopt-space",
			"Switch a campaign to another version of its space", "Campaigns", api.RoleTuner),
		"Takes effect from the next round. The version may differ from the current one only in its target. Rounds",
		"already decided keep their version. The request is idempotent.")
}

// adoptSpace switches a campaign to another version of its space, provided that its next round can be decided with
// that version.
func (c *routes) adoptSpace(ctx context.Context, in *campaignRequest[api.AdoptSpace]) (api.Campaign, error) {
	return c.amend(ctx, in.Name, in.Body.Expected,
		func(s *state.State, campaign *state.Campaign, campaignVersion int) (state.Command, func() error, error) {
			space, ok := s.Space(campaign.Campaign.Space, in.Body.Version)
			if !ok {
				return state.Command{}, nil, route.MissingVersion("space", campaign.Campaign.Space, in.Body.Version)
			}

			// Dry-run the next round only if the switch is possible. Otherwise the state machine decides about it. A
			// campaign that lists its scenarios (Make) has no policy to dry-run.
			var check func() error
			version := space.Space.Version
			current, _ := s.Space(campaign.Campaign.Space, campaign.SpaceVersion)
			if len(campaign.Campaign.Make) == 0 && s.Adoptable(current.Space, space.Space) {
				campaign.SpaceVersion = version // in amend's copy of the campaign, for the dry run
				check = dryRun(s, campaign, leader.ArmsOf(s, campaign),
					fmt.Sprintf("follow %s@%d", campaign.Campaign.Space, version))
			}

			return state.Command{AdoptSpace: &state.AdoptSpace{
				Campaign:     in.Name,
				Version:      campaignVersion,
				SpaceVersion: version,
				Author:       in.Body.Author,
				Reason:       in.Body.Reason,
			}}, check, nil
		})
}
