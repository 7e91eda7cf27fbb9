package campaigncmd

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
)

func canaryFlag() cli.Flag {
	return flags.String("canary",
		"submit the version as a canary, which campaigns try on this `SHARE` of every round (10% or 0.1) alongside their current version")
}

// writeCanaryPut lists the campaigns that will try a new canary, and the next commands to run.
func writeCanaryPut(w io.Writer, put *api.PolicyPut) {
	for _, follower := range put.Campaigns {
		fmt.Fprintf(w,
			"campaign %s follows %s@%d, and will try this version on %s of each round from its next one on\n",
			follower.Campaign, put.Name, follower.Version, humanize.Percent(put.Canary))
	}
	if len(put.Campaigns) == 0 {
		fmt.Fprintf(w, "no campaign that tries the canaries of %s has rounds left, so the canary is not in use yet\n", put.Name)
	}
	fmt.Fprintf(w,
		"compare: hone policy canary %[1]s; then: hone policy promote %[1]s, or hone policy withdraw %[1]s\n", put.Name)
}

func policyCanaryCommand() *cli.Command {
	return &cli.Command{
		Name:      "canary",
		Usage:     "compare a canary with the stable version of its policy",
		ArgsUsage: "POLICY",
		Description: `hone policy put --canary 10% starts a canary: campaigns that use the policy then decide that share
of each round with the canary, and the rest with their current version. For each campaign, this
command compares the two arms by sample count, gate rejections, cost per sample, the slices that
only one arm boosts, and the models' failure rate on each arm's evaluation samples.

Both arms train the same model, so the comparison cannot show which arm improved it; use hone
experiment create for that. POLICY is NAME@VERSION, or a name or a file for the latest canary that a
campaign tried.

Examples:
   hone policy canary careful
   hone policy canary careful@5 --campaign loop`,
		Flags: []cli.Flag{flags.OptionalString("campaign", "show only this `CAMPAIGN`", "all")},
		Action: cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
			name, version, err := policyName(ctx, cmd, reference)
			if err != nil {
				return err
			}
			out, err := cmdutil.NewClient(cmd).PolicyCanary(ctx, name, version, cmd.String("campaign"))
			return cmdutil.ShowResult(cmd, out, err, writeComparison)
		}),
	}
}

func policyPromoteCommand() *cli.Command {
	return endCanaryCommand("promote", "make a policy's canary the stable version, also in the campaigns that follow it",
		"The canary's content becomes the next version. "+policyHelp+"\n"+followersHelp,
		"its samples fail more, at the same price",
		policyVersion, (*api.Client).PromotePolicy)
}

func policyWithdrawCommand() *cli.Command {
	return endCanaryCommand("withdraw", "end a policy's canary",
		"The stable version's content becomes the next version. Decided rounds and their samples are unchanged.\n"+
			policyHelp,
		"the gate rejects half of its samples",
		policyName, (*api.Client).WithdrawPolicy)
}

// endCanaryCommand returns the promote or withdraw command, which calls end. reason is for the help's example,
// and find is as in editedPolicy.
func endCanaryCommand(
	verb, usage, description, reason string,
	find func(context.Context, *cli.Command, string) (string, int, error),
	end func(*api.Client, context.Context, string, api.Because) (api.PolicyEdited, error),
) *cli.Command {
	return &cli.Command{
		Name:      verb,
		Usage:     usage,
		ArgsUsage: "POLICY",
		Description: fmt.Sprintf(`%s

Example:
   hone policy %s careful --reason %q`, description, verb, reason),
		Flags: editFlags("policy"),
		Action: cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
			name, why, err := editedPolicy(ctx, cmd, reference, find)
			if err != nil {
				return err
			}
			out, err := end(cmdutil.NewClient(cmd), ctx, name, why)
			return cmdutil.ShowResult(cmd, out, err, writeEdited)
		}),
	}
}

// writeComparison compares the two arms of each campaign that tried a canary. The arm "canary" is the share of a round
// that the canary decides, and the arm "stable" is the rest.
func writeComparison(w io.Writer, comparison *api.CanaryComparison) {
	if len(comparison.Campaigns) == 0 {
		fmt.Fprintf(w, "No campaign has tried a canary of policy %s: hone policy put FILE --canary 10%%\n",
			comparison.Name)
		return
	}

	for _, trial := range comparison.Campaigns {
		writeCanaryTrial(w, comparison.Name, &trial)
	}
	cmdutil.Paragraph(w, "", comparison.Caveat)
}

// writeCanaryTrial prints one campaign's comparison: a table of both arms, the slices that only one of them boosts, and
// the difference between their failure rates.
func writeCanaryTrial(w io.Writer, policy string, trial *api.CanaryTrial) {
	state := "it has no further round with that canary"
	if trial.Running {
		state = "the canary is running"
	}

	fmt.Fprintf(w, "Campaign %s tried %s@%d on %s of %s beside %[2]s@%[6]d; %[7]s.\n",
		trial.Campaign, policy, trial.Canary, humanize.Percent(trial.Share),
		humanize.Count(len(trial.Rounds), "round"), trial.Stable, state)
	if len(trial.Rounds) == 0 {
		fmt.Fprint(w, "Its next round will be the first with two arms.\n\n")
		return
	}

	fmt.Fprintln(w)
	// The table has two rows for each round, and two for the total of several rounds.
	var rows [][]string
	for _, r := range trial.Rounds {
		round := cmdutil.Digits(r.Round)
		rows = append(rows, armRow(round, "stable", &r.Stable), armRow(round, "canary", &r.Canary))
	}
	total := &trial.Together
	if len(trial.Rounds) > 1 {
		rows = append(rows, armRow("all", "stable", &total.Stable), armRow("all", "canary", &total.Canary))
	}

	cmdutil.WriteTable(w, []string{
		"ROUND", "ARM", "SAMPLES", "ACCEPTED", "REJECTED", "COST EACH", "EFFECTIVE", "FAILED",
	}, rows)
	fmt.Fprintln(w)

	for _, r := range trial.Rounds {
		if len(r.OnlyStable) > 0 {
			cmdutil.Paragraphf(w, "", "In round %d only the stable version boosts %s.",
				r.Round, humanize.List(r.OnlyStable))
		}
		if len(r.OnlyCanary) > 0 {
			cmdutil.Paragraphf(w, "", "In round %d only the canary boosts %s.",
				r.Round, humanize.List(r.OnlyCanary))
		}
	}

	// Above is the canary's failure rate minus the stable version's. Without it, Refused gives the reason.
	if difference := total.Above; difference != nil {
		cmdutil.Paragraphf(w, "",
			"The models fail on %s of the canary's samples and on %s of the stable version's: a difference of %s percentage points (95%% confidence interval %s to %s). "+
				"A higher rate means that the arm finds more failures.",
			humanize.Percent(*total.Canary.FailureRate), humanize.Percent(*total.Stable.FailureRate),
			signedPoints(difference.Expected), signedPoints(difference.Lower), signedPoints(difference.Upper))
	} else {
		cmdutil.Paragraph(w, "", "The failure rates of the two arms cannot be compared: "+total.Refused+".")
	}
	fmt.Fprintln(w)
}

// armRow returns the table row of one arm in a round, or in all rounds.
func armRow(round, name string, arm *api.CanaryYield) []string {
	failed := ""
	if arm.FailureRate != nil {
		failed = fmt.Sprintf("%s of %d", humanize.Percent(*arm.FailureRate), arm.Evaluated)
	}
	return cmdutil.Row(round, name, arm.Samples, arm.Accepted, cmdutil.Share(arm.RejectionRate),
		sampleCost(arm.Cost), humanize.Percent(arm.Effective), failed)
}

// signedPoints formats a difference of two rates in percentage points: 0.023 is +2.3.
func signedPoints(x float64) string { return fmt.Sprintf("%+.1f", 100*x) }

// sampleCost formats the cost of an accepted sample: GPU time, and money if known.
func sampleCost(c *api.Cost) string {
	if c == nil {
		return ""
	}
	text := fmt.Sprintf("%.3g s", c.GPUSeconds)
	if c.Money != nil {
		text += ", " + c.Text()
	}
	return text
}

// describeCanary names the canary that a campaign tries.
func describeCanary(c *api.Campaign) string {
	if c.Canary == nil {
		return ""
	}
	return fmt.Sprintf("%s on %s of each round", c.Canary.Policy, humanize.Percent(c.Canary.Share))
}

// describeCanaryQuota describes the canary's share of a round.
func describeCanaryQuota(arm *api.CanaryArm) string {
	if arm == nil {
		return ""
	}
	return fmt.Sprintf(
		"version %d of the policy decides %s of the training samples; "+
			"the constraints below are those of the stable version",
		arm.PolicyVersion, humanize.Thousands(arm.Quota))
}
