package fleetcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/worker"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report/describe"
)

// WorkerCommand returns `hone worker`.
func WorkerCommand() *cli.Command {
	return &cli.Command{
		Name:  "worker",
		Usage: "list, hold (cordon), drain and release workers",
		Description: `Hone compares the workers' rejection rates, and automatically holds (cordons) a worker whose samples
are rejected far more often than the others'. The first hold lasts 15 minutes; the worker is then on
probation and gets one unit at a time. hone status shows holds. Use these commands to override the
automatic decision. hone work starts a worker.`,
		Commands: []*cli.Command{
			runCommand(),
			{
				Name:        "list",
				Usage:       "list the connected workers and their status",
				Description: "Example:\n   hone worker list",
				Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
					s, err := cmdutil.NewClient(cmd).Status(ctx)
					if err != nil {
						return err
					}
					return cmdutil.Show(cmd, s.Workers, func(w io.Writer) {
						writeWorkers(w, s.Workers)
						writeAbsentWorkers(w, s.Absent)
					})
				}),
			},
			{
				Name:        "show",
				Usage:       "show a worker's idle reason, GPU health and past holds",
				ArgsUsage:   "NAME",
				Description: "Example:\n   hone worker show gpu-7",
				Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
					shown, err := findWorker(ctx, cmdutil.NewClient(cmd), name)
					return cmdutil.ShowResult(cmd, shown, err, writeWorker)
				}),
			},
			steerWorkerCommand("hold",
				"stop assigning work to a worker until it is released", (*api.Client).HoldWorker),
			steerWorkerCommand("drain",
				"stop assigning work to a worker so that it can be shut down; a restart ends the drain",
				(*api.Client).DrainWorker),
			steerWorkerCommand("release",
				"resume assigning work to a worker, whether it was held manually or automatically",
				(*api.Client).ReleaseWorker),
		},
	}
}

// writeWorker prints the details of one worker.
func writeWorker(w io.Writer, shown *shownWorker) {
	if shown.Connected != "" {
		writeWorkers(w, []api.Worker{shown.Worker})
		if shown.Idle != "" {
			fmt.Fprintf(w, "\nIt is not fully utilized: %s.\n", humanize.Printable(shown.Idle))
		}
	} else {
		fmt.Fprintf(w, "worker %s is not connected%s\n", humanize.Printable(shown.Name),
			humanize.Optional(": it was lost at %s", humanize.UTC(shown.Lost)))
	}

	writeSlotTime(w, &shown.Time)
	writePool(w, shown.Pool)
	writeGPUs(w, shown.Cards)
	writeHolds(w, *shown)
}

// steerWorkerCommand returns a command that changes one worker's status by calling the client method steer.
func steerWorkerCommand(
	verb, summary string, steer func(*api.Client, context.Context, string, api.Steer) (api.Worker, error),
) *cli.Command {
	return &cli.Command{
		Name:      verb,
		Usage:     summary,
		ArgsUsage: "NAME",
		Description: fmt.Sprintf(`Units in progress are finished and counted.

Example:
   hone worker %s gpu-7 --reason "its fan is loud"`, verb),
		Flags: cmdutil.AuditFlags(),
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			updated, err := steer(cmdutil.NewClient(cmd), ctx, name, cmdutil.AuditInfo(cmd))
			return cmdutil.ShowResult(cmd, updated, err, func(w io.Writer, updated *api.Worker) {
				fmt.Fprintf(w, "worker %s is %s; it generates %s\n",
					updated.Name, cmp.Or(updated.Standing, "free"), cmdutil.CountNoun(updated.Busy, "unit"))
			})
		}),
	}
}

func poolName(pool *loop.Pool) string {
	if pool == nil {
		return ""
	}
	return pool.Name
}

// writeSlotTime prints the shares of a worker's time, if it has reported any.
func writeSlotTime(w io.Writer, t *loop.SlotTime) {
	shares := lists.Map(describe.SlotTime(t), func(s describe.TimeShare) string {
		return fmt.Sprintf("%.0f %% %s", 100*s.Share, s.State)
	})
	if len(shares) > 0 {
		fmt.Fprintf(w, "\nIts time since it started: %s.\n", strings.Join(shares, ", "))
	}
}

// writePool prints a pool's hourly price and preemption rate. Preemptions is per machine hour, so its inverse is the
// mean time between two.
func writePool(w io.Writer, pool *loop.Pool) {
	if pool == nil {
		return
	}
	fmt.Fprintf(w, "\nPool %s: an hour costs %s; ", humanize.Printable(pool.Name), humanize.Decimal(pool.Price))
	if pool.Preemptions == 0 {
		fmt.Fprintln(w, "its machines are not preempted.")
		return
	}
	fmt.Fprintf(w, "a machine is preempted about every %.3g hours.\n", 1/pool.Preemptions)
}

// writeGPUs prints GPU health. A value that a GPU does not report is negative, and its cell stays empty.
func writeGPUs(w io.Writer, cards []loop.Card) {
	if len(cards) == 0 {
		return
	}

	format := func(n int64, unit string) string {
		if n < 0 {
			return ""
		}
		return humanize.Thousands(n) + unit
	}

	fmt.Fprintln(w)
	cmdutil.WriteList(w, []string{"GPU", "MODEL", "BUSY", "MEMORY", "HEAT", "POWER", "ERRORS", "FAULT", "SLOWED BY"},
		cards, func(c loop.Card) []string {
			memory := format(c.Used, "") + " of " + format(c.Memory, " MiB")
			if c.Others > 0 {
				memory += ", " + format(c.Others, " by other programs")
			}
			return []string{c.ID, c.Name, format(int64(c.Busy), "%"), memory,
				format(int64(c.Celsius), " °C"), format(int64(c.Watts), " W"),
				format(c.Errors, ""), c.Fault, c.Slowed}
		})
}

// runCommand returns `hone worker run`, an alias of `hone work`.
func runCommand() *cli.Command {
	c := worker.Command()
	c.Name = "run"
	c.Usage = "alias of hone work"
	c.Description = "This is the same command as hone work; hone help work describes it in full.\n\n" +
		"Example:\n   hone worker run --server http://127.0.0.1:7070 --name gpu-1 --slots 2"
	return c
}
