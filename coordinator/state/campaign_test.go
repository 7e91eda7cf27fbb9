package state

import (
	"fmt"
	"strings"
	"testing"

	"hone/loop/decide"
	"hone/loop/space"
)

// withNewerSpace returns a state whose campaign uses version 1 of a space that has two versions.
func withNewerSpace(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 10, 2, 3)
	mustApply[SpacePut](t, s, putSpace("lab", "ann"))
	return s
}

func TestARepeatedCampaignKeepsTheVersionsThatItWasCreatedWith(t *testing.T) {
	s := withNewerSpace(t)
	again := &CreateCampaign{Campaign: testCampaign("c", 10, 2), SpaceVersion: 2, PolicyVersion: 1}

	got := mustApply[CampaignCreated](t, s, Command{CreateCampaign: again})

	wantEqual(t, "event", got, CampaignCreated{Name: "c", Version: 1, SpaceVersion: 1, PolicyVersion: 1})
}

func TestAnInvalidOrConflictingCampaignIsRejected(t *testing.T) {
	s := withNewerSpace(t)

	for _, test := range []badEdit[CreateCampaign]{
		{"a name in use", Conflict, func(c *CreateCampaign) { c.Campaign = testCampaign("c", 11, 2) }},
		{"an unknown space version", NotFound, func(c *CreateCampaign) { c.SpaceVersion = 3 }},
		{"no space version", NotFound, func(c *CreateCampaign) { c.SpaceVersion = 0 }},
		{"an unknown space", NotFound, func(c *CreateCampaign) { c.Campaign.Space = "lob" }},
		{"an unknown policy version", NotFound, func(c *CreateCampaign) { c.PolicyVersion = 2 }},
		{"no policy version", NotFound, func(c *CreateCampaign) { c.PolicyVersion = 0 }},
		{"the name of another campaign's dataset", Conflict, func(c *CreateCampaign) { c.Campaign.Name = "c.eval" }},
		{"no name", Invalid, func(c *CreateCampaign) { c.Campaign.Name = "" }},
		{"no rounds", Invalid, func(c *CreateCampaign) { c.Campaign.Rounds = 0 }},
		{"no unit size", Invalid, func(c *CreateCampaign) { c.Campaign.UnitSize = 0 }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := createCampaign(testCampaign("d", 10, 2))
			test.edit(c.CreateCampaign)

			wantRefused(t, s, test.want, c)
		})
	}
}

func TestACampaignIsRejectedIfAnotherHasTheNameOfItsDataset(t *testing.T) {
	s := prepared(t, 10, 2, 3)
	mustApply[CampaignCreated](t, s, createCampaign(testCampaign("e.eval", 10, 2)))

	wantRefused(t, s, Conflict, createCampaign(testCampaign("e", 10, 2)))
}

// C26: a round that could not be published would block its campaign for ever.
func TestACampaignIsRejectedIfOneOfItsDatasetNamesIsInUse(t *testing.T) {
	s := prepared(t, 8, 1, 3)
	for _, name := range []string{"c", "c.eval", "set", "test.eval"} {
		mustApply[Published](t, s, publish(s, name, 1))
	}

	for _, name := range []string{"set", "test"} {
		wantRefused(t, s, Conflict, createCampaign(testCampaign(name, 8, 1)))
	}
}

// createListing creates a campaign that lists the samples to generate, and so has no policy.
func createListing(name string, samples uint64) Command {
	listing := testCampaign(name, samples, 1)
	listing.Make = []space.Request{{Count: samples}}
	listing.Policy = ""
	listing.LearnFrom = nil

	c := createCampaign(listing)
	c.CreateCampaign.PolicyVersion = 0
	return c
}

func TestACampaignThatListsItsSamplesIsCreatedWithoutAPolicy(t *testing.T) {
	s := prepared(t, 8, 1, 3)

	first := mustApply[CampaignCreated](t, s, createListing("m", 5))
	again := mustApply[CampaignCreated](t, s, createListing("m", 5))

	wantEqual(t, "created", first.Created, true)
	wantEqual(t, "policy version", first.PolicyVersion, 0)
	wantEqual(t, "created again", again.Created, false)
}

func TestACampaignThatListsItsSamplesCannotHaveAPolicy(t *testing.T) {
	withVersion := createListing("m", 5)
	withVersion.CreateCampaign.PolicyVersion = 1
	withName := createListing("m", 5)
	withName.CreateCampaign.Campaign.Policy = "plain"

	wantAllRefused(t, prepared(t, 8, 1, 3), []badCommand{
		{"a policy version", Invalid, withVersion},
		{"a policy name", Invalid, withName},
	})
}

func TestTheRoundOfACampaignThatListsItsSamplesHasNoPolicyVersion(t *testing.T) {
	s := prepared(t, 8, 1, 3)
	mustApply[CampaignCreated](t, s, createListing("m", 5))
	r := testRound("m", 1, 5)
	r.PolicyVersion = 0
	r.Strategy = decide.StrategyMake
	open := openRound(r, nil, nil)

	open.OpenRound.PolicyVersion = 1
	wantRefused(t, s, Stale, open)
	open.OpenRound.PolicyVersion = 0
	mustApply[RoundOpened](t, s, open)

	wantEqual(t, "digest after a restore", digestWithoutTime(restored(t, s)), digestWithoutTime(s))
}

func TestABoundedNumberOfReasonsCoversAllAbandonedIndices(t *testing.T) {
	s := withOpenRound(t, 100, 1)
	c := rejectedUnit(unit(0, 100))
	for i := range 100 {
		c.Commit.Deliveries[0].Rejected[i].Reason = fmt.Sprint(i, strings.Repeat(" \xff", 1000))
	}

	mustApply[Committed](t, s, c)

	groups := campaignOf(t, restored(t, s)).Abandoned
	indices := uint64(0)
	for _, group := range groups {
		indices += group.Indices.Count()
		if len(group.Reason) > maxReasonLength {
			t.Errorf("got a reason of %d bytes, want at most %d", len(group.Reason), maxReasonLength)
		}
	}
	wantEqual(t, "abandoned indices", indices, 100)
	wantEqual(t, "reasons", len(groups), maxReasons+1)
	wantEqual(t, "last reason", groups[maxReasons].Reason, otherReasons)
}
