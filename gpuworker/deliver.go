package gpuworker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"hone/gpuworker/wire"
	faults "hone/internal/fault"
	"hone/internal/wait"
	"hone/loop"
)

// This file takes a finished unit from the spool to its verdict. A link is one connection to the hub. The agent has two
// contexts: stopCtx ends when it is asked to stop, and runCtx later, when it abandons its remaining work.

// replyKind is the type of a response to a delivery.
type replyKind int

const (
	replyStaged    replyKind = iota // the delivery is queued for the gates; one of the other responses follows
	replyCommitted                  // the verdicts are durable
	replyAgain                      // the bundle's bytes were lost, and the unit is open again
	replyRefused                    // the delivery is invalid
	replyLater                      // the outcome is unknown, so the worker must deliver again
)

// reply is one response to a delivery.
type reply struct {
	link    *link // over which it arrived
	kind    replyKind
	problem string
	counts  *wire.SampleCounts
}

// spooledUnit is a finished unit in the spool directory that awaits its verdict.
type spooledUnit struct {
	delivery loop.Delivery
	dir      string
	size     int64
	replies  chan reply
	// countedAsUploading reports that Agent.uploading includes the bundle. spoolAndDeliver or upload sets it, and
	// setUploading clears it. The agent's lock guards it.
	countedAsUploading bool
	// nextLeases are new leases of the same unit or of its parts, kept in case this delivery is lost. accept appends
	// to them under the agent's lock, while Agent.spooled has the unit.
	nextLeases []task
	// directSince is when the bundle's direct upload began; tryDirect sets it if that succeeds.
	directSince time.Time
	// mustUseLeader reports that the gates did not find the staged bundle, so it is not uploaded directly again.
	mustUseLeader bool
	// isPartial marks the finished samples of a failed unit. The hub has no lease with their unit's ID.
	isPartial bool
	// onStaged, if set, is called when the leader has queued the delivery.
	onStaged func()
}

// isInLake reports whether the bundle was staged by a direct upload.
func (u *spooledUnit) isInLake() bool { return !u.directSince.IsZero() }

// deliver stages and delivers a unit, retrying across connections until it has a final response (C9). A bundle
// staged through an earlier leader is staged again, because that leader may have kept it on its own disk.
//
// What a new connection and the response "again" (the bytes were lost) lead to depends on how the bundle was staged:
//
//	staged                                     on a new connection        after "again"
//	directly into the lake                     kept, if it allows direct  staged through the leader
//	inline or by the leader, in this pass      staged again               dropped
//	inline or by the leader, in an earlier one staged again               staged again
func (a *Agent) deliver(spooled *spooledUnit) {
	u := spooled.delivery.Unit
	log := a.o.Logger.With("unit", u.ID())
	backoff := wait.Backoff{Min: a.o.MinBackoff, Max: a.o.MaxBackoff}
	rows, err := wire.EncodeRows(spooled.delivery.Samples)
	if err != nil {
		a.dropFailed(spooled, err)
		return
	}

	finished := wire.FinishedUnit{
		Unit:    u.ID(),
		Millis:  spooled.delivery.Millis,
		Loading: spooled.delivery.Loading,
		Meter:   spooled.delivery.Meter,
		Errors:  wire.SampleErrors(spooled.delivery.Samples),
	}

	var stagedOver *link // the connection over which the bundle was staged
	for {
		l := a.awaitLink()
		if l == nil {
			return
		}

		if problem := l.checkDeliverable(spooled.delivery.Cluster); problem != nil {
			a.dropFailed(spooled, problem)
			return
		}

		isStaged := l == stagedOver || (spooled.isInLake() && l.direct)
		if !isStaged {
			spooled.directSince = time.Time{}
			finished.Bundle, err = a.upload(l, spooled)
			finished.Direct = spooled.isInLake()
		}

		if err != nil {
			if !a.shouldRetryStaging(l, spooled, err, &backoff) {
				return
			}
			continue
		}

		stagedOver = l
		delivery := &wire.Delivery{
			Worker:    a.o.Name,
			Generator: wire.GeneratorOf(spooled.delivery.Generator),
			Rows:      rows,
			Units:     []wire.FinishedUnit{finished},
		}
		if l.socket.send(a.runCtx, wire.Frame{Delivery: delivery}) != nil {
			continue // the connection has ended: wait for the next
		}

		response, ok := a.awaitReply(l, spooled)
		if !ok {
			continue
		}

		switch response.kind {
		case replyCommitted:
			log.Debug("committed", "standing", response.counts)
			faults.Record("verdict", 0, []byte(u.ID())) // a hook for crash tests
			// A sample is fresh if its index was still open. The gates have then read the bundle, which shows that a
			// direct upload worked, so the circuit breaker for such uploads is reset.
			if response.counts != nil && response.counts.Fresh > 0 {
				a.breaker.reset(spooled.directSince)
			}
			a.passVerdicts(&spooled.delivery, response.counts)
			a.finishDelivery(spooled, false /* reopened */)
			return
		case replyAgain:
			if finished.Direct {
				a.directFailed(spooled.directSince,
					errors.New("the gates could not read an uploaded bundle; the server's log has the cause"))
			}

			if stagedInEarlierPass := isStaged; stagedInEarlierPass || finished.Direct {
				stagedOver = nil
				spooled.directSince = time.Time{}
				spooled.mustUseLeader = true
				continue
			}

			log.Info("the server lost the staged bytes; dropping the unit")
			a.finishDelivery(spooled, true /* reopened */)
			return
		case replyRefused:
			log.Error("the delivery was refused", "problem", response.problem)
			a.finishDelivery(spooled, true /* reopened */)
			return
		case replyStaged, replyLater: // only replyLater occurs: awaitReply skips replyStaged
			log.Debug("delivering again", "problem", response.problem)
			if !a.backOff(&backoff) {
				return
			}
		}
	}
}

// shouldRetryStaging handles a failure to stage a bundle, and backs off if the same connection will be tried again. It
// reports false if the agent has stopped, or the bundle was refused, in which case it drops the unit.
func (a *Agent) shouldRetryStaging(l *link, spooled *spooledUnit, err error, backoff *wait.Backoff) bool {
	switch {
	case a.runCtx.Err() != nil:
		return false
	case l.socket.ctx.Err() != nil:
		return true // stage it with the next leader
	case isRefusal(err):
		a.dropFailed(spooled, fmt.Errorf("stage: %w", err))
		return false
	}

	// The leader's disk may never have room for this bundle, so the lake must not be ruled out for long.
	spooled.mustUseLeader = false
	a.breaker.hasten()

	a.o.Logger.Warn("staging failed; retrying", "unit", spooled.delivery.Unit.ID(), "error", err)
	return a.backOff(backoff)
}

// checkDeliverable returns an error if a unit was made for another cluster than the hub's. An empty cluster ID is
// unknown, and matches any.
func (l *link) checkDeliverable(madeFor string) error {
	if madeFor != "" && l.cluster != "" && madeFor != l.cluster {
		return fmt.Errorf("it was made for cluster %s, and %s is of cluster %s", madeFor, l.server, l.cluster)
	}
	return nil
}

// awaitReply waits for the final response to a delivery over a link. ok is false if the link or the agent stops
// first.
func (a *Agent) awaitReply(l *link, spooled *spooledUnit) (r reply, ok bool) {
	for {
		select {
		case r = <-spooled.replies:
		case <-l.socket.ctx.Done():
			// A response that was read before the link closed still counts.
			select {
			case r = <-spooled.replies:
			default:
				return reply{}, false
			}
		case <-a.runCtx.Done():
			return reply{}, false
		}

		if r.kind == replyStaged && spooled.onStaged != nil {
			spooled.onStaged()
		}
		// A "later" from an earlier link does not apply to this delivery; a verdict is valid from any link.
		if r.kind == replyStaged || (r.kind == replyLater && r.link != l) {
			continue
		}
		return r, true
	}
}

// awaitLink returns the link once the hub has welcomed it, or nil when the agent stops.
func (a *Agent) awaitLink() *link {
	for {
		a.mu.Lock()
		l := a.link
		changes := a.changes
		ready := l != nil && l.welcomed && l.socket.ctx.Err() == nil
		a.mu.Unlock()

		if a.runCtx.Err() != nil {
			return nil
		}
		if ready {
			return l
		}
		if !wait.For(a.runCtx, changes) {
			return nil
		}
	}
}

// upload stages a unit's bundle, and is cancelled if the link closes. A small bundle is returned instead, to be
// sent inline with the delivery. A *loop.Error means that a retry cannot help.
func (a *Agent) upload(l *link, spooled *spooledUnit) (bundle []byte, err error) {
	file, err := spooled.open()
	if errors.Is(err, fs.ErrNotExist) {
		// The bundle is missing from the worker's own disk, so a retry cannot help.
		return nil, &loop.Error{Field: "bundle", Problem: err.Error()}
	}
	if err != nil {
		return nil, fmt.Errorf("open: %w", err) // too many open files, or an unavailable disk
	}
	defer file.Close()

	if spooled.size <= int64(l.maxInline) {
		bundle = make([]byte, spooled.size)
		if _, err := io.ReadFull(file, bundle); err != nil {
			return nil, &loop.Error{Field: "bundle", Problem: err.Error()}
		}
		return bundle, nil
	}

	ctx, cancel := context.WithCancel(a.runCtx)
	defer cancel()
	defer context.AfterFunc(l.socket.ctx, cancel)()

	a.setUploading(spooled, true)
	defer a.setUploading(spooled, false)

	if !wait.Send(ctx, a.uploads, struct{}{}) { // a semaphore that limits concurrent uploads
		return nil, fmt.Errorf("stage: %w", ctx.Err())
	}
	defer func() { <-a.uploads }()

	if !spooled.isPartial && a.tryDirect(ctx, l, spooled, file) {
		return nil, nil
	}
	if err := a.o.Stage(ctx, spooled.delivery.Unit, file, spooled.size); err != nil {
		return nil, fmt.Errorf("stage: %w", err)
	}
	return nil, nil
}

// setUploading adds a bundle to the count of pending uploads, or removes it.
func (a *Agent) setUploading(spooled *spooledUnit, uploading bool) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if spooled.countedAsUploading == uploading {
		return
	}

	spooled.countedAsUploading = uploading
	if uploading {
		a.uploading++
	} else {
		a.uploading--
	}
	a.broadcast()
	a.sendCredits()
}

// finishDelivery forgets a unit that has had its final response. If the unit is still open and has been leased again,
// it is made again. If it was committed, a new lease is stale and is ignored.
func (a *Agent) finishDelivery(spooled *spooledUnit, reopened bool) {
	a.unspool(spooled)
	a.mu.Lock()
	delete(a.spooled, spooled.delivery.Unit)

	currentLink := a.link
	a.broadcast()
	a.sendCredits()
	a.mu.Unlock()

	for _, lease := range spooled.nextLeases {
		// A lease of an earlier connection was not announced over this one: the hub may have given it to another worker.
		if !reopened || lease.link != currentLink {
			continue
		}
		if err := a.accept(lease); err != nil {
			a.reportFailed(lease.unit, err)
		}
	}
}

// unspool removes a unit from the spool. If that fails, the unit is redelivered after the next start, which is
// harmless.
func (a *Agent) unspool(spooled *spooledUnit) {
	a.setUploading(spooled, false)
	if err := a.spool.remove(spooled); err != nil {
		a.o.Logger.Warn("a unit's files were not removed",
			"unit", spooled.delivery.Unit.ID(), "error", fmt.Errorf("remove: %w", err))
	}
}

// dropFailed removes a unit that cannot be delivered from the spool, and reports it as failed.
func (a *Agent) dropFailed(spooled *spooledUnit, problem error) {
	if spooled.isPartial {
		a.o.Logger.Warn("the finished samples of a unit were dropped", "unit", spooled.delivery.Unit.ID(), "problem", problem)
		a.finishDelivery(spooled, true /* reopened */)
		return
	}
	a.unspool(spooled)
	a.reportFailed(spooled.delivery.Unit, problem)
}

// backOff waits before a delivery is retried, at most a second while the agent is stopping. It reports false if
// the agent has stopped.
func (a *Agent) backOff(backoff *wait.Backoff) bool {
	if a.stopCtx.Err() != nil {
		backoff.Max = min(backoff.Max, time.Second)
		return backoff.Wait(a.runCtx)
	}
	// A request to stop cuts the wait short, but the delivery is still retried during the grace period.
	return backoff.Wait(a.stopCtx) || a.runCtx.Err() == nil
}
