package state

import (
	"cmp"
	"errors"
	"iter"
	"slices"

	"hone/loop"
	"hone/loop/sample"
)

// In a review, a person gives a verdict on samples of a campaign (C32). A verdict other than acceptance withdraws a
// committed sample. The gate scores of accepted samples calibrate the gates. So that people can also review what the
// gates rejected, a campaign keeps the bytes of a limited number of rejected samples.

// Limits of review (C32).
const (
	// MaxReviews bounds a campaign's verdicts, and MaxReviewBatch those of one command.
	MaxReviews     = 1 << 15
	MaxReviewBatch = 512
	// MaxKeptSamples and MaxKeptBytes bound the rejected samples whose bytes a campaign keeps.
	MaxKeptSamples = 256
	MaxKeptBytes   = 256 << 20
	// maxReviewedSampleBytes bounds the encoded size of a ReviewedSample.
	maxReviewedSampleBytes = 8 << 10
)

// RecordReviews records one verdict on several samples of a campaign. Unless the verdict accepts them, it also
// withdraws those that are committed (C13). A sample that already has this verdict is a duplicate; one that has
// another is a Conflict. Result: ReviewsRecorded.
type RecordReviews struct {
	Campaign string             `cbor:"1,keyasint"`
	Verdict  loop.ReviewVerdict `cbor:"2,keyasint"`
	Author   string             `cbor:"3,keyasint"`
	Reason   string             `cbor:"4,keyasint,omitempty"`
	Samples  []ReviewedSample   `cbor:"5,keyasint"`
	// Overrule allows the verdict to replace acceptances. Other verdicts are final, so a delayed command cannot undo
	// a newer one (C10).
	Overrule bool `cbor:"6,keyasint,omitempty"`
}

// ReviewedSample holds the facts about a sample that the proposer read from the view.
type ReviewedSample struct {
	Name   loop.Name   `cbor:"1,keyasint"`
	Digest loop.Digest `cbor:"2,keyasint"`
	// RejectedBy names the gate that rejected the attempt. It is empty for a committed sample, whose row Reference and
	// Row locate.
	RejectedBy string `cbor:"3,keyasint,omitempty"`
	Reference  uint64 `cbor:"4,keyasint,omitempty"`
	Row        uint32 `cbor:"5,keyasint,omitempty"`
	// Queues lists why the sample was queued. It is empty if the reviewer chose the sample.
	Queues []string `cbor:"6,keyasint,omitempty"`
	// Calibration holds the scores that calibrate gates if the sample is accepted.
	Calibration *loop.Reviewed `cbor:"7,keyasint,omitempty"`
	// Provenance is set if the verdict withdraws the sample.
	Provenance Provenance `cbor:"8,keyasint,omitzero"`
}

// Review is a recorded verdict.
type Review struct {
	Sample  ReviewedSample     `cbor:"1,keyasint"`
	Verdict loop.ReviewVerdict `cbor:"2,keyasint"`
	Author  string             `cbor:"3,keyasint"`
	Reason  string             `cbor:"4,keyasint,omitempty"`
	At      int64              `cbor:"5,keyasint"`
}

// Withdrew reports whether the verdict withdrew a committed sample.
func (r *Review) Withdrew() bool { return r.Verdict != loop.ReviewAccept && r.Sample.RejectedBy == "" }

// ReviewsRecorded is the result of RecordReviews.
type ReviewsRecorded struct {
	Campaign string
	// Recorded counts the new verdicts; the other samples were duplicates.
	Recorded int
	Revoked  Revoked
}

func (ReviewsRecorded) event() {}

// reviewState holds a campaign's review data. Its slices only grow or are replaced, so snapshots share them.
type reviewState struct {
	// verdicts are in log order. An overruled acceptance stays in the list.
	verdicts []Review
	// withdrawals are the latest that were not made by a verdict.
	withdrawals []Withdrawal
	// kept are the packs of rejected samples.
	kept []loop.Object
	// calibration has the scores of the accepted samples, and digests their digests. Both are derived from verdicts.
	calibration []loop.Reviewed
	digests     []loop.Digest
}

// Reviews returns a campaign's verdicts in log order, with overruled ones. The slice must not be modified.
func (s *State) Reviews(campaign string) []Review {
	if c := s.campaigns[campaign]; c != nil {
		return slices.Clip(c.review.verdicts)
	}
	return nil
}

// PendingReplacements counts the open indices of the rounds first to last whose samples reviewers have rejected (C32).
// It omits those of an unpublished evaluation set, because no later version would have them.
func (s *State) PendingReplacements(campaign string, first, last int) uint64 {
	open := map[loop.Name]bool{}
	for _, r := range s.Reviews(campaign) {
		name := r.Sample.Name
		if !r.Withdrew() || name.Round < first || name.Round > last {
			continue
		}
		if !s.componentOf(campaign, name).open.contains(name.Index) {
			continue
		}

		_, published := s.Dataset(loop.EvaluationSet(campaign), name.Round)
		if published || name.Domain != sample.Evaluation {
			name.Attempt = 0 // count an index once, however many of its attempts were withdrawn
			open[name] = true
		}
	}
	return uint64(len(open))
}

// LatestReviews indexes the verdicts that are not overruled by sample.
func LatestReviews(reviews []Review) map[loop.Name]*Review {
	latest := make(map[loop.Name]*Review, len(reviews))
	for i := range reviews {
		latest[reviews[i].Sample.Name] = &reviews[i]
	}
	return latest
}

// AllReviews yields the verdicts of every campaign, as [State.Reviews] returns them, in no particular order.
func (s *State) AllReviews() iter.Seq2[string, []Review] {
	return func(yield func(string, []Review) bool) {
		for name := range s.campaigns {
			if !yield(name, s.Reviews(name)) {
				return
			}
		}
	}
}

// recordReviews stores the new verdicts, and revokes the samples that they withdraw. The revocation asks for the
// campaign's dataset versions to be revised: published again with the replacements.
func (s *State) recordReviews(c *RecordReviews) Event {
	fresh, r := s.checkReviews(c)
	if r != nil {
		return *r
	}

	event := ReviewsRecorded{Campaign: c.Campaign, Recorded: len(fresh)}
	revoke := Revoke{Author: c.Author, Reason: c.Reason, Revise: true}
	withdrawn := &loop.Withdrawn{Campaign: c.Campaign, Author: c.Author, Reason: c.Reason}
	for i := range fresh {
		sample := &fresh[i].Sample
		if fresh[i].Withdrew() {
			revoke.Samples = append(revoke.Samples, RevokedSample{
				Campaign:   c.Campaign,
				Name:       sample.Name,
				Reference:  sample.Reference,
				Row:        sample.Row,
				Provenance: sample.Provenance,
			})
			withdrawn.Samples = append(withdrawn.Samples,
				loop.WithdrawnSample{Name: sample.Name, Digest: sample.Digest, Generator: sample.Provenance.Generator})
		}

		// Do not store the row's position: compaction changes it.
		sample.Reference = 0
		sample.Row = 0
	}

	if len(revoke.Samples) > 0 { // the last step that can fail
		result := s.revoke(&revoke)
		var ok bool
		event.Revoked, ok = result.(Revoked)
		if !ok {
			return result
		}
		s.listWithdrawn(withdrawn)
	}

	if len(fresh) > 0 {
		review := &s.mutableCampaign(c.Campaign).review
		review.verdicts = append(review.verdicts, fresh...)
		review.deriveCalibration()
	}
	return event
}

// checkReviews returns the verdicts that are not duplicates.
func (s *State) checkReviews(c *RecordReviews) (fresh []Review, r *Refused) {
	campaign := s.campaigns[c.Campaign]
	switch err := c.Verdict.Validate(); {
	case campaign == nil:
		return nil, notFound("campaign", c.Campaign)
	case err != nil:
		return nil, invalid(err)
	case c.Author == "":
		return nil, refused(Invalid, "author", "a judgement needs an author")
	case c.Reason == "" && c.Verdict != loop.ReviewAccept:
		return nil, refused(Invalid, "reason", "the judgement %s needs a reason", c.Verdict).
			remedy("say what is wrong with the samples")
	case len(c.Samples) == 0 || len(c.Samples) > MaxReviewBatch:
		return nil, refused(Invalid, "samples", "%d samples; 1 to %d are allowed", len(c.Samples), MaxReviewBatch)
	}

	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return nil, r
	}

	latest := LatestReviews(campaign.review.verdicts)
	for i, sample := range c.Samples {
		field := element("samples", i)

		// Skip a repeated verdict. Only an acceptance may be replaced by another verdict, and only with Overrule.
		switch previous := latest[sample.Name]; {
		case previous != nil && previous.Verdict == c.Verdict:
			continue
		case previous != nil && (previous.Verdict != loop.ReviewAccept || !c.Overrule):
			return nil, verdictConflict(field, previous)
		case previous != nil && !s.isCommitted(c.Campaign, sample.Name):
			// A reviewer accepted a sample that a gate had rejected, or that was withdrawn since, and is now overruled.
			// There is nothing to withdraw, but the new verdict takes the sample's scores out of the calibration.
			sample = previous.Sample
		default:
			if r := s.checkReviewed(field, c.Campaign, &sample); r != nil {
				return nil, r
			}
		}

		if c.Verdict != loop.ReviewAccept {
			sample.Calibration = nil
		}

		review := Review{
			Sample:  sample,
			Verdict: c.Verdict,
			Author:  c.Author,
			Reason:  c.Reason,
			At:      s.logTime,
		}
		fresh = append(fresh, review)
		latest[sample.Name] = &review
	}

	if len(campaign.review.verdicts)+len(fresh) > MaxReviews {
		return nil, refused(Conflict, "samples", "campaign %q would have more than %d judgements",
			c.Campaign, MaxReviews).
			remedy("withdraw bad samples with hone sample withdraw; to continue without sign-off, adopt a policy without it")
	}
	return fresh, nil
}

// verdictConflict rejects a verdict that differs from an earlier one.
func verdictConflict(field string, previous *Review) *Refused {
	r := refused(Conflict, field, "%s already has the judgement %s by %s (%s); nothing was recorded",
		previous.Sample.Name.Key(), previous.Verdict, previous.Author, cmp.Or(previous.Reason, "no reason given"))
	if previous.Verdict == loop.ReviewAccept {
		return r.remedy("leave the sample out, or overrule the acceptance with --overrule")
	}
	return r.remedy("that judgement is final: leave the sample out")
}

// checkReviewed rejects a sample that is not what the proposer read.
func (s *State) checkReviewed(field, campaign string, sample *ReviewedSample) *Refused {
	if encoded, err := encoding.Marshal(sample); err != nil || len(encoded) > maxReviewedSampleBytes {
		return refused(Invalid, field, "the scores of %s cannot be encoded in %d bytes",
			sample.Name.Key(), maxReviewedSampleBytes)
	}

	committed := s.isCommitted(campaign, sample.Name)
	switch {
	case s.componentOf(campaign, sample.Name) == nil:
		return refused(NotFound, field, "campaign %q has no sample %s", campaign, sample.Name.Key())
	case committed && sample.RejectedBy != "":
		return refused(Invalid, field, "%s is committed, not rejected", sample.Name.Key())
	case !committed && sample.RejectedBy == "":
		return refused(Conflict, field, "%s is no longer committed: it was withdrawn; nothing was recorded",
			sample.Name.Key()).
			remedy("leave the sample out, and list the queue again")
	}
	return nil
}

// deriveCalibration derives the scores of the accepted samples, in the order of their verdicts.
func (r *reviewState) deriveCalibration() {
	r.calibration = nil
	r.digests = nil
	latest := LatestReviews(r.verdicts)
	for i := range r.verdicts {
		if v := &r.verdicts[i]; v.Sample.Calibration != nil && latest[v.Sample.Name] == v {
			r.calibration = append(r.calibration, *v.Sample.Calibration)
			r.digests = append(r.digests, v.Sample.Digest)
		}
	}
}

// Kept counts rejected samples whose bytes are kept.
type Kept struct{ Samples, Bytes int64 }

// Add returns the counts with one more pack.
func (k Kept) Add(pack *loop.Object) Kept { return Kept{k.Samples + pack.Rows, k.Bytes + pack.Bytes} }

// Within reports whether neither count exceeds its limit.
func (k Kept) Within(limit Kept) bool { return k.Samples <= limit.Samples && k.Bytes <= limit.Bytes }

// KeptRejections returns what a campaign keeps, and how much it may keep by now. The limit grows with the rounds, from
// an eighth of the maximum, so that the first round does not use it up. It is 0 until all nodes support review (C25).
func (s *State) KeptRejections(campaign string) (kept, limit Kept) {
	c := s.campaigns[campaign]
	if c == nil || s.version < Reviewing {
		return kept, limit
	}

	opened := int64(min(len(c.rounds), c.spec.Rounds))
	allowance := func(maximum int64) int64 {
		initial := maximum / 8
		return initial + (maximum-initial)*opened/int64(c.spec.Rounds)
	}
	return c.review.keptTotal(), Kept{allowance(MaxKeptSamples), allowance(MaxKeptBytes)}
}

func (r *reviewState) isEmpty() bool { return len(r.verdicts)+len(r.withdrawals)+len(r.kept) == 0 }

func (r *reviewState) keptTotal() (total Kept) {
	for i := range r.kept {
		total = total.Add(&r.kept[i])
	}
	return total
}

// keepPack references a pack of rejected samples, unless that would exceed the maximum. The leader enforces the lower
// limit of [State.KeptRejections]. An unreferenced pack is garbage-collected (C18).
func (s *State) keepPack(c *campaign, pack loop.Object) bool {
	fits := pack.Rows > 0 && pack.Bytes <= MaxKeptBytes &&
		c.review.keptTotal().Add(&pack).Within(Kept{MaxKeptSamples, MaxKeptBytes})
	if fits {
		pack.Key = s.retainKey(pack.Key)
		c.review.kept = append(c.review.kept, pack)
	}
	return fits
}

// reviewRecord is the stored form of a campaign's reviewState. It follows the campaign's other records.
type reviewRecord struct {
	Verdicts []Review       `cbor:"1,keyasint,omitempty"`
	Kept     []objectRecord `cbor:"2,keyasint,omitempty"`

	Withdrawals []Withdrawal `cbor:"3,keyasint,omitempty"`
}

// review writes a campaign's review data to a snapshot, if it has any.
func (e *emitter) review(r *reviewState) {
	stored := &reviewRecord{Verdicts: r.verdicts, Withdrawals: r.withdrawals}
	for _, pack := range r.kept {
		stored.Kept = append(stored.Kept, objectRecord(pack))
	}
	if !r.isEmpty() {
		e.put(&record{Review: stored})
	}
}

// addReviewing restores the review data of the last campaign read from a snapshot.
func (b *builder) addReviewing(r *reviewRecord) error {
	if b.campaign == nil || !b.campaign.review.isEmpty() {
		return errOrder
	}

	for _, v := range r.Verdicts {
		if n := v.Sample.Name; b.s.componentOf(b.campaign.spec.Name, n) == nil {
			return errors.New("it has a judgement on a sample of no round")
		}
	}

	for _, pack := range r.Kept {
		if !b.s.keepPack(b.campaign, loop.Object(pack)) {
			return errors.New("it keeps too many rejected samples")
		}
	}
	b.campaign.review.verdicts = r.Verdicts
	b.campaign.review.withdrawals = r.Withdrawals
	b.campaign.review.deriveCalibration()
	return nil
}
