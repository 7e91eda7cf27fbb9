package gpuworker

import (
	"context"
	"time"

	"hone/gpuworker/wire"
	"hone/internal/wait"
	"hone/loop"
)

// verdictWatcher is a [Generator] that learns from the verdicts on its units, for example to replace a broken process.
type verdictWatcher interface {
	// Judged reports how many of a unit's samples were rejected, and how many of those follow the last accepted one.
	Judged(unit string, rejected, rejectedAtEnd int)
}

// passVerdicts tells a unit's generator of its verdicts, if all its samples have counted.
func (a *Agent) passVerdicts(d *loop.Delivery, counts *wire.SampleCounts) {
	a.mu.Lock()
	watcher, isWatcher := a.generators[d.Generator.Name].(verdictWatcher)
	a.mu.Unlock()
	if isWatcher && counts != nil && counts.Fresh == d.Unit.Count {
		watcher.Judged(d.Unit.ID(), counts.Rejected, counts.RejectedAtEnd)
	}
}

// maxVerdictLag bounds the time by which the lease of a retry can overtake the verdict that has caused it.
const maxVerdictLag = time.Second

// awaitEarlierVerdict waits until the verdict on the previous attempt at a unit has been handled, if this worker made
// it. Otherwise a process that the verdict shows to be broken would spend this attempt too.
func (a *Agent) awaitEarlierVerdict(ctx context.Context, u loop.Unit) {
	if u.Attempt == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxVerdictLag)
	defer cancel()

	earlier := u
	earlier.Attempt--
	earlier.Count = 1
	for {
		a.mu.Lock()
		isAwaited := false
		for spooled := range a.spooled {
			isAwaited = isAwaited || within(earlier, spooled)
		}
		changes := a.changes
		a.mu.Unlock()

		if !isAwaited || !wait.For(ctx, changes) {
			return
		}
	}
}
