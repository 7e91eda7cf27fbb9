package analytics

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"

	"hone/internal/lists"
)

// queryProcess is the server's end of a child process that runs queries. child.go has the other end.
type queryProcess struct {
	command *exec.Cmd
	stdin   io.Writer
	stdout  *bufio.Reader
	stderr  cappedBuffer
}

// startProcess starts a query process. The caller must stop it.
func startProcess() (*queryProcess, error) {
	command, stdin, err := newChildCommand()
	if err != nil {
		return nil, err
	}
	stdout, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	growPipe(stdout)

	p := &queryProcess{
		command: command,
		stdin:   stdin,
		stdout:  bufio.NewReaderSize(stdout, pipeBufferSize),
		stderr:  cappedBuffer{limit: 16 << 10},
	}
	command.Stderr = &p.stderr
	return p, command.Start()
}

func (p *queryProcess) kill() { _ = p.command.Process.Kill() } // it may have exited

// stop kills the process, and waits until it has exited. It may be called again.
func (p *queryProcess) stop() {
	p.kill()
	_ = p.command.Wait()
}

// wait waits for the process to exit by itself. It returns a crashError if the process failed, or if cause is set.
func (p *queryProcess) wait(cause error) error {
	if err := errors.Join(cause, p.command.Wait()); err != nil {
		return &crashError{cause: err, stderr: string(p.stderr.kept)}
	}
	return nil
}

// exchange sends a request, and reads the line with the response. Cancelling the context kills the process.
func (p *queryProcess) exchange(ctx context.Context, q request) (response, error) {
	defer context.AfterFunc(ctx, p.kill)()

	encoded, err := json.Marshal(q)
	if err != nil {
		return response{}, err
	}
	_, writeErr := p.stdin.Write(append(encoded, '\n'))
	line, readErr := p.stdout.ReadBytes('\n')

	var reply response
	if err := cmp.Or(writeErr, readErr, json.Unmarshal(line, &reply)); err != nil {
		p.kill()
		return response{}, p.wait(err)
	}
	return reply, cmp.Or(ctx.Err(), reply.err())
}

// streamFromProcess runs a query in a process of its own, and copies the rows to w. It calls progressed after each
// transfer. Cancelling the context kills the process, which has exited when the function returns.
func streamFromProcess(ctx context.Context, q request, w io.Writer, progressed func()) error {
	p, err := startProcess()
	if err != nil {
		return err
	}
	defer p.stop()
	if _, err := p.exchange(ctx, q); err != nil {
		return err
	}

	// The wrappers hide ReadFrom and WriteTo, which would copy only 32 KiB at a time.
	defer context.AfterFunc(ctx, p.kill)()
	_, err = io.CopyBuffer(progressWriter{w, progressed}, struct{ io.Reader }{p.stdout}, make([]byte, pipeBufferSize))
	if err != nil {
		return err
	}

	err = p.wait(nil)
	var failure response
	if p.command.ProcessState.ExitCode() == streamFailed && json.Unmarshal(p.stderr.kept, &failure) == nil {
		return cmp.Or(failure.err(), err)
	}
	return err
}

// progressWriter calls a function after each write.
type progressWriter struct {
	w          io.Writer
	progressed func()
}

func (p progressWriter) Write(content []byte) (int, error) {
	defer p.progressed()
	return p.w.Write(content)
}

// result decodes the rows of a response, whose size the process has limited.
func (r *response) result() (Result, error) {
	result := Result{Columns: r.Columns, Rows: make([][]any, len(r.Rows)), Truncated: r.Truncated}
	for i, row := range r.Rows {
		cells := json.NewDecoder(bytes.NewReader(row))
		cells.UseNumber()
		if err := cells.Decode(&result.Rows[i]); err != nil {
			return Result{}, err
		}
	}
	return result, nil
}

// newChildCommand prepares a query process without starting it. The process exits when its standard input is closed.
func newChildCommand() (*exec.Cmd, io.Writer, error) {
	program, err := executablePath()
	if err != nil {
		return nil, nil, err
	}

	child := exec.Command(program)

	// childMain turns the garbage collector on; initialization makes no garbage.
	child.Env = []string{childEnv + "=1", "GOGC=off"}
	for _, name := range []string{"LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH"} {
		if value, ok := os.LookupEnv(name); ok {
			child.Env = append(child.Env, name+"="+value) // may be needed to find a recent C++ library
		}
	}
	child.WaitDelay = time.Second
	stdin, err := child.StdinPipe()
	return child, stdin, err
}

// err returns the response's error, if any.
func (r *response) err() error {
	switch {
	case r.Refusal != nil:
		return r.Refusal
	case r.Damaged:
		return fmt.Errorf("%w: %s", errDamaged, r.Failure)
	case r.Failure != "":
		return errors.New(r.Failure)
	}
	return nil
}

// crashError reports a query process that exited without a response: it ran out of memory or crashed.
type crashError struct {
	cause  error
	stderr string
}

func (e *crashError) Error() string {
	return fmt.Sprintf("the query process exited without a response: %v: %s",
		e.cause, cmp.Or(e.stderr, "no output on stderr"))
}

// executablePath returns a path to this executable. On Linux it stays valid after the file is replaced.
func executablePath() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// cappedBuffer is a buffer that keeps the first limit bytes and discards the rest. It must not embed bytes.Buffer,
// whose ReadFrom io.Copy would call instead of Write.
type cappedBuffer struct {
	kept  []byte
	limit int
}

func (b *cappedBuffer) Write(p []byte) (int, error) {
	b.kept = append(b.kept, lists.Head(p, b.limit-len(b.kept))...)
	return len(p), nil
}
