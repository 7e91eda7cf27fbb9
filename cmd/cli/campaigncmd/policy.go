package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/loop/decide"
)

// PolicyCommand returns `hone policy`.
func PolicyCommand() *cli.Command {
	return &cli.Command{
		Name:  "policy",
		Usage: "manage policies (settings that turn evidence into a sampling mixture)",
		Commands: []*cli.Command{
			policyPutCommand(),
			policyShowCommand(),
			cmdutil.ListCommand("policy"),
			historyCommand("policy", "careful", "POLICY", policyHistory),
			policyCheckCommand(),
			policyDiffCommand(),
			policyRollbackCommand(),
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

func policyPutCommand() *cli.Command {
	return &cli.Command{
		Name:      "put",
		Usage:     "create or update a policy from a YAML or JSON file",
		ArgsUsage: "POLICY",
		Description: policyHelp + ` A changed document becomes the next version; submitting the
same content again has no effect. Validation errors include the line and column. A built-in policy
cannot be changed, and taking over another owner's policy needs --expect.

Campaigns keep their current version until you run hone campaign policy.

With --canary 10%, they also try the new version on that share of every round, until a later version
exists. Compare the two with hone policy canary, and end the canary with promote or withdraw.
Pins and bans cannot be edited while a canary runs: submit another canary instead.

Example:
   hone policy put policy.yaml`,
		Flags: append(editFlags("policy"), canaryFlag()),
		Action: cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
			policy, err := findPolicy(ctx, cmd, preferFile(reference))
			if err != nil {
				return err
			}
			return putPolicy(ctx, cmd, []byte(policy.source.Document))
		}),
	}
}

func policyShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "print all settings of a policy, including the defaults",
		ArgsUsage: "POLICY",
		Description: policyHelp + ` A name means the stable version. The output is a document
that you can edit and put.

Example:
   hone policy show hone > mine.yaml`,
		Flags: []cli.Flag{flags.Bool("text", "print the document as its author wrote it, with its comments")},
		Action: cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
			policy, err := findPolicy(ctx, cmd, reference)
			return cmdutil.ShowResult(cmd, policy.source, err, func(w io.Writer, d *api.Definition) {
				if cmd.Bool("text") {
					fmt.Fprintln(w, strings.TrimSuffix(d.Document, "\n"))
					return
				}

				fmt.Fprintf(w, "# The settings of %s.\n", humanize.Printable(policy.label))
				if spec.BuiltInPolicy(d.Name) != "" {
					fmt.Fprintln(w, "# A built-in policy cannot be changed: give an edited copy another name.")
				}
				fmt.Fprint(w, d.Settings)
			})
		}),
	}
}

func policyHistory(ctx context.Context, cmd *cli.Command, reference string) (api.PolicyHistory, error) {
	name, _, err := policyName(ctx, cmd, reference)
	if err != nil {
		return api.PolicyHistory{}, err
	}
	return cmdutil.NewClient(cmd).PolicyHistory(ctx, name)
}

// followersHelp says which campaigns promote and rollback change.
const followersHelp = `The campaigns that follow the policy switch to it from their next round on, and finished ones if they
are extended. Arms of experiments, campaigns that pin a version and other owners' campaigns keep theirs.`

func policyRollbackCommand() *cli.Command {
	return &cli.Command{
		Name:      "rollback",
		Usage:     "restore an older version of a policy, also in the campaigns that follow it",
		ArgsUsage: "NAME VERSION | NAME@VERSION | FILE",
		Description: `Stores the older version, or the one with the settings of FILE, as the next version. None is deleted.
` + followersHelp + `
So do campaigns that have not reached the restored version.

Example:
   hone policy rollback careful@3 --reason "the last two made the worst slice worse"`,
		Flags: editFlags("policy"),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			name, version, err := rollbackArguments(ctx, cmd)
			if err != nil {
				return err
			}
			request, err := readRollback(cmd, version)
			if err != nil {
				return err
			}
			edited, err := cmdutil.NewClient(cmd).RollbackPolicy(ctx, name, request)
			return cmdutil.ShowResult(cmd, edited, err, func(w io.Writer, edited *api.PolicyEdited) {
				if diff := &edited.Diff; len(diff.Changes) > 0 { // the documents may differ in every line
					writeChanges(w, diff.Changes, humanize.Versioned(name, diff.From), humanize.Versioned(name, diff.To))
				}
				writePolicyPut(w, &edited.PolicyPut)
			})
		},
	}
}

// rollbackArguments returns the policy and the version to restore.
func rollbackArguments(ctx context.Context, cmd *cli.Command) (name string, version int, err error) {
	if cmd.NArg() == 1 {
		name, version, err = policyVersion(ctx, cmd, cmd.Args().First())
		if err != nil || version > 0 {
			return name, version, err
		}
	}

	args, err := cmdutil.Arguments(cmd, "NAME", "VERSION")
	if err != nil {
		return "", 0, err
	}
	version, err = cmdutil.ParseCount("VERSION", args[1])
	if err != nil {
		return "", 0, err
	}

	name, pinned, err := policyName(ctx, cmd, args[0])
	if pinned > 0 && pinned != version {
		err = cmdutil.Misusef(cmd, "takes one version, but got %d and %d", pinned, version)
	}
	return name, version, err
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

// writePolicyPut prints the new version, the campaigns that were switched to it, and those that were not.
func writePolicyPut(w io.Writer, put *api.PolicyPut) {
	cmdutil.WritePut(w, "policy", &put.Put)
	if put.Ended > 0 {
		fmt.Fprintf(w, "the canary %s@%d has ended\n", put.Name, put.Ended)
	}
	if put.Canary > 0 {
		writeCanaryPut(w, put)
		return
	}

	for _, user := range put.Switched {
		fmt.Fprintf(w, "campaign %s switches from %s@%d to %[2]s@%[4]d from its next round on\n",
			user.Campaign, put.Name, user.Version, put.Version)
	}
	if put.Finished > 0 {
		fmt.Fprintf(w, "%s without a round left will switch to this version if extended\n",
			cmdutil.CountNoun(put.Finished, "campaign"))
	}

	for _, user := range put.Campaigns {
		if user.Refused != "" {
			fmt.Fprintf(w, "campaign %s follows %s@%d, and cannot use this version: %s\n",
				user.Campaign, put.Name, user.Version, humanize.Printable(user.Refused))
			continue
		}
		if user.Exempt != "" {
			fmt.Fprintf(w, "campaign %s keeps %s@%d, because %s; to switch it: hone campaign policy %[1]s %[2]s@%[5]d\n",
				user.Campaign, put.Name, user.Version, humanize.Printable(user.Exempt), put.Version)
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
		Usage:     "compare two policies or versions, setting by setting",
		ArgsUsage: "POLICY [POLICY] | NAME A [B]",
		Description: policyHelp + ` A single file is compared with the stable version of the
policy that it names, and a single version, by default the latest, with the one before it. A and B
are version numbers; B defaults to the latest. Comparing two files needs no server. Settings are
compared with defaults filled in; --text compares the documents themselves, like diff -u.

Examples:
   hone policy diff careful
   hone policy diff careful 3 7 --text
   hone policy diff hone careful@3
   hone policy diff careful.yaml`,
		Flags: []cli.Flag{flags.Bool("text", "show a unified diff of the documents")},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			args := cmd.Args().Slice()
			if len(args) == 0 || len(args) > 3 {
				return cmdutil.Misusef(cmd, "takes POLICY [POLICY], or NAME A [B]")
			}

			_, err := strconv.Atoi(cmd.Args().Get(1))
			if hasNumber := err == nil; hasNumber || len(args) == 3 {
				return diffNumbers(ctx, cmd, args[0], args[1:])
			}
			return diffPolicies(ctx, cmd, args)
		},
	}
}

// diffNumbers compares the versions A and B of a policy.
func diffNumbers(ctx context.Context, cmd *cli.Command, reference string, numbers []string) error {
	var versions [2]int
	for i, number := range numbers {
		n, err := cmdutil.ParseCount([]string{"A", "B"}[i], number)
		if err != nil {
			return err
		}
		versions[i] = n
	}

	name, version, err := policyName(ctx, cmd, reference)
	switch {
	case err != nil:
		return err
	case version > 0 && len(numbers) == 2:
		return cmdutil.Misusef(cmd, "takes two versions, but got three")
	case version > 0:
		return diffVersions(ctx, cmd, name, version, versions[0])
	}
	return diffVersions(ctx, cmd, name, versions[0], versions[1])
}

// diffVersions compares two versions of a stored policy, including their canary shares. 0 selects the default.
func diffVersions(ctx context.Context, cmd *cli.Command, name string, from, to int) error {
	diff, err := cmdutil.NewClient(cmd).PolicyDiff(ctx, name, from, to)
	if err != nil {
		return err
	}
	return showDiff(cmd, diff, humanize.Versioned(diff.Name, diff.From), humanize.Versioned(diff.Name, diff.To))
}

// diffPolicies compares two policies, or one with what came before it.
func diffPolicies(ctx context.Context, cmd *cli.Command, references []string) error {
	isSingle := len(references) == 1
	last := references[len(references)-1]
	if !isSingle {
		last = preferFile(last)
	}
	to, err := findPolicy(ctx, cmd, last)
	switch {
	case err != nil:
		return err
	case isSingle && to.Version > 0 && to.isPinned:
		return diffVersions(ctx, cmd, to.Name, 0, to.Version)
	case isSingle && to.Version > 0:
		return diffVersions(ctx, cmd, to.Name, 0, 0)
	}

	var from policyDocument
	if isSingle {
		from, err = storedPolicy(ctx, cmd, to.Name)
	} else {
		from, err = findPolicy(ctx, cmd, references[0])
	}
	if err != nil {
		return err
	}
	if from.Name == to.Name && from.Version > 0 && to.Version > 0 {
		return diffVersions(ctx, cmd, to.Name, from.Version, to.Version)
	}

	diff := api.PolicyDiff{
		Name:    to.Name,
		From:    from.Version,
		To:      to.Version,
		Changes: cmdutil.OrEmpty(from.Changes(&to.Policy)),
		Text:    spec.Unified(from.label, to.label, from.source.Document, to.source.Document),
	}
	return showDiff(cmd, diff, from.label, to.label)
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

// writeEdited prints the diff and new version from a command that changes a policy, such as pin.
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
