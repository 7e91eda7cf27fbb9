package campaigncmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// RoundCommand returns `hone round`.
func RoundCommand() *cli.Command {
	return &cli.Command{
		Name:  "round",
		Usage: "inspect, explain and approve a campaign's rounds",
		Commands: append([]*cli.Command{
			{
				Name:        "list",
				Usage:       "list a campaign's rounds",
				ArgsUsage:   "[CAMPAIGN]",
				Description: "Example:\n   hone round list loop",
				Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, campaign string) error {
					rounds, err := cmdutil.NewClient(cmd).Rounds(ctx, campaign)
					return cmdutil.ShowList(cmd, rounds, err, writeRounds)
				}),
			},
			{
				Name:      "show",
				Usage:     "show a round's mixture and progress",
				ArgsUsage: "[CAMPAIGN] [N]",
				Description: `Rounds are numbered from 1. N defaults to the latest round.

Example:
   hone round show loop 3`,
				Action: func(ctx context.Context, cmd *cli.Command) error {
					r, err := namedRound(ctx, cmd)
					return cmdutil.ShowResult(cmd, r, err, writeRound)
				},
			},
			explainCommand("round"),
			suspectsCommand(),
			replayCommand(),
		}, proposalCommands()...),
	}
}

// explainCommand returns the command explain of a parent: tuners look for it under policy too.
func explainCommand(parent string) *cli.Command {
	return &cli.Command{
		Name:      "explain",
		Usage:     "explain why a round has its mixture",
		ArgsUsage: "[CAMPAIGN] [N]",
		Description: `Shows the reason and the evidence for every boosted slice. N defaults to the latest round.

Example:
   hone ` + parent + ` explain loop 3`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			r, err := namedRound(ctx, cmd)
			if err != nil {
				return err
			}
			return cmdutil.Show(cmd, r.Decision, func(w io.Writer) { explain(w, &r) })
		},
	}
}

// roundArguments parses the arguments [CAMPAIGN] [N]. A name starts with a letter, so a number is N. Without N, n is 0.
func roundArguments(ctx context.Context, cmd *cli.Command) (campaign string, n int, err error) {
	args := cmd.Args().Slice()
	_, parseErr := strconv.Atoi(cmd.Args().First())
	hasOnlyNumber := len(args) == 1 && parseErr == nil
	if len(args) == 0 || hasOnlyNumber {
		campaign, err = cmdutil.OnlyCampaign(ctx, cmd)
		args = slices.Insert(args, 0, campaign)
	} else if len(args) > 2 {
		_, err = cmdutil.Arguments(cmd, "CAMPAIGN", "N") // only for its error about too many arguments
	}

	if err == nil && len(args) == 2 {
		n, err = cmdutil.ParseCount("N", args[1])
	}
	return args[0], n, err
}

// latestRoundArguments parses the arguments CAMPAIGN [N]. Without N, n is the campaign's latest round.
func latestRoundArguments(ctx context.Context, cmd *cli.Command) (name string, n int, err error) {
	name, n, err = roundArguments(ctx, cmd)
	if err != nil || n > 0 {
		return name, n, err
	}
	campaign, err := cmdutil.NewClient(cmd).Campaign(ctx, name)
	// Round is 0 before the first decision, but rounds are numbered from 1.
	return name, max(campaign.Round, 1), err
}

// namedRound fetches the round that the arguments [CAMPAIGN] [N] name, with its decision.
func namedRound(ctx context.Context, cmd *cli.Command) (api.Round, error) {
	campaign, n, err := latestRoundArguments(ctx, cmd)
	if err != nil {
		return api.Round{}, err
	}
	client := cmdutil.NewClient(cmd)
	r, err := client.RoundWithGenerators(ctx, campaign, n)
	if errors.Is(err, loop.ErrNotFound) && awaitDecision(ctx, client, campaign, n) {
		r, err = client.RoundWithGenerators(ctx, campaign, n)
	}
	if err == nil && r.Decision == nil {
		err = fmt.Errorf("the server sent round %d of %s without its decision", n, campaign)
	}
	return r, err
}

// awaitDecision waits for a round that the leader is deciding, as it is right after a seal or an extension. It reports
// whether the round then exists.
func awaitDecision(ctx context.Context, client *api.Client, campaign string, n int) bool {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()

	for {
		c, err := client.Campaign(ctx, campaign)
		if err != nil || c.Round >= n {
			return err == nil
		}
		isDeciding := c.Round == n-1 && c.Wait.Code == api.WaitDecision
		if !isDeciding || !wait.Sleep(ctx, 100*time.Millisecond) {
			return false
		}
	}
}

func writeRounds(w io.Writer, rounds []api.Round) {
	header := []string{"ROUND", "STATE", "REQUESTED", "COMMITTED", "DATASET"}
	cmdutil.WriteList(w, header, rounds, func(r api.Round) []string {
		return cmdutil.Row(r.Round, r.State,
			humanize.Thousands(r.Requested), humanize.Thousands(r.Committed), r.Dataset)
	})
}

// writeRound prints a round's progress, and a table of the components of its mixture. A component that was boosted has
// a reason, which supplies the last three columns as far as the decision has measured them.
func writeRound(w io.Writer, r *api.Round) {
	cmdutil.WriteFields(w,
		"round", fmt.Sprintf("%d of campaign %s", r.Round, r.Campaign),
		"state", r.State,
		"dataset", r.Dataset,
		"evaluation", r.EvalDataset,
		"fixed evaluation", r.FixedDataset,
		"samples", fmt.Sprintf(
			"%d requested = %d committed + %d abandoned + %d in flight + %d pending (%d rejected, %d replaced)",
			r.Requested, r.Committed, r.Abandoned, r.InFlight, r.Pending, r.Rejected, r.Replaced),
		"strategy", r.Decision.Strategy,
		"evidence", describeEvidence(r),
	)

	fmt.Fprintln(w)
	header := []string{"DOMAIN", "NUMBER", "ARM", "SLICE", "SHARE", "QUOTA", "SOURCE", "SIGNAL", "ROWS", "FAILED", "LIFT"}
	cmdutil.WriteList(w, header, r.Decision.Components, func(component api.Component) []string {
		var arm, evidenceRows, failures, lift string
		if r.Decision.Canary != nil {
			arm = armOf(&component)
		}
		figures := api.FiguresOf(component.Reason)
		if figures.Rows != nil {
			evidenceRows = cmdutil.Digits(*figures.Rows)
		}
		if figures.Failures != nil {
			failures = cmdutil.Digits(*figures.Failures)
		}
		if figures.Lift != nil {
			lift = fmt.Sprintf("%.2f", *figures.Lift)
		}
		return cmdutil.Row(component.Domain, component.Number, arm, component.Name, humanize.Percent(component.Share),
			component.Quota, component.Source, component.Signal, evidenceRows, failures, lift)
	}, "ARM", "SIGNAL") // only a round with a canary, or with a signal, has these columns
}

// armOf returns the policy version that decided a component in a round with a canary: "canary" or "stable". It returns
// "" for evaluation components that both share, which are those that do not follow a training mixture.
func armOf(component *api.Component) string {
	switch {
	case component.Canary:
		return "canary"
	case component.Domain == sample.Evaluation.String() && space.Source(component.Source) != space.SourceMixture:
		return ""
	}
	return "stable"
}

// describeEvidence says what a round was decided from. EvidenceRows counts only outcomes, so evidence that has a digest
// but no rows consists of sample scores.
func describeEvidence(r *api.Round) string {
	if r.Decision.EvidenceRows == 0 && !r.Decision.Evidence.IsZero() {
		return fmt.Sprintf("sample scores as of the server's change number %d, and no outcomes", r.Sequence)
	}
	if r.Decision.EvidenceRows == 0 {
		return "none yet"
	}
	return fmt.Sprintf("%d rows as of the server's change number %d%s", r.Decision.EvidenceRows, r.Sequence,
		humanize.Optional("%s (newer models weigh more)", failureRateClause(r.Decision)))
}

// failureRateClause returns the clause that gives the failure rate of a decision's evidence, or "" if it is not known.
func failureRateClause(d *api.Decision) string {
	return humanize.Optional(", of which %s failed", humanize.FailureRate(d.FailureRate))
}
