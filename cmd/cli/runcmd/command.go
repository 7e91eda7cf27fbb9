package runcmd

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/worker"
	"hone/runner"
	"hone/runner/experiment"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/workspace"
)

// Command returns `hone run`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "test whether Hone's samples train a better model than a baseline does",
		ArgsUsage: "[DIR]",
		Description: `A project is a folder with space.yaml, campaign.yaml and hone.yaml; hone init creates one. DIR
defaults to the current folder. hone.yaml has the commands of the generator and the training job, which
may be unchanged scripts with placeholders such as {dir} and {data}, and default to generator.py and
train.py. Its key like names the photographs to steer by, and arms further policies to compare.
See docs/projects.md.

The command starts a server and a worker, and trains two models for each seed: one on the samples that
Hone chooses, and one on the baseline. The baseline is your own data under the key before, or else
unsteered samples. The command ends with a verdict on held-out examples: better, worse or undecided,
which it is with fewer than 3 seeds. Each run keeps a folder in DIR/hone-results, with its report, its
verdict and the fitted space; DIR/report.html is the latest report. With --server or HONE_SERVER it uses
that server, and starts a worker only for the project's own generator.

--check shows the real data and the first samples, trains once on about 24 samples, shows the results
that it reads, and stops. It uses a temporary server, even with --server, and keeps nothing.
It also lists the files that a run would send to a fleet, and those that would stay.

Ctrl-C stops everything, and writes the report of the finished seeds. The same command resumes. After an
edit of the project's code or configuration it starts new campaigns, which reuse the samples if the edit
cannot affect the generator, and a few that it generates again have the same bytes. All data are in
DIR/.hone.

Examples:
   hone run my-task
   hone run --check
   hone run --keep
   hone run --seeds 5 --jobs 4 --slots 8 --output json`,
		Flags: []cli.Flag{
			&cli.IntFlag{
				Name:        "seeds",
				Value:       1,
				Usage:       "compare `N` seeds, and reuse those that are finished",
				DefaultText: "as many as are finished, or 1",
			},
			&cli.IntFlag{
				Name:  "jobs",
				Value: 1,
				Usage: "run `N` trainings at a time; each gets its number as {slot} and HONE_SLOT",
			},
			flags.OptionalInt("slots", "run `N` generator processes", "the key slots, or 1"),
			flags.Bool("check", "only try the real data, the generator and the trainer on a few samples"),
			flags.Bool("fresh", "generate and train again with the same seeds, although the project is unchanged"),
			flags.Bool("keep", "keep the server, its web UI and the worker running after the verdict, until Ctrl-C"),
			flags.Bool("resume", "continue the last campaigns although the project was edited"),
			flags.Bool("external-training",
				"print how to run each training job and wait for it, instead of running it"),
			flags.OptionalString("listen", "serve HTTP on `HOST:PORT`", embedded.DefaultAddress+", or a free port"),
			projectServerFlag(),
			worker.PassEnvFlag(),
		},
		Action: action,
	}
}

func projectServerFlag() cli.Flag {
	return &cli.StringFlag{
		Name:        "server",
		Usage:       "use the server at `URL`",
		DefaultText: "start one",
		Sources:     cli.EnvVars("HONE_SERVER"),
	}
}

// action validates the flags, and runs or checks the project.
func action(ctx context.Context, cmd *cli.Command) error {
	options := workspace.Options{
		Dir:              cmd.Args().First(),
		ServerURL:        cmd.String("server"),
		Listen:           cmd.String("listen"),
		Seeds:            cmd.Int("seeds"),
		AllSeeds:         !cmd.IsSet("seeds"),
		Jobs:             cmd.Int("jobs"),
		Slots:            cmd.Int("slots"),
		Resume:           cmd.Bool("resume"),
		Fresh:            cmd.Bool("fresh"),
		Keep:             cmd.Bool("keep"),
		ExternalTraining: cmd.Bool("external-training"),
		PassEnv:          cmd.StringSlice("pass-env"),
		Stderr:           cmd.ErrWriter,
		Terminal:         cmdutil.NewTerminal(ctx, cmd),
	}
	if err := checkFlags(cmd, &options); err != nil {
		return err
	}

	if cmd.Bool("check") {
		return runner.Check(ctx, options, func(result *runner.CheckResult) error {
			return cmdutil.Show(cmd, result, func(w io.Writer) { writeCheckResult(w, result) })
		})
	}

	if options.ServerURL != "" {
		options.Client = cmdutil.NewClient(cmd)
	}
	return experiment.Run(ctx, options, func(result *experiment.Result) error {
		return cmdutil.Show(cmd, result, func(w io.Writer) { writeResult(w, result) })
	})
}

func checkFlags(cmd *cli.Command, o *workspace.Options) error {
	switch {
	case cmd.Bool("check") && (o.Fresh || o.Resume || o.Keep):
		return usage.Errorf("--check neither uses nor leaves an experiment: omit --fresh, --resume and --keep")
	case o.Fresh && o.Resume:
		return usage.Errorf("--fresh starts new campaigns, and --resume continues the last: pass one of them")
	case cmd.NArg() > 1:
		return usage.Errorf("run takes one folder, got %d arguments; quote a path that has spaces", cmd.NArg())
	case o.Seeds < 1 || o.Seeds > verdicts.MaxSeeds:
		return usage.Errorf("--seeds %d: 1 to %d", o.Seeds, verdicts.MaxSeeds)
	case o.Jobs < 1 || o.Jobs > 2*verdicts.MaxSeeds:
		return usage.Errorf("--jobs %d: 1 to %d", o.Jobs, 2*verdicts.MaxSeeds)
	case cmd.IsSet("slots") && (o.Slots < 1 || o.Slots > project.MaxSlots):
		return usage.Errorf("--slots %d: 1 to %d", o.Slots, project.MaxSlots)
	case o.ServerURL != "" && !cmd.Bool("check") && o.Listen != "":
		return usage.Errorf(
			"--listen is for the server that hone run starts, but --server or HONE_SERVER names another")
	}
	return nil
}
