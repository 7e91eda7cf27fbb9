// Command honeworker contains only `hone work`. It is a small static binary for GPU machines whose system
// libraries are too old for hone. Build it with
//
//	CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" ./cmd/honeworker
//
// and start it as honeworker work, with the flags of hone work.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/worker"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // let a second Ctrl-C kill the process without a graceful shutdown
	work := worker.Command()
	work.DisableSliceFlagSeparator = true // a generator's command may contain commas
	work.Flags = append(work.Flags, &cli.StringFlag{
		Name:    "server",
		Usage:   "the server's `URL`; for a cluster, the nodes' URLs, comma-separated",
		Value:   api.DefaultServer,
		Sources: cli.EnvVars("HONE_SERVER"),
	})

	app := &cli.Command{
		Name:            "honeworker",
		Usage:           "generate samples for a Hone server",
		HideHelpCommand: true,
		Commands:        []*cli.Command{work},
		ExitErrHandler:  func(context.Context, *cli.Command, error) {},
	}
	err := app.Run(ctx, os.Args)
	stop()

	if err != nil {
		fmt.Fprintln(app.ErrWriter, "honeworker: "+err.Error())
		if _, ok := errors.AsType[*usage.Error](err); ok {
			os.Exit(2)
		}
		os.Exit(1)
	}
}
