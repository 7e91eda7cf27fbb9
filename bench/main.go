package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"

	"github.com/urfave/cli/v3"

	"hone/bench/accept"
	"hone/bench/analytics"
	"hone/bench/decision"
	"hone/bench/detectors"
	"hone/bench/dispatch"
	"hone/bench/gates"
	"hone/bench/lineage"
	"hone/bench/loader"
	"hone/bench/measure"
	"hone/bench/real"
	"hone/bench/scale"
	"hone/bench/scheduling"
	"hone/bench/web"
	"hone/bench/worker"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	app := &cli.Command{
		Name:  "bench",
		Usage: "run Hone's benchmarks",
		Flags: []cli.Flag{&cli.BoolFlag{
			Name:        "quick",
			Sources:     cli.EnvVars("BENCH_QUICK"),
			Destination: &measure.Quick,
			Usage:       "shrink the sizes and warm-ups that have no flag, to check that a benchmark runs; its figures mean nothing",
		}},
		Before: func(ctx context.Context, _ *cli.Command) (context.Context, error) {
			if measure.Quick {
				fmt.Fprintln(os.Stderr, "bench: --quick is set, so the figures are not measurements")
			}
			return ctx, nil
		},
		Commands: []*cli.Command{
			decision.Command(), accept.Command(), scheduling.Command(), dispatch.Command(), worker.Command(),
			loader.Command(), analytics.Command(), lineage.Command(), scale.Command(),
			real.Command(), detectors.Command(), gates.Command(writeGates), web.Command(), dispatch.CoreNodeCommand(),
		},
	}

	if err := app.Run(ctx, os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// writeGates prints the measures of the gates benchmark as a table or as JSON lines.
func writeGates(w io.Writer, output string, measured []gates.Measure) error {
	measures := make([]measure.Measure, len(measured))
	for i, m := range measured {
		measures[i] = measure.Measure{
			Name:  m.Name,
			Value: m.Value,
			Unit:  m.Unit,
			Lower: m.Lower,
			Upper: m.Upper,
			Note:  m.Note,
		}
		if m.Baseline != nil {
			measures[i] = measures[i].Against(*m.Baseline)
		}
	}

	if output == "json" {
		return measure.WriteLines(w, measures)
	}
	measure.WriteTable(w, measures)
	return nil
}
