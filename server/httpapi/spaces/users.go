package spaces

import (
	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
)

// campaignsBehind returns the unfinished campaigns that use an earlier version of a space, or nil if there are none.
func campaignsBehind(s *state.State, space string) *api.SpaceUsers {
	var users api.SpaceUsers
	for _, c := range s.Campaigns() {
		if c.Campaign.Space != space {
			continue
		}
		outlook := leader.SpaceOutlookOf(s, &c)
		user := api.SpaceUser{Campaign: c.Campaign.Name, Version: c.SpaceVersion, Sentence: outlook.Sentence}
		if outlook.Follows {
			users.Following = append(users.Following, user)
		} else if outlook.Behind {
			users.Staying = append(users.Staying, user)
		}
	}

	if users.Following == nil && users.Staying == nil {
		return nil
	}
	return &users
}

// followersOfDeployment returns the unfinished campaigns whose target follows the observations of a space. None does if
// each new target needs approval.
func followersOfDeployment(s *state.State, among []state.Campaign, space string) (names []string) {
	for _, c := range among {
		hasRoundsLeft := c.State != state.Closed && c.Round < c.Campaign.Rounds
		follows := c.Campaign.Space == space && c.Campaign.FollowDeployment && hasRoundsLeft
		if follows && s.CampaignSpace(&c).Space.Approve == "" {
			names = append(names, c.Campaign.Name)
		}
	}
	return names
}
