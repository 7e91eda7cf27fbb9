package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/request"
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
func OnUsageError(_ context.Context, cmd *cli.Command, err error, _ bool) error {
	message := err.Error()
	if name, ok := strings.CutPrefix(message, "flag provided but not defined: -"); ok {
		message = "there is no flag --" + name
		if s := cli.SuggestFlag(cmd.Flags, name, false); s != "" {
			message += ". Did you mean " + s + "?"
		}
	} else if name, ok := strings.CutPrefix(message, missingValue); ok {
		message = missingValue + strings.TrimLeft(name, "-")
	} else if m := badValue.FindStringSubmatch(message); m != nil {
		message = describeBadValue(cmd.Flags, m[2], m[1])
	}
	return usage.Errorf("%s (see %s --help)", message, cmd.FullName())
}

// badValue matches the flag library's error for a value that does not parse. Its groups are the value and the flag.
var badValue = regexp.MustCompile(`^invalid value (".*") for flag -([\w-]+): `)

// missingValue precedes the flag's name in the library's error for a flag at the end of the command line.
const missingValue = "flag needs an argument: -"

// describeBadValue returns the message for a quoted value that the named flag cannot parse.
func describeBadValue(flags []cli.Flag, name, value string) string {
	flag, _ := lists.First(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
	expected := "a valid value"
	switch flag.(type) {
	case *cli.BoolFlag:
		return fmt.Sprintf("invalid boolean value %s for -%s: parse error", value, name)
	case *cli.IntFlag, *cli.Int64Flag:
		expected = "a whole number"
	case *cli.Uint64Flag:
		expected = "a non-negative whole number"
	case *cli.FloatFlag:
		expected = "a number"
	case *cli.DurationFlag:
		expected = "a duration, such as 90s or 5m"
	}
	return fmt.Sprintf("--%s: %s is not %s", name, value, expected)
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
