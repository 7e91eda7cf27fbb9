package servercmd

import (
	"cmp"
	"context"
	"os"
	"runtime"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/worker"
	"hone/gpuworker/program"
	"hone/server"
)

// GateWorkCommand returns `hone gate work`.
func GateWorkCommand() *cli.Command {
	return &cli.Command{
		Name:  "work",
		Usage: "run gates on this machine for a server",
		Description: `A gate machine judges batches of samples and writes the accepted ones to the lake, so it needs the
servers' --lake and, for a bucket, credentials as for hone serve. It has the built-in gates and those
of --gate-cmd, and gets the campaigns all of whose gates it has. While no machine has them, the server
runs the gates itself, or the campaign waits if the server lacks one.

It reconnects automatically to the cluster's leader: a token lists the nodes; without one, list them
all in --server. The first Ctrl-C, or SIGTERM, lets it finish its batches within --grace. If it is
killed, they go to another machine. hone gate list shows the machines; see docs/reference/operations.md.

Examples:
   hone gate work --lake ./hone-data/lake
   hone gate work --server n1:7070,n2:7070,n3:7070 --lake s3://bucket/prefix
   hone gate work --lake /mnt/lake --slots 16 --gate-cmd sharp="python3 gate.py"`,
		Flags: []cli.Flag{
			&cli.StringFlag{
				Name:    "lake",
				Usage:   "the cluster's lake: `DIR` or s3://BUCKET/PREFIX (required)",
				Sources: cli.EnvVars("HONE_LAKE"),
			},
			flags.OptionalString("name",
				"the machine's `NAME`: stable across restarts, unique among gate machines and workers",
				"HOSTNAME-gates"),
			flags.OptionalInt("slots",
				"judge `N` samples at a time, with up to N processes of each gate program", "the number of CPUs"),
			flags.OptionalString("data", "keep temporary files in `DIR`", "./hone-gates-NAME"),
			cmdutil.GateCommandFlag(),
			gateTimeoutFlag(),
			worker.PassEnvFlag(),
			worker.StartTimeoutFlag(),
			flags.Duration("grace", 25*time.Second,
				"the `TIME` allowed for finishing batches at shutdown; the rest go to another machine"),
			flags.Bool("verbose", "log progress as well as problems"),
			worker.LogFormatFlag(),
		},
		Action: cmdutil.NoArgs(runGateMachine),
	}
}

// runGateMachine checks the flags, and judges samples until the command is interrupted.
func runGateMachine(ctx context.Context, cmd *cli.Command) error {
	if cmd.String("lake") == "" {
		return usage.Errorf(
			"--lake is required: pass the servers' --lake, by default the directory lake in their --data")
	}

	slots := runtime.GOMAXPROCS(0)
	if cmd.IsSet("slots") {
		slots = cmd.Int("slots")
	}
	if slots < 1 || cmd.Duration("start-timeout") <= 0 ||
		cmd.Duration("gate-timeout") <= 0 || cmd.Duration("grace") <= 0 {
		return usage.Errorf("--slots, --start-timeout, --gate-timeout and --grace must be more than 0")
	}

	client := flags.Client(cmd)
	if err := client.Err(); err != nil {
		return err
	}

	host, _ := os.Hostname() // only a default
	name := cmp.Or(cmd.String("name"), host+"-gates")
	return server.RunGateMachine(ctx, server.GateMachineOptions{
		Client: client,
		Name:   name,
		Dir:    cmp.Or(cmd.String("data"), "hone-gates-"+name),
		Lake:   cmd.String("lake"),
		Gates:  cmd.StringSlice("gate-cmd"),
		Programs: program.Options{
			Processes:    slots,
			StartTimeout: cmd.Duration("start-timeout"),
			UnitTimeout:  cmd.Duration("gate-timeout"),
			Credentials:  worker.ProgramCredentials(client, cmd.StringSlice("pass-env")),
		},
		Grace:  cmd.Duration("grace"),
		Logger: worker.Logger(cmd),
		Connected: func(server string) {
			cmdutil.Notef(cmd, "gate machine %s judges samples for %s", name, server)
		},
	})
}

func gateTimeoutFlag() cli.Flag {
	return flags.Duration("gate-timeout", time.Minute,
		"the `TIME` limit for a gate program to check one sample or batch, such as 90s")
}
