package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/internal/humanize"
	"hone/loop/decide"
	"hone/spec/usage"
)

// PolicyCommand returns `hone policy`.
func PolicyCommand() *cli.Command {
	return &cli.Command{
		Name:  "policy",
		Usage: "manage policies (settings that turn evidence into a sampling mixture)",
		Commands: []*cli.Command{
			cmdutil.PutCommand("policy",
				"\n\nCampaigns keep their current version until you run hone campaign policy.\n\n"+
					"With --canary 10%, they also try the new version on that share of every round, until a later version\nexists. Compare the two with hone policy canary, and end the canary with promote or withdraw.\n"+
					"Pins and bans cannot be edited while a canary runs: submit another canary instead.",
				append(editFlags("policy"), canaryFlag()), putPolicy),
			cmdutil.ShowCommand("policy"),
			cmdutil.ListCommand("policy"),
			historyCommand("policy", "careful", (*api.Client).PolicyHistory),
			policyCheckCommand(),
			policyDiffCommand(),
			rollbackCommand("policy",
				"Example:\n   hone policy rollback careful 3 --reason \"the last two made the worst slice worse\"",
				(*api.Client).RollbackPolicy, writeEdited),
			policyCanaryCommand(),
			policyPromoteCommand(),
			policyWithdrawCommand(),
			pinCommand(),
			unpinCommand(),
			banCommand(),
			unbanCommand(),
			policySimulateCommand(),
			explainCommand("policy"),
		},
	}
}

// putPolicy submits a policy document as the next version. With --canary, campaigns try that version on a share of each
// round.
func putPolicy(ctx context.Context, cmd *cli.Command, text []byte) error {
	editInfo, err := readEditFlags(cmd)
	if err != nil {
		return err
	}

	share := 0. // with a share of 0, PutCanary stores an ordinary version
	if cmd.IsSet("canary") {
		share, err = parseShareFlag("canary", cmd.String("canary"))
		if err != nil {
			return err
		}
	}

	put, err := cmdutil.NewClient(cmd).PutCanary(ctx, text, share, editInfo)
	return cmdutil.ShowResult(cmd, put, err, writePolicyPut)
}

// writePolicyPut prints the new version and the campaigns that do not use it yet.
func writePolicyPut(w io.Writer, put *api.PolicyPut) {
	cmdutil.WritePut(w, "policy", &put.Put)
	if put.Ended > 0 {
		fmt.Fprintf(w, "the canary %s@%d has ended\n", put.Name, put.Ended)
	}
	if put.Canary > 0 {
		writeCanaryPut(w, put)
		return
	}

	for _, user := range put.Campaigns {
		if user.Refused != "" {
			fmt.Fprintf(w, "campaign %s follows %s@%d, and cannot use this version: %s\n",
				user.Campaign, put.Name, user.Version, humanize.Printable(user.Refused))
			continue
		}
		fmt.Fprintf(w,
			"campaign %s follows %s@%d; to switch it to this version from its next round on: hone campaign policy %s %s@%d\n",
			user.Campaign, put.Name, user.Version, user.Campaign, put.Name, put.Version)
	}
}

func policyDiffCommand() *cli.Command {
	return &cli.Command{
		Name:      "diff",
		Usage:     "compare two versions of a policy, or a version with a file, setting by setting",
		ArgsUsage: "NAME [A [B]] | FILE | NAME[@VERSION] FILE | FILE FILE",
		Description: `A and B are version numbers. B defaults to the latest version, and A to the version before it. A
single FILE is compared with the latest version of the policy that it names. Comparing two files
needs no server. Settings are compared with defaults filled in; --text compares the documents
themselves, including comments, like diff -u.

Examples:
   hone policy diff careful
   hone policy diff careful 3 7 --text
   hone policy diff careful.yaml`,
		Flags: []cli.Flag{flags.Bool("text", "show a unified diff of the documents")},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			args := cmd.Args().Slice()
			if len(args) == 0 || len(args) > 3 {
				return cmdutil.Misusef(cmd, "takes NAME [A [B]]")
			}

			// Every form with a FILE has it last. A sole argument may also be the policy's NAME.
			mayBeName := len(args) == 1
			if len(args) <= 2 && isPolicyFile(args[len(args)-1], mayBeName) {
				return diffPolicyFile(ctx, cmd, args)
			}

			// The versions A and B. The server replaces a 0 with the default.
			var versions [2]int
			for i, s := range args[1:] {
				n, err := cmdutil.ParseCount([]string{"A", "B"}[i], s)
				if err != nil {
					return err
				}
				versions[i] = n
			}

			diff, err := cmdutil.NewClient(cmd).PolicyDiff(ctx, args[0], versions[0], versions[1])
			if err != nil {
				return err
			}
			return showDiff(cmd, diff, humanize.Versioned(diff.Name, diff.From), humanize.Versioned(diff.Name, diff.To))
		},
	}
}

// showDiff prints the differences between the policies with the labels from and to.
func showDiff(cmd *cli.Command, diff api.PolicyDiff, from, to string) error {
	return cmdutil.Show(cmd, diff, func(w io.Writer) {
		if cmd.Bool("text") {
			writeText(w, diff.Text)
		} else {
			writeChanges(w, diff.Changes, from, to)
		}
	})
}

func writeChanges(w io.Writer, changes []decide.PolicyChange, from, to string) {
	if len(changes) == 0 {
		fmt.Fprintf(w, "%s and %s have the same settings.\n", humanize.Printable(from), humanize.Printable(to))
		return
	}
	cmdutil.WriteList(w, []string{"KEY", from, to}, changes, func(c decide.PolicyChange) []string {
		return []string{c.Key, c.From, c.To}
	})
}

// writeText prints a document with terminal control sequences escaped.
func writeText(w io.Writer, text string) {
	for line := range strings.Lines(text) {
		fmt.Fprintln(w, humanize.Printable(strings.TrimRight(line, "\r\n")))
	}
}

// writeEdited prints the diff and new version from a command that changes a policy, such as rollback.
func writeEdited(w io.Writer, edited *api.PolicyEdited) {
	writeText(w, edited.Diff.Text)
	writePolicyPut(w, &edited.PolicyPut)
}

// parseShareFlag parses a share such as 10% or .1.
func parseShareFlag(flag, s string) (float64, error) {
	share, err := humanize.ParseShare(s)
	if err != nil || !(share > 0 && share < 1) {
		return 0, usage.Errorf("--%s is a share, as in 10%% or 0.1, not %q", flag, s)
	}
	return share, nil
}
