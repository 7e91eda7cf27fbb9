package datacmd

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/gpuworker/program/pythonpackage"
)

var errEncoder = errors.New("the encoder failed")

// encoderName returns the value of --encoder. As in hone tag, "none" means no encoder.
func encoderName(cmd *cli.Command) string {
	if name := cmd.String("encoder"); name != "none" {
		return name
	}
	return ""
}

// encoder is the Python process of --encoder. It runs a pretrained model that scores each round's samples for their
// likeness to the real examples, and posts the scores as a training job would.
type encoder struct {
	python *pythonpackage.Python
	stdin  io.WriteCloser
	cancel context.CancelFunc
	// wait returns the result of the process, and may be called repeatedly.
	wait func() error
}

// startEncoder returns once the model is loaded, so that a wrong name or a missing package is reported before a
// campaign exists.
func (m *makeRun) startEncoder(ctx context.Context, cmd *cli.Command) (*encoder, error) {
	python, err := pythonpackage.Open(ctx, "--encoder")
	if err != nil {
		return nil, err
	}
	m.notef("Loading the encoder %s. The campaign advances only while this command runs.", encoderName(cmd))

	ctx, cancel := context.WithCancel(ctx)
	program := python.Command(ctx, flags.Servers(cmd), "hone.tag._likeness", encoderName(cmd))
	program.Stderr = os.Stderr // unlike m.stderr, a file can safely be shared with the progress bar
	program.Cancel = func() error { return program.Process.Kill() }

	e := &encoder{python: python, cancel: cancel, wait: sync.OnceValue(program.Wait)}
	if err := e.start(program); err != nil {
		e.stop()
		return nil, err
	}
	return e, nil
}

// start starts the process, and waits until it prints the line "ready" or exits.
func (e *encoder) start(program *exec.Cmd) error {
	stdout, err := program.StdoutPipe()
	if err != nil {
		return err
	}
	e.stdin, err = program.StdinPipe()
	if err != nil {
		return err
	}
	if err := program.Start(); err != nil {
		return err
	}

	lines := bufio.NewScanner(stdout)
	for lines.Scan() {
		if lines.Text() == "ready" {
			return nil
		}
	}

	err = e.wait()
	if code := program.ProcessState.ExitCode(); code > 0 { // the process has printed its error
		return cmdutil.SilentExit(code)
	}
	return fmt.Errorf("--encoder: %w", err)
}

func (e *encoder) stop() {
	e.cancel()
	_ = e.wait()
	e.python.Close()
}

// followWithEncoder follows the campaign while the encoder, if there is one, scores its rounds. It fails if the encoder
// does, because the campaign would wait for ever.
func (m *makeRun) followWithEncoder(ctx context.Context, e *encoder) error {
	if e == nil {
		return m.follow(ctx)
	}

	// The encoder waits for one line of JSON that says what to score.
	err := json.NewEncoder(e.stdin).Encode(map[string]string{
		"campaign":   m.request.Campaign.Name,
		"reference":  m.real.Dataset,
		"model_line": m.request.Campaign.LearnFrom[0].ModelLine,
	})
	if err != nil {
		return fmt.Errorf("--encoder: %w", err)
	}

	following, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if err := e.wait(); err != nil {
			cancel(fmt.Errorf("%w (%w); the campaign waits until you repeat the command", errEncoder, err))
		}
	}()
	return m.follow(following)
}
