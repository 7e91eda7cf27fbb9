package api

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"hone/loop"
	"hone/loop/sample"
)

// The queues of a campaign's review: the reasons for which a sample is queued.
const (
	// QueueSlice holds a stratified sample of each slice, from the first round that boosted it.
	QueueSlice = "slice"
	// QueueTilt holds a stratified sample of each of the latest tilted rounds. Its samples are in no other queue,
	// and are listed only if the filter names it. Neither [ReviewQueue].Pending nor [ReviewItem].Queues has them,
	// because the API's schema lists only the other four queues there.
	QueueTilt = "tilt"
	// QueueUncalibrated holds samples that a gate accepted because it had no threshold for their stratum.
	QueueUncalibrated = "uncalibrated"
	// QueueSuspectedLabel holds samples whose label a gate doubts.
	QueueSuspectedLabel = "suspected_label"
	// QueueRejected holds the rejected attempts whose bytes were kept.
	QueueRejected = "rejected"
)

// Values of [ReviewFilter].Status.
const (
	ReviewPending  = "pending"
	ReviewReviewed = "reviewed"
	ReviewAll      = "all"
)

// ReviewFilter selects a page of a review queue. Zero values select the first 50 pending samples of all queues.
type ReviewFilter struct {
	Status string `query:"status" enum:"pending,reviewed,all" default:"pending" doc:"Whether the samples have a judgement"`
	Queue  string `query:"queue" enum:"slice,tilt,uncalibrated,suspected_label,rejected" doc:"Only the samples that are queued for this reason. Default: all queues but tilt"`
	After  string `query:"after" example:"r3-t2-i17-a0" doc:"The previous page's next"`
	Limit  int    `query:"limit" minimum:"1" maximum:"512" default:"50"`
}

// ReviewQueue is a page of a campaign's review queue, with totals that ignore the filter.
type ReviewQueue struct {
	Campaign string         `json:"campaign"`
	Pending  int            `json:"pending" doc:"The number of queued samples without a judgement, except those of the queue tilt"`
	Queues   map[string]int `json:"queues" doc:"The pending samples by queue. A sample may be in several"`
	Reviewed int            `json:"reviewed" doc:"The number of samples with a judgement"`
	Slices   []SliceReview  `json:"slices" doc:"The slices that the campaign has boosted, by their first round"`
	Matching int            `json:"matching" doc:"The number of samples that match the filter, on all pages"`
	Items    []ReviewItem   `json:"items" doc:"Ordered by round, split, component, index and attempt"`
	Next     string         `json:"next,omitempty" doc:"The value of after for the next page; omitted on the last"`
}

// SliceReview is the review of a boosted slice.
type SliceReview struct {
	Slice    string `json:"slice" example:"light=low ∧ glove=yes"`
	Round    int    `json:"round" doc:"The first round that boosted it"`
	Queued   int    `json:"queued" doc:"The size of its sample"`
	Reviewed int    `json:"reviewed"`
	Accepted int    `json:"accepted"`
	SignOff  string `json:"sign_off" enum:"not_required,waiting,passed,failed" doc:"waiting: the next round waits for its review. failed: it is banned from later rounds"`
}

// ReviewItem is a sample as a reviewer needs it.
type ReviewItem struct {
	Sample string      `json:"sample" example:"r3-t2-i17-a0"`
	Digest loop.Digest `json:"digest"`
	Queues []string    `json:"queues" enum:"slice,uncalibrated,suspected_label,rejected" doc:"Why it is or was queued; empty if it was not, or only as a sample of a tilted round"`
	Why    []string    `json:"why,omitempty" doc:"The same in words, with the slice, gate, stratum or reason"`
	Described
	Scores     map[string]float64 `json:"scores,omitempty" doc:"The gates' scores, named GATE.SCORE"`
	RejectedBy string             `json:"rejected_by,omitempty" doc:"The gate that rejected it; omitted for a committed sample"`
	Withdrawn  bool               `json:"withdrawn,omitempty" doc:"It was withdrawn, so its scores and files are no longer available"`
	Review     *Review            `json:"review,omitempty" doc:"Its judgement; omitted while it is pending"`
	Files      []ReviewFile       `json:"files,omitempty" doc:"Its members. Only the route for one sample lists them"`

	Withdrawal  *Withdrawal `json:"withdrawal,omitempty" doc:"Who withdrew it, and why"`
	NotReplaced string      `json:"not_replaced,omitempty" example:"campaign loop is closed" doc:"For a committed sample: why nothing would replace it if it were withdrawn now. Omitted if its campaign would"`
}

// Withdrawal records that a user has withdrawn a sample, directly or by a verdict.
type Withdrawal struct {
	Author string `json:"author,omitempty"`
	Reason string `json:"reason,omitempty"`
	At     string `json:"at" format:"date-time"`
}

// String formats the withdrawal as "by ann: the label is mirrored". It is empty for a nil Withdrawal.
func (w *Withdrawal) String() string {
	if w == nil {
		return ""
	}
	return strings.TrimSuffix("by "+cmp.Or(w.Author, "a user")+": "+w.Reason, ": ")
}

// ReviewFile is a member of a sample.
type ReviewFile struct {
	Member string `json:"member" example:"image.png"`
	Bytes  int    `json:"bytes"`
}

// Review is a reviewer's verdict on a sample.
type Review struct {
	Verdict    loop.ReviewVerdict `json:"verdict" enum:"accept,reject,wrong_label"`
	Author     string             `json:"author"`
	Reason     string             `json:"reason,omitempty"`
	At         string             `json:"at" format:"date-time"`
	Calibrates bool               `json:"calibrates,omitempty" doc:"Its scores are passed to the gates for calibration"`
}

// String formats the verdict as "reject by ann: the glove is missing". It is empty for a nil Review.
func (r *Review) String() string {
	if r == nil {
		return ""
	}
	verdict := strings.ReplaceAll(string(r.Verdict), "_", " ")
	return strings.TrimSuffix(fmt.Sprintf("%s by %s: %s", verdict, r.Author, r.Reason), ": ")
}

// Verdicts gives one verdict to several samples.
type Verdicts struct {
	Samples  []string           `json:"samples" minItems:"1" maxItems:"512" example:"[\"r3-t2-i17-a0\"]"`
	Verdict  loop.ReviewVerdict `json:"verdict" enum:"accept,reject,wrong_label" doc:"reject and wrong_label withdraw a committed sample, and are final"`
	Author   string             `json:"author" minLength:"1" maxLength:"128" example:"ann"`
	Reason   string             `json:"reason,omitempty" maxLength:"1024" example:"the glove is missing" doc:"Required unless the judgement is accept"`
	Overrule bool               `json:"overrule,omitempty" doc:"Replace earlier acceptances of these samples"`
}

// VerdictsRecorded is the result of [Verdicts].
type VerdictsRecorded struct {
	Recorded   int      `json:"recorded" doc:"The number of new judgements"`
	Duplicates int      `json:"duplicates" doc:"The number of samples that already had this judgement"`
	Withdrawn  int      `json:"withdrawn" doc:"The number of committed samples that were withdrawn"`
	Versions   []string `json:"versions" doc:"The dataset versions that contain a withdrawn sample, and now have an advisory"`

	NotReplaced string `json:"not_replaced,omitempty" example:"campaign loop is closed" doc:"Why nothing replaces one or more of the withdrawn samples"`
}

// ReviewQueue returns a page of a campaign's review queue.
func (c *Client) ReviewQueue(ctx context.Context, campaign string, f ReviewFilter) (ReviewQueue, error) {
	query := withOptional(url.Values{}, "status", f.Status, "queue", f.Queue, "after", f.After, "limit", f.Limit)
	return get[ReviewQueue](ctx, c, campaignPath(campaign, "review"), query)
}

// ReviewItem returns a sample that is committed, kept after its rejection, or reviewed. It need not be queued.
func (c *Client) ReviewItem(ctx context.Context, campaign, sample string) (ReviewItem, error) {
	return get[ReviewItem](ctx, c, campaignPath(campaign, "review", sample), nil)
}

// ReviewFiles downloads an item's members, and verifies them against its digest.
func (c *Client) ReviewFiles(ctx context.Context, campaign string, item *ReviewItem) ([]loop.Member, error) {
	resp, err := c.send(ctx, request{
		method: http.MethodGet,
		path:   campaignPath(campaign, "review", item.Sample, "files"),
	})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	// The response is a tar of one sample. ReadSample takes it without the blocks that end a tar.
	trailerBytes := len(sample.AppendEnd(nil))
	tar, err := io.ReadAll(io.LimitReader(resp.Body, int64(sample.MaxSampleBytes+trailerBytes)))
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", item.Sample, err)
	}

	_, members, digest, err := sample.ReadSample(tar[:max(0, len(tar)-trailerBytes)], sample.MaxSampleBytes)
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", item.Sample, err)
	}
	if digest != item.Digest {
		return nil, fmt.Errorf("download %s: its bytes have digest %s, not %s", item.Sample, digest, item.Digest)
	}
	return members, nil
}

// RecordVerdicts records all of the verdicts or none. If a sample has another verdict, or was withdrawn meanwhile, the
// error wraps loop.ErrConflict. The request is idempotent.
func (c *Client) RecordVerdicts(ctx context.Context, campaign string, v Verdicts) (VerdictsRecorded, error) {
	return postJSON[VerdictsRecorded](ctx, c, campaignPath(campaign, "review"), v)
}
