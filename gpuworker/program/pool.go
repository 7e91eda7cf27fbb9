package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"syscall"
	"time"

	"hone/gpuworker/program/child"
	"hone/internal/invalid"
	"hone/internal/wait"
	loopsample "hone/loop/sample"
)

// Options configure which program is run, and how.
type Options struct {
	// Name is the name by which campaigns refer to the generator or gate.
	Name string
	// Command is run by /bin/sh in the working directory of this process.
	Command string
	// Dir holds a temporary directory for each unit in progress, so it needs space for their bytes. Programs and
	// processes may share it. It is created if missing.
	Dir string
	// Processes is the maximum size of the process pool. A process is started when there is work and none is idle,
	// and is then kept. Default 1.
	Processes int
	// Assets, if set, supplies the assets of a generator's samples, for trials without a worker.
	Assets AssetSource
	// Places can assign each process its own GPU.
	Places Places
	// Room, if set, is memory shared with other programs, so processes may be evicted.
	Room *Room
	// AtOnce starts all processes concurrently when the program is opened, since each may be slow to load.
	AtOnce bool
	// StartTimeout limits how long a process may take to describe itself, UnitTimeout how long it may take for a
	// unit's next sample, or for the verdicts of a request. Defaults 5 and 30 min.
	StartTimeout, UnitTimeout time.Duration
	// StopWithin, if set, bounds Close. Processes are killed this long after the context that the program was
	// opened with is done, or after Close is called, whichever is first.
	StopWithin time.Duration
	// Credentials replace those in the environment that the program inherits. Default: the read-only form of that
	// environment's Hone token, if it has one, and no AWS_ variables.
	Credentials *Credentials
	// Logger defaults to one that discards.
	Logger *slog.Logger

	// grace is how long a program has to exit on its own before each signal.
	grace time.Duration
	// linger is how long a process may continue an abandoned request and still be kept; reloading it may take
	// minutes. Default 5 s.
	linger time.Duration
	// isScript ends a process as soon as its request is abandoned: it has loaded nothing, and its further calls are lost.
	isScript bool
	// maxBackoff caps the restart backoff. Default 30 s.
	maxBackoff time.Duration
	// isGenerator enables pipelining: a generator may request its next unit before it finishes the current one.
	isGenerator bool
}

// Bounds of the exponential backoff before a failed program is restarted.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// maxFailed is the number of consecutive failed units after which a process is presumed broken: after one GPU
// error, every GPU call may fail until the process exits.
const maxFailed = 3

// maxQueuedInRoom is how many of a program's units may queue in a Room, beyond those in progress. The queue shows
// the Room each program's demand, so that it can choose which runs next.
const maxQueuedInRoom = 64

var errClosed = errors.New("the program is being stopped")

// pool is the process pool of one program. This file starts, keeps and stops the processes; request.go sends them
// requests.
//
// A process is owned by one goroutine at a time. While it is idle, that is its watch goroutine. acquire takes it from
// there (claim) or starts a new one, and release gives it back. A Room limits the memory of several pools, each of
// which is a tenant of it; it then decides when a process starts or is evicted.
type pool struct {
	o       Options
	folder  child.Folder
	reaper  *reaper
	scratch *scratch
	// description is the first process's description. All others must match it, because samples are recorded under
	// it.
	description *description
	// semaphore has a token for each process that is in use or being acquired. In a Room, its capacity also covers the
	// units that queue there.
	semaphore chan struct{}
	tenant    *tenant // nil without a Room
	// failureGrace is how long a repeatedly failing process is kept: it may be waiting for an external service.
	failureGrace time.Duration
	// ctx ends when the pool is closed.
	ctx    context.Context
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup
	// startStopClock starts StopWithin on its first call, and always returns the resulting deadline. The end of the
	// opening context calls it, unless detachStopClock has been called.
	startStopClock  func() time.Time
	detachStopClock func() bool

	mu sync.Mutex
	// slots holds the running processes by slot number, including any that could not be killed.
	slots [][]*process
	// loadTime is the startup time of the first process.
	loadTime time.Duration
	// lostSlots is the set of slots whose devices have disappeared.
	lostSlots map[int]bool
	// retiredTokens counts the tokens that stay in the semaphore because of lostSlots. A Room does not use it.
	retiredTokens int
	// firstPrint is the first non-protocol line that a process wrote to standard output.
	firstPrint         string
	closed             bool
	idle               []*process // a stack: the most recently used process is reused first
	backoff            time.Duration
	nextStart          time.Time          // when the next process may be started
	firstIdleViolation *ProtocolViolation // the first violation by an idle process
	// creditAdded is closed, and replaced, when a busy process gains credit: it has asked for more samples.
	creditAdded chan struct{}
}

// openPool starts the first process of a program, and returns when it has
// described itself.
func openPool(ctx context.Context, o Options) (*pool, error) {
	o.Processes = cmp.Or(o.Processes, 1)
	o.StartTimeout = cmp.Or(o.StartTimeout, 5*time.Minute)
	o.UnitTimeout = cmp.Or(o.UnitTimeout, 30*time.Minute)
	o.grace = cmp.Or(o.grace, 5*time.Second)
	o.linger = cmp.Or(o.linger, 5*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler)).With("program", o.Name)

	switch {
	case !loopsample.ValidName(o.Name):
		return nil, invalid.NotAName("name", o.Name).WithRemedy(invalid.NameRule)
	case o.Command == "":
		return nil, invalid.Errorf("command", "there is no command to run")
	case o.Processes < 1 || o.StartTimeout < 0 || o.UnitTimeout < 0 || o.StopWithin < 0:
		return nil, invalid.Errorf("options", "a number is negative")
	}

	// The scratch directory holds the units' files, and the reaper kills the program's processes if this one dies.
	scratch, err := openScratch(o.Dir, o.Logger)
	if err != nil {
		return nil, err
	}
	reaper, err := startReaper()
	if err != nil {
		return nil, errors.Join(err, scratch.close())
	}

	capacity := o.Processes
	if o.Room != nil {
		capacity += maxQueuedInRoom
	}

	p := &pool{
		o:           o,
		folder:      child.FolderOf(ctx),
		reaper:      reaper,
		scratch:     scratch,
		semaphore:   make(chan struct{}, capacity),
		slots:       make([][]*process, o.Processes),
		lostSlots:   make(map[int]bool),
		creditAdded: make(chan struct{}),
	}
	p.tenant = o.Room.admit(p)
	p.ctx, p.cancel = context.WithCancelCause(context.WithoutCancel(ctx))

	// StopWithin counts from the end of ctx or from close, whichever is first.
	p.startStopClock = sync.OnceValue(func() time.Time { return time.Now().Add(o.StopWithin) })
	p.detachStopClock = context.AfterFunc(ctx, func() { p.startStopClock() })

	if err := p.load(ctx); err != nil {
		return nil, errors.Join(err, p.close())
	}
	return p, nil
}

// load starts the initial processes concurrently and waits for their descriptions.
func (p *pool) load(ctx context.Context) error {
	n := 1
	if p.o.AtOnce {
		n = p.o.Processes
	}

	errs := make([]error, n)
	started := make([]*process, n)
	var starting sync.WaitGroup
	for i := range n {
		starting.Go(func() { started[i], errs[i] = p.acquire(ctx) })
	}
	starting.Wait()

	for i, process := range started {
		if errs[i] == nil {
			p.release(process)
		}
	}

	failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(failed) > 0 && n > 1 {
		return fmt.Errorf(
			"%d of %d processes did not start side by side (--slots, or --gpus and --per-gpu, set how many): %w",
			len(failed), n, failed[0])
	}
	return errors.Join(failed...)
}

// close stops all processes and removes their directories. Requests in progress fail with errClosed; nothing is
// left when close returns.
func (p *pool) close() error {
	p.mu.Lock()
	p.closed = true
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()

	p.cancel(errClosed)
	p.detachStopClock()

	// Stopping a process takes up to two grace periods. If StopWithin leaves less, send the signals earlier. The timers
	// start here, and are stopped when close returns.
	if remaining := time.Until(p.startStopClock()); p.o.StopWithin > 0 && remaining < 2*p.o.grace {
		defer time.AfterFunc(remaining/2, func() { p.signal(syscall.SIGTERM) }).Stop()
		defer time.AfterFunc(remaining, func() { p.signal(syscall.SIGKILL) }).Stop()
	}

	for _, process := range idle {
		p.wg.Go(func() {
			if claim(process) {
				process.stop()
			}
		})
	}

	p.wg.Wait()
	p.reaper.close()
	return p.scratch.close()
}

// signal sends s to every process.
func (p *pool) signal(s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, process := range slices.Concat(p.slots...) {
		process.signal(s)
	}
}

func (p *pool) removeDir(dir string) {
	if err := p.scratch.remove(dir); err != nil {
		p.o.Logger.Warn("a unit's directory was not removed", "error", err)
	}
}

// acquire takes an idle process or, after any restart backoff, starts one. It skips idle processes that have failed.
// The caller holds a token of the semaphore, which bounds the number of processes. Only load needs none, since it runs
// before any request.
func (p *pool) acquire(ctx context.Context) (*process, error) {
	if p.o.Room != nil {
		return p.o.Room.acquire(ctx, p)
	}

	for {
		p.mu.Lock()
		var idle *process
		if n := len(p.idle); n > 0 {
			idle = p.idle[n-1]
			p.idle = p.idle[:n-1]
		}

		backoff := time.Until(p.nextStart)
		p.mu.Unlock()

		if idle == nil {
			if p.retireToken() {
				return nil, errSlotRetired
			}
			if ctx.Err() != nil || (backoff > 0 && !wait.Sleep(ctx, backoff)) {
				return nil, context.Cause(ctx)
			}
			return p.start(ctx, anySlot)
		}
		if claim(idle) {
			return idle, nil
		}
	}
}

// claim takes an idle process from its watch goroutine. If the process has failed, claim waits until it is discarded,
// and reports false. That wait is bounded, and has no context: a caller that gave up would let the next request start a
// replacement before the slot is free.
func claim(process *process) bool {
	select {
	case process.claimed <- struct{}{}:
		return true
	case <-process.failedWhileIdle:
		return false
	}
}

// claimIfIdle claims a specific process, unless it is no longer idle because it has exited or close has claimed it.
func (p *pool) claimIfIdle(process *process) bool {
	return p.removeIdle(process) && claim(process)
}

// removeIdle takes a process off the idle stack, and reports whether it was there.
func (p *pool) removeIdle(process *process) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	i := slices.Index(p.idle, process)
	if i >= 0 {
		p.idle = slices.Delete(p.idle, i, i+1)
	}
	return i >= 0
}

// evict stops an idle process and waits until it is gone.
func (p *pool) evict(process *process) {
	done := make(chan struct{})
	spawned := p.spawn(func() {
		defer close(done)
		if p.claimIfIdle(process) {
			process.stop()
		}
	})
	if spawned { // otherwise close stops the process
		<-done
	}
}

// spawn runs a goroutine that close waits for. It reports false if the pool is already closed.
func (p *pool) spawn(run func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.wg.Go(run)
	}
	return !p.closed
}

// release keeps a process for the next unit.
func (p *pool) release(process *process) {
	p.addIdle(process)
	if process.resident != nil { // its entry in the Room
		p.o.Room.markIdle(process.resident)
	}
}

// addIdle puts a process on the idle stack and watches it there. If the pool has been closed, it stops the process.
func (p *pool) addIdle(process *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notePrinted(process)
	if p.closed {
		p.wg.Go(func() { process.stop() })
		return
	}
	p.idle = append(p.idle, process)
	process.failedWhileIdle = make(chan struct{})
	p.wg.Go(func() { p.watch(process) })
}

// firstPrinted returns the first non-protocol line that a process wrote to standard output.
func (p *pool) firstPrinted() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.firstPrint
}

// notePrinted records a process's first non-protocol line. The caller holds mu.
func (p *pool) notePrinted(process *process) {
	process.outputLog.mu.Lock()
	defer process.outputLog.mu.Unlock()
	p.firstPrint = cmp.Or(p.firstPrint, process.outputLog.firstPrint)
}

// idleViolation returns the first violation by an idle process, or nil.
func (p *pool) idleViolation() *ProtocolViolation {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.firstIdleViolation
}

// watch monitors an idle process until it is claimed, and discards it if it exits or sends a message.
func (p *pool) watch(process *process) {
	var violation *ProtocolViolation
	select {
	case <-process.claimed:
		return
	case line, ok := <-process.lines:
		if ok {
			violation = RuleMessages.violated("no line before the next unit", quoted(line)).
				withRemedy("standard output is for the protocol alone; print everything else to standard error")
		} else {
			violation = process.eofError("that it waits for the next unit")
		}
	}

	// The process stays on the idle stack until it is gone. A request therefore starts its replacement only when its
	// slot is free, and not in the slot of another process.
	p.discard(process, violation)
	p.removeIdle(process)
	close(process.failedWhileIdle)

	p.mu.Lock()
	p.firstIdleViolation = cmp.Or(p.firstIdleViolation, violation)
	p.mu.Unlock()
	p.o.Logger.Warn("the program failed while it was idle", "problem", violation)
}

// start starts a process in a slot and waits for its description.
func (p *pool) start(ctx context.Context, slot int) (*process, error) {
	startedAt := time.Now()
	process, err := p.startInSlot(slot)
	if err != nil {
		p.noteFailure()
		return nil, err
	}

	d, err := p.handshake(ctx, process)
	if violation, ok := errors.AsType[*ProtocolViolation](err); ok {
		p.discard(process, violation)
		return nil, violation.condenseOutOfMemory()
	}

	if err != nil {
		// The caller has given up, and loading might continue for minutes.
		process.kill()
		return nil, err
	}

	process.loadTime = time.Since(startedAt)
	p.mu.Lock()
	p.loadTime = cmp.Or(p.loadTime, process.loadTime)
	p.mu.Unlock()

	p.o.Logger.Info("the program has started", "pid", process.program.ID,
		"version", d.Version, "after", process.loadTime.Round(time.Millisecond))
	return process, nil
}

// anySlot selects the slot with the fewest processes. A free slot may still hold one that could not be killed.
const anySlot = -1

// startInSlot launches a process in a slot.
func (p *pool) startInSlot(slot int) (*process, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	// Forget the processes that are gone, and find the usable slot with the fewest left. There is one, because
	// retireSlot never retires the last.
	fewest := -1
	for i := range p.slots {
		p.slots[i] = slices.DeleteFunc(p.slots[i], (*process).isGone)
		if !p.lostSlots[i] && (fewest < 0 || len(p.slots[i]) < len(p.slots[fewest])) {
			fewest = i
		}
	}

	if slot == anySlot {
		slot = fewest
	}

	environment := []string{fmt.Sprint("HONE_SLOT=", slot), "HONE_EXTENSIONS=" + extensions}
	if p.o.isGenerator {
		environment = append(environment, "HONE_SAMPLE_ERRORS=1")
	}
	if p.o.Places != nil {
		environment = append(environment, p.o.Places.Environment(slot)...)
	}

	process, err := startProcess(p.o.Command, p.folder.Dir,
		slices.Concat(p.o.Credentials.environment(), p.folder.Environment, environment), p.o.grace, p.reaper, p.o.Logger)
	if err != nil {
		return nil, err
	}
	if p.o.isGenerator {
		// The readers have started, but only process.next uses onMore.
		process.onMore = func(samples int) { p.addCredit(process, samples) }
	}

	p.slots[slot] = append(p.slots[slot], process)
	return process, nil
}

// slowStart is the startup time after which a warning is logged.
const slowStart = 5 * time.Second

// handshake requests and validates a process's description.
func (p *pool) handshake(ctx context.Context, process *process) (*description, error) {
	slow := time.AfterFunc(slowStart, func() {
		p.o.Logger.Warn("the program is still starting", "command", p.o.Command, "timeout", p.o.StartTimeout)
	})
	defer slow.Stop()

	timeoutErr := RuleTime.violated(fmt.Sprintf("a description within %v", p.o.StartTimeout), "none").
		withRemedy("answer \"describe\" when everything is loaded, or allow more by --start-timeout, or start_timeout in hone.yaml")
	ctx, cancel := context.WithTimeoutCause(ctx, p.o.StartTimeout, timeoutErr)
	defer cancel()

	line, err := encodeLine(describe{Type: "describe", Protocol: Protocol})
	if err != nil {
		return nil, err
	}

	process.send(line)
	d := new(description)
	failure := new(failed)
	kind, err := process.next(ctx, map[string]any{"description": d, "failed": failure})
	if err != nil {
		return nil, err
	}
	if kind == "failed" {
		return nil, RuleDescription.violated("a description", "the answer that it failed: "+failure.Error)
	}
	if err := d.validate(); err != nil {
		return nil, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	// The first process defines the description. A later one differs if the program was edited in the meantime.
	if p.description == nil {
		p.description = d
	}
	if !reflect.DeepEqual(d, p.description) {
		expected := fmt.Sprintf("the description it began with, %+v", *p.description)
		return nil, RuleDescription.violated(expected, fmt.Sprintf("%+v", *d)).
			withRemedy("start Hone's process again to run the new version")
	}
	return d, nil
}

// discard kills a failed process and adds the tail of its standard error to the violation.
func (p *pool) discard(process *process, violation *ProtocolViolation) {
	process.kill()
	violation.Last = process.outputLog.tailText()
	p.noteFailure()
	p.retireSlot(process)
}

// noteFailure doubles the restart backoff. Failures within one backoff period count once.
func (p *pool) noteFailure() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); now.After(p.nextStart) {
		p.backoff = min(max(2*p.backoff, minBackoff), cmp.Or(p.o.maxBackoff, maxBackoff))
		p.nextStart = now.Add(p.backoff)
	}
}

// backoffUntil returns the earliest time at which another process may start.
func (p *pool) backoffUntil() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.nextStart
}
