package campaigncmd

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/decide"
	"hone/spec/usage"
)

// Policies and spaces share the commands of this file. The parameter kind is "policy" or "space".

func editFlags(kind string) []cli.Flag {
	return append(cmdutil.AuditFlags(),
		flags.OptionalInt("expect", "fail with exit code 4 unless `VERSION` is the "+kind+"'s latest", "no check"))
}

// readEditFlags reads the flags of editFlags: the author, the reason and the expected latest version.
func readEditFlags(cmd *cli.Command) (api.Because, error) {
	audit := cmdutil.AuditInfo(cmd)
	out := api.Because{Author: audit.Author, Reason: audit.Reason, Expected: cmd.Int("expect")}
	if cmd.IsSet("expect") && out.Expected < 1 {
		return out, usage.Errorf("--expect must be at least 1, not %d", out.Expected)
	}
	return out, nil
}

func historyCommand(
	kind, example string, get func(*api.Client, context.Context, string) (api.PolicyHistory, error),
) *cli.Command {
	return &cli.Command{
		Name:        "history",
		Usage:       "list a " + kind + "'s versions with time, author, reason and changes",
		ArgsUsage:   "NAME",
		Description: "Example:\n   hone " + kind + " history " + example,
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			history, err := get(cmdutil.NewClient(cmd), ctx, name)
			return cmdutil.ShowResult(cmd, history, err, writeHistory)
		}),
	}
}

func writeHistory(w io.Writer, history *api.PolicyHistory) {
	rows := make([][]string, len(history.Versions))
	for i, v := range history.Versions {
		rows[i] = cmdutil.Row(v.Version, humanize.UTC(v.At), cmp.Or(v.Author, v.Owner),
			summariseChanges(i == 0, v.Changes), v.Reason)
	}
	cmdutil.WriteTable(w, []string{"VERSION", "PUT", "BY", "CHANGED", "WHY"}, rows)
}

// summariseChanges describes a version's changes in one line.
func summariseChanges(first bool, changes []decide.PolicyChange) string {
	const maxShown = 3
	switch {
	case first:
		return "the first"
	case len(changes) == 0:
		return "nothing"
	}
	return strings.Join(humanize.Abbreviate(lists.Map(changes, decide.PolicyChange.String), maxShown), "; ")
}

// rollbackCommand returns a rollback command. details ends its help.
func rollbackCommand[T any](
	kind, details string,
	send func(*api.Client, context.Context, string, api.Rollback) (T, error),
	write func(io.Writer, *T),
) *cli.Command {
	return &cli.Command{
		Name:      "rollback",
		Usage:     "restore an older version of a " + kind + " as the next version",
		ArgsUsage: "NAME VERSION",
		Description: "No version is ever deleted. The command fails if the latest version already has the same content.\n\n" +
			details,
		Flags: editFlags(kind),
		Action: cmdutil.TwoArgs("NAME", "VERSION", func(
			ctx context.Context, cmd *cli.Command, name, number string,
		) error {
			version, err := cmdutil.ParseCount("VERSION", number)
			if err != nil {
				return err
			}
			if err := cmdutil.RequireFlags(cmd, "reason"); err != nil {
				return err
			}

			reason, err := readEditFlags(cmd)
			if err != nil {
				return err
			}
			edited, err := send(cmdutil.NewClient(cmd), ctx, name, api.Rollback{Version: version, Because: reason})
			return cmdutil.ShowResult(cmd, edited, err, write)
		}),
	}
}
