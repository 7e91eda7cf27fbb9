package runner

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/cli/worker"
	"hone/runner/console"
	"hone/runner/project"
	"hone/runner/services"
	"hone/server/comparison"
	"hone/spec/usage"
)

// Command returns `hone run`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "run a project's campaign beside an unsteered control, and compare the two models",
		ArgsUsage: "[DIR]",
		Description: `A project is a folder with space.yaml, campaign.yaml and hone.yaml; hone init creates one. DIR
defaults to the current folder. hone.yaml has the commands of the generator and the training job, which
may be unchanged scripts with placeholders such as {dir} and {data}, and default to generator.py and
train.py. Its key like names the photographs to steer by, and arms further policies to compare.
See docs/projects.md.

The command starts a server and a worker, and trains two arms for each seed: on samples from the space's
target, and on those that Hone chooses. It ends with a verdict on held-out examples: better, worse or
undecided, which it is with fewer than 3 seeds. Each run keeps a folder in DIR/hone-results, with its
report, its verdict and the fitted space; DIR/report.html is the latest report. With --server or HONE_SERVER it uses that server, and
starts a worker only for the project's own generator.

--check shows the real data and the first samples, trains once on about 24 samples, shows the results
that it reads, and stops. It uses a temporary server, even with --server, and keeps nothing.

Ctrl-C stops everything, and the same command resumes. After an edit of the project's code or
configuration it starts new campaigns, which reuse the samples if the edit cannot affect the
generator, and a few that it generates again have the same bytes. All data are in DIR/.hone.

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
			flags.OptionalString("listen", "serve HTTP on `HOST:PORT`", services.DefaultAddress+", or a free port"),
			&cli.StringFlag{
				Name:        "server",
				Usage:       "use the server at `URL`",
				DefaultText: "start one",
				EnvVars:     []string{"HONE_SERVER"},
			},
			worker.PassEnvFlag(),
		},
		Action: action,
	}
}

// action validates the flags, opens the project, and runs it.
func action(c *cli.Context) (err error) {
	r := &run{
		remoteURL: c.String("server"),
		serverURL: c.String("server"),
		listen:    c.String("listen"),
		seeds:     c.Int("seeds"),
		jobs:      c.Int("jobs"),
		slots:     c.Int("slots"),
		cli:       c,
		began:     time.Now(),
		resume:    c.Bool("resume"),
		passEnv:   c.StringSlice("pass-env"),
		fresh:     c.Bool("fresh"),
		external:  c.Bool("external-training"),
		checking:  c.Bool("check"),
		allSeeds:  !c.IsSet("seeds"),
		Console:   console.New(c.App.ErrWriter),
	}

	if r.checking {
		r.remoteURL = ""
	}

	switch {
	case r.checking && (r.fresh || r.resume || c.Bool("keep")):
		return usage.Errorf("--check neither uses nor leaves an experiment: omit --fresh, --resume and --keep")
	case r.fresh && r.resume:
		return usage.Errorf("--fresh starts new campaigns, and --resume continues the last: pass one of them")
	case c.NArg() > 1:
		return usage.Errorf("run takes one folder, got %d arguments; quote a path that has spaces", c.NArg())
	case r.seeds < 1 || r.seeds > comparison.MaxSeeds:
		return usage.Errorf("--seeds %d: 1 to %d", r.seeds, comparison.MaxSeeds)
	case r.jobs < 1 || r.jobs > 2*comparison.MaxSeeds:
		return usage.Errorf("--jobs %d: 1 to %d", r.jobs, 2*comparison.MaxSeeds)
	case c.IsSet("slots") && (r.slots < 1 || r.slots > project.MaxSlots):
		return usage.Errorf("--slots %d: 1 to %d", r.slots, project.MaxSlots)
	case !r.isEmbedded() && r.listen != "":
		return usage.Errorf(
			"--listen is for the server that hone run starts, but --server or HONE_SERVER names another")
	}

	binary := binaryPath() // before the working directory changes
	if !r.isEmbedded() {
		r.client = cmdutil.NewClient(c)
		if _, err := r.client.Status(c.Context); err != nil {
			return err
		}
		r.client.Patience = time.Minute         // the server has responded, so retry for longer if it is interrupted
		r.remoteURL = r.client.Servers.String() // this form of the address has no password
	}

	r.Project, err = openFolder(c, cmp.Or(c.Args().First(), "."))
	if err != nil {
		return err
	}
	r.slots = cmp.Or(r.slots, r.Slots)
	if r.external {
		r.Train = cmp.Or(r.Train, "python3 train.py")
		r.Ignore = append(r.Ignore, "*.ipynb") // a running notebook saves its outputs
	}
	if err := r.CheckTraining(); err != nil {
		return err
	}
	if r.Train == "" && r.seeds > 1 {
		return usage.Errorf("--seeds repeats a comparison, but the project has no training job")
	}

	show := func(result *Result) error {
		return cmdutil.Show(c, result, func(w io.Writer) { writeResult(w, result) })
	}
	return r.withProjectLocked(c.Context, binary, func(ctx context.Context) error {
		if r.checking {
			return r.runCheck(ctx, func(result *CheckResult) error {
				return cmdutil.Show(c, result, func(w io.Writer) { writeCheckResult(w, result) })
			})
		}
		return r.runExperiment(ctx, show, c.Bool("keep"))
	})
}

// binaryPath returns this program's absolute path if it was started by a path, and otherwise its name.
func binaryPath() string {
	binary := os.Args[0]
	if strings.Contains(binary, "/") {
		binary, _ = filepath.Abs(binary)
	}
	return binary
}

func openFolder(c *cli.Context, dir string) (*project.Project, error) {
	return project.Open(dir, func(name string) ([]byte, error) { return cmdutil.ReadDocument(c, name) })
}
