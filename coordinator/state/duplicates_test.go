package state

import (
	"testing"

	"hone/loop"
)

// withUncheckedSamples returns a state whose two committed samples await the check for duplicates, and the command
// that rejects the second as a duplicate.
func withUncheckedSamples(t *testing.T, maxAttempts int) (*State, Command) {
	t.Helper()
	s := withOpenRound(t, 2, maxAttempts)
	mustApply[VersionRaised](t, s, raise(Scoring))

	commit := delivered(unit(0, 2))
	commit.Commit.Deliveries[0].Fingerprinted = true
	committed := mustApply[Committed](t, s, commit)

	return s, Command{Deduplicate: &Deduplicate{
		Campaign: "c",
		Through:  s.Deduplication("c").Committed,
		Samples:  []RevokedSample{{Campaign: "c", Name: sampleName(1, 0), Reference: committed.Samples, Row: 1}},
		Verdicts: new(object("parts", 1, "duplicates", 1)),
	}}
}

// C28.
func TestADuplicateSampleIsGeneratedAgainAtItsNextAttempt(t *testing.T) {
	s, pass := withUncheckedSamples(t, 3)

	mustApply[Deduplicated](t, s, pass)

	wantEqual(t, "counts", campaignOf(t, s).Total, Counts{Quota: 2, Committed: 1, Pending: 1, Rejected: 1})
	wantSlice(t, "open units", openUnits(s, 1), []loop.Unit{retry(1, 1, 1)})
	wantEqual(t, "another pass is due", s.Deduplication("c").Due(), false)
}

// C4, C28.
func TestADuplicateSampleAtItsLastAttemptIsAbandoned(t *testing.T) {
	s, pass := withUncheckedSamples(t, 1)

	mustApply[Deduplicated](t, s, pass)

	wantEqual(t, "counts", campaignOf(t, s).Total, Counts{Quota: 2, Committed: 1, Abandoned: 1, Rejected: 1})
}

// C4, C28.
func TestADuplicateSampleCostsNoAttemptIfItsPassHaltsTheCampaign(t *testing.T) {
	s, pass := withUncheckedSamples(t, 1)
	pass.Deduplicate.Halt = "nearly all samples are duplicates"

	got := mustApply[Deduplicated](t, s, pass)

	wantEqual(t, "halted", got.Halted, true)
	wantEqual(t, "counts", campaignOf(t, s).Total, Counts{Quota: 2, Committed: 1, Pending: 1, Rejected: 1})
}

// C28.
func TestARetriedPassForDuplicatesIsStale(t *testing.T) {
	s, pass := withUncheckedSamples(t, 3)
	mustApply[Deduplicated](t, s, pass)

	wantRefused(t, s, Stale, pass)
}

// C18, C28.
func TestTheIndexOfDuplicatesReferencesOnlyItsPresentRuns(t *testing.T) {
	s, pass := withUncheckedSamples(t, 2)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))
	first := Run{Key: object("parts", 1, "first", 1).Key, Samples: 1}
	second := Run{Key: object("parts", 1, "second", 2).Key, Samples: 2}
	addFirst := Command{UpdateIndex: &UpdateIndex{Campaign: "c", Added: &first}}
	through := pass.Deduplicate.Through

	mustApply[Configured](t, s, addFirst)
	mustApply[Configured](t, s, Command{UpdateIndex: &UpdateIndex{
		Campaign: "c", Updates: 1, Removed: []Run{first}, Added: &second, Through: through,
	}})

	for _, s := range andRestored(t, s) {
		wantSlice(t, "runs", s.DuplicateIndex("c").Runs, []Run{second})
		wantEqual(t, "through", s.DuplicateIndex("c").Through, through)
		wantSlice(t, "references", []bool{s.References(first.Key), s.References(second.Key)}, []bool{false, true})
	}

	wantRefused(t, s, Stale, addFirst)
	mustApply[EpochRaised](t, s, closeEpoch(1))
	wantRefused(t, s, EpochClosed, Command{UpdateIndex: &UpdateIndex{Campaign: "c", Updates: 2, Added: &first}})
}
