package program

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"hone/internal/child"
	"hone/internal/wait"
)

// drained is how long the pipes of an exited program may stay open: a detached child (setsid) could hold them
// forever.
const drained = 500 * time.Millisecond

// process is one run of a program: a process group of its own, and three pipes.
type process struct {
	cmd *exec.Cmd
	// grace is the delay between closing standard input and SIGTERM, and between SIGTERM and SIGKILL.
	grace time.Duration
	stdin *os.File
	// lines carries the messages from standard output and is closed at its end. If the reader stopped early, cut
	// holds the reason.
	lines     chan []byte
	cut       *ProtocolViolation
	outputLog *outputLog
	// stopping is closed when lines no longer has a receiver.
	stopping chan struct{}
	once     sync.Once
	// exited is closed when the process has exited; gone, when the rest of its group has been killed and its pipes
	// are closed too.
	exited, gone chan struct{}
	// taken and lost apply to an idle process: taken claims it, and lost is closed if it exits or sends an
	// unsolicited message.
	taken, lost chan struct{}
	// exchanges are its outstanding requests.
	exchanges exchanges
	// loaded is the startup time. It is reset once it has been reported with a unit. Once the process has a request,
	// the pool's mu guards this field and the next three.
	loaded time.Duration
	// warm lists the warmUp keys of the requests that it has had.
	warm []string
	// failed counts consecutive "failed" responses, and fails is the time of the first.
	failed int
	fails  time.Time
	// survivors reports that other processes of its group outlived it.
	survivors bool
	// resident is the process's entry in its Room, if any. tried reports that it has been given a unit.
	resident *resident
	tried    bool
	// more handles a "more" message; it is nil if the process may not send one.
	more func(samples int)
	// asked counts the outstanding requests, and last is closed when the newest finishes. room is how many more
	// samples the process has requested, alone disables pipelining for now, and broken means that it is being
	// terminated. The pool's mu guards these fields.
	asked, room   int
	last          chan struct{}
	alone, broken bool
	// written is closed when all sent lines have been written.
	written chan struct{}
}

// closed is a channel that is already closed.
var closed = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// start runs a shell command line in the given environment. The caller must stop or kill the process.
func start(typed string, environment []string, grace time.Duration, k *reaper, log *slog.Logger) (*process, error) {
	var ours, theirs [3]*os.File
	closeAll := func(files [3]*os.File) {
		for _, f := range files {
			if f != nil {
				_ = f.Close()
			}
		}
	}
	for i := range ours {
		read, write, err := os.Pipe()
		if err != nil {
			closeAll(ours)
			closeAll(theirs)
			return nil, fmt.Errorf("start: %w", err)
		}
		if ours[i], theirs[i] = read, write; i == 0 {
			ours[i], theirs[i] = write, read
		}
	}
	cmd := child.Command(context.Background(), "/bin/sh", "-c", registration+command(typed))
	cmd.Env = environment
	cmd.ExtraFiles = []*os.File{k.input}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = theirs[0], theirs[1], theirs[2]
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	err := cmd.Start()
	closeAll(theirs)
	if err != nil {
		closeAll(ours)
		return nil, fmt.Errorf("start: %w", err)
	}
	p := &process{cmd: cmd, grace: grace, stdin: ours[0], lines: make(chan []byte),
		outputLog: &outputLog{log: log.With("pid", cmd.Process.Pid)},
		stopping:  make(chan struct{}), exited: make(chan struct{}), gone: make(chan struct{}),
		taken: make(chan struct{}), lost: make(chan struct{}), last: closed, written: closed}
	var readers sync.WaitGroup
	readers.Go(func() { p.read(ours[1]) })
	readers.Go(func() { p.outputLog.listen(ours[2]) })
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(p.exited)
		if p.survivors = p.left(); p.survivors {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		}
		k.ended(cmd.Process.Pid)
		_ = p.stdin.Close()
		soon := time.Now().Add(drained)
		_ = ours[1].SetReadDeadline(soon) // pipes have deadlines
		_ = ours[2].SetReadDeadline(soon)
		readers.Wait()
		_ = ours[1].Close()
		_ = ours[2].Close()
		close(p.gone)
	}()
	return p, nil
}

// read forwards the messages on standard output and logs everything else. It keeps reading after the receiver
// has gone, so that a program blocked on a write can exit.
func (p *process) read(stdout *os.File) {
	defer close(p.lines)
	in := bufio.NewReaderSize(stdout, 64<<10)
	for {
		line, err := readLine(in, maxLine)
		of, rest := message(line)
		if len(rest) > 0 {
			p.outputLog.print(rest)
		}
		if errors.Is(err, errLongLine) && of != nil {
			p.cut = &ProtocolViolation{Rule: RuleMessages, Expected: fmt.Sprintf("lines of at most %d bytes", maxLine),
				Got: "a longer one, which begins " + quoted(line), Remedy: "bytes go into files, never through the pipes"}
			return // the violation kills the process
		}
		if err != nil && !errors.Is(err, errLongLine) {
			return
		}
		if of == nil || p.exchanges.route(of) {
			continue
		}
		select {
		case p.lines <- of:
		case <-p.stopping:
		}
	}
}

// left reports whether other processes of the group outlived this one. It waits briefly, since they may be
// about to exit.
func (p *process) left() bool {
	for began := time.Now(); groupLives(p.cmd.Process.Pid); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) >= drained {
			return true
		}
	}
	return false
}

// isGone reports whether nothing is left of the process.
func (p *process) isGone() bool { return wait.Closed(p.gone) }

// signal sends s to the process group, which misses descendants that have left it. It does nothing after the
// process has exited, because the group ID may have been reused.
func (p *process) signal(s syscall.Signal) {
	if !wait.Closed(p.exited) {
		_ = syscall.Kill(-p.cmd.Process.Pid, s)
	}
}

// send writes a line asynchronously and in order, since a program may respond before it has read everything.
// The timeout catches a program that does not read.
func (p *process) send(line []byte) {
	before, written := p.written, make(chan struct{})
	p.written = written
	go func() {
		<-before
		_, _ = p.stdin.Write(line)
		close(written)
	}()
}

// next reads the next message, as parse does. Its error is a *ProtocolViolation, or the cause of ctx.
func (p *process) next(ctx context.Context, awaited map[string]any) (kind string, err error) {
	var wish more
	if p.more != nil {
		awaited["more"] = &wish
	}
	for {
		select {
		case l, ok := <-p.lines:
			if !ok {
				return "", p.eofError("a line with " + oneOf(awaited))
			}
			if kind, err = parse(l, awaited); err != nil {
				return "", cmp.Or(misplacedNotice(l), err)
			}
			if kind == "more" {
				if wish.Samples < 1 {
					return "", &ProtocolViolation{Rule: RuleMessages, Expected: `"more" with samples, 1 at least`, Got: quoted(l)}
				}
				p.more(wish.Samples)
				continue
			}
			return kind, nil
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// eofError explains why standard output has ended.
func (p *process) eofError(expected string) error {
	if p.cut != nil {
		return new(*p.cut) // each concurrent request gets its own
	}
	b := &ProtocolViolation{Rule: RuleAlive, Expected: expected, Remedy: "a program reads standard input until it ends, and ends then"}
	if !wait.Within(drained, p.exited) {
		b.Got = "the end of standard output, although the program lives"
		return b
	}
	b.Got = "the end of the program: " + p.cmd.ProcessState.String()
	switch p.cmd.ProcessState.ExitCode() {
	case 0:
	case 126, 127: // the shell could not run the command
		b.Remedy = "the command is run by /bin/sh in the directory that Hone was started in; a script needs what runs it, as in python3 generator.py"
	default:
		b.Remedy = "standard error has the reason, if the program gave one"
	}
	return b
}

// ending describes how a process was stopped.
type ending struct {
	took time.Duration
	// signalled names the signal that was needed; it is empty if the process exited on its own.
	signalled string
}

// killTimeout is how long to wait for a process after SIGKILL. A process in uninterruptible sleep, in a GPU
// driver or on a network disk, never exits, and waiting for it would block the caller forever.
const killTimeout = 10 * time.Second

// awaitGone waits until the process is gone, and abandons it after killTimeout.
func (p *process) awaitGone() {
	if !wait.Within(killTimeout, p.gone) {
		p.outputLog.log.Error("a killed process does not exit: it is blocked in the kernel; reboot this machine if this recurs")
	}
}

// stop shuts the process down gracefully, as docs/generators.md specifies, and waits until it is gone.
func (p *process) stop() (e ending) {
	began := time.Now()
	p.once.Do(func() { close(p.stopping) })
	_ = p.stdin.Close()
	if !wait.Within(p.grace, p.exited) {
		e.signalled = "SIGTERM"
		p.signal(syscall.SIGTERM)
		if !wait.Within(p.grace, p.exited) {
			e.signalled = "SIGKILL"
			p.signal(syscall.SIGKILL)
		}
	}
	e.took = time.Since(began)
	p.awaitGone()
	return e
}

// ends waits until the process is gone, or has been stopped and failed to exit in time.
func (p *process) ends() {
	select {
	case <-p.gone:
	case <-p.stopping:
		wait.Within(2*p.grace+killTimeout, p.gone)
	}
}

// kill ends the process at once, and returns when it is gone.
func (p *process) kill() {
	p.once.Do(func() { close(p.stopping) })
	p.signal(syscall.SIGKILL)
	p.awaitGone()
}
