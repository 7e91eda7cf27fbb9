package cmdutil

import (
	"cmp"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/flags"
	"hone/internal/lists"
)

// RequireFlags returns a usage error if one of the flags is missing. The library's own check returns an error that
// cannot be distinguished from a failure.
func RequireFlags(cmd *cli.Command, flags ...string) error {
	for _, f := range flags {
		if !cmd.IsSet(f) {
			return Misusef(cmd, "needs --%s", f)
		}
	}
	return nil
}

// RejectFlags returns a usage error for the first of the flags that is set. The message continues with problem after
// the flag's name.
func RejectFlags(cmd *cli.Command, problem string, flags ...string) error {
	if flag, ok := lists.First(flags, cmd.IsSet); ok {
		return usage.Errorf("--%s%s", flag, problem)
	}
	return nil
}

// AuditFlags returns the flags that record the author of a change and its reason.
func AuditFlags() []cli.Flag {
	return []cli.Flag{
		flags.String("reason", "the `REASON` to record with the change"),
		AuthorFlag(),
	}
}

// AuthorFlag returns --author.
func AuthorFlag() cli.Flag {
	return &cli.StringFlag{
		Name:        "author",
		Usage:       "the `NAME` to record as the author",
		DefaultText: "your login name",
		Sources:     cli.EnvVars("HONE_AUTHOR"),
	}
}

// WithAuditFlags returns a command's own flags, followed by [AuditFlags].
func WithAuditFlags(own ...cli.Flag) []cli.Flag { return append(own, AuditFlags()...) }

// AuditInfo returns the author and reason from the flags. The author defaults to the login name.
func AuditInfo(cmd *cli.Command) api.Steer {
	return api.Steer{Author: cmp.Or(cmd.String("author"), api.DefaultAuthor()), Reason: cmd.String("reason")}
}

// EvalSetFlag returns the flag --eval-set of a command that compares models. preferred describes its default.
func EvalSetFlag(preferred string) cli.Flag {
	return flags.OptionalString("eval-set", "compare on the evaluation set `NAME`[@VERSION]", preferred)
}

// ObservationFlags returns the flags that select among the posted observations.
func ObservationFlags() []cli.Flag {
	return []cli.Flag{
		flags.OptionalString("since", "use only observations since `WHEN`: a date, or a duration such as 30d",
			"the newest week"),
		flags.String("source", "use only observations from the source `NAME`"),
	}
}
