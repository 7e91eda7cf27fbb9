package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"

	"github.com/urfave/cli/v2"

	"hone/bench/gates"
)

// quick is the flag --quick.
var quick bool

// orQuick returns a benchmark's full size, or the small one with --quick.
func orQuick[T any](full, small T) T {
	if quick {
		return small
	}
	return full
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	app := &cli.App{
		Name:  "bench",
		Usage: "run Hone's benchmarks",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "quick", EnvVars: []string{"BENCH_QUICK"}, Destination: &quick,
			Usage: "shrink the sizes and warm-ups that have no flag, to check that a benchmark runs; its figures mean nothing"}},
		Before: func(*cli.Context) error {
			if quick {
				fmt.Fprintln(os.Stderr, "bench: --quick is set, so the figures are not measurements")
			}
			return nil
		},
		Commands: []*cli.Command{decisionCommand(), acceptCommand(), scheduleCommand(), dispatchCommand(), workerCommand(), loaderCommand(), analyticsCommand(), lineageCommand(), scaleCommand(), realCommand(), gates.Command(writeGates), webCommand(), coreNodeCommand()},
	}
	if err := app.RunContext(ctx, os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}
