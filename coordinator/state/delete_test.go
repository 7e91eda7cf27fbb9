package state

import (
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

func deletion(kind DeletionKind, name string, rows ...DeletedRows) Command {
	return Command{Delete: &Delete{ID: unique("request "), Kind: kind, Name: name, Reason: "requested", Rows: rows}}
}

func deleteVersion(dataset string, version int, rows ...DeletedRows) Command {
	c := deletion(DeleteDataset, dataset, rows...)
	c.Delete.Version = version
	return c
}

func referencedKeys(s *State) []string { return slices.Sorted(s.Referenced()) }

// afterRoundOne returns a state with the published version c@1 of 4 samples and the sealed version net@1 of 3 outcomes,
// and the references of their parts.
func afterRoundOne(t *testing.T) (s *State, samples, outcomes uint64) {
	t.Helper()
	s = prepared(t, 8, 2, 2)
	mustApply[RoundOpened](t, s, firstRound(4, 4))
	samples = mustApply[Committed](t, s, delivered(unit(0, 4))).Samples
	mustApply[Published](t, s, publish(s, "c", 1))
	outcomes = mustPost(t, s, post("key", "body", 3)).Sequence
	mustApply[ModelSealed](t, s, seal("1", 3))
	return s, samples, outcomes
}

// decidedFromNet opens round 2 with the evidence of net@1 as of a sequence.
func decidedFromNet(s *State, sequence uint64) Command {
	c := openRound(testRound("c", 2, 4), []uint64{4}, nil)
	c.OpenRound.Sequence = sequence
	c.OpenRound.Models = []loop.EvidenceModel{{ModelLine: "net", Version: "1"}}
	c.OpenRound.EvidenceKey = object("evidence", int(s.Epoch()), "of net@1", 1).Key
	return c
}

// withOneOfFourCommitted returns a state whose campaign allows two attempts, and has committed index 0.
func withOneOfFourCommitted(t *testing.T) *State {
	t.Helper()
	s := prepared(t, 8, 2, 2)
	mustApply[RoundOpened](t, s, firstRound(4, 4))
	mustApply[Committed](t, s, delivered(unit(0, 1)))
	return s
}

// eraseUnchecked erases a unit of 4 samples that two workers hold, and that the gates have not checked.
func eraseUnchecked(attempt, expectedOpen int) Command {
	c := deletion(DeleteSamples, "")
	u := UnjudgedUnit{retry(attempt, 0, 4), expectedOpen}
	c.Delete.Unjudged = []UnjudgedUnit{u, u}
	return c
}

// The committed sample may be the one to erase.
func TestErasingAnUncheckedUnitIsStaleOnceOneOfItsSamplesIsCommittedC35(t *testing.T) {
	wantRefused(t, withOneOfFourCommitted(t), Stale, eraseUnchecked(0, 4))
}

func TestErasingAnUncheckedUnitMakesItsDeliveriesStaleAndCostsNoAttemptC35(t *testing.T) {
	s := withOneOfFourCommitted(t)

	for attempt := range 3 {
		mustApply[Deleted](t, s, eraseUnchecked(attempt, 3))
	}

	for _, s := range andRestored(t, s) {
		wantEqual(t, "status of the erased unit", s.ClassifyUnit(unit(0, 4)), loop.Standing{Duplicate: 1, Stale: 3})
		k := s.component("c", 1, sample.Train, 0)
		wantEqual(t, "open indices", k.open.count, 3)
		wantEqual(t, "attempt", k.attempt(1), 3)
		wantEqual(t, "refunded attempts", k.refunded.get(1), 3)
	}
}

// deleteOutcomes deletes rows of net@1, each as a separate element of the command.
func deleteOutcomes(reference uint64, rows ...uint64) Command {
	c := deletion(DeleteRows, "lab")
	for _, row := range rows {
		c.Delete.Rows = append(c.Delete.Rows, DeletedRows{reference, IndicesOf(row), ModelName{"net", "1"}})
	}
	return c
}

func TestARetriedDeletionIsADuplicateC35(t *testing.T) {
	s, _, outcomes := afterRoundOne(t)
	c := deleteOutcomes(outcomes, 1)
	mustApply[Deleted](t, s, c)

	again := mustApply[Deleted](t, s, c)

	wantEqual(t, "duplicate", again.Duplicate, true)
	wantEqual(t, "rows", again.Rows, 1)
}

func TestAStaleOrInvalidDeletionOfRowsIsRejectedC35(t *testing.T) {
	s, _, outcomes := afterRoundOne(t)
	mustApply[Deleted](t, s, deleteOutcomes(outcomes, 1))
	otherModel := deleteOutcomes(outcomes, 0)
	otherModel.Delete.Rows[0].Model.Version = "2"
	blankReason := deleteOutcomes(outcomes, 0)
	blankReason.Delete.Reason = " "

	wantAllRefused(t, s, []badCommand{
		{"a deleted row", Stale, deleteOutcomes(outcomes, 1)},
		{"a row beyond the part", Invalid, deleteOutcomes(outcomes, 3)},
		{"a row twice", Invalid, deleteOutcomes(outcomes, 0, 0)},
		{"another model version", Invalid, otherModel},
		{"a blank reason", Invalid, blankReason},
	})
}

func TestNoRoundOpensFromEvidenceThatCountedDeletedRowsC35(t *testing.T) {
	s, _, outcomes := afterRoundOne(t)
	before := s.Sequence()

	mustApply[Deleted](t, s, deleteOutcomes(outcomes, 1))

	wantRefused(t, s, Stale, decidedFromNet(s, before))
	mustApply[RoundOpened](t, s, decidedFromNet(s, s.Sequence()))
}

func TestDeletedRowsLeaveTheCountsTheViewsAndTheStoredEvidenceC35(t *testing.T) {
	s, _, outcomes := afterRoundOne(t)
	mustApply[Deleted](t, s, deleteOutcomes(outcomes, 1))
	open := decidedFromNet(s, s.Sequence())
	mustApply[RoundOpened](t, s, open)
	evidence := open.OpenRound.EvidenceKey

	got := mustApply[Deleted](t, s, deleteOutcomes(outcomes, 0))

	wantSlice(t, "deleted evidence", got.Evidence, []string{evidence})
	for _, s := range andRestored(t, s) {
		wantEqual(t, "rows", modelOf(t, s, "1").Rows, 1)
		wantEqual(t, "sealed", modelOf(t, s, "1").Sealed, true)
		wantEqual(t, "visible outcomes", visibleRows(s, loop.OutcomeParts), 1)
		wantEqual(t, "the evidence is referenced", slices.Contains(referencedKeys(s), evidence), false)
	}
}

func unseal(version string) Command { return deletion(DeleteSeal, "net@"+version) }

func TestOnlyASealedVersionCanBeUnsealedC35(t *testing.T) {
	s, _, _ := afterRoundOne(t)
	mustApply[Deleted](t, s, unseal("1"))

	wantAllRefused(t, s, []badCommand{
		{"an unknown version", NotFound, unseal("2")},
		{"an open version", Conflict, unseal("1")},
	})
}

func TestAVersionKeepsTheTimeOfItsFirstSeal(t *testing.T) {
	s := atVersion(t, CorrectingResults)
	s.logTime += 1000
	mustApply[ModelSealed](t, s, seal("1", 0))
	first := modelOf(t, s, "1")
	wantEqual(t, "before an unsealing", first.FirstSealedAt, 0)

	for range 2 {
		mustApply[Deleted](t, s, unseal("1"))
		s.logTime += 1000
		mustApply[ModelSealed](t, s, seal("1", 0))
	}

	wantEqual(t, "first seal", modelOf(t, restored(t, s), "1").FirstSealedAt, first.At)
}

func TestUnsealingMakesEarlierDecisionsStaleEvenAfterANewSealC35(t *testing.T) {
	s, _, _ := afterRoundOne(t)

	mustApply[Deleted](t, s, unseal("1"))
	unsealed := s.Sequence()
	wantRefused(t, s, Stale, decidedFromNet(s, unsealed))

	more := post("more", "body", 2)
	more.Append.Part = object("parts", int(s.Epoch()), "more", 2)
	mustPost(t, s, more)
	s = restored(t, s)
	mustApply[ModelSealed](t, s, seal("1", 5))

	wantRefused(t, s, Stale, decidedFromNet(s, unsealed))
	mustApply[RoundOpened](t, s, decidedFromNet(s, s.Sequence()))
}

func TestAVersionThatARoundHasUsedCannotBeUnsealedC35(t *testing.T) {
	s, _, _ := afterRoundOne(t)
	mustApply[RoundOpened](t, s, decidedFromNet(s, s.Sequence()))

	wantRefused(t, s, Conflict, unseal("1"))
}

// deleteCampaign deletes the campaign of afterRoundOne.
func deleteCampaign(samples uint64) Command {
	return deletion(DeleteCampaign, "c", DeletedRows{Reference: samples, Rows: IndicesOf(0, 1, 2, 3)})
}

// closedWithSubset continues afterRoundOne: the campaign is closed, and the dataset "subset" also has its samples.
func closedWithSubset(t *testing.T) (s *State, samples uint64) {
	t.Helper()
	s, samples, _ = afterRoundOne(t)
	mustApply[CampaignSteered](t, s, steer(Closed, "", ""))
	mustApply[Published](t, s, publish(s, "subset", 1))
	return s, samples
}

// readyForDeletion continues closedWithSubset by deleting the subset.
func readyForDeletion(t *testing.T) (s *State, samples uint64) {
	t.Helper()
	s, samples = closedWithSubset(t)
	c := deletion(DeleteDataset, "subset")
	c.Delete.Published = 2
	mustApply[Deleted](t, s, c)
	return s, samples
}

func withDeletedCampaign(t *testing.T) *State {
	t.Helper()
	s, samples := readyForDeletion(t)
	mustApply[Deleted](t, s, deleteCampaign(samples))
	return s
}

func TestARunningCampaignCannotBeDeletedC35(t *testing.T) {
	s, samples, _ := afterRoundOne(t)

	wantRefused(t, s, Conflict, deleteCampaign(samples))
}

func TestACampaignCannotBeDeletedWhileAnotherDatasetHasItsSamplesC35(t *testing.T) {
	s, samples := closedWithSubset(t)

	got := wantRefused(t, s, Conflict, deleteCampaign(samples))

	wantContains(t, got.Error(), "dataset subset")
}

func TestADeletionThatMissedAPublishedVersionIsStaleC35(t *testing.T) {
	s, _ := closedWithSubset(t)

	wantRefused(t, s, Stale, deletion(DeleteDataset, "subset"))
}

func TestTheDeletionOfACampaignMustListAllItsRowsC35(t *testing.T) {
	s, samples := readyForDeletion(t)

	wantRefused(t, s, Stale, deletion(DeleteCampaign, "c", DeletedRows{Reference: samples, Rows: IndicesOf(0)}))
}

func TestDeletingACampaignDoesNotChangeAnEarlierSnapshotC35(t *testing.T) {
	s, samples := readyForDeletion(t)
	snapshot := s.Snapshot()
	before := snapshot.Digest()

	mustApply[Deleted](t, s, deleteCampaign(samples))

	wantEqual(t, "digest of the snapshot", snapshot.Digest(), before)
}

func TestADeletedCampaignReferencesNothingC35(t *testing.T) {
	for _, s := range andRestored(t, withDeletedCampaign(t)) {
		wantEqual(t, "campaigns", len(s.Campaigns()), 0)
		wantSlice(t, "datasets", s.Datasets(), nil)
		wantSlice(t, "pack lists", s.PackLists(), nil)
		wantEqual(t, "referenced objects, of which the outcomes stay", len(referencedKeys(s)), 1)
	}
}

func TestDeletedNamesCannotBeUsedAgainC35(t *testing.T) {
	for _, s := range andRestored(t, withDeletedCampaign(t)) {
		wantAllRefused(t, s, []badCommand{
			{"for another deletion", NotFound, deletion(DeleteCampaign, "c")},
			{"a campaign's for a campaign", Conflict, createCampaign(testCampaign("c", 8, 2))},
			{"a dataset's for a campaign", Conflict, createCampaign(testCampaign("subset", 8, 2))},
			{"a campaign's for an import", Conflict, importOf("c", 0, "photos", 1)},
		})
	}
}

func TestALateDeliveryForADeletedCampaignAddsOnlyItsCostC35(t *testing.T) {
	for _, s := range andRestored(t, withDeletedCampaign(t)) {
		late := delivered(unit(0, 4))
		late.Commit.Samples = new(object("parts", int(s.Epoch()), "late", 4))
		late.Commit.Packs = nil
		late.Commit.Meters = []Meter{reading("w", "c", 5, 0)}

		got := mustApply[Committed](t, s, late)

		wantEqual(t, "status", got.Deliveries[0], loop.Standing{Closed: 4})
		wantEqual(t, "milliseconds", spentBy(t, s, "c").Millis, 5)
	}
}

func TestAnUnfinishedCampaignProtectsItsReferencesAndEvaluationSetC35(t *testing.T) {
	s := prepared(t, 8, 2, 2)
	mustApply[Published](t, s, importOf("photos", 0, "a", 2))
	user := testCampaign("user", 8, 2)
	user.LearnFrom[0].EvalSet = "photos"
	user.Gates = []string{"realism"}
	user.GateSetups = loop.GateSetups{
		"realism": {References: map[string]loop.Reference{"reference": {Dataset: "photos", Version: 1}}},
	}
	mustApply[CampaignCreated](t, s, createCampaign(user))
	remove := deleteVersion("photos", 1)

	got := wantRefused(t, s, Conflict, remove)

	wantContains(t, got.Error(), "running campaign user (a reference of its gate realism)")
	wantContains(t, got.Error(), "user (its evaluation set)")

	mustApply[CampaignSteered](t, s, Command{SteerCampaign: &SteerCampaign{Campaign: "user", To: Closed}})
	mustApply[Deleted](t, s, remove)
}
