package state

import "testing"

func TestAnEpochIsClosedOnce(t *testing.T) {
	s := prepared(t, 4, 1, 3)

	first := mustApply[EpochRaised](t, s, closeEpoch(1))
	again := mustApply[EpochRaised](t, s, closeEpoch(1))

	wantEqual(t, "event", first, EpochRaised{Epoch: 2})
	wantEqual(t, "event of a retry", again, EpochRaised{Epoch: 2, Duplicate: true})
}

func TestAnEpochThatWasNeverOpenCannotBeClosed(t *testing.T) {
	s := prepared(t, 4, 1, 3)
	mustApply[EpochRaised](t, s, closeEpoch(1))

	wantAllRefused(t, s, []badCommand{
		{"a future epoch", Stale, closeEpoch(3)},
		{"epoch 0", Stale, closeEpoch(0)},
	})
}

// withClosedEpoch returns a state that has closed epoch 1, and the commit of index 0 that it applied before.
func withClosedEpoch(t *testing.T) (s *State, applied Command) {
	t.Helper()
	s = withOpenRound(t, 4, 3)
	applied = delivered(unit(0, 1))
	applied.Commit.Packs = nil
	mustApply[Committed](t, s, applied)
	mustApply[EpochRaised](t, s, closeEpoch(1))
	return s, applied
}

// C18: garbage collection may delete such an object at any time.
func TestALateCommandCannotReferenceAnObjectOfAClosedEpoch(t *testing.T) {
	s, _ := withClosedEpoch(t)
	mustApply[CampaignCreated](t, s, createCampaign(testCampaign("d", 4, 1)))

	onlyPack := delivered(unit(2, 1))
	onlyPack.Commit.Samples = new(object("parts", 2, "stored again", 1))
	evidence := openRound(testRound("d", 1, 4), nil, []uint64{4})
	evidence.OpenRound.EvidenceKey = object("evidence", 1, "seen", 1).Key

	for _, s := range andRestored(t, s) {
		wantAllRefused(t, s, []badCommand{
			{"samples", EpochClosed, delivered(unit(1, 1))},
			{"verdicts", EpochClosed, rejectedUnit(unit(1, 1))},
			{"a pack", EpochClosed, onlyPack},
			{"outcomes", EpochClosed, post("k", "b", 1)},
			{"a manifest", EpochClosed, publish(s, "c", 1)},
			{"an import", EpochClosed, importOf("photos", 0, "a", 2)},
			{"evidence", EpochClosed, evidence},
		})
	}
}

func TestAReferencedObjectOfAClosedEpochMayBeNamedAgain(t *testing.T) {
	s, applied := withClosedEpoch(t)

	got := mustApply[Committed](t, s, applied)

	wantEqual(t, "duplicate samples", got.Deliveries[0].Duplicate, 1)
}

func TestALatePostIsAcceptedOnceItsPartIsStoredInTheNewEpoch(t *testing.T) {
	s, _ := withClosedEpoch(t)
	c := post("k", "b", 1)
	wantRefused(t, s, EpochClosed, c)

	c.Append.Part = object("parts", 2, "stored again", 1)

	mustApply[Appended](t, s, c)
}

// The rows of the committed samples already reference those packs.
func TestAVersionMayNamePacksOfAClosedEpoch(t *testing.T) {
	s, _ := withClosedEpoch(t)
	c := publish(s, "c", 1)
	c.Publish.Manifest = object("manifests", 2, "rows", 1)
	c.Publish.Addresses = object("manifests", 2, "addresses", 1)

	mustApply[Published](t, s, c)
}
