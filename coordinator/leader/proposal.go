package leader

import (
	"slices"

	"hone/coordinator/state"
)

// Proposed returns the last proposal for a campaign's next round, if any, and what has changed since it was decided.
// changed is empty if deciding again would give the same result.
func Proposed(
	s *state.State, campaign *state.Campaign, models *Models,
) (last state.Proposal, exists bool, changed string) {
	last, invalid, exists := s.Proposed(campaign.Campaign.Name)
	if !exists {
		return last, false, ""
	}

	arms := ArmsOf(s, campaign)
	switch {
	case campaign.SpaceVersionAt(last.CampaignVersion) != campaign.SpaceVersion:
		changed = "its space has changed"
	case last.CampaignVersion < campaign.DecisionVersion:
		changed = "the campaign was extended, or follows another policy"
	case campaign.Campaign.FollowDeployment && SpaceOutlookOf(s, campaign).Follows:
		changed = "its space has changed"
	case last.Canary != campaign.Canary:
		changed = "a canary of its policy began or ended"
	case !slices.Equal(last.Models,
		EvidenceQuery(s, campaign, CoveringPolicy(arms.Stable, arms.Canary), models).Models):
		// Equal models select the same outcomes, because sealed sets never get more, and late ones have a sequence.
		changed = "there is new evidence"
	case last.Open != nil && hasNewPhotographs(s, campaign, last.Open.Budget):
		changed = "there are new photographs"
	case invalid != nil:
		changed = "the one before could not open any more: " + invalid.Problem
	}
	return last, true, changed
}
