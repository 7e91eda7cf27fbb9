package gpu

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"hone/gpuworker/program/child"
)

// ToolTimeout is the timeout for one run of a vendor's tool.
const ToolTimeout = 20 * time.Second

// runTool runs a vendor's tool and returns its standard output, also when it fails: nvidia-smi lists
// the GPUs that work and then exits with an error. A tool that is not installed prints nothing.
func runTool(ctx context.Context, program string, arguments ...string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", nil //nolint:nilerr // a machine without the tool has no GPU of that vendor
	}

	ctx, cancel := context.WithTimeout(ctx, ToolTimeout)
	defer cancel()

	command := child.Command(ctx, path, arguments...)
	command.WaitDelay = time.Second // it may hang in the kernel, where no signal reaches it
	out, err := command.Output()
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s does not answer: a card may have fallen off the bus", program)
	}

	if err != nil {
		stderr := ""
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			stderr = string(exit.Stderr)
		}
		return string(out), &toolError{program, cmp.Or(oneLine(string(out)), oneLine(stderr)), err}
	}
	return string(out), nil
}

// toolError is a vendor's tool that exited with an error, as opposed to one that hangs.
type toolError struct {
	program, output string
	err             error
}

func (e *toolError) Error() string { return fmt.Sprintf("%s: %v: %.300s", e.program, e.err, e.output) }
func (e *toolError) Unwrap() error { return e.err }

// isTimeout reports whether err is a tool's timeout. Running the tool again would only wait again.
func isTimeout(err error) bool {
	_, exited := errors.AsType[*toolError](err)
	return err != nil && !exited
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// parseNumber parses a reported value without its decimals and unit. It is -1 for "[N/A]" and the like.
func parseNumber[T int | int64](text string) T {
	text, _, _ = strings.Cut(strings.TrimSpace(text), " ")
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || !(f >= 0 && f < 1e15) {
		return -1
	}
	return T(f)
}
