package state

import (
	"testing"

	"hone/loop"
)

// withdraw returns ann's withdrawal of the first samples of a part. The digest of each begins with its index.
func withdraw(reference uint64, samples int) Command {
	c := &Revoke{Author: "ann", Reason: "mirrored"}
	for i := range samples {
		name := sampleName(i, 0)
		c.Samples = append(c.Samples, RevokedSample{Campaign: "c", Name: name, Reference: reference, Row: uint32(i)})
		c.Digests = append(c.Digests, loop.Digest{byte(i)})
	}
	return Command{Revoke: c}
}

// C13.
func TestAWithdrawalIsRecordedOnceWithItsAuthorAndDigest(t *testing.T) {
	s, reference := withCommittedSamples(t, 3)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))

	mustApply[Revoked](t, s, withdraw(reference, 1))
	mustApply[Revoked](t, s, withdraw(reference, 2))

	for _, s := range andRestored(t, s) {
		got := s.Withdrawals("c")
		wantEqual(t, "withdrawals", len(got), 2)
		want := Withdrawal{Name: sampleName(1, 0), Digest: loop.Digest{1}, Author: "ann", Reason: "mirrored", At: s.Time()}
		wantEqual(t, "the second", got[1], want)
	}
}

// C13.
func TestACampaignKeepsItsLatestWithdrawals(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))
	s.mutableCampaign("c").review.withdrawals = make([]Withdrawal, MaxWithdrawals)

	mustApply[Revoked](t, s, withdraw(reference, 2))

	got := s.Withdrawals("c")
	wantEqual(t, "withdrawals", len(got), MaxWithdrawals)
	wantEqual(t, "the latest", got[MaxWithdrawals-1].Name, sampleName(1, 0))
}

// C13.
func TestAWithdrawalNeedsADigestForEachSample(t *testing.T) {
	s, reference := withCommittedSamples(t, 2)
	mustApply[VersionRaised](t, s, raise(MinimumVersion))
	c := withdraw(reference, 2)
	c.Revoke.Samples = c.Revoke.Samples[:1]

	wantRefused(t, s, Invalid, c)
}
