package state

import (
	"testing"

	"hone/loop"
	"hone/tests/long"
)

func TestNoRejectedSamplesAreKeptUntilAllNodesSupportReviewC32(t *testing.T) {
	_, limit := prepared(t, 100, 1, 5).KeptRejections("c")

	wantEqual(t, "limit", limit, Kept{})
}

func TestPacksOfRejectedSamplesAreKeptUpToTheCampaignsLimitsC32(t *testing.T) {
	for name, halfOfLimit := range map[string]Kept{
		"samples": {Samples: MaxKeptSamples / 2, Bytes: 1},
		"bytes":   {Samples: 1, Bytes: MaxKeptBytes / 2},
	} {
		t.Run(name, func(t *testing.T) {
			s := withOpenRound(t, 100, 5)
			mustApply[VersionRaised](t, s, raise(Reviewing))
			rejectAndKeep := func(index int) (packKey string) {
				pack := object("packs", 1, unique("kept"), int(halfOfLimit.Samples))
				pack.Bytes = halfOfLimit.Bytes
				c := rejectedUnit(unit(index, 1))
				c.Commit.Deliveries[0].Kept = &pack
				mustApply[Committed](t, s, c)
				return pack.Key
			}

			first := rejectAndKeep(0)
			repeated := rejectAndKeep(0)
			second := rejectAndKeep(1)
			third := rejectAndKeep(2)

			for _, s := range andRestored(t, s) {
				wantReferenced(t, s, first, second)
				wantEqual(t, "a repeated delivery's pack is referenced", s.References(repeated), false)
				wantEqual(t, "a pack beyond the limit is referenced", s.References(third), false)
			}
		})
	}
}

// acceptRejected records a reviewer's acceptance of consecutive samples that a gate has rejected.
func acceptRejected(first, count int) Command {
	c := &RecordReviews{Campaign: "c", Verdict: loop.ReviewAccept, Author: "ann"}
	for i := range count {
		c.Samples = append(c.Samples, ReviewedSample{Name: sampleName(first+i, 1), RejectedBy: "blank"})
	}
	return Command{RecordReviews: c}
}

func TestTooLargeABatchOfReviewsIsRejectedC32(t *testing.T) {
	wantRefused(t, withOpenRound(t, 100, 5), Invalid, acceptRejected(0, MaxReviewBatch+1))
}

func TestACampaignAtItsLimitOfReviewsAcceptsOnlyDuplicatesC32(t *testing.T) {
	long.Medium(t)
	s := withOpenRound(t, 100, 5)
	for first := 0; first < MaxReviews; first += MaxReviewBatch {
		applyDirectly(s, acceptRejected(first, MaxReviewBatch))
	}

	wantRefused(t, s, Conflict, acceptRejected(MaxReviews, 1))
	duplicate := mustApply[ReviewsRecorded](t, s, acceptRejected(0, 1))

	wantEqual(t, "verdicts recorded by the duplicate", duplicate.Recorded, 0)
	wantEqual(t, "verdicts", len(s.Reviews("c")), MaxReviews)
}
