package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/api/author"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/cli/worker"
	"hone/examples/shapes"
	"hone/internal/wait"
	"hone/server"
	"hone/spec/usage"
)

// Command returns `hone demo`.
func Command() *cli.Command {
	return &cli.Command{
		Name:  "demo",
		Usage: "run a local demo; with --nightly, of three weeks of nights",
		Description: `Start with --nightly, which plays a project through hone night. The simulated photographs change twice,
and one training is faulty. The demo prints the alerts, compares the model in production with that of
the launch, and leaves the web UI open until Ctrl-C, unless --output is json or yaml.

Without it, the demo is of rare failures. It starts a server, two workers and two training jobs on this
machine. One job's campaign targets its model's failures (strategy hone); the other's samples uniformly
(the control). Both have the same budget.

Examples:
   hone demo --nightly
   hone demo
   hone demo --quick --output json
   hone demo --keep --data ./my-demo`,
		Flags: []cli.Flag{
			flags.Bool("nightly", "play three weeks of a nightly loop in a simulated deployment that changes"),
			flags.Bool("quick", "run fewer rounds with less training"),
			&cli.Uint64Flag{Name: "seed", Value: 10, Usage: "use `N` as the random seed"},
			flags.StringWithDefault("world", "planted",
				"the simulated `WORLD`: planted, or null (without the misleading slices)"),
			flags.Bool("keep", "keep the server running after the demo, until Ctrl-C"),
			flags.OptionalString("data", "store all data in `DIR`, which must not exist", "a new temporary directory"),
			flags.Int("workers", 2, "number of workers to start"),
			flags.Bool("verbose", "log progress as well as problems"),
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if os.Getenv(scriptVariable) != "" {
				return runScript(ctx, cmd.Args().Slice())
			}
			if cmd.NArg() > 0 {
				return usage.Errorf("demo takes no arguments, got %q", cmd.Args().First())
			}

			d := &demo{
				seed:    cmd.Uint64("seed"),
				keep:    cmd.Bool("keep"),
				dir:     cmd.String("data"),
				workers: cmd.Int("workers"),
				size:    fullSize,
				started: time.Now(),
				logger:  worker.Logger(cmd),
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

			if cmd.Bool("nightly") {
				if d.world.Null {
					return usage.Errorf("--nightly has a world of its own: omit --world")
				}
				d.keep = d.keep || !machineReadable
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
)

// demo is one run of the demo.
type demo struct {
	size        Size
	calendar    *calendar // nil without --nightly
	seed        uint64
	world       shapes.World
	keep        bool
	dir         string
	workers     int
	started     time.Time
	logger      *slog.Logger
	screen      *screen
	printResult func(any) error // prints the result as JSON or YAML, if --output asks for that

	url    string
	client *api.Client
}

// run starts the server, the workers and the training jobs, and stops them in reverse order.
func (d *demo) run(ctx context.Context) error {
	if err := d.makeDir(); err != nil {
		return err
	}

	// The server does not stop with ctx: it must outlive the workers and jobs, and stopService ends it after them.
	serviceCtx, stopService := context.WithCancel(context.WithoutCancel(ctx))
	defer stopService()

	group, serverCtx := errgroup.WithContext(serviceCtx)
	ready := make(chan string, 1)
	group.Go(func() error {
		return server.Run(serverCtx, server.Options{
			Dir:    filepath.Join(d.dir, "server"),
			Listen: "127.0.0.1:0",
			Logger: d.logger,
			Ready:  func(url string) { ready <- url },
		})
	})

	err := d.useServer(ctx, serverCtx, ready)
	stopService()
	err = errors.Join(err, group.Wait())
	d.screen.close()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// useServer waits for the server's URL on ready, starts the workers, runs the campaigns, and stops the workers.
// serverCtx ends if the server stops.
func (d *demo) useServer(ctx, serverCtx context.Context, ready <-chan string) error {
	select {
	case d.url = <-ready:
	case <-serverCtx.Done():
		return nil // the caller gets the server's error from its group
	case <-ctx.Done():
		return ctx.Err()
	}

	d.client = api.New(d.url)
	author.Set(d.client, author.Default())

	// Workers and jobs stop when ctx ends or the server stops.
	workCtx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	unregister := context.AfterFunc(serverCtx, func() { stop(errors.New("the service has stopped")) })
	defer unregister()

	fleet, fleetCtx := errgroup.WithContext(workCtx)
	for i := range d.workers {
		name := fmt.Sprintf("worker-%d", i+1)
		agent, err := d.newAgent(name)
		if err != nil {
			return err
		}
		fleet.Go(func() error { return agent.Run(fleetCtx) })
	}

	play := d.compare
	if d.calendar != nil {
		play = d.playNights
	}
	err := play(fleetCtx)
	if err == nil && d.keep {
		d.screen.announceKeep(d)
		<-ctx.Done()
	}
	stop(nil)
	return errors.Join(err, fleet.Wait())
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
				Progress:  func(p shapes.Progress) { d.progress(workCtx, p) },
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

	d.screen.result(d, result)
	page, err := demoReport(ctx, d.client, d.dir)
	if err != nil {
		return err
	}
	d.screen.report(page)
	return d.printResult(result)
}
