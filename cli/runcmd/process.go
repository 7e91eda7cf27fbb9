package runcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"hone/internal/child"
)

// supervisor runs the command line $1 beside a watchdog, which kills the process group when descriptor 3 closes: after
// the command has ended, or when this process dies in any way.
const supervisor = `(trap '' INT TERM; read -r _ <&3; kill -s KILL 0) >/dev/null 2>&1 &
exec 3<&-
exec /bin/sh -ec "$1"`

// stopGrace is the time that an interrupted command has to save its state.
const stopGrace = 5 * time.Second

// jobEnvironment returns the variables of the project's setup and training job. They write to Hone for the user, so they
// keep the user's token. On a secure server they get no credentials of the lake (C34).
func (r *run) jobEnvironment() []string {
	if child.ReadOnly(r.client, nil) == nil {
		return os.Environ()
	}
	return child.Environment(append([]string{"HONE_SERVER", "HONE_TOKEN*"}, r.passEnv...)...)
}

// runCommand runs a shell command line in a process group of its own, and copies its output to out. No process of the
// group outlives the call. A failure's error has the last line of the output.
func runCommand(ctx context.Context, what, line string, environment []string, out io.Writer) error {
	watched, alive, err := os.Pipe()
	if err != nil {
		return err
	}
	defer watched.Close()
	defer alive.Close()
	output := &lastLines{to: out}
	cmd := child.Command(ctx, "/bin/sh", "-c", supervisor, "sh", line)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = environment, output, output, []*os.File{watched}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = stopGrace
	switch err := cmd.Run(); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && !errors.Is(err, exec.ErrWaitDelay): // a process that it left behind has kept the output open
		return fmt.Errorf("%s failed with %w%s", what, err, output.last())
	}
	return nil
}

// lastLines passes output on, and keeps its end.
type lastLines struct {
	to   io.Writer
	kept []byte
}

func (l *lastLines) Write(p []byte) (int, error) {
	l.kept = append(l.kept, p...)
	l.kept = l.kept[max(0, len(l.kept)-1024):]
	return l.to.Write(p)
}

// last returns the last line after a colon, or "" if there was no output.
func (l *lastLines) last() string {
	text := bytes.TrimSpace(l.kept)
	if len(text) == 0 {
		return ""
	}
	return ": " + string(text[bytes.LastIndexAny(text, "\r\n")+1:])
}
