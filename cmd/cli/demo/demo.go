package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/examples/shapes"
	"hone/internal/wait"
)

// Command returns `hone demo`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "demo",
		Usage: "run the whole service on this machine, with simulated data",
		Description: `Starts three coordinators, two workers and two training jobs. One job's campaign follows its model's
failures; the other's samples uniformly, with the same budget. During the third round, the demo kills
the leader. It ends with the counts of the samples, and with a query and a change of the policy to try.

With --nightly, it runs a project through three weeks of hone night instead. The simulated photographs
change twice, and one training is faulty. The demo prints the alerts, and compares the model in
production with that of the launch.

The service and its web UI stay up until Ctrl-C, unless --output is json or yaml.

Examples:
   hone demo
   hone demo --nightly
   hone demo --quick --output json
   hone demo --keep=false --data ./my-demo`,
		Flags: []cli.Flag{
			flags.Bool("nightly", "run three weeks of a nightly loop in a simulated deployment that changes"),
			flags.Bool("quick", "run fewer rounds with less training"),
			&cli.Uint64Flag{Name: "seed", Value: 10, Usage: "use `N` as the random seed"},
			flags.StringWithDefault("world", "planted",
				"the simulated `WORLD`: planted, or null (without the misleading slices)"),
			&cli.BoolFlag{
				Name:        "keep",
				Usage:       "keep the service running after the demo, until Ctrl-C",
				DefaultText: "true, unless --output is json or yaml",
			},
			flags.OptionalString("data", "store all data in `DIR`, which must not exist", "a new temporary directory"),
			flags.OptionalString("listen", "serve the web UI on `HOST:PORT`", "a free port"),
			flags.Int("workers", 2, "number of workers to start"),
			flags.Bool("verbose", "log the workers' progress and warnings"),
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if os.Getenv(scriptVariable) != "" {
				return runScript(ctx, cmd.Args().Slice())
			}
			if os.Getenv(nodeVariable) != "" {
				return runNode(ctx, cmd.Args().Slice())
			}
			if cmd.NArg() > 0 {
				return usage.Errorf("demo takes no arguments, got %q", cmd.Args().First())
			}

			listen, err := webAddress(ctx, cmd)
			if err != nil {
				return err
			}

			d := &demo{
				listen:       listen,
				seed:         cmd.Uint64("seed"),
				coordinators: 3,
				dir:          cmd.String("data"),
				workers:      cmd.Int("workers"),
				size:         fullSize,
				started:      time.Now(),
				logger:       workerLogger(cmd),
			}

			switch cmd.String("world") {
			case "planted":
			case "null":
				d.world.Null = true
			default:
				return usage.Errorf("--world %q: planted or null", cmd.String("world"))
			}

			if d.workers < 1 || d.workers > 64 {
				return usage.Errorf("--workers %d: 1 to 64", d.workers)
			}
			if cmd.Bool("quick") {
				d.size = Quick
			}

			// Machine-readable output must be alone on stdout.
			machineReadable := cmd.String("output") != cmdutil.OutputTable
			d.screen = newScreen(cmd.Writer, cmd.ErrWriter, machineReadable, d.size)
			d.keep = cmd.Bool("keep") || (!machineReadable && !cmd.IsSet("keep"))

			if cmd.Bool("nightly") {
				if d.world.Null {
					return usage.Errorf("--nightly has a world of its own: omit --world")
				}
				d.coordinators = 1
				d.calendar = &fullCalendar
				if cmd.Bool("quick") {
					d.calendar = &quickCalendar
				}
			}

			// With --keep, print the result before waiting for Ctrl-C.
			d.printResult = func(r any) error {
				return cmdutil.Show(cmd, r, func(io.Writer) {}) // the screen has already shown the table
			}
			return d.run(ctx)
		},
	}
}

// The demo trains a classifier of shapes in two arms, one with active learning and one without. Its simulated world
// has planted slices: kinds of scenario that are deliberately hard or misleading. The exam is the held-out set on which
// both arms are scored.

// Size sets the demo's workload.
type Size struct {
	Rounds, Samples    int // the rounds of each arm, and the training samples per round
	ExamTarget, Pinned int // samples of the held-out evaluation set, from the target and from each planted slice
	Learner            shapes.LearnerOptions
}

var (
	// learner trains both arms; its settings were chosen on seeds 100 to 103. Boosted slices contain images that
	// contradict the others. With few large steps and no averaging, those images would cost the quick demo 1.5 points
	// of mean accuracy.
	learner = shapes.LearnerOptions{
		Steps:   400,
		Batch:   64,
		Rate:    .003,
		Average: 25,
		Temper:  shapes.Temper,
	}

	fullSize = Size{
		Rounds:     12,
		Samples:    1500,
		ExamTarget: 4000,
		Pinned:     400,
		Learner:    learner,
	}
	// Quick is the workload of `hone demo --quick`.
	Quick = Size{
		Rounds:     4,
		Samples:    1500,
		ExamTarget: 1000,
		Pinned:     200,
		Learner:    learner,
	}
)

// The demo's campaigns: the two arms that are compared, and the exam, which generates the held-out evaluation set.
// Each arm's model line has the name of its campaign.
const (
	ArmLoop    = "loop"
	ArmUniform = "uniform"
	ExamName   = "exam"
	examSet    = ExamName + ".eval"
)

// demo is one run of the demo.
type demo struct {
	size         Size
	calendar     *calendar // nil without --nightly
	seed         uint64
	world        shapes.World
	keep         bool
	dir          string
	listen       string // the address of the web UI
	coordinators int
	workers      int
	started      time.Time
	logger       *slog.Logger
	screen       *screen
	printResult  func(any) error // prints the result as JSON or YAML, if --output asks for that

	cluster  *cluster
	client   *api.Client
	failover Failover
}

// run starts the coordinators, the workers and the training jobs, and stops them in reverse order.
func (d *demo) run(ctx context.Context) error {
	if err := d.makeDir(); err != nil {
		return err
	}
	executable, err := ownExecutable()
	if err != nil {
		return err
	}

	d.cluster = newCluster(executable, d.dir, d.listen, d.coordinators)
	err = d.cluster.start(ctx)
	if err == nil {
		d.client = d.cluster.client
		err = d.useCluster(ctx)
	}

	err = errors.Join(err, d.cluster.stop())
	d.screen.close()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// ownExecutable returns this program's path. It keeps the name of a link, which may matter to the program.
func ownExecutable() (string, error) {
	path, err := exec.LookPath(os.Args[0])
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// useCluster starts the workers, runs the demo, and stops the workers.
func (d *demo) useCluster(ctx context.Context) error {
	workCtx, stop := context.WithCancel(ctx)
	defer stop()

	fleet, fleetCtx := errgroup.WithContext(workCtx)
	for i := range d.workers {
		name := fmt.Sprintf("worker-%d", i+1)
		agent, err := d.newAgent(name)
		if err != nil {
			return err
		}
		fleet.Go(func() error { return agent.Run(fleetCtx) })
	}

	run := d.compare
	if d.calendar != nil {
		run = d.runNights
	}
	err := run(fleetCtx)
	isFinished := err == nil
	if isFinished && d.keep {
		d.screen.announceKeep(d)
		<-ctx.Done()
	}

	stop()
	err = errors.Join(err, fleet.Wait())
	if isFinished {
		err = errors.Join(err, d.cluster.shrink(ctx))
	}
	return err
}

// makeDir creates the data directory: that of --data, or a temporary one.
func (d *demo) makeDir() (err error) {
	if d.dir == "" {
		d.dir, err = os.MkdirTemp("", "hone-demo-")
		return err
	}
	if err := os.MkdirAll(filepath.Dir(d.dir), 0o755); err != nil {
		return err
	}

	err = os.Mkdir(d.dir, 0o755)
	if errors.Is(err, os.ErrExist) {
		return usage.Errorf("--data %s exists already: the demo needs a new directory", d.dir)
	}
	if err != nil {
		return err
	}
	d.dir, err = filepath.Abs(d.dir)
	return err
}

// runCampaigns submits the demo's documents, runs both training jobs to completion and returns the result.
func (d *demo) runCampaigns(ctx context.Context) (*Result, error) {
	if err := d.submit(ctx); err != nil {
		return nil, err
	}

	arms := []string{ArmLoop, ArmUniform}
	scores := make([][]shapes.Score, len(arms))
	jobs, workCtx := errgroup.WithContext(ctx)
	progress := func(p shapes.Progress) {
		if p.Campaign == ArmLoop && p.Phase == shapes.PhaseWait && p.Round == min(failoverRound, d.size.Rounds) {
			jobs.Go(func() error { return d.failOver(workCtx, p.Round) })
		}
		d.progress(workCtx, p)
	}

	for i, arm := range arms {
		jobs.Go(func() (err error) {
			scores[i], err = shapes.RunTrainer(workCtx, shapes.TrainerOptions{
				Client:    d.client,
				Campaign:  arm,
				ModelLine: arm,
				Exam:      ExamName,
				Rounds:    d.size.Rounds,
				Seed:      d.seed,
				Learner:   d.size.Learner,
				Progress:  progress,
			})
			return err
		})
	}

	jobs.Go(func() error { return d.watch(workCtx) })
	if err := jobs.Wait(); err != nil {
		return nil, err
	}
	return d.result(ctx, scores[0], scores[1])
}

// progress shows a training job's phase, and the round that it has just finished.
func (d *demo) progress(ctx context.Context, p shapes.Progress) {
	d.screen.phase(p)
	if p.Phase != shapes.PhaseDone || p.Campaign != ArmLoop {
		return
	}
	round, err := d.client.Round(ctx, p.Campaign, p.Round, 0) // 0: without waiting
	if err != nil {
		d.logger.Debug("cannot show the round", "round", p.Round, "error", err)
		return
	}
	d.screen.round(p, round.Decision)
}

// pollInterval is the polling interval for sample counts.
const pollInterval = 500 * time.Millisecond

// watch shows the number of committed samples until no campaign is running.
func (d *demo) watch(ctx context.Context) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()

	for {
		var committed, requested uint64
		running := false
		for _, name := range []string{ArmLoop, ArmUniform, ExamName} {
			c, err := d.client.Campaign(ctx, name)
			if err != nil {
				return err
			}

			committed += c.Committed
			requested += c.Requested
			if c.Evaluation != nil {
				committed += c.Evaluation.Committed
				requested += c.Evaluation.Requested
			}
			running = running || c.State == api.CampaignRunning
		}

		d.screen.samples(committed, requested)
		if !running {
			return nil
		}
		if !wait.For(ctx, tick.C) {
			return context.Cause(ctx)
		}
	}
}

// compare runs both arms, prints the result and writes the report.
func (d *demo) compare(ctx context.Context) error {
	d.screen.intro(d)
	result, err := d.runCampaigns(ctx)
	if err != nil {
		return err
	}

	d.screen.result(result)
	page, err := demoReport(ctx, d.client, d.dir)
	if err != nil {
		return err
	}
	d.screen.nextSteps(d, page)
	return d.printResult(result)
}
