package leader

import (
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

const (
	// readings is the size of the ring buffer of GPU readings: a day's worth for twenty GPUs.
	readings = 1 << 15
	// readEvery is the interval between stored readings of a worker, unless something changes.
	readEvery = time.Minute
)

// Cards records the GPU telemetry of a session. Uncorrected memory errors and driver faults count as failures of the
// worker, because they may corrupt samples in ways that no gate detects. A worker whose GPU is throttled by heat or a
// weak power supply is watched more closely. Memory used by other programs is unavailable to its generators.
func (l *Leader) Cards(s *state.State, id string, cards []loop.Card, now time.Time) {
	from := l.sessions[id]
	if from == nil {
		return
	}
	strained, failed, changed := false, false, len(cards) != len(from.cards)
	for _, c := range cards {
		strained = strained || c.Slowed != "" && c.Slowed != loop.AtPowerLimit && c.Busy >= 0
		i := slices.IndexFunc(from.cards, func(known loop.Card) bool { return known.ID == c.ID })
		if i < 0 {
			changed = true
			l.warnSharedGPU(from, c.ID)
			continue
		}
		known := from.cards[i]
		changed = changed || known.Slowed != c.Slowed || known.Errors != c.Errors || known.Fault != c.Fault
		// Errors is -1 if the GPU did not respond last time; then new errors cannot be identified.
		if known.Errors >= 0 && c.Errors > known.Errors {
			l.note("GPU has uncorrected memory errors", "worker", from.worker.Name, "card", c.ID, "errors", c.Errors)
		} else if c.Fault != "" && c.Fault != known.Fault {
			l.note("GPU has a fault", "worker", from.worker.Name, "card", c.ID, "fault", c.Fault)
		} else {
			continue
		}
		failed = true
	}
	if failed { // once per report: every MIG instance repeats the fault of its GPU
		for _, g := range from.worker.Generators {
			l.changed(l.machines.Failed(from.worker.Name, g.Name, now))
		}
	}
	l.machines.Strain(from.worker.Name, strained)
	if changed || now.Sub(from.read) >= readEvery {
		from.read = now
		l.remember(from.worker.Name, cards, now)
	}
	before := from.freeMemory()
	if changed {
		l.releaseGPUs(from, cards)
	}
	from.cards = cards
	if from.freeMemory() != before {
		l.updateBars(from)
		l.review(s, &from.worker)
		l.wants.Hand = true
	}
}

// warnSharedGPU logs a warning if another worker uses the same GPU: each would assume that it has all the memory.
func (l *Leader) warnSharedGPU(from *session, card string) {
	if other := l.gpuUsers[card]; other != nil && other != from {
		l.note("two workers share a GPU: stop one of them, or give each its own GPUs with --gpus", "card", card, "worker", from.worker.Name, "other", other.worker.Name)
		return
	}
	l.gpuUsers[card] = from
}

// releaseGPUs removes a session's GPUs from Leader.gpuUsers, except those that it keeps.
func (l *Leader) releaseGPUs(from *session, kept []loop.Card) {
	for _, c := range from.cards {
		if l.gpuUsers[c.ID] == from && !slices.ContainsFunc(kept, func(k loop.Card) bool { return k.ID == c.ID }) {
			delete(l.gpuUsers, c.ID)
		}
	}
}

// remember appends readings to the ring buffer.
func (l *Leader) remember(worker string, cards []loop.Card, now time.Time) {
	for _, c := range cards {
		r := loop.Reading{Worker: worker, At: now.UTC(), Card: c}
		if len(l.heard) < readings {
			l.heard = append(l.heard, r)
			continue
		}
		l.heard[l.oldest] = r
		l.oldest = (l.oldest + 1) % readings
	}
}

// Readings returns the stored GPU readings, oldest first.
func (l *Leader) Readings() []loop.Reading {
	return slices.Concat(l.heard[l.oldest:], l.heard[:l.oldest])
}
