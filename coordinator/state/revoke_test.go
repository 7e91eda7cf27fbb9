package state

import (
	"testing"

	"hone/loop"
)

// withCommittedSamples returns a state whose campaign has committed all its samples, and the reference of their part.
func withCommittedSamples(t *testing.T, samples int) (s *State, reference uint64) {
	t.Helper()
	s = withOpenRound(t, uint64(samples), 3)
	return s, mustApply[Committed](t, s, delivered(unit(0, samples))).Samples
}

func revokeAll(samples ...RevokedSample) Command { return Command{Revoke: &Revoke{Samples: samples}} }

// C10, C13.
func TestARevokeCannotNameOneRowForTwoSamples(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	first := RevokedSample{Campaign: "c", Name: sampleName(0, 0), Reference: reference, Row: 0}
	second := RevokedSample{Campaign: "c", Name: sampleName(1, 0), Reference: reference, Row: 0}

	wantRefused(t, s, Stale, revokeAll(first, second))
}

// C10, C13.
func TestASampleThatARevokeNamesTwiceIsReopenedOnce(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	sample := RevokedSample{Campaign: "c", Name: sampleName(0, 0), Reference: reference, Row: 0}

	got := mustApply[Revoked](t, s, revokeAll(sample, sample))

	wantEqual(t, "reopened samples", len(got.Reopened), 1)
	wantEqual(t, "sequence", got.Sequence, s.Sequence())
	wantEqual(t, "counts", campaignOf(t, s).Total, Counts{Quota: 2, Committed: 1, Pending: 1})
	wantEqual(t, "visible samples", visibleRows(s, loop.SampleParts), 1)
	wantSlice(t, "open units", openUnits(s, 9), []loop.Unit{retry(1, 0, 1)})
}

// C13.
func TestARevokeMakesAFinishedCampaignRunAgain(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	mustApply[CampaignSteered](t, s, steer(Closed, "", "")) // has no effect on a finished campaign

	mustApply[Revoked](t, s, revoke(reference, 0, sampleName(0, 0)))

	wantEqual(t, "state", campaignOf(t, s).State, Running)
}

// C13.
func TestAVersionKeepsTheProvenanceOfTheAttemptThatItContains(t *testing.T) {
	s := withOpenRound(t, 1, 3)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))
	revokeWith := func(reference uint64, attempt int, provenance Provenance) {
		c := revoke(reference, 0, sampleName(0, attempt))
		c.Revoke.Samples[0].Provenance = provenance
		mustApply[Revoked](t, s, c)
	}
	original := mustApply[Committed](t, s, delivered(unit(0, 1)))
	mustApply[Published](t, s, publish(s, "c", 1))

	revokeWith(original.Samples, 0, Provenance{"g@1", "format@1"})
	replacement := mustApply[Committed](t, s, delivered(retry(1, 0, 1)))
	revokeWith(replacement.Samples, 1, Provenance{"g@2", "format@2"})

	for _, s := range andRestored(t, s) {
		got := datasetOf(t, s, "c", 1).Provenances
		wantEqual(t, "provenances", len(got), 1)
		wantEqual(t, "provenance", got[0].Provenance, Provenance{"g@1", "format@1"})
		wantEqual(t, "its samples", Count(got[0].Samples), 1)
	}
}
