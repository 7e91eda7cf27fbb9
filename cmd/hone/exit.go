package main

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
	"hone/internal/cli/worker"
	"hone/loop"
)

// Exit codes. 5 is reserved for authentication failures.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitConflict    = 4
	exitUnavailable = 6
	exitInterrupted = 130
)

// usage returns a usage error.
func usage(format string, args ...any) error {
	return &worker.Misuse{Message: fmt.Sprintf(format, args...)}
}

// usageFailed rewrites an error from the flag library as a usage error.
func usageFailed(c *cli.Context, err error, _ bool) error {
	message := err.Error()
	if name, ok := strings.CutPrefix(message, "flag provided but not defined: -"); ok {
		message = fmt.Sprintf("there is no flag --%s", strings.TrimLeft(name, "-"))
		if s := cli.SuggestFlag(c.Command.Flags, name, false); s != "" {
			message += ". Did you mean " + s + "?"
		}
	} else if m := badValue.FindStringSubmatch(message); m != nil {
		message = fmt.Sprintf("--%s: %s is not %s", m[2], m[1], expectedValue(c.Command.Flags, m[2]))
	}
	return usage("%s (see %s --help)", message, c.Command.HelpName)
}

// badValue matches the flag library's error for a value that does not parse.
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

// silentExit is the exit code of a child process that has already printed its own error.
type silentExit int

func (t silentExit) Error() string { return fmt.Sprintf("exit code %d", int(t)) }

// inconclusiveError wraps an error of a command that uses exit code 1 as a result. It turns exit code 1 into 2, as
// in grep and diff.
type inconclusiveError struct{ error }

func (u inconclusiveError) Unwrap() error { return u.error }

// exitCode prints err and returns the exit code for it.
func exitCode(ctx context.Context, err error, stderr io.Writer) int {
	if err == nil {
		return exitOK
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		return exitInterrupted
	}
	if code, ok := errors.AsType[silentExit](err); ok {
		return int(code)
	}
	message := err.Error()
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Unreached {
		message += " (hone serve starts one; --server or HONE_SERVER names another)"
	}
	fmt.Fprintln(stderr, "hone: "+message)
	if _, ok := errors.AsType[*worker.Misuse](err); ok {
		return exitUsage
	}
	switch {
	case errors.Is(err, loop.ErrNotFound):
		return exitNotFound
	case errors.Is(err, loop.ErrConflict):
		return exitConflict
	case errors.Is(err, loop.ErrUnavailable):
		return exitUnavailable
	}
	if _, ok := errors.AsType[inconclusiveError](err); ok {
		return exitUsage
	}
	return exitFailure
}
