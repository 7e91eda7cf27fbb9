package campaigncmd

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/decide"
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
	kind, example, argument string, get func(context.Context, *cli.Command, string) (api.PolicyHistory, error),
) *cli.Command {
	return &cli.Command{
		Name:        "history",
		Usage:       "list a " + kind + "'s versions with time, author, reason and changes",
		ArgsUsage:   argument,
		Description: "Example:\n   hone " + kind + " history " + example,
		Action: cmdutil.OneArg(argument, func(ctx context.Context, cmd *cli.Command, name string) error {
			history, err := get(ctx, cmd, name)
			return cmdutil.ShowResult(cmd, history, err, writeHistory)
		}),
	}
}

func writeHistory(w io.Writer, history *api.PolicyHistory) {
	rows := make([][]string, len(history.Versions))
	for i, v := range history.Versions {
		rows[i] = cmdutil.Row(v.Version, humanize.UTC(v.At), cmp.Or(v.Author, v.Owner),
			humanize.Optional("rollback to %d: ", v.Restores)+summariseChanges(i == 0, v.Changes), v.Reason)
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

// readRollback returns the request to restore a version, with the flags of editFlags. It needs a reason.
func readRollback(cmd *cli.Command, version int) (api.Rollback, error) {
	if err := cmdutil.RequireFlags(cmd, "reason"); err != nil {
		return api.Rollback{}, err
	}
	why, err := readEditFlags(cmd)
	return api.Rollback{Version: version, Because: why}, err
}
