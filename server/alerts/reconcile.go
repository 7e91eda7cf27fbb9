package alerts

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hone/coordinator/state"
)

// reopenWithin is how long after its end an alert without a known beginning is continued, instead of raised anew.
const reopenWithin = time.Hour

// reconcile returns the alerts to record, so that one subject's stored alerts agree with its findings (C49).
//
// A finding continues the stored alert with the same key whose period overlaps its own. That alert keeps its Since, and
// so its ID, even if late results or an erasure move the beginning of the finding. An ended alert has the
// text that it was raised with, since its last figures show the recovery.
func reconcile(stored, findings []state.Alert, now int64) (changed []state.Alert) {
	isContinued := make([]bool, len(stored))
	for _, finding := range findings {
		i := continuedBy(&finding, stored, isContinued, now)
		if i < 0 {
			finding.Since = cmp.Or(finding.Since, now)
			changed = append(changed, finding)
			continue
		}

		isContinued[i] = true
		next := stored[i]
		if finding.IsOpen() {
			next = finding
			next.Since = stored[i].Since
			if first := cmp.Or(stored[i].FirstSummary, stored[i].Summary); first != next.Summary {
				next.FirstSummary = first
			}
		} else if next.IsOpen() {
			next = endedAt(next, finding.Until)
		}
		if next != stored[i] {
			changed = append(changed, next)
		}
	}

	for i, a := range stored {
		if a.IsOpen() && !isContinued[i] {
			changed = append(changed, endedAt(a, max(now, a.Since)))
		}
	}
	return changed
}

func endedAt(a state.Alert, until int64) state.Alert {
	a.Until = until
	a.Summary = cmp.Or(a.FirstSummary, a.Summary)
	a.FirstSummary = ""
	return a
}

// continuedBy returns the index of the latest stored alert that a finding continues, or -1.
func continuedBy(finding *state.Alert, stored []state.Alert, isTaken []bool, now int64) int {
	end := func(a *state.Alert) int64 { return cmp.Or(a.Until, math.MaxInt64) }
	since := cmp.Or(finding.Since, now-reopenWithin.Microseconds())

	for i, a := range slices.Backward(stored) {
		overlaps := a.Since == since || (a.Since < end(finding) && since < end(&a))
		if !isTaken[i] && a.Key == finding.Key && overlaps {
			return i
		}
	}
	return -1
}
