package campaigncmd

import (
	"fmt"
	"io"
	"strconv"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/cli/cmdutil"
	"hone/internal/humanize"
)

func replayCommand() *cli.Command {
	return &cli.Command{
		Name:      "replay",
		Usage:     "recompute past rounds from their inputs and check that the results are identical",
		ArgsUsage: "CAMPAIGN [N]",
		Description: "Given a round's evidence, space and policy versions, previous round, budget and seed, the same build\n" +
			"must produce the same bytes. Without N, replays every round. If a round differs, shows the first\n" +
			"differences and exits with 1. Changes nothing.\n\n" +
			"Examples:\n   hone round replay loop\n   hone round replay loop 3 --output json",
		Action: func(c *cli.Context) error {
			names := []string{"CAMPAIGN"}
			if c.NArg() > 1 {
				names = append(names, "N")
			}
			args, err := cmdutil.Arguments(c, names...)
			if err != nil {
				return err
			}
			replays := []api.Replay{}
			replay := func(n int) error {
				r, err := cmdutil.NewClient(c).ReplayRound(c.Context, args[0], n)
				replays = append(replays, r)
				return err
			}
			if len(args) == 2 {
				n, err := cmdutil.ParseCount("N", args[1])
				if err == nil {
					err = replay(n)
				}
				if err != nil {
					return err
				}
			} else {
				rounds, err := cmdutil.NewClient(c).Rounds(c.Context, args[0])
				if err != nil {
					return err
				}
				for _, r := range rounds {
					if err := replay(r.Round); err != nil {
						return err
					}
				}
			}
			if err := cmdutil.Show(c, api.ReplayList{Replays: replays}, func(w io.Writer) { writeReplays(w, replays) }); err != nil {
				return err
			}
			differ := 0
			for _, r := range replays {
				if !r.Identical {
					differ++
				}
			}
			if differ > 0 {
				return fmt.Errorf("%s of %d did not replay identically", cmdutil.Counted(differ, "round"), len(replays))
			}
			return nil
		},
	}
}

func writeReplays(w io.Writer, replays []api.Replay) {
	cmdutil.WriteList(w, []string{"ROUND", "REPLAYED", "DIGEST", "EVIDENCE"}, replays, func(r api.Replay) []string {
		is := "identical"
		switch {
		case r.Problem != "":
			is = "not replayed"
		case !r.Identical:
			is = "DIFFERENT"
		}
		return []string{cmdutil.Digits(r.Round), is, r.Digest.String(), r.Evidence}
	})
	for _, r := range replays {
		if r.Identical {
			continue
		}
		fmt.Fprintf(w, "\nRound %d", r.Round)
		if by := r.DecidedBy; by != nil && *by != r.ReplayedBy {
			fmt.Fprintf(w, ", decided by %s on %s and replayed by %s on %s", by.Version, by.Architecture, r.ReplayedBy.Version, r.ReplayedBy.Architecture)
		}
		if r.Problem != "" {
			fmt.Fprintf(w, ": %s.\n", humanize.Printable(r.Problem))
			continue
		}
		fmt.Fprintf(w, ": no share differs by more than %s.\n", strconv.FormatFloat(r.ShareDistance, 'g', 3, 64))
		for _, d := range r.Differences {
			fmt.Fprintf(w, "  %s: was %s, is %s\n", humanize.Printable(d.Field), humanize.Printable(orNothing(d.Was)), humanize.Printable(orNothing(d.Is)))
		}
	}
}

func orNothing(text string) string {
	if text == "" {
		return "nothing"
	}
	return text
}
