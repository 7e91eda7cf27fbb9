package state

import (
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

func trainingSamples(n uint64) [3]uint64 { return [3]uint64{sample.Train: n} }

func TestAPausedCampaignRemembersWhoPausedItFirst(t *testing.T) {
	s := inFirstOfThreeRounds(t)
	mustApply[CampaignSteered](t, s, steer(Paused, "ann", "lunch"))
	want := Steered{To: Paused, At: s.Time(), Author: "ann", Reason: "lunch"}

	second := mustApply[CampaignSteered](t, s, steer(Paused, "bob", "too"))

	wantEqual(t, "duplicate", second.Duplicate, true)
	for _, s := range andRestored(t, s) {
		wantEqual(t, "state", campaignOf(t, s).State, Paused)
		wantEqual(t, "steering", campaignOf(t, s).Steered, want)
	}
}

func pausedInFirstRound(t *testing.T) *State {
	t.Helper()
	s := inFirstOfThreeRounds(t)
	mustApply[CampaignSteered](t, s, steer(Paused, "ann", "lunch"))
	return s
}

func TestAPausedCampaignCommitsTheUnitsInFlight(t *testing.T) {
	for _, s := range andRestored(t, pausedInFirstRound(t)) {
		got := mustApply[Committed](t, s, delivered(unit(0, 4)))

		wantEqual(t, "status", got.Deliveries[0], loop.Standing{Fresh: 4})
	}
}

func TestAPausedCampaignOpensNoRoundUntilItIsResumed(t *testing.T) {
	for _, s := range andRestored(t, pausedInFirstRound(t)) {
		wantRefused(t, s, Stale, secondRoundAt(1))

		mustApply[CampaignSteered](t, s, steer(Running, "ann", ""))

		mustApply[RoundOpened](t, s, secondRoundAt(1))
	}
}

// steerAt steers the campaign as a proposer that saw a steering version.
func steerAt(version int, to CampaignState) Command {
	return Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: to, Version: version}}
}

// C10: the outcome of the pause is unknown, so a user resumes a campaign that is still running.
func TestADelayedPauseIsStaleEvenAfterAResumeThatChangedNothing(t *testing.T) {
	s := prepared(t, 12, 3, 3)

	resume := mustApply[CampaignSteered](t, s, steerAt(1, Running))

	wantEqual(t, "the resume is a duplicate", resume.Duplicate, true)
	wantRefused(t, s, Stale, steerAt(1, Paused))
	mustApply[CampaignSteered](t, s, steerAt(2, Paused))
}

// pausedAtVersionThree returns a state whose campaign was paused by steerAt(2, Paused).
func pausedAtVersionThree(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 12, 3, 3)
	mustApply[CampaignSteered](t, s, steerAt(1, Running))
	mustApply[CampaignSteered](t, s, steerAt(2, Paused))
	return s
}

// C10.
func TestARetriedPauseDoesNotAdvanceTheSteeringVersion(t *testing.T) {
	for _, s := range andRestored(t, pausedAtVersionThree(t)) {
		got := mustApply[CampaignSteered](t, s, steerAt(2, Paused))

		wantEqual(t, "duplicate", got.Duplicate, true)
		wantEqual(t, "steering version", campaignOf(t, s).Steered.Version(), 3)
	}
}

// C10.
func TestDelayedSteeringCannotUndoAResume(t *testing.T) {
	for _, s := range andRestored(t, pausedAtVersionThree(t)) {
		mustApply[CampaignSteered](t, s, steerAt(3, Running))

		wantRefused(t, s, Stale, steerAt(2, Paused))
		wantRefused(t, s, Stale, steerAt(3, Closed))

		wantEqual(t, "state", campaignOf(t, s).State, Running)
		wantEqual(t, "steering version", campaignOf(t, s).Steered.Version(), 4)
	}
}

// Entries of older builds have no steering version.
func TestSteeringWithoutAVersionNeitherChecksNorAdvancesIt(t *testing.T) {
	for _, s := range andRestored(t, pausedAtVersionThree(t)) {
		mustApply[CampaignSteered](t, s, steerAt(3, Running))

		mustApply[CampaignSteered](t, s, steerAt(0, Paused))

		mustApply[CampaignSteered](t, s, steerAt(4, Closed))
	}
}

func TestInvalidSteeringIsRejected(t *testing.T) {
	wantAllRefused(t, inFirstOfThreeRounds(t), []badCommand{
		{"an unknown campaign", NotFound, Command{SteerCampaign: &SteerCampaign{Campaign: "none", To: Paused}}},
		{"a state that users cannot set", Invalid, steer(Done, "", "")},
		{"too long a reason", Invalid, steer(Paused, "", tooLongReason)},
	})
}

func TestAFinishedCampaignCannotBePaused(t *testing.T) {
	s, _ := withCommittedSamples(t, 2)

	wantRefused(t, s, Conflict, steer(Paused, "", ""))
}

func TestResumingOrClosingAFinishedCampaignIsADuplicate(t *testing.T) {
	s, _ := withCommittedSamples(t, 2)

	for _, to := range []CampaignState{Running, Closed} {
		got := mustApply[CampaignSteered](t, s, steer(to, "", ""))

		wantEqual(t, "event", got, CampaignSteered{Name: "c", To: Done, Duplicate: true})
	}
}

func TestACampaignThatFinishedWhilePausedCanBeResumedForAnExtension(t *testing.T) {
	s := withOpenRound(t, 2, 3)
	mustApply[CampaignSteered](t, s, steer(Paused, "ann", ""))
	mustApply[Committed](t, s, delivered(unit(0, 2)))

	resumed := mustApply[CampaignSteered](t, s, steer(Running, "ann", ""))
	mustApply[CampaignExtended](t, s, extend(4, 2, 1))

	wantEqual(t, "event", resumed, CampaignSteered{Name: "c", To: Done})
	wantEqual(t, "state", campaignOf(t, s).State, Running)
}

// withHalfReserved returns a state whose campaign of 12 samples has a first round of 8, of which 4 are reserved and the
// given number is committed. It also returns the reference of their part.
func withHalfReserved(t *testing.T, committed int) (s *State, reference uint64) {
	t.Helper()
	s = prepared(t, 12, 3, 3)
	mustApply[RoundOpened](t, s, firstRound(8, 4))
	return s, mustApply[Committed](t, s, delivered(unit(0, committed))).Samples
}

// closedWithTwoOpen returns a state whose campaign was closed with index 0 committed, and that index's reference. After
// the closing, an extension arrived, index 1 was rejected and index 2 was committed.
func closedWithTwoOpen(t *testing.T) (s *State, reference uint64) {
	t.Helper()
	s, reference = withHalfReserved(t, 1)
	mustApply[CampaignSteered](t, s, steer(Closed, "ann", "enough"))
	mustApply[Committed](t, s, extension(1, 8))
	mustApply[Committed](t, s, rejectedUnit(unit(1, 1)))
	mustApply[Committed](t, s, delivered(unit(2, 1)))
	return s, reference
}

// C3, I3.
func TestClosingACampaignCutsItsQuotasToTheReservedIndices(t *testing.T) {
	s, _ := withHalfReserved(t, 1)

	mustApply[CampaignSteered](t, s, steer(Closed, "ann", "enough"))

	c := campaignOf(t, s)
	wantEqual(t, "state", c.State, Closed)
	wantEqual(t, "requested", c.Requested, trainingSamples(4))
	wantEqual(t, "given up", c.GivenUp, trainingSamples(8))
	wantEqual(t, "pending", c.Total.Pending, 3)
}

func TestOnlyAClosedCampaignGivesUpWithoutAReason(t *testing.T) {
	s, _ := withHalfReserved(t, 1)

	wantAllRefused(t, s, []badCommand{
		{"a running campaign", Conflict, giveUp("c")},
		{"an unknown campaign", NotFound, giveUp("none")},
	})
}

// C3, I3.
func TestAClosedCampaignGivesUpItsOpenIndicesOnce(t *testing.T) {
	s, _ := closedWithTwoOpen(t)

	for _, s := range andRestored(t, s) {
		first := mustApply[GivenUp](t, s, giveUp("c"))
		again := mustApply[GivenUp](t, s, giveUp("c"))

		wantEqual(t, "indices", first.Indices, 2)
		wantEqual(t, "indices of a retry", again.Indices, 0)
	}
}

// C13, I3.
func TestNoIndexOfAClosedCampaignReopens(t *testing.T) {
	s, reference := closedWithTwoOpen(t)

	for _, s := range andRestored(t, s) {
		mustApply[GivenUp](t, s, giveUp("c"))
		mustApply[Revoked](t, s, revoke(reference, 0, sampleName(0, 0)))

		late := mustApply[Committed](t, s, delivered(unit(0, 1), retry(1, 1, 1), unit(3, 1)))

		wantSlice(t, "status", late.Deliveries, []loop.Standing{{Closed: 1}, {Closed: 1}, {Closed: 1}})
		c := campaignOf(t, restored(t, s))
		wantEqual(t, "counts", c.Total, Counts{Quota: 4, Committed: 1, Abandoned: 3, Rejected: 1})
		wantEqual(t, "state", c.State, Closed)
		wantEqual(t, "reasons", len(c.Abandoned), 2)
	}
}

func TestClosingIsFinal(t *testing.T) {
	s, _ := closedWithTwoOpen(t)
	mustApply[GivenUp](t, s, giveUp("c"))

	for _, s := range andRestored(t, s) {
		wantAllRefused(t, s, []badCommand{
			{"resuming", Conflict, steer(Running, "", "")},
			{"pausing", Conflict, steer(Paused, "", "")},
			{"extending", Conflict, extend(100, 9, 0)},
			{"opening a round", Stale, secondRoundAt(1)},
		})
	}
}

const costLimitReason = "money: 10.02 of 10.00 EUR are spent"

func giveUpAtCostLimit(campaignVersion int) Command {
	return Command{GiveUp: &GiveUp{Campaign: "c", Reason: costLimitReason, Version: campaignVersion}}
}

// atCostLimit returns a state whose campaign gave up after 2 of the 8 samples of its first round, and their reference.
func atCostLimit(t *testing.T) (s *State, reference uint64) {
	t.Helper()
	s, reference = withHalfReserved(t, 2)
	wantEqual(t, "indices given up", mustApply[GivenUp](t, s, giveUpAtCostLimit(1)).Indices, 6)
	return s, reference
}

func TestACampaignWithoutARoundCannotEndAtItsCostLimit(t *testing.T) {
	wantRefused(t, prepared(t, 12, 3, 3), Conflict, giveUpAtCostLimit(1))
}

// C15.
func TestACostLimitOfAnotherCampaignVersionIsStale(t *testing.T) {
	running, _ := withHalfReserved(t, 2)
	wantRefused(t, running, Stale, giveUpAtCostLimit(2))

	ended, _ := atCostLimit(t)
	for _, s := range andRestored(t, ended) {
		wantRefused(t, s, Stale, giveUpAtCostLimit(1))
	}
}

// C14, I3: reserved and unreserved indices are abandoned alike.
func TestACampaignAtItsCostLimitEndsShortAndSaysWhy(t *testing.T) {
	s, _ := atCostLimit(t)

	for _, s := range andRestored(t, s) {
		c := campaignOf(t, s)
		wantEqual(t, "state", c.State, DoneShort)
		wantEqual(t, "requested", c.Requested, trainingSamples(8))
		wantEqual(t, "counts", c.Total, Counts{Quota: 8, Committed: 2, Abandoned: 6})
		wantEqual(t, "campaign version", c.Version, 2)
		wantEqual(t, "rounds", c.Amendments[0].Rounds, 1)
		wantEqual(t, "reasons", len(c.Abandoned), 1)
		wantEqual(t, "reason", c.Abandoned[0].Reason, costLimitReason)
	}
}

func TestADeliveryAfterTheCostLimitIsClosed(t *testing.T) {
	s, _ := atCostLimit(t)

	for _, s := range andRestored(t, s) {
		got := mustApply[Committed](t, s, delivered(unit(2, 2)))

		wantEqual(t, "status", got.Deliveries[0], loop.Standing{Closed: 2})
	}
}

func TestGivingUpAgainAtTheCostLimitChangesNothing(t *testing.T) {
	s, _ := atCostLimit(t)

	for _, s := range andRestored(t, s) {
		got := mustApply[GivenUp](t, s, giveUpAtCostLimit(2))

		wantEqual(t, "indices", got.Indices, 0)
		wantEqual(t, "campaign version", campaignOf(t, s).Version, 2)
	}
}

// C14.
func TestASampleRevokedAfterTheCostLimitIsGivenUpToo(t *testing.T) {
	s, reference := atCostLimit(t)

	for _, s := range andRestored(t, s) {
		mustApply[Revoked](t, s, revoke(reference, 0, sampleName(0, 0)))
		wantEqual(t, "state after the revoke", campaignOf(t, s).State, Running)

		got := mustApply[GivenUp](t, s, giveUpAtCostLimit(2))

		wantEqual(t, "indices", got.Indices, 1)
		wantEqual(t, "state", campaignOf(t, s).State, DoneShort)
		wantEqual(t, "campaign version", campaignOf(t, s).Version, 2)
	}
}

// C14.
func TestACampaignContinuesWithAHigherCostLimit(t *testing.T) {
	s, _ := atCostLimit(t)
	more := extend(12, 2, 2)
	more.ExtendCampaign.Money = 20
	next := secondRound(4, 8, 4)
	next.OpenRound.CampaignVersion = 3

	for _, s := range andRestored(t, s) {
		mustApply[CampaignExtended](t, s, more)

		wantEqual(t, "state", campaignOf(t, s).State, Running)
		wantEqual(t, "requested", campaignOf(t, s).Requested, trainingSamples(12))
		mustApply[RoundOpened](t, s, next)
	}
}

func TestAStaleOrInvalidExtensionOfACampaignIsRejected(t *testing.T) {
	longAuthor := extend(20, 3, 0)
	longAuthor.ExtendCampaign.Author = tooLongAuthor

	wantAllRefused(t, inFirstOfThreeRounds(t), []badCommand{
		{"fewer samples than are decided", Conflict, extend(3, 3, 0)},
		{"no rounds", Invalid, extend(12, 0, 0)},
		{"samples without a round", Conflict, extend(12, 1, 0)},
		{"a round without samples", Invalid, extend(5, 3, 0)},
		{"another campaign version", Stale, extend(20, 3, 2)},
		{"too many samples", Invalid, extend(sample.MaxQuota, 3, 0)},
		{"too many rounds", Invalid, extend(12, space.MaxRounds+1, 0)},
		{"an unknown campaign", NotFound, Command{ExtendCampaign: &ExtendCampaign{Campaign: "none", Rounds: 1}}},
		{"too long an author", Invalid, longAuthor},
	})
}

func TestExtendingACampaignCreatesOneCampaignVersion(t *testing.T) {
	s := inFirstOfThreeRounds(t)

	first := mustApply[CampaignExtended](t, s, extend(30, 4, 1))
	again := mustApply[CampaignExtended](t, s, extend(30, 4, 1))

	wantEqual(t, "event", first, CampaignExtended{Name: "c", Version: 2})
	wantEqual(t, "event of a retry", again, CampaignExtended{Name: "c", Version: 2, Duplicate: true})
}

// C15.
func TestARoundDecidedBeforeTheCampaignWasExtendedIsStale(t *testing.T) {
	s := inFirstOfThreeRounds(t)

	mustApply[CampaignExtended](t, s, extend(30, 4, 1))

	for _, s := range andRestored(t, s) {
		wantRefused(t, s, Stale, secondRoundAt(1))
		mustApply[RoundOpened](t, s, secondRoundAt(2))
	}
}

func TestCreatingAnExtendedCampaignAgainIsADuplicateWithItsOldOrNewSize(t *testing.T) {
	s := inFirstOfThreeRounds(t)
	mustApply[CampaignExtended](t, s, extend(30, 4, 1))

	for _, s := range andRestored(t, s) {
		for _, c := range []loop.Campaign{testCampaign("c", 12, 3), testCampaign("c", 30, 4)} {
			got := mustApply[CampaignCreated](t, s, createCampaign(c))

			wantEqual(t, "created", got.Created, false)
			wantEqual(t, "campaign version", got.Version, 2)
		}
	}
}

func TestASnapshotWithImpossibleSteeringIsRejected(t *testing.T) {
	for name, corrupt := range map[string]func(*campaignRecord){
		"a state that users cannot set": func(r *campaignRecord) { r.Steered = &Steered{To: Done} },
		"an amendment without rounds":   func(r *campaignRecord) { r.Amendments = []Amendment{{Samples: 12}} },
	} {
		t.Run(name, func(t *testing.T) {
			wantRestoreError(t, prepared(t, 12, 3, 3), func(r *record) {
				if r.Campaign != nil {
					corrupt(r.Campaign)
				}
			})
		})
	}
}
