package cmdutil

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Arguments returns the positional arguments, or a usage error unless there is exactly one per name. The names are
// those that the command's help shows, such as NAME and VERSION.
func Arguments(cmd *cli.Command, names ...string) ([]string, error) {
	if cmd.NArg() == len(names) {
		return cmd.Args().Slice(), nil
	}
	if len(names) == 0 {
		return nil, Misusef(cmd, "takes no argument, got %q", cmd.Args().First())
	}
	if cmd.NArg() < len(names) {
		return nil, Misusef(cmd, "needs %s", strings.Join(names[cmd.NArg():], " and "))
	}
	return nil, Misusef(cmd, "takes %s, but got the extra argument %q",
		strings.Join(names, " and "), cmd.Args().Get(len(names)))
}

// NoArgs returns an action that rejects positional arguments, and otherwise calls action.
func NoArgs(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		if _, err := Arguments(cmd); err != nil {
			return err
		}
		return action(ctx, cmd)
	}
}

// OneArg returns an action that requires one positional argument, and passes it to action. name identifies the
// argument in usage errors.
func OneArg(name string, action func(ctx context.Context, cmd *cli.Command, arg string) error) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		args, err := Arguments(cmd, name)
		if err != nil {
			return err
		}
		return action(ctx, cmd, args[0])
	}
}

// TwoArgs is like OneArg for two arguments.
func TwoArgs(
	first, second string, action func(ctx context.Context, cmd *cli.Command, a, b string) error,
) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		args, err := Arguments(cmd, first, second)
		if err != nil {
			return err
		}
		return action(ctx, cmd, args[0], args[1])
	}
}

// ParseModelVersion splits LINE@VERSION.
func ParseModelVersion(s string) (line, version string, err error) {
	line, version, ok := strings.Cut(s, "@")
	if !ok || line == "" || version == "" {
		return "", "", usage.Errorf("%q is not LINE@VERSION, as in detector@7", s)
	}
	return line, version, nil
}

// ParseCount parses a positive integer.
func ParseCount(argName, s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 {
		return 0, usage.Errorf("%s must be a positive integer, not %q", argName, s)
	}
	return n, nil
}

// namePrefix matches a command of the form NAME="CMD ...". Requiring lower case excludes environment assignments
// such as CUDA_VISIBLE_DEVICES=0.
var namePrefix = regexp.MustCompile(`^[a-z][a-z0-9_.-]*=(.*)`)

// RejectNamePrefix rejects NAME=CMD where only CMD is expected.
func RejectNamePrefix(argName, command string) error {
	if m := namePrefix.FindStringSubmatch(command); m != nil {
		return usage.Errorf("%s must be CMD without a NAME: %q, not %q", argName, m[1], command)
	}
	return nil
}

// SplitList splits a comma-separated list, trims the items and drops empty ones. It returns nil for an empty list.
func SplitList(names string) []string {
	return lists.Filter(lists.Map(strings.Split(names, ","), strings.TrimSpace), func(name string) bool {
		return name != ""
	})
}

// Misusef returns a usage error that points to the command's help. The command's name is the subject of the message,
// so format starts with a verb, as in "needs --to".
func Misusef(cmd *cli.Command, format string, args ...any) error {
	return usage.Errorf("%s %s (see %[1]s --help)", cmd.FullName(), fmt.Sprintf(format, args...))
}

// OnVersioned is like [OneArg] for an argument NAME[@VERSION]. The version is 0 if the argument has none.
func OnVersioned(
	argName string, action func(ctx context.Context, cmd *cli.Command, name string, version int) error,
) cli.ActionFunc {
	return OneArg(argName, func(ctx context.Context, cmd *cli.Command, arg string) error {
		name, version, err := usage.ParseVersioned(arg)
		if err != nil {
			return err
		}
		return action(ctx, cmd, name, version)
	})
}

// ParseDigests parses the positional arguments as digests.
func ParseDigests(cmd *cli.Command) (digests []loop.Digest, err error) {
	for _, text := range cmd.Args().Slice() {
		digest, err := sample.ParseDigest(text)
		if err != nil {
			return nil, usage.Errorf("%v", err)
		}
		digests = append(digests, digest)
	}
	return digests, nil
}
