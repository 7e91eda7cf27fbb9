package main

import (
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/client/outcomes"
	"hone/loop"
)

func observeCommand() *cli.Command {
	return &cli.Command{
		Name:  "observe",
		Usage: "what deployment looks like",
		Subcommands: []*cli.Command{{
			Name:      "push",
			Usage:     "post observations from a table",
			ArgsUsage: "FILE|-",
			Flags: slices.Concat([]cli.Flag{
				&cli.StringFlag{Name: "space", Usage: "the `SPACE` whose factors the rows name"},
				&cli.StringFlag{Name: "source", Usage: "who observed it, such as a camera: `NAME`", DefaultText: "deployment"},
				&cli.StringFlag{Name: "from", Usage: "when the observing began: a `DAY`, or a time with its zone", DefaultText: "as --until"},
				&cli.StringFlag{Name: "until", Usage: "when it ended; a `DAY` is included", DefaultText: "now"},
				&cli.Float64Flag{Name: "weight", Usage: "how many things of deployment each row stands for: `N` is 10 where one frame in ten was kept", DefaultText: "1"},
				&cli.StringFlag{Name: "key", Usage: "the Idempotency-`KEY`; a file pushed twice under one key counts once", DefaultText: "the window, or else what the file holds"},
			}, columnFlags(loop.ObservationColumns), []cli.Flag{
				&cli.StringSliceFlag{Name: "ignore", Usage: "`COLUMNS` that are no part of an observation, divided by commas; '*' is all such"},
				&cli.StringFlag{Name: "format", Usage: "`FORMAT` of standard input, where it does not show it: " + strings.Join(rowFormats, ", ")},
			}, readingFlags()),
			Description: "FILE is " + tableFormats + ". It has a column for each factor that is known, and a row\n" +
				"for each observed thing, or for each combination with its count; or it has the columns factor, level and count.\n" +
				"An empty value is unknown. A value that the space has no level for is kept, and hone space drift lists it.\n" +
				"All rows count, or none. A source says each window once.\n\n" +
				"Example:\n   hone observe push week-50.csv --space shapes --source line-2 --from 2026-12-07 --until 2026-12-13\n" +
				"   hone observe push frames.parquet --space shapes --group clip --ignore '*'",
			Action: pushObservations,
		}},
	}
}

func pushObservations(c *cli.Context) error {
	args, err := arguments(c, "FILE")
	if err != nil {
		return err
	}
	if err := required(c, "space"); err != nil {
		return err
	}
	if format := c.String("format"); format != "" && !slices.Contains(rowFormats, format) {
		return usage("--format is %s, not %q", strings.Join(rowFormats, ", "), format)
	}
	client := client(c)
	client.Patience = time.Minute // a post is worth waiting for
	o := api.ObservationsOptions{Space: c.String("space"), Source: c.String("source"), From: c.String("from"), Until: c.String("until"),
		Weight: c.Float64("weight"), Key: c.String("key")}
	space, err := shownSpace(c, client, o.Space, 0)
	if err != nil {
		return err
	}
	posted, err := pushTable(c, space, args[0], loop.ObservationParts, func(posts *outcomes.OutcomeTable, progress func(int64)) (api.Posted, error) {
		return posts.PostObservations(c.Context, client, o, progress)
	})
	if err != nil {
		return err
	}
	return showPosted(c, posted)
}
