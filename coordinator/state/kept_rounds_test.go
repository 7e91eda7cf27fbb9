package state

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// keeping returns a state whose campaign has rounds of two samples, and keeps some of them.
func keeping(t *testing.T, rounds int) *State {
	s := atVersion(t, MinimumVersion)
	mustAccept(t, s, extend(200, 100, 1))
	mustAccept(t, s, keepRounds(rounds))
	return s
}

func keepRounds(rounds int) Command {
	return Command{ChangeKeys: &ChangeKeys{Campaign: "c", Keys: Keys{KeepRounds: rounds}}}
}

// playRounds generates and publishes further rounds.
func playRounds(t *testing.T, s *State, count int) {
	t.Helper()
	for range count {
		campaign := campaignOf(t, s)
		number := campaign.Round + 1
		open := openRound(testRound("c", number, 2), []uint64{2}[:min(1, number-1)], []uint64{2})
		open.OpenRound.CampaignVersion = campaign.Version
		mustAccept(t, s, open)
		mustAccept(t, s, delivered(unitOf(number, 0, 0, 0, 2)))
		mustAccept(t, s, publishRange(s, "c", s.DatasetStart("c", number), number))
	}
}

func publishRange(s *State, name string, first, last int) Command {
	c := publish(s, name, s.LastVersion(name)+1)
	c.Publish.Selection = s.Select("c", sample.Train, first, last)
	c.Publish.Manifest.Rows = int64(Count(c.Publish.Selection))
	c.Publish.Packs = nil
	return c
}

func readableVersions(s *State) []int {
	readable := lists.Filter(s.DatasetVersions("c"), func(v DatasetVersion) bool { return !v.Expired })
	return lists.Map(readable, func(v DatasetVersion) int { return v.Version })
}

func TestOnlyTheLastTwoVersionsAndTheirRoundsAreKeptC50(t *testing.T) {
	s := keeping(t, 3)

	playRounds(t, s, 8)

	for _, s := range andRestored(t, s) {
		wantEqual(t, "samples of the latest version", datasetOf(t, s, "c", 8).Samples, 6)
		wantSlice(t, "readable versions", readableVersions(s), []int{7, 8})
		wantMap(t, "expired rounds", s.ExpiredRounds(), map[string]int{"c": 4})
		wantEqual(t, "committed samples", campaignOf(t, s).Total.Committed, 16)
	}
}

func TestAVersionNeverHasAnExpiredRoundWhileTheKeyChangesC50(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := keeping(t, 0)
		start := 1
		for round := 1; round <= 12; round++ {
			keep := drawInt(r, "keep_rounds", 0, 4)
			mustAccept(t, s, keepRounds(keep))
			playRounds(t, s, 1)

			if keep > 0 {
				start = max(start, round-keep+1)
			}
			wantEqual(r, "first round", datasetOf(r, s, "c", round).Selection[0].Round, start)
			for _, v := range s.DatasetVersions("c") {
				first := v.Selection[0].Round
				wantEqual(r, "first round of an earlier version", s.DatasetStart("c", v.Version), first)
				wantEqual(r, fmt.Sprint("expiry of version ", v.Version), v.Expired, first <= s.LastExpiredRound("c"))
				wantEqual(r, "expiry of a recent version", v.Expired && v.Version >= round-1, false)
			}
		}
	})
}

func TestAVersionUnderAnotherNameKeepsItsSamplesC50(t *testing.T) {
	s := keeping(t, 1)
	playRounds(t, s, 2)
	mustAccept(t, s, publishRange(s, "best", 2, 2))

	playRounds(t, s, 3)

	wantEqual(t, "expiry of round 1", s.HasExpired("c", loop.Name{Round: 1}), true)
	wantEqual(t, "expiry of round 2", s.HasExpired("c", loop.Name{Round: 2}), false)
	wantEqual(t, "its addresses are read", slices.Contains(s.PackLists(), datasetOf(t, s, "best", 1).Addresses.Key), true)
	mustAccept(t, s, publishRange(s, "copy", 2, 2))
	wantRefused(t, s, Conflict, publishRange(s, "late", 2, 3))
}

func TestAVersionExpiresOnceNoMixtureNeedsItC50(t *testing.T) {
	s := keeping(t, 1)
	playRounds(t, s, 1)
	mixture := publishRange(s, "mixed", 1, 1)
	mixture.Publish.Sources = []Source{{Dataset: "c", Version: 1, Campaign: "c", Selection: mixture.Publish.Selection}}
	mixture.Publish.Campaign = ""
	mixture.Publish.Selection = nil
	mustAccept(t, s, mixture)

	playRounds(t, s, 3)
	wantSlice(t, "versions beside the mixture", readableVersions(s), []int{1, 3, 4})

	s.removeVersions([]DatasetName{{"mixed", 1}})
	playRounds(t, s, 1)
	wantSlice(t, "versions after its deletion", readableVersions(s), []int{4, 5})
}

func TestASampleOfAnOmittedRoundIsNotReplacedC50(t *testing.T) {
	s := keeping(t, 2)
	playRounds(t, s, 3)
	parts := s.Parts(loop.SampleParts, "lab")

	mustAccept(t, s, revoke(parts[0].Reference, 0, loop.Name{Round: 1}))
	mustAccept(t, s, revoke(parts[1].Reference, 0, loop.Name{Round: 2}))

	wantEqual(t, "pending samples of round 1", roundOf(t, s, 1).Total.Pending, 0)
	wantEqual(t, "pending samples of round 2", roundOf(t, s, 2).Total.Pending, 1)
}

func TestAnExpiredDeltaKeepsItsBasesButNotItsPacksC50(t *testing.T) {
	s := keeping(t, 1)
	playRounds(t, s, 1)
	revision := publishRange(s, "c.revised", 1, 1)
	revision.Publish.Revises = 1
	revision.Publish.Base = BaseRevised
	mustAccept(t, s, revision)

	playRounds(t, s, 2)

	addresses := revision.Publish.Addresses.Key
	wantEqual(t, "its packs are kept", slices.Contains(s.PackLists(), addresses), false)
	wantEqual(t, "its bases are kept", slices.Contains(s.ExpiredDeltas(), addresses), true)
}
