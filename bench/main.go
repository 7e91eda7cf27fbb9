package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"

	"github.com/urfave/cli/v2"

	"hone/bench/gates"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	app := &cli.App{
		Name:     "bench",
		Usage:    "run Hone's benchmarks",
		Commands: []*cli.Command{decisionCommand(), acceptCommand(), scheduleCommand(), dispatchCommand(), workerCommand(), loaderCommand(), analyticsCommand(), lineageCommand(), realCommand(), gates.Command(writeGates), webCommand(), coreNodeCommand()},
	}
	if err := app.RunContext(ctx, os.Args); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}
