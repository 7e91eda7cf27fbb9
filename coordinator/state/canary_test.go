package state

import (
	"testing"

	"hone/loop/decide"
	"hone/loop/space"
)

func putCanary(name string, share uint32) Command {
	c := putPolicy(name, .5)
	c.PutPolicy.Canary = share
	return c
}

// canaryRound opens a first round that was decided with a canary version.
func canaryRound(canary int) Command {
	c := openRound(testRound("c", 1, 4), nil, nil)
	c.OpenRound.Canary = canary
	c.OpenRound.Round.Canary = &space.CanaryArm{PolicyVersion: canary, Share: decide.MostCanary}
	return c
}

// withCanary returns a state whose campaign follows plain@1. Version 2 was a canary, and version 3 is the current one.
func withCanary(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 12, 3, 3)
	mustApply[PolicyPut](t, s, putCanary("plain", decide.LeastCanary))
	mustApply[PolicyPut](t, s, putCanary("plain", decide.MostCanary))
	return s
}

func stableVersionOf(s *State) int {
	v, _ := s.Policy("plain", 0)
	return v.Policy.Version
}

func TestACanaryNeedsAValidShareAndAStableVersion(t *testing.T) {
	wantAllRefused(t, prepared(t, 12, 3, 3), []badCommand{
		{"too small a share", Invalid, putCanary("plain", decide.LeastCanary-1)},
		{"too large a share", Invalid, putCanary("plain", decide.MostCanary+1)},
		{"the first version of a policy", Conflict, putCanary("new", decide.MostCanary)},
	})
}

func TestOnlyAnotherShareMakesTheSameCanaryANewVersion(t *testing.T) {
	s := prepared(t, 12, 3, 3)
	put := func(share uint32) PolicyPut { return mustApply[PolicyPut](t, s, putCanary("plain", share)) }

	wantEqual(t, "a canary", put(decide.LeastCanary), PolicyPut{"plain", 2, true})
	wantEqual(t, "its retry", put(decide.LeastCanary), PolicyPut{"plain", 2, false})
	wantEqual(t, "another share", put(decide.MostCanary), PolicyPut{"plain", 3, true})
}

func TestACanaryRunsBesideTheStableVersion(t *testing.T) {
	for _, s := range andRestored(t, withCanary(t)) {
		canary, ok := s.Canary("plain")
		wantEqual(t, "there is a canary", ok, true)
		wantEqual(t, "its version", canary.Policy.Version, 3)
		wantEqual(t, "its share", canary.Canary, decide.MostCanary)

		wantEqual(t, "stable version", stableVersionOf(s), 1)
		wantEqual(t, "listed policies", len(s.Policies()), 1)
		wantEqual(t, "listed version", s.Policies()[0].Policy.Version, 1)
		wantEqual(t, "the campaign's policy version", campaignOf(t, s).PolicyVersion, 1)
		wantEqual(t, "the campaign's canary", campaignOf(t, s).Canary, 3)
	}
}

// C15.
func TestARoundMustBeDecidedWithTheCurrentCanary(t *testing.T) {
	inconsistent := canaryRound(3)
	inconsistent.OpenRound.Round.Canary.PolicyVersion = 2

	for _, s := range andRestored(t, withCanary(t)) {
		wantAllRefused(t, s, []badCommand{
			{"no canary", Stale, openRound(testRound("c", 1, 4), nil, nil)},
			{"an earlier canary", Stale, canaryRound(2)},
			{"another canary in the round than in the command", Invalid, inconsistent},
		})
		mustApply[RoundOpened](t, s, canaryRound(3))
		restored(t, s)
	}
}

// C15.
func TestARoundWithACanaryIsStaleIfThePolicyHasNone(t *testing.T) {
	wantRefused(t, prepared(t, 12, 3, 3), Stale, canaryRound(2))
}

func TestACampaignThatFollowsTheCanaryRunsNothingBesideIt(t *testing.T) {
	for _, s := range andRestored(t, withCanary(t)) {
		mustApply[PolicyAdopted](t, s, adoptPolicy("c", "plain", 3, 1))
		wantEqual(t, "canary while following version 3", campaignOf(t, s).Canary, 0)

		mustApply[PolicyAdopted](t, s, adoptPolicy("c", "plain", 1, 2))
		wantEqual(t, "canary after returning to version 1", campaignOf(t, s).Canary, 3)
	}
}

func TestAVersionWithoutAShareEndsTheCanaryEvenIfItsContentIsTheSame(t *testing.T) {
	for _, s := range andRestored(t, withCanary(t)) {
		mustApply[RoundOpened](t, s, canaryRound(3))

		got := mustApply[PolicyPut](t, s, putPolicy("plain", .5))

		wantEqual(t, "version", got.Version, 4)
		wantEqual(t, "stable version", stableVersionOf(s), 4)
		_, ok := s.Canary("plain")
		wantEqual(t, "there is a canary", ok, false)
		wantEqual(t, "the campaign's canary", campaignOf(t, s).Canary, 0)
		restored(t, s)
	}
}

// C15.
func TestStartingOrEndingACanaryInvalidatesAPendingProposal(t *testing.T) {
	s := needingApproval(t)
	wantInvalidatedByCanary := func() {
		t.Helper()
		_, problem, _ := s.Proposed("c")
		wantEqual(t, "the proposal is invalid", problem != nil, true)
		wantEqual(t, "field", problem.Field, "canary")
	}
	mustApply[RoundProposed](t, s, proposeRound(t, s, 1, 1, nil, 4))
	wantValidProposal(t, s)

	mustApply[PolicyPut](t, s, putCanary("plain", decide.MostCanary))
	wantInvalidatedByCanary()
	wantRefused(t, s, Stale, approve(s, 1, "ann"))

	mustApply[RoundProposed](t, s, Command{ProposeRound: &ProposeRound{Open: *canaryRound(2).OpenRound, Serial: 2}})
	mustApply[PolicyPut](t, s, putPolicy("plain", 0))
	wantInvalidatedByCanary()
}

func TestASnapshotWithAnImpossibleCanaryIsRejected(t *testing.T) {
	for name, share := range map[string]uint32{
		"no stable version": decide.MostCanary,
		"too large a share": decide.MostCanary + 1,
	} {
		t.Run(name, func(t *testing.T) {
			wantRestoreError(t, prepared(t, 12, 3, 3), func(r *record) {
				if r.Policy != nil {
					r.Policy = new(*r.Policy)
					r.Policy.Canary = share
				}
			})
		})
	}
}
