package state

import (
	"testing"

	"hone/loop"
	"hone/loop/space"
)

func adoptPolicy(campaign, policy string, policyVersion, campaignVersion int) Command {
	return Command{AdoptPolicy: &AdoptPolicy{
		Campaign:      campaign,
		Version:       campaignVersion,
		Policy:        policy,
		PolicyVersion: policyVersion,
		Author:        "ann",
		Reason:        "more exploration",
	}}
}

// withSecondPolicy returns a state in its first round, with the unused policy bold@1. Both policies are at version 1,
// so only the campaign's version can tell which of them decided a round.
func withSecondPolicy(t *testing.T) *State {
	t.Helper()
	s := inFirstOfThreeRounds(t)
	mustApply[PolicyPut](t, s, putPolicy("bold", .5))
	return s
}

func withAdoptedPolicy(t *testing.T) *State {
	t.Helper()
	s := withSecondPolicy(t)
	mustApply[PolicyAdopted](t, s, adoptPolicy("c", "bold", 1, 1))
	return s
}

// secondRoundAt follows inFirstOfThreeRounds with a round that was decided for a campaign version.
func secondRoundAt(campaignVersion int) Command {
	c := secondRound(4, 4, 4)
	c.OpenRound.CampaignVersion = campaignVersion
	return c
}

func TestAStaleOrInvalidAdoptionOfAPolicyIsRejected(t *testing.T) {
	s := withSecondPolicy(t)
	mustApply[CampaignCreated](t, s, createListing("listed", 2))
	longAuthor := adoptPolicy("c", "bold", 1, 0)
	longAuthor.AdoptPolicy.Author = tooLongAuthor

	wantAllRefused(t, s, []badCommand{
		{"an unknown campaign", NotFound, adoptPolicy("none", "bold", 1, 0)},
		{"an unknown policy", NotFound, adoptPolicy("c", "none", 1, 0)},
		{"policy version 0", NotFound, adoptPolicy("c", "bold", 0, 0)},
		{"an unknown policy version", NotFound, adoptPolicy("c", "bold", 2, 0)},
		{"another campaign version", Stale, adoptPolicy("c", "bold", 1, 2)},
		{"a campaign without a policy", Conflict, adoptPolicy("listed", "bold", 1, 0)},
		{"too long an author", Invalid, longAuthor},
	})
}

func TestAdoptingAPolicyCreatesOneCampaignVersion(t *testing.T) {
	s := withSecondPolicy(t)

	first := mustApply[PolicyAdopted](t, s, adoptPolicy("c", "bold", 1, 1))
	again := mustApply[PolicyAdopted](t, s, adoptPolicy("c", "bold", 1, 1))

	want := PolicyAdopted{Name: "c", Version: 2, Policy: "bold", PolicyVersion: 1}
	wantEqual(t, "event", first, want)
	want.Duplicate = true
	wantEqual(t, "event of a retry", again, want)

	for _, s := range andRestored(t, s) {
		c := campaignOf(t, s)
		wantEqual(t, "policy", c.Campaign.Policy, "bold")
		wantEqual(t, "policy version", c.PolicyVersion, 1)
		wantDeepEqual(t, "amendments", c.Amendments, []Amendment{{
			Samples:       12,
			Rounds:        3,
			At:            c.Amendments[0].At,
			Author:        "ann",
			Reason:        "more exploration",
			Policy:        "bold",
			PolicyVersion: 1,
		}})
	}
}

// C15.
func TestAnAdoptedPolicyAppliesFromTheNextRoundOn(t *testing.T) {
	for _, s := range andRestored(t, withAdoptedPolicy(t)) {
		wantRefused(t, s, Stale, secondRoundAt(1))
		mustApply[RoundOpened](t, s, secondRoundAt(2))

		wantEqual(t, "policy of round 1", roundOf(t, s, 1).Decided.Policy, "plain")
		wantEqual(t, "policy of round 2", roundOf(t, s, 2).Decided.Policy, "bold")
		restored(t, s)
	}
}

func TestAnExtendedCampaignKeepsItsAdoptedPolicy(t *testing.T) {
	for _, s := range andRestored(t, withAdoptedPolicy(t)) {
		mustApply[CampaignExtended](t, s, extend(16, 4, 2))

		c := campaignOf(t, s)
		wantEqual(t, "policy", c.Campaign.Policy, "bold")
		wantEqual(t, "campaign version", c.Version, 3)
		wantEqual(t, "policy in the extension's amendment", c.Amendments[1].Policy, "")
	}
}

func TestACampaignCanAdoptPoliciesUntilItIsClosed(t *testing.T) {
	for _, s := range andRestored(t, withAdoptedPolicy(t)) {
		mustApply[CampaignExtended](t, s, extend(16, 4, 2))
		mustApply[PolicyAdopted](t, s, adoptPolicy("c", "plain", 1, 3))

		mustApply[CampaignSteered](t, s, steer(Closed, "", ""))

		wantRefused(t, s, Conflict, adoptPolicy("c", "bold", 1, 0))
		restored(t, s)
	}
}

func adoptSpace(spaceVersion, campaignVersion int) Command {
	c := &AdoptSpace{Campaign: "c", Version: campaignVersion, SpaceVersion: spaceVersion, Author: "ann"}
	return Command{AdoptSpace: c}
}

// withSpaceVersions returns a state in its first round. Version 2 of the space has another target distribution, and
// version 3 a constraint.
func withSpaceVersions(t *testing.T) *State {
	t.Helper()
	s := inFirstOfThreeRounds(t)

	darker := testSpace("lab")
	darker.Factors[0].Levels[0].Target = 1
	darker.Factors[0].Levels[1].Target = 0
	observed := &PutSpace{Space: darker, Next: 2, Author: "ann", Reason: "it got dark"}
	mustApply[SpacePut](t, s, Command{PutSpace: observed})

	constrained := testSpace("lab")
	constrained.Constraints = []space.Constraint{{When: []space.LevelSet{{Factor: 0, Levels: []int{0}}}}}
	mustApply[SpacePut](t, s, Command{PutSpace: &PutSpace{Space: constrained, Next: 3}})
	return s
}

func TestASpaceVersionRecordsItsAuthorAndReason(t *testing.T) {
	for _, s := range andRestored(t, withSpaceVersions(t)) {
		v, _ := s.Space("lab", 2)

		wantEqual(t, "author", v.Author, "ann")
		wantEqual(t, "reason", v.Reason, "it got dark")
	}
}

func TestAStaleOrInvalidAdoptionOfASpaceIsRejected(t *testing.T) {
	wantAllRefused(t, withSpaceVersions(t), []badCommand{
		{"an unknown space version", NotFound, adoptSpace(4, 0)},
		{"space version 0", NotFound, adoptSpace(0, 0)},
		{"a change of more than the target", Conflict, adoptSpace(3, 0)},
		{"another campaign version", Stale, adoptSpace(2, 7)},
	})
}

func TestAdoptingASpaceCreatesOneCampaignVersion(t *testing.T) {
	s := withSpaceVersions(t)

	first := mustApply[SpaceAdopted](t, s, adoptSpace(2, 1))
	again := mustApply[SpaceAdopted](t, s, adoptSpace(2, 1))

	wantEqual(t, "event", first, SpaceAdopted{Name: "c", Version: 2, SpaceVersion: 2})
	wantEqual(t, "a retry is a duplicate", again.Duplicate, true)
}

// C15.
func TestAnAdoptedSpaceAppliesFromTheNextRoundOn(t *testing.T) {
	s := withSpaceVersions(t)
	decidedAfter := secondRoundAt(2)
	decidedAfter.OpenRound.SpaceVersion = 2
	decidedAfter.OpenRound.Round.SpaceVersion = 2

	mustApply[SpaceAdopted](t, s, adoptSpace(2, 1))

	for _, s := range andRestored(t, s) {
		wantRefused(t, s, Stale, secondRoundAt(1))
		mustApply[RoundOpened](t, s, decidedAfter)
		wantEqual(t, "space version", campaignOf(t, s).SpaceVersion, 2)
	}
}

const someDeadline int64 = 7e15

func changeTerms(c ChangeTerms) Command {
	c.Campaign = "c"
	return Command{ChangeTerms: &c}
}

func raisePriority() Command {
	return changeTerms(ChangeTerms{Version: 1, Priority: new(loop.PriorityHigh), Author: "ann", Reason: "the demo"})
}

func setDeadline(deadline int64, campaignVersion int) Command {
	return changeTerms(ChangeTerms{Version: campaignVersion, Deadline: &deadline})
}

func TestChangingTermsCreatesOneCampaignVersion(t *testing.T) {
	s := withHalting(t, 8, 3)

	first := mustApply[TermsChanged](t, s, raisePriority())
	again := mustApply[TermsChanged](t, s, raisePriority())

	wantEqual(t, "event", first, TermsChanged{Name: "c", Version: 2})
	wantEqual(t, "event of a retry", again, TermsChanged{Name: "c", Version: 2, Duplicate: true})
	for _, s := range andRestored(t, s) {
		amendment := campaignOf(t, s).Amendments[0]
		wantEqual(t, "priority", *amendment.Priority, loop.PriorityHigh)
		wantEqual(t, "deadline", amendment.Deadline, nil)
		wantEqual(t, "author", amendment.Author, "ann")
		wantEqual(t, "reason", amendment.Reason, "the demo")
		wantEqual(t, "samples", amendment.Samples, 8)
	}
}

func TestChangingOneTermLeavesTheRestOfTheCampaignUnchanged(t *testing.T) {
	s := withHalting(t, 8, 3)
	mustApply[TermsChanged](t, s, raisePriority())

	mustApply[TermsChanged](t, s, setDeadline(someDeadline, 2))

	for _, s := range andRestored(t, s) {
		priority, deadline := s.Terms("c")
		wantEqual(t, "priority", priority, loop.PriorityHigh)
		wantEqual(t, "deadline", deadline, someDeadline)
		wantEqual(t, "the campaign's deadline", campaignOf(t, s).Deadline, someDeadline)
		wantEqual(t, "request", campaignOf(t, s).Wanted, loop.Extent{Samples: 8, Rounds: 1})
	}
}

func TestADeadlineOfZeroRemovesTheDeadline(t *testing.T) {
	s := withHalting(t, 8, 3)
	mustApply[TermsChanged](t, s, raisePriority())
	mustApply[TermsChanged](t, s, setDeadline(someDeadline, 2))

	mustApply[TermsChanged](t, s, setDeadline(0, 0))

	priority, deadline := s.Terms("c")
	wantEqual(t, "priority", priority, loop.PriorityHigh)
	wantEqual(t, "deadline", deadline, 0)
}

func TestStaleOrInvalidTermsAreRejected(t *testing.T) {
	s := withHalting(t, 8, 3)
	mustApply[TermsChanged](t, s, raisePriority())

	wantAllRefused(t, s, []badCommand{
		{"an earlier campaign version", Stale, setDeadline(someDeadline, 1)},
		{"no change", Invalid, changeTerms(ChangeTerms{})},
		{"an unknown priority", Invalid, changeTerms(ChangeTerms{Priority: new(loop.Priority(2))})},
		{"a negative deadline", Invalid, setDeadline(-1, 0)},
	})
}

func TestAClosedCampaignRejectsEvenARetriedChangeOfTerms(t *testing.T) {
	s := withHalting(t, 8, 3)
	mustApply[TermsChanged](t, s, raisePriority())
	mustApply[CampaignSteered](t, s, steer(Closed, "", ""))

	wantRefused(t, s, Conflict, raisePriority())
}

// C15.
func TestADecidedRoundStaysValidAfterNewTermsButNotAfterAnExtension(t *testing.T) {
	s := withHalting(t, 8, 3)

	for _, step := range []struct {
		name      string
		command   Command
		wantValid bool
	}{
		{"valid after a new priority", changeTerms(ChangeTerms{Priority: new(loop.PriorityLow)}), true},
		{"valid after a new deadline", setDeadline(someDeadline, 0), true},
		{"valid after an extension", extend(12, 2, 0), false},
	} {
		mustAccept(t, s, step.command)

		wantEqual(t, step.name, s.campaigns["c"].acceptsVersion(1), step.wantValid)
	}
}
