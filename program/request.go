package program

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hone/loop"
)

// request is one task for a process, making a unit or judging samples, with the handler of its responses.
type request struct {
	// id is the "id" of the message.
	id string
	// encode writes the input files into the request's directory and returns the message to send.
	encode func(dir string) (payload []byte, err error)
	// receive consumes all responses to the request.
	receive func(ctx context.Context, from *exchange, dir string) error
	// samples is the number of samples in the request.
	samples int
	// judges marks the request of a gate.
	judges bool
	// taken is called once the request has been sent to a process.
	taken func()
	// used and waits, if set, are called from any goroutine for the messages "usage" and "waiting".
	used  func(loop.Usage)
	waits func(reason string)
	// alone disables pipelining: the process gets no other request meanwhile.
	alone bool
	// warmUp, if set, identifies data that a process loads for its first such request, which may therefore take
	// StartTimeout longer.
	warmUp string
}

// turn is a request's position in the pipeline of a process. Responses arrive in request order, unless the program is
// concurrent: then no turn waits for another.
type turn struct {
	*exchange
	// before is closed when the previous request is finished, after when this one is. Every turn must close after,
	// even if its process has died, because the next turn waits only on that channel.
	before <-chan struct{}
	after  chan struct{}
}

// use runs a request in a directory of its own. A protocol violation kills the process; RuleMade does so only
// after maxFailed consecutive failures that span the pool's failureGrace. Other requests pipelined to that
// process are retried one at a time, because any of them may have caused the failure. After any other error, or
// when ctx is done, use returns at once, and the process is kept if it finishes the request within the linger
// timeout. The other requests of a concurrent program fail with its process, since they have all begun.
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
	timeout, ok := p.begin(t)
	if !ok {
		close(t.after)
		return true, nil
	}
	late := &ProtocolViolation{Rule: RuleTime, Expected: fmt.Sprintf("the unit within %v", timeout), Got: "no end of it",
		Remedy: "ask for smaller units, or allow more by --unit-timeout"}
	if e.judges {
		late.Expected, late.Got, late.Remedy = fmt.Sprintf(`all verdicts and "done" within %v`, timeout), "a timeout", "raise --gate-timeout, or declare a smaller batch"
	}
	timed, done := t.limit(ctx, timeout, late)
	err = e.receive(timed, t.exchange, dir)
	done()
	breach, broken := errors.AsType[*ProtocolViolation](err)
	switch {
	case err == nil:
		p.succeeded(t)
		p.leave(t)
	case broken && breach.Rule == RuleMade && !p.o.Room.noteOutOfMemory(process.resident, breach) && p.tolerates(process):
		p.leave(t)
	case broken:
		p.breaks(t, func() { p.discard(process, breach) })
		p.o.Room.noteOutOfMemory(process.resident, breach) // again, now with the tail of standard error
	case t.over:
		p.leave(t)
	default:
		drain()
	}
	return false, err
}

// begin starts a request whose turn has come, and returns its timeout. ok is false if the process died before.
func (p *pool) begin(t *turn) (timeout time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	process, warmUp := t.process, t.request.warmUp
	if process.broken && t.own == nil {
		return 0, false
	}
	t.loaded, process.loaded, process.tried = process.loaded, 0, true
	if warmUp == "" || slices.Contains(process.warm, warmUp) {
		return p.o.UnitTimeout, true
	}
	if t.own == nil { // concurrent requests all wait for the data, until one has succeeded
		process.warm = append(process.warm, warmUp)
	}
	return p.o.UnitTimeout + p.o.StartTimeout, true
}

// succeeded resets the restart backoff and the failure count of a request's process.
func (p *pool) succeeded(t *turn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pause, t.process.failed = 0, 0
	if warmUp := t.request.warmUp; warmUp != "" && !slices.Contains(t.process.warm, warmUp) {
		t.process.warm = append(t.process.warm, warmUp)
	}
}

// tolerates counts a "failed" response, and reports whether the process is kept.
func (p *pool) tolerates(process *process) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if process.failed++; process.failed == 1 {
		process.fails = time.Now()
	}
	return process.failed < maxFailed || time.Since(process.fails) < p.failureGrace
}

// pipelines reports whether a busy process can take a request.
func (p *pool) pipelines(e *request) bool {
	return (p.eager || p.described.Concurrency > 0) && !e.alone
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
	if p.o.Room == nil || !p.pipelines(e) {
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
	if !p.pipelines(e) || p.o.Room != nil && p.o.Room.contested(p.tenant) {
		return nil
	}
	for _, slot := range p.slots {
		for _, process := range slot {
			if p.described.Concurrency > 0 && process.exchanges.find(e.id) != nil {
				continue // it is still working on an abandoned request with this ID
			}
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
	t := &turn{exchange: &exchange{request: e, process: process}, before: process.last, after: make(chan struct{})}
	if concurrency := p.described.Concurrency; concurrency > 0 {
		// The pool keeps count in place of "more" messages: room is the concurrency less the unanswered samples.
		if process.asked == 0 {
			process.room = concurrency
			p.announce()
		}
		process.room -= e.samples
		t.own, t.unanswered, t.answered = make(chan []byte, e.samples+1), e.samples, func() { p.more(process, 1) }
	} else {
		process.last, process.room = t.after, max(0, process.room-e.samples)
	}
	process.asked++
	process.alone = e.alone
	process.exchanges.add(t.exchange)
	process.send(payload)
	return t
}

// more records that a process can accept this many additional samples.
func (p *pool) more(process *process, samples int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	process.room = min(process.room+samples, maxRoom)
	p.announce()
}

// announce wakes the requests that wait for a process with room. The caller holds mu.
func (p *pool) announce() {
	close(p.news)
	p.news = make(chan struct{})
}

// leave finishes a request and keeps the process for the next one.
func (p *pool) leave(t *turn) {
	t.process.exchanges.remove(t.exchange)
	p.mu.Lock()
	if t.own != nil {
		t.process.room += t.unanswered
		p.announce()
	}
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
	first := !t.process.broken // of several concurrent requests
	t.process.broken = true
	p.mu.Unlock()
	close(t.after)
	if first {
		end()
		<-p.turns
	}
}

// drain discards the remaining responses to an abandoned request.
func (p *pool) drain(t *turn) {
	<-t.before
	process := t.process
	if t.own == nil && process.broken {
		close(t.after)
		return
	}
	ctx, cancel := context.WithTimeout(p.life, p.o.linger)
	if t.own != nil { // the request delays no other, and ending the process would fail them all
		cancel()
		ctx, cancel = t.limit(p.life, p.o.UnitTimeout, context.DeadlineExceeded)
	}
	defer cancel()
	for {
		kind, err := t.next(ctx, map[string]any{"sample": new(sample), "verdict": new(verdict), "done": new(unitDone), "failed": new(failed)})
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
