package state

import (
	"testing"

	"hone/loop"
)

// The tests in this file replay a model checker's counterexamples: sequences of entries that broke an invariant when
// one rule was left out. With all rules enforced, they are harmless.

// withOneOfThreeReserved returns a state whose first of two rounds has a quota of all 3 samples, and has reserved 1.
func withOneOfThreeReserved(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 3, 2, 2)
	mustApply[RoundOpened](t, s, firstRound(3, 1))
	return s
}

// C3, I3.
func TestARoundDecidedBeforeMoreIndicesWereReservedIsStale(t *testing.T) {
	s := withOneOfThreeReserved(t)
	decided := secondRound(2, 1, 1)

	mustApply[Committed](t, s, extension(1, 2))

	wantRefused(t, s, Stale, decided)
	mustApply[RoundOpened](t, s, secondRound(1, 2, 1))
	wantEqual(t, "sum of the quotas", campaignOf(t, s).Total.Quota, 3)
}

// C10.
func TestARoundSeesAReservationEarlierInItsEntry(t *testing.T) {
	s := withOneOfThreeReserved(t)

	mustApply[Refused](t, s, extension(1, 2), secondRound(2, 1, 1))
}

// withSupersededRound returns a state whose round 1 is cut to 1 index, and whose round 2 has reserved 2.
func withSupersededRound(t *testing.T) *State {
	t.Helper()
	s := withOneOfThreeReserved(t)
	mustApply[RoundOpened](t, s, secondRound(2, 1, 2))
	return s
}

// C2, C3.
func TestALateExtensionDoesNotReopenASupersededRound(t *testing.T) {
	s := withSupersededRound(t)

	mustApply[Committed](t, s, extension(1, 2))

	k := roundOf(t, s, 1).Components[0]
	wantEqual(t, "reserved", k.Reserved, 1)
	wantEqual(t, "quota", k.Quota, 1)
}

// C2, C3.
func TestASupersededRoundAcceptsSamplesOnlyBelowItsCut(t *testing.T) {
	s := withSupersededRound(t)
	mustApply[Committed](t, s, extension(1, 2))

	above := mustApply[Committed](t, s, delivered(unit(1, 1)))
	below := mustApply[Committed](t, s, delivered(unit(0, 1)))

	wantEqual(t, "status above the cut", above.Deliveries[0], loop.Standing{Closed: 1})
	wantEqual(t, "reference of its part", above.Samples, 0)
	wantEqual(t, "status below the cut", below.Deliveries[0], loop.Standing{Fresh: 1})
}

// C2.
func TestAnOlderExtensionDoesNotLowerTheReservation(t *testing.T) {
	s := withSupersededRound(t)

	mustApply[Committed](t, s, extension(2, 1))

	wantEqual(t, "reserved", roundOf(t, s, 2).Components[0].Reserved, 2)
}

// C1, I7.
func TestARetriedCommitDoesNotReviveARevokedSample(t *testing.T) {
	s := withOpenRound(t, 1, 3)
	mustApply[Committed](t, s, rejectedUnit(unit(0, 1)))
	commit := delivered(retry(1, 0, 1))
	first := mustApply[Committed](t, s, commit)
	wantEqual(t, "fresh samples", first.Deliveries[0].Fresh, 1)

	for _, s := range andRestored(t, s) {
		mustApply[Revoked](t, s, revoke(first.Samples, 0, sampleName(0, 1)))

		again := mustApply[Committed](t, s, commit)

		wantEqual(t, "stale samples", again.Deliveries[0].Stale, 1)
		wantEqual(t, "committed samples", campaignOf(t, s).Total.Committed, 0)
		wantSlice(t, "open units", openUnits(s, 9), []loop.Unit{retry(2, 0, 1)})
	}
}

// C13.
func TestARetriedRevokeSparesTheReplacement(t *testing.T) {
	s, reference := withCommittedSamples(t, 1)
	c := revoke(reference, 0, sampleName(0, 0))
	wantEqual(t, "reopened samples", len(mustApply[Revoked](t, s, c).Reopened), 1)
	mustApply[Committed](t, s, delivered(retry(1, 0, 1)))

	again := mustApply[Revoked](t, s, c)

	wantEqual(t, "samples reopened by the retry", len(again.Reopened), 0)
	wantEqual(t, "sequence of the retry", again.Sequence, 0)
	wantEqual(t, "counts", campaignOf(t, s).Total, Counts{Quota: 1, Committed: 1, Replaced: 1})
	wantEqual(t, "visible samples", visibleRows(s, loop.SampleParts), 1)
}

// C13: not even the correctly named sample is revoked.
func TestARevokeThatNamesAWrongRowIsRejectedAsAWhole(t *testing.T) {
	s := withOpenRound(t, 4, 3)
	first := mustApply[Committed](t, s, delivered(unit(0, 2))).Samples
	second := mustApply[Committed](t, s, delivered(unit(0, 2), unit(2, 2))).Samples
	wantSlice(t, "void rows of the duplicates (C11)", partAt(t, s, second).Void, []uint32{0, 1})
	outcomes := mustPost(t, s, post("k", "b", 3)).Sequence

	withRow := func(reference uint64, row uint32) Command {
		return revokeAll(
			RevokedSample{Campaign: "c", Name: sampleName(0, 0), Reference: first, Row: 0},
			RevokedSample{Campaign: "c", Name: sampleName(1, 0), Reference: reference, Row: row},
		)
	}
	wantAllRefused(t, s, []badCommand{
		{"an unknown change", Stale, withRow(99, 0)},
		{"change 0", Stale, withRow(0, 0)},
		{"a change without a part", Stale, withRow(1, 0)},
		{"a part of outcomes", Stale, withRow(outcomes, 0)},
		{"a row beyond the part", Stale, withRow(first, 2)},
		{"a void row", Stale, withRow(second, 1)},
		{"another sample's row", Stale, withRow(first, 0)},
	})
	mustApply[Revoked](t, s, withRow(first, 1))
}

// C13.
func TestAReplacementCannotBeRevokedByTheRowOfTheOriginal(t *testing.T) {
	s, original := withCommittedSamples(t, 2)
	mustApply[Revoked](t, s, revoke(original, 1, sampleName(1, 0)))
	mustApply[Committed](t, s, delivered(retry(1, 1, 1)))

	wantRefused(t, s, Stale, revoke(original, 1, sampleName(1, 1)))
}

// C26: its manifest names the revoked bytes, even after the index is committed again.
func TestAPublishComputedBeforeARevokeIsStale(t *testing.T) {
	s, reference := withCommittedSamples(t, 1)
	early := publish(s, "c", 1)

	revoked := mustApply[Revoked](t, s, revoke(reference, 0, sampleName(0, 0)))
	wantRefused(t, s, Stale, early)

	mustApply[Committed](t, s, delivered(retry(1, 0, 1)))
	for _, s := range andRestored(t, s) {
		wantRefused(t, s, Stale, early)
	}
	mustApply[Published](t, s, publishAsOf(s, "c", 1, revoked.Sequence))
}

// I8, C13, C26.
func TestAPublishedVersionKeepsARevokedSampleAndGainsAnAdvisory(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	c := publish(s, "c", 1)
	mustApply[Published](t, s, c)

	revoked := mustApply[Revoked](t, s, revoke(reference, 1, sampleName(1, 0)))
	mustApply[EpochRaised](t, s, closeEpoch(1))

	wantSlice(t, "advisories", revoked.Advisories, []DatasetName{{"c", 1}})
	for _, s := range andRestored(t, s) {
		wantReferenced(t, s, c.Publish.Manifest.Key, c.Publish.Addresses.Key, c.Publish.Packs[0])
		v := datasetOf(t, s, "c", 0)
		wantEqual(t, "samples", v.Samples, 2)
		wantEqual(t, "components in the advisory", len(v.Advisory), 1)
		wantEqual(t, "the advisory lists index 1", v.Advisory[0].Indices.Equal(IndicesOf(1)), true)
	}
	wantEqual(t, "a retried publish is a duplicate", mustApply[Published](t, s, c).Duplicate, true)
}

func TestARevokeDoesNotChangeAVersionThatAReaderHolds(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	mustApply[Published](t, s, publish(s, "c", 1))
	before := datasetOf(t, s, "c", 1)

	mustApply[Revoked](t, s, revoke(reference, 1, sampleName(1, 0)))

	wantEqual(t, "components in the advisory", len(before.Advisory), 0)
}

// I2, C20: the retry has the same part, so voiding its rows would void the original's.
func TestARetriedCommitLeavesEachSampleVisibleOnce(t *testing.T) {
	s := withOpenRound(t, 2, 3)
	commit := delivered(unit(0, 2))
	mustApply[Committed](t, s, commit)

	again := mustApply[Committed](t, s, commit)

	wantEqual(t, "reference of the part", again.Samples, 0)
	wantEqual(t, "duplicate samples", again.Deliveries[0].Duplicate, 2)
	wantEqual(t, "visible samples", visibleRows(s, loop.SampleParts), 2)
}

// C20, C22.
func TestTwoPostsWithIdenticalPartsBothCount(t *testing.T) {
	s := prepared(t, 2, 1, 3)
	one := post("job 1", "rows", 5)
	other := post("job 2", "rows", 5)
	other.Append.Part = one.Append.Part

	first := mustPost(t, s, one)
	second := mustPost(t, s, other)

	wantEqual(t, "rows of the first", first.Accepted, 5)
	wantEqual(t, "rows of the second", second.Accepted, 5)
	wantEqual(t, "sequence of the second", second.Sequence, first.Sequence+1)
	wantEqual(t, "visible outcomes", visibleRows(s, loop.OutcomeParts), 10)
}

// C22.
func TestAnIdempotencyKeyCountsOneBodyOnce(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	c := post("a", "body", 3)
	original := mustPost(t, s, c)

	sameBody := mustPost(t, s, c)
	otherBody := mustPost(t, s, post("a", "other body", 3))

	wantEqual(t, "result of the retry", sameBody, PostResult{DuplicateOf: original.Sequence})
	wantPostRefused(t, otherBody, Invalid)
	wantEqual(t, "rows", modelOf(t, s, "1").Rows, 3)
	wantEqual(t, "visible outcomes", visibleRows(s, loop.OutcomeParts), 3)
}

// C21, C22.
func TestAnIdempotencyKeySurvivesRestartsAndAGenerationOfNewerKeys(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	c := post("a", "body", 3)
	original := mustPost(t, s, c)

	for range rememberedKeys {
		mustPost(t, s, post(unique("key"), "body", 1))
		s = restored(t, s)

		wantEqual(t, "original of the retry", mustPost(t, s, c).DuplicateOf, original.Sequence)
	}
}

// C21: this is the documented bound.
func TestAnIdempotencyKeyIsForgottenAfterTwoGenerations(t *testing.T) {
	s := prepared(t, 1, 1, 3)
	c := post("a", "body", 3)
	mustPost(t, s, c)

	for range 2 * rememberedKeys {
		s = restored(t, s)
		mustPost(t, s, post(unique("key"), "body", 1))
	}

	wantEqual(t, "rows accepted again", mustPost(t, s, c).Accepted, 3)
}

// revokedAtLastAttempt returns a state whose only index was committed at the last of its two attempts, and revoked.
func revokedAtLastAttempt(t *testing.T) *State {
	t.Helper()
	s := withOpenRound(t, 1, 2)
	mustApply[Committed](t, s, rejectedUnit(unit(0, 1)))
	added := mustApply[Committed](t, s, delivered(retry(1, 0, 1)))
	wantEqual(t, "state before the revoke", campaignOf(t, s).State, Done)
	mustApply[Revoked](t, s, revoke(added.Samples, 0, sampleName(0, 1)))
	return s
}

// C4, C13.
func TestAnIndexRevokedAtItsLastAttemptGetsAnotherOne(t *testing.T) {
	s := revokedAtLastAttempt(t)

	wantEqual(t, "state", campaignOf(t, s).State, Running)
	wantEqual(t, "abandoned indices", campaignOf(t, s).Total.Abandoned, 0)
	wantSlice(t, "open units", openUnits(s, 9), []loop.Unit{retry(2, 0, 1)})

	s = restored(t, s)
	mustApply[Committed](t, s, delivered(retry(2, 0, 1)))
	wantEqual(t, "state after the replacement", campaignOf(t, s).State, Done)
}

// C4, C13.
func TestAnIndexRevokedAtItsLastAttemptIsAbandonedByTheNextRejection(t *testing.T) {
	s := revokedAtLastAttempt(t)

	mustApply[Committed](t, s, rejectedUnit(retry(2, 0, 1)))

	c := campaignOf(t, s)
	wantEqual(t, "state", c.State, DoneShort)
	wantEqual(t, "counts", c.Total, Counts{Quota: 1, Abandoned: 1, Rejected: 2})
	wantEqual(t, "reasons", len(c.Abandoned), 1)
	abandoned := c.Abandoned[0]
	wantEqual(t, "gate", abandoned.Gate, "blank")
	wantEqual(t, "reason", abandoned.Reason, "one colour")
	wantEqual(t, "round", abandoned.Round, 1)
	wantEqual(t, "index 0 is listed", abandoned.Indices.Equal(IndicesOf(0)), true)
}
