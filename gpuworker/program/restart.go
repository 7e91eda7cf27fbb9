package program

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"hone/internal/fulldisk"
	"hone/internal/lists"
	"hone/loop"
)

// This file continues a unit in a new process when its process has stopped, so that the finished samples are kept and
// only the sample that caused it fails.

const (
	// maxStops is how often a process may stop at a sample before the sample fails. Once proves nothing: a process that
	// leaks memory stops at any sample.
	maxStops = 2
	// maxBlamed is how many samples may fail that way without a success between them. The unit then fails instead,
	// which costs no attempts.
	maxBlamed = 2
)

// lostDevice matches the errors after which every call to the GPU fails, until the process exits.
var lostDevice = regexp.MustCompile(`(?i)device-side assert|illegal (memory access|instruction)|misaligned address|` +
	`unspecified launch failure|uncorrectable ECC|CUDA_ERROR_(ASSERT|ILLEGAL_|LAUNCH_FAILED)|VK_ERROR_DEVICE_LOST`)

// deviceError returns a violation that ends the process if a program's error has left its GPU unusable, or nil.
func deviceError(reason string) error {
	if !lostDevice.MatchString(reason) {
		return nil
	}
	return RuleAlive.violated("that its GPU keeps working", reason)
}

// progress is the state of a unit across the requests that make it.
type progress struct {
	unit *Unit
	// rest are the samples that have neither been emitted nor failed.
	rest []Sample
	// alone is how many of the next samples get a request of their own.
	alone int
	// stops counts, by index, how often a process has stopped at the sample.
	stops map[uint64]int
	// blamed counts the samples that have failed by maxStops since the last success.
	blamed int
	// worked is the working time of the requests so far.
	worked   time.Duration
	hasBegun bool
}

// makeWithRestarts makes a unit in as many requests as its processes need.
func (g *Generator) makeWithRestarts(ctx context.Context, u *Unit, emit emitFunc) error {
	p := &progress{unit: u, rest: u.Samples, stops: map[uint64]int{}}
	for {
		lifetime := g.lifetimeFor(u, len(p.rest))
		part := p.rest
		if lifetime > 0 {
			part = lists.Head(part, lifetime)
		}
		if p.alone > 0 {
			part = part[:1]
		}

		unanswered, err := g.makePart(ctx, p, part, lifetime, emit)
		p.rest = slices.Concat(unanswered, p.rest[len(part):])
		if stop, ok := errors.AsType[stopError](err); ok && g.mayContinue(ctx, u, err) {
			err = g.continueAfter(stop, p, part, unanswered)
		} else {
			p.alone = max(0, p.alone-1)
		}
		if err != nil || len(p.rest) == 0 {
			return err
		}
		if u.Waits != nil {
			u.Waits("") // renews the lease
		}
		if u.Paused != nil {
			u.Paused()
		}
	}
}

// makePart has one process make some samples of a unit, and returns those that it has not answered.
func (g *Generator) makePart(
	ctx context.Context, p *progress, samples []Sample, lifetime int, emit emitFunc,
) (unanswered []Sample, _ error) {
	whole := p.unit
	part := *whole
	part.Samples = samples
	if p.hasBegun {
		part.Taken = nil
	}

	var began time.Time
	var reported *time.Duration
	part.Took = func(took time.Duration) { reported = &took }
	part.Begun = func(loading time.Duration) {
		began = time.Now()
		if whole.Begun != nil {
			whole.Begun(loading)
		}
	}

	answered := map[uint64]bool{}
	if whole.Failed != nil {
		part.Failed = func(index uint64, cause error) error {
			answered[index] = true
			return whole.Failed(index, cause)
		}
	}
	err := g.request(ctx, &part, lifetime, p.alone > 0, func(index uint64, members []loop.Member) error {
		answered[index] = true
		p.blamed = 0
		g.hasMade.Store(true)
		return emit(index, members)
	})
	whole.hadWarmCall = whole.hadWarmCall || part.hadWarmCall

	switch {
	case reported != nil:
		p.worked += *reported
	case !began.IsZero():
		p.worked += time.Since(began)
	}
	// Begun restarts the caller's clock, so the time of several requests must be reported even if the program does not.
	if whole.Took != nil && (reported != nil || p.hasBegun) {
		whole.Took(p.worked)
	}
	p.hasBegun = p.hasBegun || !began.IsZero()
	return lists.Filter(samples, func(s Sample) bool { return !answered[s.Index] }), err
}

// stopError is the violation of a process that has ended or hung while it had begun a request.
type stopError struct{ error }

func (e stopError) Unwrap() error { return e.error }

// Interrupted tells the agent that the samples so far are valid.
func (stopError) Interrupted() {}

// isStop reports whether err says that a process has ended or hung.
func isStop(err error) bool {
	violation, ok := errors.AsType[*ProtocolViolation](err)
	return ok && (violation.Rule == RuleAlive || violation.Rule == RuleTime)
}

// mayContinue reports whether a new process may get further than one that has stopped. A program that has made nothing
// is probably broken, and a script starts a new process for each call anyway.
func (g *Generator) mayContinue(ctx context.Context, u *Unit, err error) bool {
	return ctx.Err() == nil && u.Failed != nil && g.script == nil && g.hasMade.Load() && !fulldisk.IsNamedIn(err.Error())
}

// continueAfter prepares the next request after a process has stopped in a part. It returns an error if the unit fails.
func (g *Generator) continueAfter(stop stopError, p *progress, part, unanswered []Sample) error {
	g.pool.o.Logger.Warn("the program has stopped; a new process continues the unit",
		"unit", p.unit.ID, "remaining", len(p.rest), "problem", stop)
	if len(unanswered) == 0 {
		return nil
	}

	// A program may stop before it has sent the responses for earlier samples, or in a batch. The cause is therefore
	// known only if the sample was alone.
	suspects := lists.Head(unanswered, max(1, g.Concurrency()))
	isCertain := len(part) == 1 && (p.alone > 0 || g.Concurrency() == 0)
	violation, _ := errors.AsType[*ProtocolViolation](stop)
	switch {
	case g.Concurrency() == 0:
		p.alone = max(1, g.pool.description.Batch)
	case violation.Rule == RuleTime: // the other samples have had the time to finish, and other units must not wait
		isCertain = len(unanswered) == len(part)
	case p.stops[suspects[0].Index] > 0: // running alone is slow, so they have first had another try together
		p.alone = max(p.alone, len(suspects))
	}

	for _, s := range suspects {
		p.stops[s.Index]++
		if !isCertain || p.stops[s.Index] < maxStops {
			continue
		}
		p.blamed++
		if p.blamed > maxBlamed {
			g.hasMade.Store(false)
			return stop
		}

		if err := p.unit.Failed(s.Index, &sampleError{reason: stopReason(violation), factors: g.factorsOf(p.unit, s.Index)}); err != nil {
			return err
		}
		p.rest = slices.DeleteFunc(p.rest, func(other Sample) bool { return other.Index == s.Index })
		p.alone = 0
	}
	return nil
}

// stopReason is the error of a sample at which processes stop. It lacks the program's last words, so that equal reasons
// are counted together.
func stopReason(v *ProtocolViolation) string {
	return fmt.Sprintf("the program stops at this sample: expected %s, got %s", v.Expected, v.Got)
}
