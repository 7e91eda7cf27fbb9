package program

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"

	"hone/gpuworker/program/child"
	"hone/internal/activity"
	"hone/internal/supervisor"
	"hone/internal/wait"
)

// drainTimeout is how long the pipes of an exited program may stay open: a descendant that cannot be killed could hold
// them forever.
const drainTimeout = 500 * time.Millisecond

// process is one run of a program: a process group of its own, and three pipes. This file starts, reads and stops it.
// Many of its fields are the bookkeeping of its pool (pool.go) and of the requests sent to it (request.go).
//
// These channels are closed as it ends:
//
//	failedWhileIdle  it exited, or sent a message, while it had no request, and has been killed
//	stopping         stop or kill has been called, so lines has no receiver; stays open if neither is
//	exited           the process itself has exited
//	gone             after exited: its descendants have been killed, and its pipes are closed
type process struct {
	program *supervisor.Process
	// status is valid once exited is closed.
	status supervisor.Status
	// grace is the delay between closing standard input and SIGTERM, and between SIGTERM and SIGKILL.
	grace time.Duration
	stdin *os.File
	// lines carries the messages from standard output and is closed at its end. If the reader stopped early, readErr
	// holds the reason.
	lines     chan []byte
	readErr   *ProtocolViolation
	outputLog *outputLog

	stopping, exited, gone chan struct{}
	closeStopping          sync.Once
	// survivors reports that other processes of its group outlived it.
	survivors bool

	// While the process is idle, a send on claimed takes it from [pool.watch], unless failedWhileIdle is closed.
	claimed, failedWhileIdle chan struct{}
	// resident is the process's entry in its Room, which shares GPU memory among programs; nil without one.
	resident *resident
	// exchanges are its outstanding requests.
	exchanges exchangeRouter
	// onMore handles a "more" message, by which a busy generator asks for further samples (pipelining). It is nil if
	// the process may not send one.
	onMore func(samples int)
	// written is closed when all sent lines have been written.
	written  chan struct{}
	verdicts verdictCounts

	// Once the process has a request, the pool's mu guards all fields below.

	hasHadRequest bool
	// loadTime is the startup time. It is reset once it has been reported with a unit.
	loadTime time.Duration
	// warmedUp lists each [request.warmUpKey] whose data the process has loaded.
	warmedUp []string
	// failures counts consecutive "failed" responses, and firstFailure is the time of the first.
	failures     int
	firstFailure time.Time

	outstanding  int           // unfinished requests
	lastDone     chan struct{} // closed when the newest request finishes
	credit       int           // how many more samples it can take; see [turn]
	noPipelining bool          // it must get no second request for now
	broken       bool          // it is being terminated
	sent         int           // samples in all its requests
	isRetired    bool          // it must get no further request
}

// closedChan is a channel that is already closed.
var closedChan = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// startProcess runs a shell command line in the given environment. The caller must stop or kill the process.
func startProcess(
	commandLine, dir string, environment []string, grace time.Duration, groupReaper *reaper, log *slog.Logger,
) (*process, error) {
	// Create the pipes for standard input, output and error, in that order. The child reads the first, and writes the
	// other two.
	var parentEnds, childEnds [3]*os.File
	closeAll := func(files [3]*os.File) {
		for _, f := range files {
			_ = f.Close() // a nil file only returns an error
		}
	}

	for i := range parentEnds {
		read, write, err := os.Pipe()
		if err != nil {
			closeAll(parentEnds)
			closeAll(childEnds)
			return nil, fmt.Errorf("start: %w", err)
		}

		parentEnds[i] = read
		childEnds[i] = write
		if i == 0 {
			parentEnds[i] = write
			childEnds[i] = read
		}
	}

	// The shell first registers its process group with the reaper, a helper process that kills the group if this
	// process dies.
	cmd := child.Command(context.Background(), "/bin/sh", "-c", reaperRegistration+shellCommand(commandLine))
	cmd.Dir = dir
	cmd.Env = environment
	cmd.ExtraFiles = []*os.File{groupReaper.input} // file descriptor 3, for the registration
	cmd.Stdin = childEnds[0]
	cmd.Stdout = childEnds[1]
	cmd.Stderr = childEnds[2]

	program, err := supervisor.Start(cmd, 0 /* a new group */)
	closeAll(childEnds)
	if err != nil {
		closeAll(parentEnds)
		return nil, fmt.Errorf("start: %w", err)
	}

	p := &process{
		program:         program,
		grace:           grace,
		stdin:           parentEnds[0],
		lines:           make(chan []byte),
		outputLog:       &outputLog{log: log.With("pid", program.ID)},
		stopping:        make(chan struct{}),
		exited:          make(chan struct{}),
		gone:            make(chan struct{}),
		claimed:         make(chan struct{}),
		failedWhileIdle: make(chan struct{}),
		lastDone:        closedChan,
		written:         closedChan,
	}

	go p.supervise(parentEnds[1], parentEnds[2], groupReaper)
	return p, nil
}

// supervise reads the output until the process exits. It then ends its descendants, lets the readers drain
// the pipes, and closes them.
func (p *process) supervise(stdout, stderr *os.File, groupReaper *reaper) {
	var readers sync.WaitGroup
	readers.Go(func() { p.read(stdout) })
	readers.Go(func() { p.outputLog.consume(stderr) })

	p.status = p.program.Wait()
	close(p.exited)
	p.survivors = p.hasSurvivorsAfter(drainTimeout)
	if p.survivors {
		_ = syscall.Kill(-p.program.ID, syscall.SIGTERM) // a negative ID names the group
	}
	if p.survivors && p.hasSurvivorsAfter(min(p.grace, supervisor.Grace)) {
		_ = syscall.Kill(-p.program.ID, syscall.SIGKILL)
	}

	groupReaper.unregister(p.program.ID)
	p.program.Close()
	_ = p.stdin.Close()
	deadline := time.Now().Add(drainTimeout)
	_ = stdout.SetReadDeadline(deadline) // pipes have deadlines
	_ = stderr.SetReadDeadline(deadline)
	readers.Wait()
	_ = stdout.Close()
	_ = stderr.Close()
	close(p.gone)
}

// read forwards the messages on standard output and logs everything else. It keeps reading after the receiver
// has gone, so that a program blocked on a write can exit.
func (p *process) read(stdout *os.File) {
	defer close(p.lines)

	in := bufio.NewReaderSize(stdout, 64<<10)
	for {
		line, err := readLine(in, maxLine)
		message, plainText := splitMessage(line)
		if len(plainText) > 0 {
			p.outputLog.logStdout(plainText)
		}

		// An overlong line is a violation only if it holds a message. Plain text has just been logged.
		if errors.Is(err, errLongLine) && message != nil {
			p.readErr = RuleMessages.violated(fmt.Sprintf("lines of at most %d bytes", maxLine),
				"a longer one, which begins "+quoted(line)).
				withRemedy("bytes go into files, never through the pipes")
			return // the violation kills the process
		}

		if err != nil && !errors.Is(err, errLongLine) {
			return
		}
		if message == nil || p.exchanges.route(message) {
			continue
		}
		select {
		case p.lines <- message:
		case <-p.stopping:
		}
	}
}

// hasSurvivorsAfter reports whether other processes of the group are still alive after a timeout.
func (p *process) hasSurvivorsAfter(timeout time.Duration) bool {
	for startedAt := time.Now(); groupAlive(p.program.ID); time.Sleep(20 * time.Millisecond) {
		if time.Since(startedAt) >= timeout {
			return true
		}
	}
	return false
}

// isGone reports whether nothing is left of the process.
func (p *process) isGone() bool { return wait.Closed(p.gone) }

// signal sends s to the process group. It does nothing after the process has exited, because the group ID may have
// been reused.
func (p *process) signal(s syscall.Signal) {
	if !wait.Closed(p.exited) {
		_ = syscall.Kill(-p.program.ID, s)
	}
}

// send writes a line asynchronously and in order, since a program may respond before it has read everything.
// A write error is ignored: the request's timeout catches a program that does not read.
func (p *process) send(line []byte) {
	previous := p.written
	written := make(chan struct{})
	p.written = written
	go func() {
		<-previous
		_, _ = p.stdin.Write(line)
		close(written)
	}()
}

// next reads the next message, and handles any "more" messages before it. awaited maps each acceptable message type to
// the value to decode it into, and kind is the type that arrived. The error is a *ProtocolViolation, or the cause of
// ctx. If the process may send "more", next adds that type to awaited.
func (p *process) next(ctx context.Context, awaited map[string]any) (kind string, err error) {
	var request more
	if p.onMore != nil {
		awaited["more"] = &request
	}

	for {
		select {
		case line, ok := <-p.lines:
			if !ok {
				return "", p.eofError("a line with " + oneOf(awaited))
			}

			kind, err = parse(line, awaited)
			if err != nil {
				return "", cmp.Or(misplacedNotice(line), err)
			}

			if kind == "more" {
				if request.Samples < 1 {
					return "", RuleMessages.violated(`"more" with samples, 1 at least`, quoted(line))
				}
				p.onMore(request.Samples)
				request = more{} // so that a later message without a count does not repeat this one
				continue
			}
			return kind, nil
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// eofError explains why standard output has ended.
func (p *process) eofError(expected string) *ProtocolViolation {
	if p.readErr != nil {
		return new(*p.readErr) // each concurrent request gets its own
	}

	violation := &ProtocolViolation{
		Rule:     RuleAlive,
		Expected: expected,
		Remedy:   "a program reads standard input until it ends, and ends then",
	}
	if !wait.Within(drainTimeout, p.exited) {
		violation.Got = "the end of standard output, although the program lives"
		return violation
	}

	violation.Got = "the end of the program: " + p.status.String()
	switch p.status.ExitStatus() {
	case 0: // the remedy above applies
	case 126, 127: // the shell could not run the command
		violation.Remedy = "the command is run by /bin/sh in the directory that Hone was started in; a script needs what runs it, as in python3 generator.py"
	default:
		violation.Remedy = "standard error has the reason, if the program gave one"
	}
	return violation
}

// stopResult describes how a process was stopped.
type stopResult struct {
	elapsed time.Duration
	// signalled names the signal that was needed; it is empty if the process exited on its own.
	signalled string
}

// killTimeout is how long to wait for a process after SIGKILL. A process in uninterruptible sleep, in a GPU
// driver or on a network disk, never exits, and waiting for it would block the caller forever. It includes
// the grace of the process's group, and that of its other descendants.
const killTimeout = 5*time.Second + 2*supervisor.Grace

// awaitGone waits until the process is gone, and abandons it after killTimeout.
func (p *process) awaitGone() {
	if !wait.Within(killTimeout, p.gone) {
		p.outputLog.log.Error(
			"a killed process does not exit: it is blocked in the kernel; reboot this machine if this recurs")
	}
}

// stop shuts the process down gracefully, as docs/reference/protocol.md specifies, and waits until it is gone.
func (p *process) stop() (result stopResult) {
	defer activity.Hold()()

	startedAt := time.Now()
	p.closeStopping.Do(func() { close(p.stopping) })
	_ = p.stdin.Close()

	if !wait.Within(p.grace, p.exited) {
		result.signalled = "SIGTERM"
		p.signal(syscall.SIGTERM)
		if !wait.Within(p.grace, p.exited) {
			result.signalled = "SIGKILL"
			p.signal(syscall.SIGKILL)
		}
	}

	result.elapsed = time.Since(startedAt)
	p.awaitGone()
	return result
}

// awaitGoneOrAbandoned waits until the process is gone, or has been stopped and failed to exit in time.
func (p *process) awaitGoneOrAbandoned() {
	select {
	case <-p.gone:
	case <-p.stopping:
		wait.Within(2*p.grace+killTimeout, p.gone)
	}
}

// kill ends the process at once, and returns when it is gone.
func (p *process) kill() {
	p.closeStopping.Do(func() { close(p.stopping) })
	p.signal(syscall.SIGKILL)
	p.awaitGone()
}
