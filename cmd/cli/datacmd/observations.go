package datacmd

import (
	"context"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/outcomes"
	"hone/loop"
)

// ObservationsCommand returns `hone observations`.
func ObservationsCommand() *cli.Command {
	return &cli.Command{
		Name:  "observations",
		Usage: "post observations of deployment, for drift detection",
		Commands: []*cli.Command{{
			Name:      "push",
			Usage:     "post observations from a table",
			ArgsUsage: "FILE|-",
			Flags: slices.Concat([]cli.Flag{
				pushSpaceFlag(),
				flags.OptionalString("source", "the `NAME` of the source, such as a camera", "deployment"),
				flags.OptionalString("from",
					"the start of the observation window: a `DAY`, or a time with its zone", "same as --until"),
				flags.OptionalString("until", "the end of the observation window; a `DAY` is inclusive", "now"),
				flags.OptionalFloat("weight",
					"count each row as `N` observations: 10 if one frame in ten was kept", "1"),
				flags.OptionalString("key", "the Idempotency-`KEY`; a file pushed twice under one key counts once",
					"the window, or else the file's content"),
			}, pushFlags(loop.ObservationColumns)),
			Description: "FILE is " + tableinput.Formats + `.

It has one column per known factor, and one row per observation or per combination with its count.
Alternatively it has the columns factor, level and count. An empty value means unknown. A value that
matches no level is kept, and hone space drift lists it. The post is atomic. Each source may report
a time window only once.

Example:
   hone observations push week-50.csv --space shapes --source line-2 --from 2026-12-07 --until 2026-12-13
   hone observations push frames.parquet --space shapes --group clip --ignore '*'`,
			Action: cmdutil.OneArg("FILE", pushObservations),
		}},
	}
}

func pushObservations(ctx context.Context, cmd *cli.Command, path string) error {
	if err := cmdutil.RequireSpace(ctx, cmd); err != nil {
		return err
	}
	if err := checkFormat(cmd); err != nil {
		return err
	}

	client := cmdutil.RetryingClient(cmd) // keep retrying rather than fail the post
	options := api.ObservationsOptions{
		Space:  cmd.String("space"),
		Source: cmd.String("source"),
		From:   cmd.String("from"),
		Until:  cmd.String("until"),
		Weight: cmd.Float("weight"),
		Key:    cmd.String("key"),
	}
	space, err := cmdutil.FetchSpace(ctx, cmd, client, options.Space, 0)
	if err != nil {
		return err
	}

	posted, err := tableinput.Push(ctx, cmd, space, path, loop.ObservationParts,
		func(posts *outcomes.OutcomeTable, progress func(int64)) (api.Posted, error) {
			return posts.PostObservations(ctx, client, options, progress)
		})
	if err != nil {
		return err
	}
	return showPosted(cmd, posted)
}
