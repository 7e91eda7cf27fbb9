package decision

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/bench/measure"
	"hone/loop/decide"
)

// part is one part of the decision benchmark. It reports progress to options.log and returns early when the context
// ends.
type part interface {
	name() string
	run(ctx context.Context, o *options) ([]measure.Measure, error)
}

// parts are run in this order.
var parts = []part{determinism{}, recall{}, search{}, holdout{}, samples{}, unseen{}, growing{}, stability{}}

// options are shared by all parts.
type options struct {
	log io.Writer
	// The parts run with seeds consecutive seeds, from first.
	first uint64
	seeds int

	// For the in-process campaigns of samples, growing and stability.
	rounds       int
	samples      uint64 // per round
	firstSamples uint64 // size of the first round if rounds grow
	evaluation   uint64 // rows per round, half of each source
	steps        int    // optimiser steps per round
	maxRounds    int    // maximum rounds for uniform to reach targetAccuracy
	worlds       []string
	strategies   []string
	store        string // the file of finished campaigns, which are not run again
	concurrency  int    // concurrent campaigns
	explain      bool   // print each round's boosts

	// For search and holdout: the file of the Adult data set, and a Python that has the tools to compare with.
	adult, python string
}

// seedList returns the requested seeds.
func (o *options) seedList() []uint64 { return measure.Seeds(o.first, o.seeds) }

func partNames() []string {
	var names []string
	for _, p := range parts {
		names = append(names, p.name())
	}
	return names
}

// Command returns the command `decision`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "decision",
		Usage: "measure sample efficiency, slice discovery, determinism and stability",
		Description: "Prints a table, or with --output json a line per measure. Campaigns run in process, a line each in\n" +
			"--store; stored campaigns are skipped, so an interrupted benchmark resumes.\n" +
			"Delete that file after changing code that decides, renders or learns.",
		UsageText: "bench decision --seeds 10 --to bench/RESULTS.md\n" +
			"bench decision --part samples --world nose --strategy hone --strategy uniform --seeds 2 --output json",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{
				Name:  "part",
				Usage: "a `PART` to run, repeatable: " + strings.Join(partNames(), ", ") + " (default: all)",
			},
			&cli.Uint64Flag{Name: "first", Usage: "the first `SEED`", Value: 0},
			&cli.IntFlag{Name: "seeds", Usage: "how many seeds", Value: 10},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "table or json", Value: "table"},
			&cli.StringFlag{
				Name:  "to",
				Usage: "update the results of the parts that ran in this Markdown `FILE`, and write a plot beside it",
			},
			&cli.StringSliceFlag{
				Name:  "world",
				Usage: "campaigns in this `WORLD`, repeatable: " + strings.Join(worldNames(), ", ") + " (default: all)",
			},
			&cli.StringSliceFlag{
				Name:  "strategy",
				Usage: "campaigns by this `STRATEGY` and by uniform, repeatable (default: all)",
			},
			&cli.IntFlag{Name: "rounds", Usage: "rounds per campaign", Value: 12},
			&cli.IntFlag{Name: "samples", Usage: "training samples per round", Value: 1500},
			&cli.IntFlag{
				Name:  "first-samples",
				Usage: "training samples of the first round where rounds grow, at most --samples",
				Value: 300,
			},
			&cli.IntFlag{
				Name:  "evaluation",
				Usage: "evaluation rows per round, half target, half mixture",
				Value: 3000,
			},
			&cli.IntFlag{Name: "steps", Usage: "optimiser steps per round", Value: 250},
			&cli.IntFlag{
				Name:  "long",
				Usage: "maximum rounds for uniform to reach 35 % accuracy on its worst slice",
				Value: 48,
			},
			&cli.IntFlag{Name: "arms", Usage: "how many campaigns run at once", Value: 2},
			&cli.StringFlag{
				Name:  "store",
				Usage: "`FILE` of campaigns that ran, a JSON line each",
				Value: "bench/campaigns.jsonl",
			},
			&cli.BoolFlag{Name: "explain", Usage: "print every round's boosts to stderr"},
			&cli.StringFlag{
				Name:  "adult",
				Usage: "the `FILE` adult-train.csv, for search and, with adult-test.csv beside it, holdout; without it they are left out",
			},
			&cli.StringFlag{
				Name:  "python",
				Usage: "a Python `COMMAND` that has the packages sliceline and, for holdout, divexplorer and scikit-learn, to compare with",
			},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			o, chosen, err := readOptions(cmd)
			if err != nil {
				return err
			}
			return runParts(ctx, cmd, o, chosen)
		},
	}
}

// runParts runs the parts in order and prints their measures, even if it is interrupted.
func runParts(ctx context.Context, cmd *cli.Command, o *options, chosen []part) error {
	var measures []measure.Measure
	var partErr error
	byPart := map[string][]measure.Measure{}
	for _, p := range chosen {
		found, err := p.run(ctx, o)
		if err != nil {
			partErr = fmt.Errorf("%s: %w", p.name(), err)
			if errors.Is(err, context.Canceled) {
				partErr = fmt.Errorf("stopped in part %s; finished campaigns are stored in %s", p.name(), o.store)
			}
			break
		}

		if len(found) > 0 {
			byPart[p.name()] = found
		}
		measures = append(measures, found...)
	}

	if cmd.String("output") == "json" {
		if err := measure.WriteLines(os.Stdout, measures); err != nil {
			return err
		}
	} else if len(measures) > 0 {
		measure.WriteTable(os.Stdout, measures)
	}

	if to := cmd.String("to"); to != "" && len(byPart) > 0 {
		return errors.Join(partErr, writeResults(to, byPart, o))
	}
	return partErr
}

// readOptions validates the flags, and returns the options and the parts to run.
func readOptions(cmd *cli.Command) (*options, []part, error) {
	if cmd.NArg() > 0 {
		return nil, nil, fmt.Errorf("decision takes no argument, got %q", cmd.Args().First())
	}
	if out := cmd.String("output"); out != "table" && out != "json" {
		return nil, nil, fmt.Errorf("--output %q: table or json", out)
	}

	for _, name := range []string{"seeds", "rounds", "samples", "first-samples", "steps", "arms"} {
		if cmd.Int(name) < 1 {
			return nil, nil, fmt.Errorf("--%s must be at least 1", name)
		}
	}

	if cmd.Int("first-samples") > cmd.Int("samples") {
		return nil, nil, errors.New("--first-samples must not exceed --samples")
	}
	if cmd.Int("evaluation") < 0 || cmd.Int("long") < 0 {
		return nil, nil, errors.New("--evaluation and --long must not be negative")
	}

	o := &options{
		log:          os.Stderr,
		first:        cmd.Uint64("first"),
		seeds:        cmd.Int("seeds"),
		rounds:       cmd.Int("rounds"),
		samples:      uint64(cmd.Int("samples")),
		firstSamples: uint64(cmd.Int("first-samples")),
		evaluation:   uint64(cmd.Int("evaluation")),
		steps:        cmd.Int("steps"),
		maxRounds:    max(cmd.Int("long"), cmd.Int("rounds")),
		concurrency:  cmd.Int("arms"),
		store:        cmd.String("store"),
		explain:      cmd.Bool("explain"),
		adult:        cmd.String("adult"),
		python:       cmd.String("python"),
	}

	var err error
	o.worlds, err = measure.ChosenOf("world", cmd.StringSlice("world"), worldNames())
	if err != nil {
		return nil, nil, err
	}

	o.strategies, err = measure.ChosenOf("strategy", cmd.StringSlice("strategy"), decide.Strategies())
	if err != nil {
		return nil, nil, err
	}
	names, err := measure.ChosenOf("part", cmd.StringSlice("part"), partNames())
	if err != nil {
		return nil, nil, err
	}

	var chosen []part
	for _, p := range parts {
		if slices.Contains(names, p.name()) {
			chosen = append(chosen, p)
		}
	}
	return o, chosen, nil
}
