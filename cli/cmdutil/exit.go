package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/loop"
	"hone/runner/generation/request"
	"hone/spec/usage"
)

// Exit codes. 5 is reserved for authentication failures.
const (
	ExitOK          = 0
	ExitFailure     = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitConflict    = 4
	ExitUnavailable = 6
	ExitWorse       = 7 // hone model compare: the new model is significantly worse
	ExitInterrupted = 130
)

// OnUsageError rewrites an error from the flag library as a usage error.
func OnUsageError(c *cli.Context, err error, _ bool) error {
	message := err.Error()
	if name, ok := strings.CutPrefix(message, "flag provided but not defined: -"); ok {
		message = "there is no flag --" + strings.TrimLeft(name, "-")
		if s := cli.SuggestFlag(c.Command.Flags, name, false); s != "" {
			message += ". Did you mean " + s + "?"
		}
	} else if m := badValue.FindStringSubmatch(message); m != nil {
		message = fmt.Sprintf("--%s: %s is not %s", m[2], m[1], expectedValue(c.Command.Flags, m[2]))
	}
	return usage.Errorf("%s (see %s --help)", message, c.Command.HelpName)
}

// badValue matches the flag library's error for a value that does not parse. Its groups are the value and the flag.
var badValue = regexp.MustCompile(`^invalid value (".*") for flag -([\w-]+): `)

// expectedValue describes the values that a flag accepts.
func expectedValue(flags []cli.Flag, name string) string {
	for _, f := range flags {
		if !slices.Contains(f.Names(), name) {
			continue
		}

		switch f.(type) {
		case *cli.IntFlag, *cli.Int64Flag:
			return "a whole number"
		case *cli.Uint64Flag:
			return "a non-negative whole number"
		case *cli.Float64Flag:
			return "a number"
		case *cli.DurationFlag:
			return "a duration, such as 90s or 5m"
		}
	}

	return "a valid value"
}

// SilentExit is an error that only sets the exit code, because the command or a child process has already reported
// the failure.
type SilentExit int

func (t SilentExit) Error() string { return fmt.Sprintf("exit code %d", int(t)) }

// InconclusiveError wraps an error of a command that uses exit code 1 as a result. It turns exit code 1 into 2, as
// in grep and diff.
type InconclusiveError struct{ Err error }

func (e InconclusiveError) Error() string { return e.Err.Error() }

func (e InconclusiveError) Unwrap() error { return e.Err }

// ExitCode prints err and returns the exit code for it.
func ExitCode(ctx context.Context, err error, stderr io.Writer) int {
	if err == nil {
		return ExitOK
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return ExitInterrupted
	}
	if code, ok := errors.AsType[SilentExit](err); ok {
		return int(code)
	}

	message := err.Error()
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Unreached {
		message += " (hone serve starts one; --server or HONE_SERVER names another)"
	}

	fmt.Fprintln(stderr, "hone: "+message)
	if _, ok := errors.AsType[*usage.Error](err); ok {
		return ExitUsage
	}

	switch {
	case errors.Is(err, loop.ErrNotFound), request.IsGone(err):
		return ExitNotFound
	case errors.Is(err, loop.ErrConflict):
		return ExitConflict
	case errors.Is(err, loop.ErrUnavailable):
		return ExitUnavailable
	}

	if _, ok := errors.AsType[InconclusiveError](err); ok {
		return ExitUsage
	}
	return ExitFailure
}
