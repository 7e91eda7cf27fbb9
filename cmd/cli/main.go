package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// Main runs the process's command line until it ends or is interrupted, and returns the exit code.
func Main() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	// Let a second Ctrl-C kill the process without a graceful shutdown.
	context.AfterFunc(ctx, stop)
	return Run(ctx, os.Args, os.Stdin, os.Stdout, os.Stderr)
}
