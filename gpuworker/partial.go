package gpuworker

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"hone/loop"
)

// This file delivers the first samples of a unit that was interrupted, as a smaller unit. The leader then
// leases only the rest again.

// maxPartialWait is how long the rest of a unit stays with the worker while the finished samples are uploaded.
const maxPartialWait = 30 * time.Second

// isInterruption reports whether an error of [Generator.Make] leaves the emitted samples valid. Any other error may say
// that they are wrong, for example because the generator's code was edited meanwhile.
func isInterruption(ctx context.Context, err error) bool {
	_, isStop := errors.AsType[interface {
		error
		Interrupted()
	}](err)
	return isStop || (ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))))
}

// deliverFinished delivers what a generator has finished of an interrupted unit. It returns when the leader has queued
// those samples, so that it does not lease them to another worker.
func (a *Agent) deliverFinished(t task, d *draft, timer *unitTimer) {
	if a.runCtx.Err() != nil || !d.wasInterrupted || !d.keepFinished() {
		return
	}

	// The time after the last sample, such as a hang, is in the meter. It must not count as the generator's pace.
	elapsed, loading := timer.end()
	_, lastEmit := d.emitted()
	if untilLast := lastEmit.Sub(timer.startTime()); untilLast > 0 {
		elapsed = min(elapsed, untilLast)
	}

	spooled, err := a.spool.put(d, loop.Delivery{
		Worker:    a.o.Name,
		Unit:      d.unit,
		Generator: t.generator.Describe(),
		Cluster:   t.cluster,
		Millis:    elapsed.Milliseconds(),
		Loading:   loading.Milliseconds(),
	})
	if err != nil {
		a.o.Logger.Warn("the finished samples of a unit were not kept", "unit", t.unit.ID(), "error", err)
		return
	}

	ctx, stopWaiting := context.WithTimeout(a.runCtx, maxPartialWait)
	defer stopWaiting()
	spooled.isPartial = true
	spooled.onStaged = stopWaiting

	a.mu.Lock()
	a.busy[t.unit].phase = spooling
	a.spooled[d.unit] = spooled
	a.mu.Unlock()

	a.wg.Go(func() {
		defer stopWaiting()
		a.deliver(spooled)
	})
	<-ctx.Done()
}

// keepFinished shrinks the draft's unit to the samples in its bundle, so that it can be finished. It reports false if
// none remains.
func (d *draft) keepFinished() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true

	// The unit must be smaller than the failed one, and end with a block, whose bytes depend on where its call begins.
	// Failed samples at the end are probably the unit's failure, which must not cost attempts.
	n := min(len(d.rows), d.unit.Count-1)
	for n > 0 && (d.rows[n-1].Error != "" || (d.unit.First+uint64(n))%uint64(max(1, d.block)) != 0) {
		n--
	}
	file, isFile := d.file.(*os.File)
	if n == 0 || !isFile {
		return false
	}

	d.rows = d.rows[:n]
	d.size = d.rows[n-1].Offset + d.rows[n-1].Length
	d.unit.Count = n
	_, err := file.Seek(d.size, io.SeekStart)
	d.err = errors.Join(err, file.Truncate(d.size))
	return d.err == nil
}
