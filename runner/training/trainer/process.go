package trainer

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"hone/dataset/files/labelstudio"
	"hone/gpuworker/program/child"
	"hone/internal/activity"
	"hone/internal/humanize"
)

// supervisor runs the command line $1 beside a watchdog, which kills the process group when descriptor 3 closes: after
// the command has ended, or when this process dies in any way. Descriptor 3 is a pipe that only this process writes.
//
// Launchers such as torchrun start their ranks in other sessions. So unless the pipe has a line, which says that the
// command has succeeded, the watchdog also kills the processes whose environment has the command's ID, $2. Only Linux
// lists those.
const supervisor = `(
	trap '' INT TERM
	read -r _ <&3 || for file in $(grep -lzx "HONE_COMMAND_ID=$2" /proc/[0-9]*/environ); do
		process=${file#/proc/}
		kill -s KILL "${process%/environ}"
	done
	kill -s KILL 0
) >/dev/null 2>&1 &
exec 3<&-
export HONE_COMMAND_ID="$2"
exec /bin/sh -ec "$1"`

// StopGrace is the time that an interrupted command has to save its state.
const StopGrace = 5 * time.Second

// jobEnvironment returns the variables of the project's setup and training job. They write to Hone for the user, so
// they keep the user's token. On a secure server they get no credentials of the lake (C34). Label Studio's token is
// theirs only if it is not Hone's.
func (t *Runner) jobEnvironment() []string {
	inherited := []string{"HONE_SERVER", "HONE_TOKEN*"}
	if child.ReadOnly(t.Client, nil) == nil {
		inherited = []string{"HONE_*", "AWS_*"}
	}
	if t.Nightly == nil || t.Nightly.LabelStudio == "" {
		inherited = append(inherited, labelstudio.TokenVariable)
	}
	return child.Environment(append(inherited, t.PassEnv...)...)
}

// runCommand runs a shell command line in a process group of its own, and copies its output to out. No process of the
// group outlives the call. A failure's error has the last line of the output.
func runCommand(ctx context.Context, description, line string, environment []string, out io.Writer) error {
	defer activity.Hold()()

	pipeReader, pipeWriter, err := os.Pipe()
	if err != nil {
		return err
	}
	defer pipeReader.Close()
	defer pipeWriter.Close()

	output := &tailWriter{out: out}
	cmd := child.Command(ctx, "/bin/sh", "-c", supervisor, "sh", line, rand.Text())
	cmd.Env = environment
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.ExtraFiles = []*os.File{pipeReader}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = StopGrace

	err = cmd.Run()
	if ctx.Err() != nil {
		return ctx.Err()
	}

	// ErrWaitDelay only means that a process left behind by the command has kept the output open.
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s failed with %w%s", description, err, output.lastLine())
	}

	// A command that succeeds may have started a service for other jobs, such as a shared SSH connection.
	_, _ = pipeWriter.WriteString("\n") // pipeReader is still open
	return nil
}

// tailWriter forwards output, and keeps its last kilobyte.
type tailWriter struct {
	out  io.Writer
	tail []byte
}

func (w *tailWriter) Write(p []byte) (int, error) {
	w.tail = append(w.tail, p...)
	w.tail = w.tail[max(0, len(w.tail)-1024):]
	return w.out.Write(p)
}

// lastLine returns ": " followed by the last line of the output, or "" if there was no output.
func (w *tailWriter) lastLine() string {
	text := bytes.TrimSpace(w.tail)
	return humanize.Optional(": %s", string(text[bytes.LastIndexAny(text, "\r\n")+1:]))
}

// labelWriter puts a label before each line, and writes only whole lines, so that parallel jobs stay readable.
type labelWriter struct {
	out     io.Writer
	label   string
	pending []byte
}

func (w *labelWriter) Write(p []byte) (int, error) {
	const maxLine = 64 << 10
	for _, b := range p {
		isEnd := b == '\n' || b == '\r' // a progress bar ends its lines with the latter
		if !isEnd {
			w.pending = append(w.pending, b)
		}
		if isEnd || len(w.pending) >= maxLine {
			w.flush()
		}
	}
	return len(p), nil
}

// flush writes the pending line, unless it is empty.
func (w *labelWriter) flush() {
	if len(w.pending) > 0 {
		fmt.Fprintf(w.out, "%s%s\n", w.label, w.pending)
		w.pending = w.pending[:0]
	}
}
