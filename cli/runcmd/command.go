package runcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/cli/like"
	"hone/cli/worker"
	"hone/examples/shapes"
	"hone/server/comparison"
	"hone/spec/usage"
)

// errComplete ends a run that --keep has kept open after its result.
var errComplete = errors.New("the run is complete")

// Command returns `hone run`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "run a project's campaign beside an unsteered control, and compare the two models",
		ArgsUsage: "[DIR]",
		Description: `A project is a folder with space.yaml, campaign.yaml and hone.yaml; hone init creates one. DIR
defaults to the current folder. hone.yaml has the commands of the generator and the training job, which
may be unchanged scripts with placeholders such as {dir} and {data}, and default to generator.py and
train.py. Its key like names the photographs to steer by. See docs/projects.md.

The command starts a server and a worker, and trains two arms for each seed: on samples from the space's
target, and on those that Hone chooses. It ends with a verdict on held-out examples: better, worse or
undecided, which it is with fewer than 3 seeds. Each run keeps a folder in DIR/hone-results, with its
report, its verdict and the fitted space; DIR/report.html is the latest report. With --server or HONE_SERVER it uses that server, and
starts a worker only for the project's own generator.

Ctrl-C stops everything, and the same command resumes. After an edit of the project's code or
configuration it starts new campaigns, which reuse the samples if the edit cannot affect the
generator, and a few that it generates again have the same bytes. All data are in DIR/.hone.

Examples:
   hone run my-task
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
			flags.Bool("fresh", "generate and train again with the same seeds, although the project is unchanged"),
			flags.Bool("keep", "keep the server, its web UI and the worker running after the verdict, until Ctrl-C"),
			flags.Bool("resume", "continue the last campaigns although the project was edited"),
			flags.Bool("external-training",
				"print how to run each training job and wait for it, instead of running it"),
			flags.OptionalString("listen", "serve HTTP on `HOST:PORT`", defaultAddress+", or a free port"),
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

// run is one execution of `hone run`. The embedded project supplies the commands (Generator, Train), and the
// campaign file from which the run derives its campaigns.
type run struct {
	*project

	// Options.
	remoteURL     string // the URL of --server without a password; empty for the embedded server
	listen        string
	serverURL     string // for the worker and child processes; may have a password; startServer sets it too
	seeds         int
	allSeeds      bool // set without --seeds: every finished seed counts
	jobs          int  // the most training jobs at a time
	slots         int  // the generator's processes; 0 if the user has not chosen
	resume, fresh bool
	external      bool // set if the user runs the training jobs
	hosting       bool // set if another command uses the services: see Host
	passEnv       []string

	cli    *cli.Context // for the parts that other commands share; see useServer
	began  time.Time
	stderr io.Writer
	logger *slog.Logger
	fail   context.CancelCauseFunc // stops the run, with the cause as its error
	// untilInterrupt ends only with Ctrl-C, and not with a failure. It is for the trainings that have all they need.
	untilInterrupt context.Context //nolint:containedctx // the jobs need it beside the run's own context

	client *api.Client
	// history maps each version of the project's files to its campaigns, so that a repeated command can resume.
	history []historyEntry
	// entry is this run's entry in the history. It holds the name under which the campaigns run.
	entry historyEntry
	// previous is the entry of the last run, if that is not this run's.
	previous historyEntry
	// changedData names data that have changed since the last run, if any.
	changedData string
	// sources watches the project's files, and tells the user's edits from what the training job writes.
	sources *sources
	// invocation identifies this run in the history.
	invocation string
	// startWorker sets these two if the project has a generator command.
	pinnedGenerator string // as the campaigns name it: NAME or NAME@VERSION
	programVersion  string // empty if the program reports none
	// These record whether this run has run the setup command, submitted the documents, and created a campaign.
	setupRan, setupDone, created bool

	photographs   like.Images // those of the key like
	reuse         reuse
	busyUnits     atomic.Int64 // the units that the generator program has
	known         knownExamples
	wrotePolygons atomic.Bool // whether {data} had YOLO labels with polygons

	// While training jobs run, mu guards the fields below, and also entry and sources.
	mu                sync.Mutex
	checkpoints       *checkpoints  // nil before the first training job
	trained           bool          // whether this run has started a training job
	trainingTime      time.Duration // summed over the jobs
	finishedArms      map[int]int   // by seed
	firstModelChecked bool          // see warnOfFirstModel
	warnings          []string
}

// syncWriter serialises the writes of the progress report and of child processes.
type syncWriter struct {
	mu  sync.Mutex
	out io.Writer
}

func (w *syncWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.out.Write(p)
}

// isEmbedded reports whether the run starts a server of its own.
func (r *run) isEmbedded() bool { return r.remoteURL == "" }

func (r *run) notef(format string, args ...any) { fmt.Fprintf(r.stderr, format+"\n", args...) }

// action validates the flags, opens the project, and runs it.
func action(c *cli.Context) (err error) {
	r := &run{
		remoteURL:    c.String("server"),
		serverURL:    c.String("server"),
		listen:       c.String("listen"),
		seeds:        c.Int("seeds"),
		jobs:         c.Int("jobs"),
		slots:        c.Int("slots"),
		cli:          c,
		began:        time.Now(),
		finishedArms: map[int]int{},
		resume:       c.Bool("resume"),
		passEnv:      c.StringSlice("pass-env"),
		fresh:        c.Bool("fresh"),
		external:     c.Bool("external-training"),
		allSeeds:     !c.IsSet("seeds"),
		invocation:   rand.Text(),
		stderr:       &syncWriter{out: c.App.ErrWriter},
	}

	switch {
	case r.fresh && r.resume:
		return usage.Errorf("--fresh starts new campaigns, and --resume continues the last: pass one of them")
	case c.NArg() > 1:
		return usage.Errorf("run takes one folder, got %d arguments; quote a path that has spaces", c.NArg())
	case r.seeds < 1 || r.seeds > comparison.MaxSeeds:
		return usage.Errorf("--seeds %d: 1 to %d", r.seeds, comparison.MaxSeeds)
	case r.jobs < 1 || r.jobs > 2*comparison.MaxSeeds:
		return usage.Errorf("--jobs %d: 1 to %d", r.jobs, 2*comparison.MaxSeeds)
	case c.IsSet("slots") && (r.slots < 1 || r.slots > maxSlots):
		return usage.Errorf("--slots %d: 1 to %d", r.slots, maxSlots)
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

	r.project, err = openProject(c, cmp.Or(c.Args().First(), "."))
	if err != nil {
		return err
	}
	r.slots = cmp.Or(r.slots, r.Slots)
	if r.external {
		r.Train = cmp.Or(r.Train, "python3 train.py")
		r.Ignore = append(r.Ignore, "*.ipynb") // a running notebook saves its outputs
	}
	if err := r.checkTraining(); err != nil {
		return err
	}
	if r.Train == "" && r.seeds > 1 {
		return usage.Errorf("--seeds repeats a comparison, but the project has no training job")
	}

	show := func(result *Result) error {
		return cmdutil.Show(c, result, func(w io.Writer) { writeResult(w, result) })
	}
	return r.withProjectLocked(c.Context, binary, func(ctx context.Context) error {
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

// withProjectLocked prepares the environment and the log, runs body, and turns the way in which it ended into an
// error. binary is the result of binaryPath.
func (r *run) withProjectLocked(parent context.Context, binary string, body func(context.Context) error) error {
	// Without a command of its own, a project needs a shared server's workers or the built-in generator.
	if r.Generator == "" && r.isEmbedded() && r.baseCampaign.Generator != shapes.GeneratorName {
		return fmt.Errorf("there is no generator: write %s, or give its command as generator in hone.yaml",
			r.path("generator.py"))
	}

	if err := r.checkGenerator(); err != nil {
		return err
	}

	lock, err := r.lock()
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := prepareEnvironment(binary); err != nil {
		return err
	}

	log, err := os.Create(filepath.Join(stateDir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	r.logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))

	ctx, fail := context.WithCancelCause(parent)
	defer fail(nil)
	r.fail = fail
	r.untilInterrupt = parent

	r.sources, err = r.openSources()
	if err != nil {
		return err
	}
	r.sources.parallel = r.jobs
	err = body(ctx)
	if closeErr := r.recordFiles(); err == nil {
		err = closeErr
	}

	// With --keep, Ctrl-C is the normal end of a complete run.
	interrupted := parent.Err() != nil
	switch {
	case err == nil, interrupted && errors.Is(err, errComplete):
		return nil
	case interrupted:
		r.notef("Interrupted. Repeat the command to resume.")
		return parent.Err()
	}

	// If a service called r.fail, its error is the cause, and err only reports the cancellation.
	return r.withRemedy(cmp.Or(context.Cause(ctx), err))
}

// runExperiment starts the services, completes the campaigns, and shows the result.
func (r *run) runExperiment(ctx context.Context, show func(*Result) error, keep bool) (failure error) {
	if r.isEmbedded() {
		isFirstRun := !exists(serverDir) && !exists(historyFile)
		stop, err := r.startServer(ctx)
		if err != nil {
			return err
		}

		defer func() {
			// A first run that fails before its first sample leaves no state: see discardState.
			discard := isFirstRun && failure != nil && r.serverHasNoSamples(context.WithoutCancel(ctx))
			stop()
			if discard {
				failure = errors.Join(failure, discardState())
			}
		}()
	}
	if err := r.useServer(ctx); err != nil {
		return err
	}

	var earlierCost Cost
	requestedSeeds := r.seeds
	begin := func() (stopWorker func(), err error) {
		r.seeds = requestedSeeds
		if err := r.prepare(ctx); err != nil {
			return nil, err
		}
		earlierCost, err = r.totalCost(ctx)
		if err != nil {
			return nil, err
		}
		return r.startWorker(ctx)
	}
	stop, err := begin()
	for errors.Is(err, errOutdated) { // each attempt rules out an entry of the history
		stop, err = begin()
	}
	if err != nil {
		return err
	}
	defer r.closeStore(ctx)
	defer stop()

	if err := r.createFirstSeed(ctx); err != nil {
		return err
	}
	server := r.client.Servers.Turn()[0] // the one that responded last
	page := server + "/experiments/" + r.entry.Name
	if r.Train == "" {
		page = server + "/campaigns/" + r.entry.Name
	}
	r.notef("Web UI: %s", page)

	result, figures, err := r.complete(ctx, r.entry.Name)
	if err == nil {
		result.Cost, err = r.costSince(ctx, earlierCost)
	}
	if err == nil {
		err = r.saveFolder(ctx, result, figures)
	}
	if err == nil {
		err = show(result)
	}
	if err != nil || !keep {
		return err
	}

	// With --keep, the services stay up until the user interrupts.
	if err := r.recordFiles(); err != nil { // files that change from now on are the user's
		return err
	}
	r.notef("\nThe web UI stays at %s until Ctrl-C.", page)
	<-ctx.Done()
	return errComplete
}

// prepare chooses the run's entry in the history, with a provisional name, and its number of seeds. It runs the
// project's setup if a campaign is to be created, because the generator may need it.
func (r *run) prepare(ctx context.Context) error {
	if err := r.findPhotographs(ctx); err != nil {
		return err
	}
	foundAfterSetup := r.setupRan
	if err := r.chooseEntry(ctx); err != nil {
		return err
	}

	// Without --seeds, the verdict includes every seed that an earlier run has finished. Seeds are numbered from 0, so
	// r.seeds is the first that is not included yet.
	for r.allSeeds && r.isFinished(ctx, comparison.SeedPair(r.entry.Name, r.seeds)) {
		r.seeds++
	}

	// The last seed's control is the last campaign to be created.
	_, isCreated, err := r.findCampaign(ctx, r.campaignsOf(comparison.SeedName(r.entry.Name, r.seeds-1))[0])
	if err == nil && !isCreated {
		err = r.setUp(ctx)
	}
	if err == nil {
		r.entry.Declared, err = r.declaredInputs()
	}
	if err == nil && r.entry.Photographs == "" && r.setupRan && !foundAfterSetup { // the setup may have changed them
		err = r.findPhotographs(ctx)
	}
	r.entry.Photographs = cmp.Or(r.entry.Photographs, r.photographs.Dataset)
	return err
}

// createFirstSeed makes the run's name final, says what the run needs, and creates the first campaigns. The worker
// must have started, because the documents name its generator's version.
func (r *run) createFirstSeed(ctx context.Context) error {
	r.planCounts()
	r.reuseCamera()

	// Each step runs only if the earlier ones succeeded.
	err := r.saveEntry()
	if err == nil {
		err = r.settleName(ctx)
	}
	if err == nil {
		err = r.printPlan(ctx)
	}
	if err == nil && r.Train != "" {
		r.warnOfDocuments()
		r.readKnownExamples(ctx)
	}
	if err == nil {
		err = r.prepareLike(ctx)
	}
	if err != nil {
		return err
	}
	return r.createCampaigns(ctx, r.entry.Name, 0)
}
