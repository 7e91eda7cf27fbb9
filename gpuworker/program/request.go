package program

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"hone/loop"
)

// This file runs requests on a pool of processes of one program. An exchange is the stream of responses to one request.
// A Room, if the pool has one, shares a GPU's memory among programs, and evicts idle processes to make space. RuleMade
// is the protocol rule that a program violates by responding "failed".

// request is one task for a process, making a unit or judging samples, with the handler of its responses.
type request struct {
	// id is the "id" of the message.
	id string
	// encode writes the input files into the request's directory and returns the message to send.
	encode func(dir string) (payload []byte, err error)
	// receive consumes all responses to the request.
	receive func(ctx context.Context, x *exchange, dir string) error
	// samples is the number of samples in the request.
	samples int
	// lifetime, if positive, is the most samples that the process may have been sent, including these.
	lifetime int
	// isGate marks the request of a gate.
	isGate bool
	// onSent is called once the request has been sent to a process.
	onSent func()
	// onUsage and onWaiting, if set, are called from any goroutine for the messages "usage" and "waiting".
	onUsage   func(loop.Usage)
	onWaiting func(reason string)
	// noPipelining disables pipelining: the process gets no other request meanwhile.
	noPipelining bool
	// warmUpKey, if set, identifies data that a process loads for its first such request, which may therefore take
	// StartTimeout longer.
	warmUpKey string
}

// turn is a request's position in the pipeline of a process. Responses arrive in request order, unless the program is
// concurrent: then no turn waits for another.
//
// Pipelining uses credit-based flow control: a busy process gets a further request only while it has credit, which a
// generator grants with a "more" message. Without such a process, a request takes a token of the pool's semaphore
// and an idle or new process; the token is returned when that process is idle again, or terminated.
//
// Credit counts samples, in one of two ways:
//
//	ordinary:       0, "more" for 6 → 6, a unit of 4 is sent → 2, another → 0 (never below)
//	concurrency 6:  6, a unit of 4 is sent → 2, another → -2, three samples are answered → 1
type turn struct {
	*exchange
	// previousDone is closed when the previous request is finished, done when this one is. Every turn must close done,
	// even if its process has died, because the next turn waits only on that channel.
	previousDone <-chan struct{}
	done         chan struct{}
}

// do runs a request in a directory of its own. What becomes of the process depends on the result:
//
//	success                   kept
//	"failed" (RuleMade)       kept, unless keepsProcessAfter says otherwise
//	any other violation       killed
//	other error, or ctx done  do returns at once; kept if it finishes the request in time (see drain)
//
// When a process is killed, the other requests pipelined to it are retried one at a time, because any of them may have
// caused the failure. Those of a concurrent program fail instead, since they have all begun.
func (p *pool) do(ctx context.Context, req request) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	// The request also ends when the pool closes.
	stop := context.AfterFunc(p.ctx, func() { cancel(context.Cause(p.ctx)) })
	defer stop()
	for {
		retry, err := p.attempt(ctx, &req)
		if !retry {
			return err
		}
		req.noPipelining = true
	}
}

// attempt makes one attempt at a request. retry reports that the process died before the request's turn.
func (p *pool) attempt(ctx context.Context, req *request) (retry bool, err error) {
	// Register with the pool, so that close waits for the request, and prepare its directory and message.
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return false, errClosed
	}
	p.wg.Add(1)
	p.mu.Unlock()

	dir, dirErr := p.scratch.newDir()
	cleanUp := func() {
		p.removeDir(dir)
		p.wg.Done()
	}
	draining := false // true once the draining goroutine owns the cleanup
	defer func() {
		if !draining {
			cleanUp()
		}
	}()

	if dirErr != nil {
		return false, fmt.Errorf("a unit's directory: %w", dirErr)
	}
	payload, err := req.encode(dir)
	if err != nil {
		return false, err
	}

	// Send the message, and wait for the request's turn. If the caller gives up, drain reads the responses instead.
	t, err := p.dispatch(ctx, req, payload)
	if err != nil {
		return false, err
	}
	if req.onSent != nil {
		req.onSent()
	}

	drainInBackground := func() {
		draining = true
		go func() {
			defer cleanUp()
			p.drain(t)
		}()
	}

	select {
	case <-t.previousDone:
	case <-ctx.Done():
		drainInBackground()
		return false, context.Cause(ctx)
	}

	process := t.process
	timeout, ok := p.begin(t)
	if !ok {
		close(t.done)
		return true, nil
	}

	// Read the responses, within the timeout.
	timeoutCtx, stopTimer := t.withTimeout(ctx, timeout, req.timeoutViolation(timeout))
	err = req.receive(timeoutCtx, t.exchange, dir)
	stopTimer()
	violation, isViolation := errors.AsType[*ProtocolViolation](err)

	// Decide what becomes of the process.
	switch {
	case err == nil:
		p.succeeded(t)
		p.finish(t)
	case isViolation && p.keepsProcessAfter(process, violation):
		p.finish(t)
	case isViolation:
		p.abort(t, func() { p.discard(process, violation) })
		// discard has added the tail of standard error to the violation, which may show that GPU memory ran out.
		p.o.Room.makeExclusiveIfOutOfMemory(process.resident, violation)
	case t.finished: // the error is not the program's fault
		p.finish(t)
	default: // likewise, but responses are still to come
		drainInBackground()
	}

	return false, err
}

// timeoutViolation is the error of a request that has made no progress within the timeout.
func (r *request) timeoutViolation(timeout time.Duration) *ProtocolViolation {
	timeoutErr := RuleTime.violated(fmt.Sprintf("the next sample, or the unit's end, within %v", timeout), "neither").
		withRemedy("answer each sample as soon as it is made, or allow more time by --unit-timeout, or unit_timeout in hone.yaml")
	if r.isGate {
		timeoutErr.Expected = fmt.Sprintf(`all verdicts and "done" within %v`, timeout)
		timeoutErr.Got = "a timeout"
		timeoutErr.Remedy = "raise --gate-timeout, or declare a smaller batch"
	}
	return timeoutErr
}

// begin starts a request whose turn has come, and returns its timeout. ok is false if the process died before.
func (p *pool) begin(t *turn) (timeout time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	process := t.process
	warmUp := t.request.warmUpKey
	if process.broken && !t.isConcurrent() { // a concurrent request has begun already, and is not retried
		return 0, false
	}

	// The startup time is reported with the process's first request only.
	t.loadTime = process.loadTime
	process.loadTime = 0
	process.hasHadRequest = true
	if warmUp == "" || slices.Contains(process.warmedUp, warmUp) {
		return p.o.UnitTimeout, true
	}
	if !t.isConcurrent() { // concurrent requests all wait for the data, until one has succeeded
		process.warmedUp = append(process.warmedUp, warmUp)
	}
	return p.o.UnitTimeout + p.o.StartTimeout, true
}

// succeeded resets the restart backoff and the failure count of a request's process.
func (p *pool) succeeded(t *turn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.backoff = 0
	t.process.failures = 0
	if warmUp := t.request.warmUpKey; warmUp != "" && !slices.Contains(t.process.warmedUp, warmUp) {
		t.process.warmedUp = append(t.process.warmedUp, warmUp)
	}
}

// keepsProcessAfter records a violation, and reports whether the process is kept. Only a "failed" response is
// tolerated. Even that is not if the process ran out of memory on a shared GPU, or after maxFailed consecutive failures
// that span failureGrace.
func (p *pool) keepsProcessAfter(process *process, violation *ProtocolViolation) bool {
	if violation.Rule != RuleMade || p.o.Room.makeExclusiveIfOutOfMemory(process.resident, violation) {
		return false
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	process.failures++
	if process.failures == 1 {
		process.firstFailure = time.Now()
	}
	return process.failures < maxFailed || time.Since(process.firstFailure) < p.failureGrace
}

// canPipeline reports whether a busy process can take a request.
func (p *pool) canPipeline(req *request) bool {
	return (p.o.isGenerator || p.description.Concurrency > 0) && !req.noPipelining
}

// errMore cancels the wait for an idle process.
var errMore = errors.New("a busy process requested more samples")

// dispatch sends the request to a busy process that asked for more samples, or else to an idle one, which may have
// to be started.
func (p *pool) dispatch(ctx context.Context, req *request, payload []byte) (*turn, error) {
	for {
		p.mu.Lock()
		if process := p.pipelineTarget(req); process != nil {
			defer p.mu.Unlock()
			return p.send(process, req, payload), nil
		}
		creditAdded := p.creditAdded
		p.mu.Unlock()

		// Wait for the right to use an idle process, or until a busy one gains credit.
		select {
		case p.semaphore <- struct{}{}:
		case <-creditAdded:
			continue
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}

		process, err := p.acquireOrPipeline(ctx, req)
		for err == nil && p.stopIfSpent(process, req) {
			process, err = p.acquireOrPipeline(ctx, req)
		}
		if err == nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.send(process, req, payload), nil
		}
		if errors.Is(err, errSlotRetired) {
			continue
		}
		<-p.semaphore // return the token
		if !errors.Is(err, errMore) {
			return nil, err
		}
	}
}

// isSpent reports whether a process must be replaced before the request. The caller holds the pool's mu.
func (p *process) isSpent(req *request) bool {
	return p.isRetired || (req.lifetime > 0 && p.sent > 0 && p.sent+req.samples > req.lifetime)
}

// retire has a process replaced before its next request.
func (p *pool) retire(process *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	process.isRetired = true
}

// stopIfSpent stops an acquired process that must not get the request, and reports whether it did.
func (p *pool) stopIfSpent(process *process, req *request) bool {
	p.mu.Lock()
	isSpent := process.isSpent(req)
	p.mu.Unlock()
	if isSpent {
		process.stop()
	}
	return isSpent
}

// acquireOrPipeline is like acquire, but returns errMore as soon as a busy process can take the request: in a Room the
// wait for an idle process can be long.
func (p *pool) acquireOrPipeline(ctx context.Context, req *request) (*process, error) {
	if p.o.Room == nil || !p.canPipeline(req) {
		return p.acquire(ctx)
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	go func() {
		for {
			p.mu.Lock()
			hasCredit := p.pipelineTarget(req) != nil
			creditAdded := p.creditAdded
			p.mu.Unlock()

			if hasCredit {
				cancel(errMore)
			}

			select {
			case <-creditAdded:
			case <-ctx.Done():
				return
			}
		}
	}()

	return p.acquire(ctx)
}

// pipelineTarget returns the busy process with the most credit that can take the request, or nil. The caller holds mu.
func (p *pool) pipelineTarget(req *request) (best *process) {
	// While another program waits in the Room, a process must be allowed to become idle, so that it can be evicted.
	if !p.canPipeline(req) || (p.o.Room != nil && p.o.Room.contested(p.tenant)) {
		return nil
	}

	for _, slot := range p.slots {
		for _, process := range slot {
			if p.description.Concurrency > 0 && process.exchanges.find(req.id) != nil {
				continue // it is still working on an abandoned request with this ID
			}

			wantsMore := process.credit > 0 && process.outstanding > 0
			canTakeMore := wantsMore && !process.noPipelining && !process.broken && !process.isSpent(req)
			if canTakeMore && (best == nil || process.credit > best.credit) {
				best = process
			}
		}
	}
	return best
}

// send sends the request to a process and returns its turn. The caller holds mu.
func (p *pool) send(process *process, req *request, payload []byte) *turn {
	t := &turn{
		exchange:     &exchange{request: req, process: process},
		previousDone: process.lastDone,
		done:         make(chan struct{}),
	}

	if concurrency := p.description.Concurrency; concurrency > 0 {
		// The pool keeps count in place of "more" messages: credit is the concurrency less the unanswered samples.
		if process.outstanding == 0 {
			process.credit = concurrency
			p.announceCredit()
		}
		process.credit -= req.samples
		t.responses = make(chan []byte, req.samples+1)
		t.unanswered = req.samples
		t.returnCredit = func() { p.addCredit(process, 1) }
	} else {
		process.lastDone = t.done
		process.credit = max(0, process.credit-req.samples)
	}

	process.outstanding++
	process.sent += req.samples
	process.noPipelining = req.noPipelining
	process.exchanges.add(t.exchange)
	process.send(payload)
	return t
}

// addCredit records that a process can accept this many additional samples.
func (p *pool) addCredit(process *process, samples int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	process.credit = min(process.credit+samples, maxCredit)
	p.announceCredit()
}

// announceCredit wakes the requests that wait for a process with credit. The caller holds mu.
func (p *pool) announceCredit() {
	close(p.creditAdded)
	p.creditAdded = make(chan struct{})
}

// finish finishes a request and keeps the process for the next one.
func (p *pool) finish(t *turn) {
	t.process.exchanges.remove(t.exchange)
	p.mu.Lock()

	// Return the credit of the samples that a concurrent program has left unanswered.
	if t.isConcurrent() {
		t.process.credit += t.unanswered
		p.announceCredit()
	}

	t.process.outstanding--
	idle := t.process.outstanding == 0
	p.mu.Unlock()

	if idle {
		p.release(t.process)
		<-p.semaphore // return the token
	}
	close(t.done)
}

// abort finishes a request and terminates its process. Other requests pipelined to the process are retried.
func (p *pool) abort(t *turn, terminate func()) {
	p.mu.Lock()
	first := !t.process.broken // several concurrent requests may fail; only the first terminates the process
	t.process.broken = true
	p.mu.Unlock()
	close(t.done)
	if first {
		terminate()
		<-p.semaphore // return the token
	}
}

// drain discards the remaining responses to an abandoned request.
func (p *pool) drain(t *turn) {
	<-t.previousDone
	process := t.process
	// mu is not needed: only an earlier turn can have set broken, and it did so before previousDone was closed.
	if !t.isConcurrent() && process.broken {
		close(t.done)
		return
	}

	if p.o.isScript {
		p.abort(t, func() {
			process.signal(syscall.SIGTERM)
			process.stop()
		})
		return
	}

	var ctx context.Context
	var cancel func()
	if t.isConcurrent() { // the request delays no other, and ending the process would fail them all
		ctx, cancel = t.withTimeout(p.ctx, p.o.UnitTimeout, context.DeadlineExceeded)
	} else {
		ctx, cancel = context.WithTimeout(p.ctx, p.o.linger)
	}
	defer cancel()

	for {
		kind, err := t.next(ctx, map[string]any{
			"sample":  new(sample),
			"verdict": new(verdict),
			"done":    new(unitDone),
			"failed":  new(failed),
		})

		switch {
		case p.ctx.Err() != nil:
			p.abort(t, func() { process.stop() })
			return
		case err != nil:
			p.abort(t, process.kill)
			return
		case kind == "done" || kind == "failed":
			p.finish(t)
			return
		}
	}
}
