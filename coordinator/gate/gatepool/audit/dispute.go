package audit

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

const (
	// maxDisputed bounds the samples by which a dispute is settled, and maxJury the machines that are asked.
	maxDisputed = 4
	maxJury     = 5
	// repeats is how often both parties are asked again.
	repeats = 2
	// tolerance is the relative difference of scores that different hardware explains.
	tolerance = 1e-4
)

// dispute holds samples that one judge accepted and another rejected. Its two parties are the batch's machine and the
// judge named other, which gave the second opinion. The jury is the further judges that vote on it.
type dispute struct {
	batch *Batch
	other string
	// samples are positions in the batch, and second has the other judge's verdicts on them.
	samples []int
	second  []loop.Verdict
	// otherAccepts says that the other judge accepted some sample of the batch.
	otherAccepts bool
}

// isRoundingError reports whether two different verdicts are explained by floating-point error at a threshold: the
// scores of the rejecting gate are close, but not identical. Identical scores would have given the same verdict.
func isRoundingError(a, b *loop.Verdict) bool {
	rejection, acceptance := a, b
	if a.Accepted {
		rejection, acceptance = b, a
	}

	anyScoreDiffers := false

	for _, score := range rejection.Scores {
		if !strings.HasPrefix(score.Name, rejection.Gate+".") {
			continue
		}
		i := slices.IndexFunc(acceptance.Scores, func(s loop.Score) bool { return s.Name == score.Name })
		if i < 0 || math.Abs(score.Value-acceptance.Scores[i].Value) > tolerance*math.Abs(score.Value) {
			return false
		}
		anyScoreDiffers = anyScoreDiffers || score.Value != acceptance.Scores[i].Value
	}
	return anyScoreDiffers
}

// settle decides a dispute and adds the result to the outcome.
func (a *Auditor) settle(d *dispute, ask JudgeFunc, now time.Time, o *Outcome) {
	b := d.batch

	// Ask both parties again, alternately, and then the jury. The first sample with stable verdicts decides the
	// dispute.
	var requests []Request
	for range repeats {
		requests = append(requests, Request{b.Machine, d.samples}, Request{d.other, d.samples})
	}

	firstJuror := len(requests)
	for _, judge := range d.jury(o) {
		requests = append(requests, Request{judge, d.samples})
	}

	responses := ask(requests)
	for i, at := range d.samples {
		first := &b.Verdicts[at]
		second := &d.second[i]
		rejection := first
		if first.Accepted {
			rejection = second
		}

		firstAccepted := map[string]bool{b.Machine: first.Accepted, d.other: second.Accepted}
		if judge, ok := contradicts(requests[:firstJuror], responses, i, firstAccepted); ok {
			o.Unstable = fmt.Sprintf("gate %s gave different judgements on the sample with index %d on %s",
				rejection.Gate, first.Index, displayName(judge))
			continue
		}

		// Count the votes. If the server is a party, it always wins.
		machineLead := 0
		if d.other == Server {
			machineLead = -serverVotes
		}
		for q := firstJuror; q < len(requests); q++ {
			machineLead += vote(requests[q].Judge, responses[q], i, first.Accepted)
		}
		if machineLead == 0 {
			machineLead = d.breakTie(first.Accepted)
		}

		if machineLead == 0 {
			o.Undecided = fmt.Sprintf(
				"gate machines %s and %s disagree on gate %s, and no third judge decides (start a third machine with the gate, or hold the faulty one)",
				b.Machine, d.other, rejection.Gate)
			a.mu.Lock()
			a.machineRecord(b.Machine).disputed = true
			a.machineRecord(d.other).disputed = true
			a.mu.Unlock()
			return
		}

		// The loser's finding reaches back to when its gate was last known to be good.
		wrong := b.Machine
		right := d.other
		wronglyAccepted := first.Accepted
		if machineLead > 0 {
			wrong, right = right, wrong
			wronglyAccepted = !wronglyAccepted
		}

		// Omit the gate's own reason, which may quote a private sample: every client can read why a machine is held
		// (C39).
		reason := fmt.Sprintf("its gate %s rejected a sample that %s accepted", rejection.Gate, displayName(right))
		if wronglyAccepted {
			reason = fmt.Sprintf("its gate %s accepted a sample that %s rejected", rejection.Gate, displayName(right))
		}

		o.Wrong = append(o.Wrong, Finding{
			Machine: wrong,
			Gate:    rejection.Gate,
			Reason:  reason,
			Since:   a.lastKnownGood(wrong, rejection.Gate, now),
		})
		return
	}
}

// serverVotes outweighs any jury.
const serverVotes = maxJury + 1

// jury returns the judges that are asked to decide: other machines that the outcome does not blame yet, and the server
// if it can judge the batch. A dispute with the server needs none.
func (d *dispute) jury(o *Outcome) []string {
	if d.other == Server {
		return nil
	}
	jury := slices.DeleteFunc(slices.Clone(d.batch.Peers), func(p string) bool { return p == d.other || o.blames(p) })
	jury = lists.Head(jury, maxJury)
	if d.batch.Server {
		jury = append(jury, Server)
	}
	return jury
}

// contradicts returns a party whose repeated verdict on a sample differs from its first.
func contradicts(
	requests []Request, responses [][]loop.Verdict, sample int, firstAccepted map[string]bool,
) (judge string, ok bool) {
	for q, request := range requests {
		if responses[q] != nil && responses[q][sample].Accepted != firstAccepted[request.Judge] {
			return request.Judge, true
		}
	}
	return "", false
}

// vote returns a judge's votes for the verdict of the batch's machine; they are negative if it disagrees. A nil
// response means that the judge did not answer.
func vote(judge string, response []loop.Verdict, sample int, accepted bool) int {
	votes := 1
	if judge == Server {
		votes = serverVotes
	}

	switch {
	case response == nil:
		return 0
	case response[sample].Accepted == accepted:
		return votes
	default:
		return -votes
	}
}

// breakTie gives one vote to the party that rejected the sample, since that keeps bad data out: 1 to the batch's
// machine, or -1 to the other. It returns 0 if that party accepted no sample of the batch, because its gate may then
// reject everything.
func (d *dispute) breakTie(firstAccepted bool) int {
	switch {
	case firstAccepted && d.otherAccepts:
		return -1
	case !firstAccepted && slices.ContainsFunc(d.batch.Verdicts, func(v loop.Verdict) bool { return v.Accepted }):
		return 1
	default:
		return 0
	}
}

// displayName names a judge in a message. The server's name, [Server], is empty.
func displayName(judge string) string { return cmp.Or(judge, "the server") }
