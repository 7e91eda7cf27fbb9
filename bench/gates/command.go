package gates

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// part is one part of the benchmark. It reports progress to options.log and returns early when the context ends.
type part struct {
	name string
	// flags are the flags that only this part reads, from options.flags.
	flags []cli.Flag
	run   func(ctx context.Context, o *options) ([]Measure, error)
}

// parts are run in this order.
var parts = []part{
	{
		name: "bytes",
		run:  leaderBytes,
		flags: []cli.Flag{&cli.IntFlag{
			Name:  "large-samples",
			Usage: "bytes: the `NUMBER` of 400 KB samples in each campaign",
			Value: 2000,
		}},
	},
	{name: "slots", run: slots},
	{name: "decode", run: decode},
	recallPart,
	duplicatesPart,
	indexPart,
	{name: "conversations", run: runConversations},
	{name: "alignment", run: runAlignment},
	{name: "privacy", run: runPrivacy},
}

// options are shared by all parts.
type options struct {
	log   io.Writer
	flags *cli.Command
	// dir is an empty directory of the running part, which is removed afterwards.
	dir  string
	seed uint64
}

// orQuick returns a size of the benchmark, or the small one with `bench --quick`.
func (o *options) orQuick(full, small int) int {
	if o.flags.Bool("quick") {
		return small
	}
	return full
}

// Measure is one figure of the benchmark.
type Measure struct {
	// Name says what was measured, from the general to the particular: decode/rgb.
	Name  string
	Value float64
	Unit  string
	// Baseline is the figure that Value is compared with, if there is one.
	Baseline *float64
	// Lower and Upper are the 95 % confidence interval of Value / Baseline, or of Value if there is no baseline.
	Lower, Upper *float64
	// Note explains the figure.
	Note string
}

// Command returns the command `gates`. It passes the measures of each part to write, with the value of --output.
func Command(write func(w io.Writer, output string, measures []Measure) error) *cli.Command {
	var names []string
	var flags []cli.Flag
	for _, p := range parts {
		names = append(names, p.name)
		flags = append(flags, p.flags...)
	}

	return &cli.Command{
		Name:      "gates",
		Usage:     "measure the speed and the accuracy of the quality gates",
		UsageText: "bench gates --part decode\nbench gates --part recall --seed 2 --output json",
		Flags: append([]cli.Flag{
			&cli.StringSliceFlag{
				Name:  "part",
				Usage: "a `PART` to run, repeatable: " + strings.Join(names, ", ") + " (default: all)",
			},
			&cli.StringFlag{Name: "output", Usage: "the `FORMAT`: table or json", Value: "table"},
			&cli.Uint64Flag{Name: "seed", Usage: "the seed of images and planted faults", Value: 1},
			&cli.StringFlag{Name: "hone", Usage: "the hone `PROGRAM` to measure (default: build it)"},
			&cli.StringFlag{
				Name:  "python",
				Usage: "a Python `PROGRAM` with the packages of bench/gates/requirements.txt (default: install them into a cached environment)",
			},
		}, flags...),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.NArg() > 0 {
				return fmt.Errorf("gates takes no argument, got %q", cmd.Args().First())
			}

			output := cmd.String("output")
			chosen := cmd.StringSlice("part")
			if output != "table" && output != "json" {
				return fmt.Errorf("--output %q: table or json", output)
			}

			for _, name := range chosen {
				if !slices.Contains(names, name) {
					return fmt.Errorf("--part %q: one of %s", name, strings.Join(names, ", "))
				}
			}

			for _, p := range parts {
				if len(chosen) > 0 && !slices.Contains(chosen, p.name) {
					continue
				}
				measures, err := p.measure(ctx, cmd)
				if len(measures) > 0 {
					err = errors.Join(err, write(cmd.Writer, output, measures))
				}
				if err != nil {
					return fmt.Errorf("%s: %w", p.name, err)
				}
			}
			return nil
		},
	}
}

// measure runs the part in a temporary directory.
func (p part) measure(ctx context.Context, cmd *cli.Command) ([]Measure, error) {
	dir, err := os.MkdirTemp("", "hone-gates-")
	if err != nil {
		return nil, err
	}
	o := &options{log: os.Stderr, flags: cmd, dir: dir, seed: cmd.Uint64("seed")}
	measures, err := p.run(ctx, o)
	return measures, errors.Join(err, os.RemoveAll(dir))
}
