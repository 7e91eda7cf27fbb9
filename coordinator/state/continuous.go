package state

import (
	"slices"

	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// A campaign without a last round plans one round ahead: its totals cover the rounds so far and the next one. Quotas,
// budgets and the scheduler therefore treat it like any campaign that has one round left (C46). A snapshot does not
// store these totals, because they follow from the last amendment and the number of rounds.

// addRound appends a round, and plans the next one if the campaign has no last round. At the limits of a campaign's
// size, this round becomes the last.
func (c *campaign) addRound(r *round) {
	c.rounds = append(c.rounds, r)
	if c.spec.SamplesPerRound == 0 || len(c.rounds) < c.spec.Rounds {
		return
	}

	next := *c.spec
	if next.Rounds < space.MaxRounds && next.Samples+next.SamplesPerRound < sample.MaxQuota {
		next.Rounds++
		next.Samples += next.SamplesPerRound
	} else {
		next.SamplesPerRound = 0
	}
	c.spec = &next
}

// UpToNextRound returns the command with the totals that its SamplesPerRound implies, after the given rounds and their
// training samples. An unfinished search keeps its size.
func (e ExtendCampaign) UpToNextRound(c *loop.Campaign, rounds int, decided uint64) *ExtendCampaign {
	e.Rounds = max(rounds, c.SearchRounds) + 1
	e.Samples = max(decided, c.SearchSamples) + min(e.SamplesPerRound, sample.MaxQuota)
	return &e
}

// requestedPerRound returns the SamplesPerRound that a user last requested, ignoring Hone's own amendments.
func (c *campaign) requestedPerRound() uint64 {
	for _, a := range slices.Backward(c.amendments) {
		if a.Author != SystemAuthor && a.Resizes() {
			return a.SamplesPerRound
		}
	}
	return c.original.SamplesPerRound
}

// LastRound returns the number of the campaign's last round, or 0 if it has none.
func (c *Campaign) LastRound() int {
	if c.Campaign.SamplesPerRound > 0 {
		return 0
	}
	return c.Campaign.Rounds
}

// HasContinuousCampaign reports whether a space has an open campaign that follows deployment, or has no last round.
func (s *State) HasContinuousCampaign(space string) bool {
	for _, c := range s.campaigns {
		isContinuous := c.spec.FollowDeployment || c.spec.SamplesPerRound > 0
		if c.spec.Space == space && isContinuous && c.steered.To != Closed && !c.deleted {
			return true
		}
	}
	return false
}
