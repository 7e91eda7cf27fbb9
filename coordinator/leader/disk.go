package leader

import (
	"slices"
	"time"

	"hone/internal/fulldisk"
	"hone/internal/outage"
	"hone/loop"
)

// This file handles full disks (C19). They are backpressure: work waits, and no generator, worker or sample is blamed.

// diskWait says for which disk a worker waits.
type diskWait struct {
	// spoolIsFull is the worker's own report.
	spoolIsFull bool
	// stagingFullUntil is set while the server has no room for the worker's uploads.
	stagingFullUntil time.Time
}

// stagingFullTTL is how long a rejected upload suspends a worker's leases. The worker retries more often.
const stagingFullTTL = 30 * time.Second

// RecordDisk records a worker's report of its disk. maxUnitBytes is 0 if the disk does not limit the size of a unit.
func (l *Leader) RecordDisk(session string, isFull bool, maxUnitBytes uint64) {
	if sess := l.sessions[session]; sess != nil {
		sess.disk.spoolIsFull = isFull
		l.schedule.SetMaxUnitBytes(sess.worker.Name, maxUnitBytes)
	}
}

// endStagingWait lets a worker lease again, after the server had no room for its uploads.
func (l *Leader) endStagingWait(sess *session) {
	if !sess.disk.stagingFullUntil.IsZero() {
		sess.disk.stagingFullUntil = time.Time{}
		l.wants.Dispatch = true
	}
}

// expireStagingWaits ends the waits of workers that have stopped retrying.
func (l *Leader) expireStagingWaits(now time.Time) {
	for _, sess := range l.sessions {
		if now.After(sess.disk.stagingFullUntil) {
			l.endStagingWait(sess)
		}
	}
}

// fullDisk names the full disk for which a session's worker waits, or returns "".
func (s *session) fullDisk() string {
	switch {
	case !s.disk.stagingFullUntil.IsZero():
		return "the server's disk is too full to stage more samples"
	case s.disk.spoolIsFull:
		return "the disk of worker " + s.worker.Name + " is too full for more samples"
	}
	return ""
}

// fullDiskOf names a full disk if every worker with a generator waits for one, and otherwise returns "".
func (l *Leader) fullDiskOf(generator string) (cause string) {
	for _, sess := range l.sessions {
		if !hasGenerator(&sess.worker, generator) {
			continue
		}
		own := sess.fullDisk()
		if own == "" {
			return ""
		}
		cause = max(cause, own) // independent of the map's order
	}
	return cause
}

// Awaits reports whether a connected worker may still deliver a unit.
func (l *Leader) Awaits(worker string, u loop.Unit) bool {
	sess := l.workers[worker]
	if sess == nil {
		return false
	}
	return !sess.leased[u].IsZero() || !sess.kept[u].IsZero() || sess.judging[u] || slices.Contains(sess.worker.Holds, u)
}

// isStorageFailure reports whether a problem is a full disk or an absent bucket. It reads the text, because that is all
// that a gate machine sends.
func isStorageFailure(problem string) bool {
	return fulldisk.IsNamedIn(problem) || outage.IsNamedIn(problem)
}
