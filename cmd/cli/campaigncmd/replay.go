package campaigncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
)

func replayCommand() *cli.Command {
	return &cli.Command{
		Name:      "replay",
		Usage:     "recompute past rounds from their inputs and check that the results are identical",
		ArgsUsage: "[CAMPAIGN] [N]",
		Description: `Given a round's evidence, space and policy versions, previous round, budget and seed, the same build
must produce the same bytes. Without N, recomputes every round. If a round differs, shows the first
differences and exits with 1, unless an earlier release decided it by other rules. Changes nothing.

Examples:
   hone round replay loop
   hone round replay loop 3 --output json`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			campaign, number, err := roundArguments(ctx, cmd)
			if err != nil {
				return err
			}

			rounds := []api.Round{{Round: number}}
			if number == 0 { // N was omitted
				rounds, err = cmdutil.NewClient(cmd).Rounds(ctx, campaign)
				if err != nil {
					return err
				}
			}

			replays := make([]api.Replay, len(rounds))
			for i, r := range rounds {
				replays[i], err = cmdutil.NewClient(cmd).ReplayRound(ctx, campaign, r.Round)
				if err != nil {
					return err
				}
			}

			err = cmdutil.Show(cmd, api.ReplayList{Replays: replays}, func(w io.Writer) { writeReplays(w, replays) })
			if err != nil {
				return err
			}

			mismatches := lists.Count(replays, func(r api.Replay) bool { return !r.Identical && !differsByItsRules(&r) })
			if mismatches > 0 {
				return fmt.Errorf("%s of %d could not be reproduced",
					cmdutil.CountNoun(mismatches, "round"), len(replays))
			}
			return nil
		},
	}
}

// differsByItsRules reports whether a round was recomputed, and differs because this release decides otherwise.
func differsByItsRules(r *api.Replay) bool { return r.EarlierRules && !r.Identical && r.Problem == "" }

// writeReplays prints a table of all replays, and then the details of each that was not identical.
func writeReplays(w io.Writer, replays []api.Replay) {
	cmdutil.WriteList(w, []string{"ROUND", "RECOMPUTED", "DIGEST", "EVIDENCE"}, replays, func(r api.Replay) []string {
		result := "identical"
		switch {
		case r.Problem != "":
			result = "not recomputed"
		case differsByItsRules(&r):
			result = "by other rules"
		case !r.Identical:
			result = "DIFFERENT"
		}
		return cmdutil.Row(r.Round, result, r.Digest.String(), r.Evidence)
	})

	for _, r := range replays {
		if r.Identical {
			continue
		}

		fmt.Fprintf(w, "\nRound %d", r.Round)
		if differsByItsRules(&r) {
			fmt.Fprintln(w, " was decided by an earlier release. Only that release can reproduce it.")
			continue
		}
		if decider := r.DecidedBy; decider != nil && *decider != r.ReplayedBy {
			fmt.Fprintf(w, ", decided by %s on %s and recomputed by %s on %s",
				decider.Version, decider.Architecture, r.ReplayedBy.Version, r.ReplayedBy.Architecture)
		}
		if r.Problem != "" {
			fmt.Fprintf(w, ": %s.\n", humanize.Printable(r.Problem))
			continue
		}

		fmt.Fprintf(w, ": no share differs by more than %.3g.\n", r.ShareDistance)
		for _, d := range r.Differences {
			fmt.Fprintf(w, "  %s: was %s, is %s\n", humanize.Printable(d.Field),
				humanize.Printable(cmp.Or(d.Was, "nothing")), humanize.Printable(cmp.Or(d.Is, "nothing")))
		}
	}
}
