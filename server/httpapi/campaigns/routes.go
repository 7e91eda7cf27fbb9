package campaigns

import (
	"context"

	"github.com/danielgtaylor/huma/v2"

	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
)

// routes is the receiver of the package's handlers.
type routes struct {
	*route.Server
	// simulating is a semaphore that allows one simulation at a time.
	simulating chan struct{}
	// admitting is a semaphore that is held from a check against the budgets until the change is applied (C36).
	admitting chan struct{}
}

// CampaignPath is the part of a request that names a campaign. Huma reads only exported embedded types.
type CampaignPath struct {
	Name string `path:"name" doc:"The campaign" example:"loop"`
}

// RoundPath is the part of a request that names a round.
type RoundPath struct {
	Name   string `path:"name" doc:"The campaign"`
	Number int    `path:"number" minimum:"1" doc:"The round, from 1"`
}

// PolicyPath is the part of a request that names a policy.
type PolicyPath struct {
	Name string `path:"name" doc:"The policy" example:"careful"`
}

// campaignRequest is a request with a body about the campaign that the path names.
type campaignRequest[T any] struct {
	CampaignPath
	Body T
}

// viewCampaign calls read with a campaign and its space, or returns an error if the caller sees no such campaign.
func (c *routes) viewCampaign(
	ctx context.Context, name string, read func(*state.State, *state.Campaign, *loop.Space),
) error {
	err := route.MissingCampaign(name)
	c.View(ctx, func(s *state.State) {
		if campaign, ok := s.Campaign(name); ok {
			space := s.CampaignSpace(&campaign)
			read(s, &campaign, space.Space)
			err = nil
		}
	})
	return err
}

// Register adds the routes for policies, campaigns and rounds.
func Register(to huma.API, s *route.Server) {
	c := &routes{Server: s, simulating: make(chan struct{}, 1), admitting: make(chan struct{}, 1)}
	c.registerPolicies(to)
	c.registerCampaigns(to)
	c.registerSpaceAdoption(to)
	c.registerExperiments(to)
	c.registerForecasts(to)
	c.registerGaps(to)
	c.registerSuspects(to)
	c.registerSimulations(to)
	c.registerRounds(to)
	c.registerReplays(to)
	c.registerRepetitions(to)
	c.registerProposals(to)
}
