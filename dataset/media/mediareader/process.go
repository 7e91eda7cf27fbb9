package mediareader

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"hone/dataset/media/mediafile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

const (
	fileTimeout = 5 * time.Minute
	idleTimeout = time.Minute
	// maxOutput bounds a preview or a converted clip.
	maxOutput = 256 << 20
	// bootstrap runs the source that begins standard input. The working folder must not shadow a library.
	bootstrap = "import sys; sys.path[:] = filter(None, sys.path); exec(sys.stdin.buffer.read(%d))"
)

//go:embed media_reader.py
var source []byte

// inherited matches the variables by which Python finds its packages.
var inherited = regexp.MustCompile(`^(PATH|HOME|TMPDIR|LD_LIBRARY_PATH|PYTHON\w*|PYENV_\w+|VIRTUAL_ENV|CONDA_PREFIX)=`)

// request and response are the lines of the protocol, which media_reader.py describes.
type request struct {
	Kind    mediafile.Kind `json:"kind"`
	Size    int            `json:"size"`
	Check   bool           `json:"check"`
	Preview bool           `json:"preview"`
	Frame   int            `json:"frame"`
	Play    bool           `json:"play"`
	Memory  int64          `json:"memory,omitempty"`
}

type response struct {
	Reading
	// Missing names a package, and Unsupported says what the libraries lack.
	Missing, Unsupported string
	Size                 int
	// Exhausted accompanies a Problem that more memory may solve.
	Exhausted bool
}

type process struct {
	cmd       *exec.Cmd
	input     io.Writer
	output    *bufio.Reader
	idleTimer *time.Timer
}

var (
	// idleMu guards idle. The last process is used first, so that the others can time out.
	idleMu sync.Mutex
	idle   []*process
)

// call sends a file to a process with its share of the memory. If that is too little, or the process ends, the file
// gets a second one, which runs alone.
func call(ctx context.Context, m loop.Member, r request) (*Reading, error) {
	r.Kind = cmp.Or(mediafile.KindOf(m), mediafile.Array)
	r.Size = len(m.Bytes)
	b := currentBudget.Load()
	tooLarge := &Reading{Problem: fmt.Sprintf(
		"needs more than %d MiB to be decoded; a server with a greater --memory allows up to %d GiB",
		b.single>>20, maxMemory>>30)}
	if int64(r.Size) >= b.single {
		return tooLarge, nil
	}

	isLarge := int64(r.Size) > b.share/4
	answer, err := b.attempt(ctx, m, r, isLarge)
	if err == nil && (answer == nil || (answer.Exhausted && !isLarge)) {
		answer, err = b.attempt(ctx, m, r, true /* alone */)
	}

	switch {
	case err != nil:
		return nil, err
	case answer == nil:
		return &Reading{Problem: fmt.Sprintf("crashes its decoder, or takes more than %v", fileTimeout)}, nil
	case answer.Exhausted:
		return tooLarge, nil
	case answer.Unsupported != "":
		return nil, fmt.Errorf("%s %w: %s", m.Ext, ErrUnsupported, answer.Unsupported)
	}
	return &answer.Reading, nil
}

// attempt sends a file to one process. The response is nil if the process has ended.
func (b *budget) attempt(ctx context.Context, m loop.Member, r request, alone bool) (*response, error) {
	slots := int64(1)
	r.Memory = b.share
	if alone {
		slots = b.processes
		r.Memory = b.single
	}
	if err := b.slots.Acquire(ctx, slots); err != nil {
		return nil, err
	}
	defer b.slots.Release(slots)

	p, err := acquire(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading %s needs %w", m.Ext, err)
	}
	if alone {
		stopIdle() // they keep some of their memory
	}

	// A process that lacks a package is not kept, so that the next one sees what has been installed meanwhile.
	answer, err := p.exchange(ctx, r, m.Bytes)
	if err == nil && answer.Missing == "" && !answer.Exhausted {
		p.release()
	} else {
		p.stop()
	}

	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, nil //nolint:nilerr // the caller reports a crash as a problem of the file
	case answer.Missing != "":
		return nil, fmt.Errorf("reading %s needs a Python package: %s -m pip install %s",
			m.Ext, humanize.ShellQuote(p.cmd.Path), humanize.ShellQuote(answer.Missing))
	}
	return answer, nil
}

// stopIdle stops the processes that wait for a file.
func stopIdle() {
	idleMu.Lock()
	defer idleMu.Unlock()
	for _, p := range idle {
		p.idleTimer.Stop()
		p.stop()
	}
	idle = nil
}

// acquire returns an idle process, or starts one.
func acquire(ctx context.Context) (*process, error) {
	idleMu.Lock()
	if last := len(idle) - 1; last >= 0 {
		defer idleMu.Unlock()
		p := idle[last]
		idle = idle[:last]
		p.idleTimer.Stop()
		return p, nil
	}
	idleMu.Unlock()

	// Prefer a Python that has NumPy. Without one, the first that works names the missing package.
	candidates := PythonCandidates()
	for _, needsNumPy := range []bool{true, false} {
		for _, python := range candidates {
			if p, err := start(ctx, python, needsNumPy); err == nil {
				return p, nil
			}
		}
	}
	return nil, fmt.Errorf("a Python of version 3.11 or newer, and %s did not start: install Python, or name it in HONE_PYTHON",
		humanize.List(candidates))
}

// PythonCandidates lists the interpreters to try: HONE_PYTHON, or else that of the environment into which pip has
// installed this binary, and those in PATH.
func PythonCandidates() []string {
	if configured := os.Getenv("HONE_PYTHON"); configured != "" {
		return []string{configured}
	}
	candidates := []string{"python3", "python"}
	if self, err := os.Executable(); err == nil {
		return append([]string{filepath.Join(filepath.Dir(self), "python3")}, candidates...)
	}
	return candidates
}

// start starts a process, and checks that it responds.
func start(ctx context.Context, python string, needsNumPy bool) (*process, error) {
	cmd := exec.CommandContext(context.WithoutCancel(ctx), python, "-c", fmt.Sprintf(bootstrap, len(source)))
	cmd.Env = append(lists.Filter(os.Environ(), inherited.MatchString), "OPENBLAS_NUM_THREADS=1")
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := cmp.Or(inputErr, outputErr, cmd.Start()); err != nil {
		return nil, err
	}

	p := &process{cmd: cmd, input: input, output: bufio.NewReader(output)}
	_, _ = input.Write(source) // the exchange fails if this has
	answer, err := p.exchange(ctx, request{Kind: mediafile.Array}, nil)
	if err == nil && needsNumPy && answer.Missing != "" {
		err = errors.New("it lacks NumPy")
	}
	if err != nil {
		p.stop()
		return nil, err
	}
	return p, nil
}

// exchange sends one request. After an error, the process is unusable.
func (p *process) exchange(ctx context.Context, r request, content []byte) (*response, error) {
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = p.cmd.Process.Kill() })()

	if err := json.NewEncoder(p.input).Encode(r); err != nil {
		return nil, err
	}
	if _, err := p.input.Write(content); err != nil {
		return nil, err
	}
	line, err := p.output.ReadBytes('\n')
	if err != nil {
		return nil, err
	}

	answer := new(response)
	if err := json.Unmarshal(line, answer); err != nil {
		return nil, err
	}
	if answer.Size < 0 || answer.Size > maxOutput {
		return nil, fmt.Errorf("a response of %d bytes", answer.Size)
	}
	if answer.Size > 0 {
		answer.Preview = make([]byte, answer.Size)
		_, err = io.ReadFull(p.output, answer.Preview)
	}
	return answer, err
}

// release keeps a process for the next file.
func (p *process) release() {
	idleMu.Lock()
	defer idleMu.Unlock()

	idle = append(idle, p)
	p.idleTimer = time.AfterFunc(idleTimeout, func() {
		idleMu.Lock()
		defer idleMu.Unlock()
		if i := slices.Index(idle, p); i >= 0 {
			idle = slices.Delete(idle, i, i+1)
			p.stop()
		}
	})
}

func (p *process) stop() {
	_ = p.cmd.Process.Kill() // it may have ended
	_ = p.cmd.Wait()
}
