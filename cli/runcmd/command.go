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
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/flags"
	"hone/cli/worker"
	"hone/examples/shapes"
	"hone/internal/usage"
	"hone/server/comparison"
)

// errComplete ends a run that --keep has kept open after its result.
var errComplete = errors.New("the run is complete")

// Command returns `hone run`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "run a project's campaign beside an unsteered control, and compare the two models",
		ArgsUsage: "[DIR]",
		Description: `A project is a folder with space.yaml, campaign.yaml, generator.py and train.py; hone init creates
one. DIR defaults to the current folder. An optional hone.yaml gives other commands, which may be
unchanged scripts with placeholders such as {dir} and {data}. See docs/projects.md.

The command starts a server and a worker, and runs the training job twice for each seed: on samples
from the space's target, and on those that Hone chooses. It ends with a verdict on held-out examples:
better, worse or undecided, which it is with fewer than 3 seeds. It writes report.html into DIR and,
if the campaign was tilted, the fitted space into DIR/hone-results. With --server or HONE_SERVER it
uses that server, and starts a worker only for the project's own generator.

Ctrl-C stops everything, and the same command resumes. After an edit of the project's code or
configuration it starts new campaigns. All data are in DIR/.hone.

Examples:
   hone run my-task
   hone run --keep
   hone run --seeds 5 --output json`,
		Flags: []cli.Flag{
			&cli.IntFlag{
				Name:        "seeds",
				Value:       1,
				Usage:       "compare `N` seeds, and reuse those that are finished",
				DefaultText: "as many as are finished, or 1",
			},
			flags.Bool("fresh", "run again with the same seeds, although the project is unchanged"),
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
	resume, fresh bool
	external      bool // set if the user runs the training jobs
	hosting       bool // set if another command uses the services: see Host
	passEnv       []string

	stderr io.Writer
	logger *slog.Logger
	fail   context.CancelCauseFunc // stops the whole run, with the cause as its error

	client *api.Client
	// history maps each version of the project's files to its campaigns, so that a repeated command can resume.
	history []historyEntry
	// entry is this run's entry in the history. It holds the name under which the campaigns run.
	entry historyEntry
	// previous is the entry of the last run, if that is not this run's.
	previous historyEntry
	// sources watches the project's files, and tells the user's edits from what the training job writes.
	sources *sources
	// invocation identifies this run in the history.
	invocation string
	// startWorker sets these two if the project has a generator command.
	pinnedGenerator string // as the campaigns name it: NAME or NAME@VERSION
	programVersion  string // empty if the program reports none
	// These record whether this run has run the project's setup, created a campaign, and run a training job.
	setupDone, created, trained bool
	warnings                    []string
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
		remoteURL:  c.String("server"),
		serverURL:  c.String("server"),
		listen:     c.String("listen"),
		seeds:      c.Int("seeds"),
		resume:     c.Bool("resume"),
		passEnv:    c.StringSlice("pass-env"),
		fresh:      c.Bool("fresh"),
		external:   c.Bool("external-training"),
		allSeeds:   !c.IsSet("seeds"),
		invocation: rand.Text(),
		stderr:     &syncWriter{out: c.App.ErrWriter},
	}

	switch {
	case r.fresh && r.resume:
		return usage.Errorf("--fresh starts new campaigns, and --resume continues the last: pass one of them")
	case c.NArg() > 1:
		return usage.Errorf("run takes one folder, got %d arguments; quote a path that has spaces", c.NArg())
	case r.seeds < 1 || r.seeds > comparison.MaxSeeds:
		return usage.Errorf("--seeds %d: 1 to %d", r.seeds, comparison.MaxSeeds)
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

	r.sources, err = r.openSources()
	if err != nil {
		return err
	}
	err = body(ctx)
	if closeErr := r.sources.close(); err == nil {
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

// runExperiment starts the services, completes the campaigns, and shows the result. Each step needs the earlier ones:
//
//	startServer   sets client and serverURL
//	chooseEntry   sets entry, with a provisional name, and previous
//	setUp         runs the project's setup, which the generator may need
//	startWorker   sets pinnedGenerator, which is part of the campaigns' documents
//	settleName    compares those documents with the previous run's, and makes the name final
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
	if err := os.Setenv("HONE_SERVER", r.serverURL); err != nil {
		return err
	}

	if err := r.chooseEntry(ctx); err != nil {
		return err
	}

	// If the first campaign does not exist yet, this run is not resuming, and the project's setup command is due.
	_, started, err := r.findCampaign(ctx, r.campaignsOf(r.entry.Name)[0])
	if err == nil && !started {
		err = r.setUp(ctx)
	}
	if err != nil {
		return err
	}

	stop, err := r.startWorker(ctx)
	if err != nil {
		return err
	}
	defer stop()

	if err := r.settleName(ctx); err != nil {
		return err
	}

	name := r.entry.Name
	campaigns := r.campaignsOf(name)
	steered := campaigns[len(campaigns)-1] // the control, if there is one, comes first
	server := r.client.Servers.Turn()[0]   // the one that responded last
	page := fmt.Sprintf("%s/campaigns/%s", server, steered)
	if err := r.createCampaigns(ctx, name, 0); err != nil { // those of the first seed
		return err
	}
	r.notef("Web UI: %s", page)

	result, err := r.complete(ctx, name)
	if err == nil {
		err = show(result)
	}
	if err != nil || !keep {
		return err
	}

	// With --keep, the services stay up until the user interrupts.
	if err := r.sources.close(); err != nil { // files that appear from now on are the user's
		return err
	}
	r.notef("\nThe web UI stays at %s until Ctrl-C.", page)
	<-ctx.Done()
	return errComplete
}
