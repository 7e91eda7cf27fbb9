package program

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// request is one task for a process, making a unit or judging samples, with the handler of its responses.
type request struct {
	// encode writes the input files into the request's directory and returns the message to send.
	encode func(dir string) (payload []byte, err error)
	// receive consumes all responses to the request.
	receive func(ctx context.Context, process *process, dir string) error
	// samples is the number of samples in the request.
	samples int
	// judges marks the request of a gate.
	judges bool
	// taken is called once the request has been sent to a process.
	taken func()
	// alone disables pipelining: the process gets no other request meanwhile.
	alone bool
	// warmUp, if set, identifies data that a process loads for its first such request, which may therefore take
	// StartTimeout longer.
	warmUp string
}

// turn is a request's position in the pipeline of a process. Responses arrive in request order.
type turn struct {
	process *process
	// before is closed when the previous request is finished, after when this one is. Every turn must close after,
	// even if its process has died, because the next turn waits only on that channel.
	before <-chan struct{}
	after  chan struct{}
}

// use runs a request in a directory of its own. A protocol violation kills the process; RuleMade does so only
// after maxFailed consecutive failures that span the pool's failureGrace. Other requests pipelined to that
// process are retried one at a time, because any of them may have caused the failure. After any other error, or
// when ctx is done, use returns at once, and the process is kept if it finishes the request within the linger
// timeout.
func (p *pool) use(ctx context.Context, e request) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(p.life, func() { cancel(context.Cause(p.life)) })()
	for {
		again, err := p.run(ctx, &e)
		if !again {
			return err
		}
		e.alone = true
	}
}

// run makes one attempt at a request. again reports that the process died before the request's turn.
func (p *pool) run(ctx context.Context, e *request) (again bool, err error) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return false, errClosed
	}
	p.wg.Add(1)
	p.mu.Unlock()
	dir, err := p.scratch.unit()
	leave := func() {
		p.remove(dir)
		p.wg.Done()
	}
	left := false // true once the draining goroutine owns the cleanup
	defer func() {
		if !left {
			leave()
		}
	}()
	if err != nil {
		return false, fmt.Errorf("a unit's directory: %w", err)
	}
	payload, err := e.encode(dir)
	if err != nil {
		return false, err
	}
	t, err := p.enter(ctx, e, payload)
	if err != nil {
		return false, err
	}
	if e.taken != nil {
		e.taken()
	}
	drain := func() {
		left = true
		go func() {
			defer leave()
			p.drain(t)
		}()
	}
	select {
	case <-t.before:
	case <-ctx.Done():
		drain()
		return false, context.Cause(ctx)
	}
	process := t.process
	if process.broken {
		close(t.after)
		return true, nil
	}
	process.tried, process.busy = true, true
	timeout := p.o.UnitTimeout
	if e.warmUp != "" && !slices.Contains(process.warm, e.warmUp) {
		timeout, process.warm = timeout+p.o.StartTimeout, append(process.warm, e.warmUp)
	}
	late := &ProtocolViolation{Rule: RuleTime, Expected: fmt.Sprintf("the unit within %v", timeout), Got: "no end of it",
		Remedy: "ask for smaller units, or allow more by --unit-timeout"}
	if e.judges {
		late.Expected, late.Got, late.Remedy = fmt.Sprintf(`all verdicts and "done" within %v`, timeout), "a timeout", "raise --gate-timeout, or declare a smaller batch"
	}
	timed, done := context.WithTimeoutCause(ctx, timeout, late)
	err = e.receive(timed, process, dir)
	done()
	breach, broken := errors.AsType[*ProtocolViolation](err)
	switch {
	case err == nil:
		process.failed = 0
		p.succeeded()
		p.leave(t)
	case broken && breach.Rule == RuleMade && !p.o.Room.noteOutOfMemory(process.resident, breach) && (process.failed+1 < maxFailed || time.Since(process.fails) < p.failureGrace):
		if process.failed++; process.failed == 1 {
			process.fails = time.Now()
		}
		p.leave(t)
	case broken:
		p.breaks(t, func() { p.discard(process, breach) })
		p.o.Room.noteOutOfMemory(process.resident, breach) // again, now with the tail of standard error
	case !process.busy:
		p.leave(t)
	default:
		drain()
	}
	return false, err
}

// errMore cancels the wait for an idle process.
var errMore = errors.New("a busy process requested more samples")

// enter sends the request to a busy process that asked for more samples, or else to an idle one, which may have
// to be started.
func (p *pool) enter(ctx context.Context, e *request, payload []byte) (*turn, error) {
	for {
		p.mu.Lock()
		t, news := p.join(e, payload), p.news
		p.mu.Unlock()
		if t != nil {
			return t, nil
		}
		select {
		case p.turns <- struct{}{}:
		case <-news:
			continue
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		process, err := p.own(ctx, e)
		if err == nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.line(process, e, payload), nil
		}
		<-p.turns
		if !errors.Is(err, errMore) {
			return nil, err
		}
	}
}

// own is like acquire, but returns errMore as soon as a busy process can take the request: in a Room the wait
// for an idle process can be long.
func (p *pool) own(ctx context.Context, e *request) (*process, error) {
	if p.o.Room == nil || !p.eager || e.alone {
		return p.acquire(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for {
			p.mu.Lock()
			more, news := p.wants(e) != nil, p.news
			p.mu.Unlock()
			if more {
				cancel(errMore)
			}
			select {
			case <-news:
			case <-ctx.Done():
				return
			}
		}
	}()
	return p.acquire(ctx)
}

// wants returns the busy process with the most spare capacity for the request, or nil. The caller holds mu.
func (p *pool) wants(e *request) (best *process) {
	if !p.eager || e.alone || p.o.Room != nil && p.o.Room.contested(p.tenant) {
		return nil
	}
	for _, slot := range p.slots {
		for _, process := range slot {
			if process.room > 0 && process.asked > 0 && !process.alone && !process.broken && (best == nil || process.room > best.room) {
				best = process
			}
		}
	}
	return best
}

// join pipelines the request to a busy process, if one has asked for more. The caller holds mu.
func (p *pool) join(e *request, payload []byte) *turn {
	if process := p.wants(e); process != nil {
		return p.line(process, e, payload)
	}
	return nil
}

// line sends the request to a process and returns its turn. The caller holds mu.
func (p *pool) line(process *process, e *request, payload []byte) *turn {
	t := &turn{process: process, before: process.last, after: make(chan struct{})}
	process.last = t.after
	process.asked++
	process.room = max(0, process.room-e.samples)
	process.alone = e.alone
	process.send(payload)
	return t
}

// more records that a process can accept this many additional samples.
func (p *pool) more(process *process, samples int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	process.room = min(process.room+samples, maxRoom)
	close(p.news)
	p.news = make(chan struct{})
}

// leave finishes a request and keeps the process for the next one.
func (p *pool) leave(t *turn) {
	p.mu.Lock()
	t.process.asked--
	idle := t.process.asked == 0
	p.mu.Unlock()
	if idle {
		p.release(t.process)
		<-p.turns
	}
	close(t.after)
}

// breaks finishes a request and terminates its process. Other requests pipelined to the process are retried.
func (p *pool) breaks(t *turn, end func()) {
	p.mu.Lock()
	t.process.broken = true
	p.mu.Unlock()
	close(t.after)
	end()
	<-p.turns
}

// drain discards the remaining responses to an abandoned request.
func (p *pool) drain(t *turn) {
	<-t.before
	process := t.process
	if process.broken {
		close(t.after)
		return
	}
	ctx, cancel := context.WithTimeout(p.life, p.o.linger)
	defer cancel()
	for {
		kind, err := process.next(ctx, map[string]any{"sample": new(sample), "verdict": new(verdict), "done": new(unitDone), "failed": new(failed)})
		switch {
		case p.life.Err() != nil:
			p.breaks(t, func() { process.stop() })
			return
		case err != nil:
			p.breaks(t, process.kill)
			return
		case kind == "done" || kind == "failed":
			p.leave(t)
			return
		}
	}
}
