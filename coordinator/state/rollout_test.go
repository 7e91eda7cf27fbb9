package state

import (
	"testing"

	"hone/loop/decide"
)

// rollOut stores the version next of plain, and switches the campaign c from the version from.
func rollOut(floor float64, next, from int) Command {
	c := putPolicy("plain", floor)
	c.PutPolicy.Next = next
	c.PutPolicy.Rollout = &Rollout{Restores: 1}
	c.PutPolicy.Switch = []Follower{{"c", from}, {"gone", from}}
	return c
}

func TestOneCommandStoresAVersionAndSwitchesItsFollowersC52(t *testing.T) {
	s := prepared(t, 12, 3, 3)
	mustApply[PolicyPut](t, s, rollOut(.5, 2, 1))

	for _, s := range andRestored(t, s) {
		c := campaignOf(t, s)
		wantEqual(t, "the campaign's policy version", c.PolicyVersion, 2)
		wantEqual(t, "the reason of its amendment", c.Amendments[0].Reason, "night shift")
		stored, _ := s.Policy("plain", 2)
		wantEqual(t, "the restored version", stored.Rollout.Restores, 1)
	}
}

// C10.
func TestADelayedRolloutDoesNotUndoALaterChoice(t *testing.T) {
	s := prepared(t, 12, 3, 3)
	mustApply[PolicyPut](t, s, rollOut(.5, 2, 1))
	mustApply[PolicyAdopted](t, s, adoptPolicy("c", "plain", 1, 0))

	wantEqual(t, "the copy", mustApply[PolicyPut](t, s, rollOut(.5, 2, 1)), PolicyPut{"plain", 2, false})
	wantEqual(t, "the campaign's policy version", campaignOf(t, s).PolicyVersion, 1)
}

func TestARolloutSkipsACampaignThatHasChangedSinceItWasPlanned(t *testing.T) {
	mustPutOther := func(s *State) { mustApply[PolicyPut](t, s, putPolicy("plain", .7)) }

	switched := prepared(t, 12, 3, 3)
	mustPutOther(switched)
	mustApply[PolicyAdopted](t, switched, adoptPolicy("c", "plain", 2, 0))
	mustApply[PolicyPut](t, switched, rollOut(.5, 3, 1))
	wantEqual(t, "the version of a switched campaign", campaignOf(t, switched).PolicyVersion, 2)

	closed := prepared(t, 12, 3, 3)
	mustApply[CampaignSteered](t, closed, steer(Closed, "ann", ""))
	mustApply[PolicyPut](t, closed, rollOut(.5, 2, 1))
	wantEqual(t, "the version of a closed campaign", campaignOf(t, closed).PolicyVersion, 1)
}

func TestOnlyTheTeamsCampaignsTryItsCanaryC52(t *testing.T) {
	for _, tc := range []struct {
		name    string
		rollout *Rollout
		want    int
	}{
		{"the team's canary", &Rollout{Team: "vision"}, 2},
		{"another team's", &Rollout{Team: "roads"}, 0},
		{"one without a team", &Rollout{}, 0},
		{"one of an earlier release", nil, 2},
	} {
		campaign := testCampaign("c", 12, 3)
		campaign.Owner = "vision"
		s := preparedWith(t, campaign)
		put := putCanary("plain", decide.MostCanary)
		put.PutPolicy.Rollout = tc.rollout
		mustApply[PolicyPut](t, s, put)

		for _, s := range andRestored(t, s) {
			wantEqual(t, tc.name, campaignOf(t, s).Canary, tc.want)
		}
	}
}
