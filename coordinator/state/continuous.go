package state

import "hone/loop"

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
	if next.Rounds < loop.MaxRounds && next.Samples+next.SamplesPerRound < loop.MaxQuota {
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
	e.Samples = max(decided, c.SearchSamples) + min(e.SamplesPerRound, loop.MaxQuota)
	return &e
}
