package leader

import (
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

const (
	// maxGPUReadings is the size of the ring buffer of GPU readings: a day's worth for twenty GPUs.
	maxGPUReadings = 1 << 15
	// gpuReadingInterval is the interval between stored readings of a worker, unless something changes.
	gpuReadingInterval = time.Minute
)

// RecordGPUs records the GPU telemetry of a session. Uncorrected memory errors and driver faults count as failures of
// the worker, because they may corrupt samples in ways that no gate detects. A worker whose GPU is throttled by heat or
// a weak power supply is watched more closely. Memory used by other programs is unavailable to its generators.
func (l *Leader) RecordGPUs(s *state.State, id string, cards []loop.Card, now time.Time) {
	sess := l.sessions[id]
	if sess == nil {
		return
	}

	// Compare each GPU with its previous report. changed means that this report is worth storing at once.
	throttled := false
	failed := false
	changed := len(cards) != len(sess.gpus)
	for _, c := range cards {
		// Running at the power limit is normal for a busy GPU, and does not count as throttling. Busy is the
		// utilisation, or -1 if the GPU did not report it.
		if c.Slowed != "" && c.Slowed != loop.AtPowerLimit && c.Busy >= 0 {
			throttled = true
		}

		i := slices.IndexFunc(sess.gpus, func(previous loop.Card) bool { return previous.ID == c.ID })
		if i < 0 {
			changed = true
			l.warnSharedGPU(sess, c.ID)
			continue
		}

		previous := sess.gpus[i]
		changed = changed || previous.Slowed != c.Slowed || previous.Errors != c.Errors || previous.Fault != c.Fault

		// Errors is -1 if the GPU did not respond last time; then new errors cannot be identified.
		if previous.Errors >= 0 && c.Errors > previous.Errors {
			l.logLine("GPU has uncorrected memory errors", "worker", sess.worker.Name, "card", c.ID, "errors", c.Errors)
			failed = true
		} else if c.Fault != "" && c.Fault != previous.Fault {
			l.logLine("GPU has a fault", "worker", sess.worker.Name, "card", c.ID, "fault", c.Fault)
			failed = true
		}
	}

	if failed { // once per report: a GPU that is partitioned (MIG) repeats its fault in every instance
		for _, g := range sess.worker.Generators {
			l.applyHealthChanges(l.health.Failed(sess.worker.Name, g.Name, now))
		}
	}

	l.health.SetThrottled(sess.worker.Name, throttled)
	if changed || now.Sub(sess.lastReading) >= gpuReadingInterval {
		sess.lastReading = now
		l.storeReadings(sess.worker.Name, cards, now)
	}

	// A change in free memory may block the worker from a generator, or unblock it.
	before := sess.freeMemory()
	if changed {
		l.releaseGPUs(sess, cards)
	}

	sess.gpus = cards
	if sess.freeMemory() != before {
		l.updateBlocked(sess)
		l.recheckCampaigns(s, &sess.worker)
		l.wants.Dispatch = true
	}
}

// warnSharedGPU logs a warning if another worker uses the same GPU: each would assume that it has all the memory.
func (l *Leader) warnSharedGPU(sess *session, gpuID string) {
	if other := l.gpuUsers[gpuID]; other != nil && other != sess {
		l.logLine("two workers share a GPU: stop one of them, or give each its own GPUs with --gpus",
			"card", gpuID, "worker", sess.worker.Name, "other", other.worker.Name)
		return
	}
	l.gpuUsers[gpuID] = sess
}

// releaseGPUs removes a session's GPUs from Leader.gpuUsers, except those that it keeps.
func (l *Leader) releaseGPUs(sess *session, kept []loop.Card) {
	for _, c := range sess.gpus {
		if l.gpuUsers[c.ID] == sess && !slices.ContainsFunc(kept, func(k loop.Card) bool { return k.ID == c.ID }) {
			delete(l.gpuUsers, c.ID)
		}
	}
}

// storeReadings appends readings to the ring buffer.
func (l *Leader) storeReadings(worker string, cards []loop.Card, now time.Time) {
	for _, c := range cards {
		r := loop.Reading{Worker: worker, At: now.UTC(), Card: c}
		if len(l.gpuReadings) < maxGPUReadings {
			l.gpuReadings = append(l.gpuReadings, r)
			continue
		}
		l.gpuReadings[l.oldestReading] = r
		l.oldestReading = (l.oldestReading + 1) % maxGPUReadings
	}
}

// Readings returns the stored GPU readings, oldest first.
func (l *Leader) Readings() []loop.Reading {
	return slices.Concat(l.gpuReadings[l.oldestReading:], l.gpuReadings[:l.oldestReading])
}
