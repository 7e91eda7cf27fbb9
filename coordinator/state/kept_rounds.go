package state

import (
	"slices"

	"hone/loop"
)

// A campaign with the key keep_rounds sheds its old rounds in two steps (C50). A new version of its training set omits
// them. One round later they expire, with the campaign's own versions that have them: garbage collection then keeps
// their packs only for versions that have not expired. Rows, manifests and counts stay.
//
// With keep_rounds: 3, version 8 has the rounds 6 to 8. A job may still be reading version 7, which has round 5. So
// publishing version 8 makes round 4 and version 6 expire.

// firstKeptRound returns the first round that keep_rounds leaves in the training set of a round. It never decreases
// from one round to the next, so a larger keep_rounds brings no round back.
func (c *campaign) firstKeptRound(round int) int {
	first := 1
	keep := c.original.KeepRounds
	keepUntil := func(last int) {
		if keep > 0 {
			first = max(first, last-keep+1)
		}
	}

	for _, change := range c.keyChanges {
		if change.FromRound <= round {
			keepUntil(change.FromRound - 1)
			keep = change.KeepRounds
		}
	}
	keepUntil(round)
	return first
}

func (c *campaign) datasetStart(round int) int {
	return max(c.spec.DatasetStart(round), c.firstKeptRound(round))
}

// DatasetStart returns the first round whose samples are in the training set of a round of an existing campaign.
func (s *State) DatasetStart(campaign string, round int) int {
	return s.campaigns[campaign].datasetStart(round)
}

// expireRounds applies the expiry that follows a new version of a campaign's dataset. A version that a mixture or an
// unfinished campaign needs is spared, and is examined again after the next round.
func (s *State) expireRounds(published *DatasetVersion) {
	if !publishedByRound(published) {
		return
	}

	// Only one of a round's two datasets may have been published so far, so the latest version of each decides.
	name := published.Campaign
	round := published.Version
	if training := s.datasets[name]; len(training) > 0 {
		round = training[len(training)-1].Version
	}
	expired := s.campaigns[name].firstKeptRound(round-1) - 1
	if expired == 0 {
		return
	}
	c := s.mutableCampaign(name)
	c.expiredRounds = max(c.expiredRounds, expired)

	for _, dataset := range ownDatasetNames(name) {
		for _, v := range s.datasets[dataset] {
			if v.Campaign == name && !v.Expired && s.hasExpiredRounds(v) && len(s.dependentsOf(v, "")) == 0 {
				s.expireVersion(v)
			}
		}
	}
}

func (s *State) expireVersion(v *DatasetVersion) {
	expired := s.mutableDataset(DatasetName{v.Name, v.Version})
	expired.Expired = true
	for _, key := range expired.Packs {
		s.releaseKey(key)
	}
	expired.Packs = nil
}

// hasExpiredRounds reports whether a version has samples of an expired round. A mixture has none of its own, because
// its sources do not expire.
func (s *State) hasExpiredRounds(v *DatasetVersion) bool {
	return len(v.Selection) > 0 && v.Selection[0].Round <= s.LastExpiredRound(v.Campaign)
}

// LastExpiredRound returns the last round of a campaign whose samples have expired, or 0.
func (s *State) LastExpiredRound(campaign string) int {
	if c := s.campaigns[campaign]; c != nil {
		return c.expiredRounds
	}
	return 0
}

// ExpiredRounds returns [State.LastExpiredRound] for each campaign that has such rounds.
func (s *State) ExpiredRounds() map[string]int {
	rounds := map[string]int{}
	for name, c := range s.campaigns {
		if c.expiredRounds > 0 {
			rounds[name] = c.expiredRounds
		}
	}
	return rounds
}

// VersionsSparing returns the versions that keep samples of a campaign's expired rounds from expiring, sorted by name.
func (s *State) VersionsSparing(campaign string) (sparing []DatasetVersion) {
	if s.LastExpiredRound(campaign) == 0 {
		return nil
	}

	for _, name := range s.Datasets() {
		if s.datasets[name][0].Campaign != campaign {
			continue
		}
		for _, v := range s.datasets[name] {
			if !v.Expired && s.hasExpiredRounds(v) {
				sparing = append(sparing, *v)
			}
		}
	}
	return sparing
}

// HasExpired reports whether the bytes of a committed sample are no longer kept.
func (s *State) HasExpired(campaign string, name loop.Name) bool {
	if name.Round > s.LastExpiredRound(campaign) {
		return false
	}
	return !slices.ContainsFunc(s.VersionsSparing(campaign), func(v DatasetVersion) bool {
		return v.Has(name) && !selectionContains(v.Advisory, name)
	})
}

// checkNotExpired rejects a selection of committed samples if the bytes of one are no longer kept.
func (s *State) checkNotExpired(field, campaign string, selection []Selected) *Refused {
	if len(selection) == 0 || selection[0].Round > s.LastExpiredRound(campaign) {
		return nil
	}

	sparing := s.VersionsSparing(campaign)
	for _, selected := range selection {
		if selected.Round > s.LastExpiredRound(campaign) {
			break
		}

		expired := selected.Indices
		for _, v := range sparing {
			// A sample with an advisory is an earlier attempt, which has other bytes.
			expired = expired.Without(indicesAt(v.Selection, selected).Without(indicesAt(v.Advisory, selected)))
		}
		if expired.Count() > 0 {
			return refused(Conflict, field, "the samples of round %d of campaign %q have expired", selected.Round, campaign).
				remedy("use one of its last two versions")
		}
	}
	return nil
}
