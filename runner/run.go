package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/activity"
	"hone/internal/rescue"
	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
	"hone/runner/training/trainer"
	"hone/runner/userdata/baseline"
	"hone/runner/userdata/photos"
	"hone/runner/userdata/realimages"
)

// errComplete ends a run that --keep has kept open after its result.
var errComplete = errors.New("the run is complete")

// run is one execution of `hone run`. The embedded project supplies the commands (Generator, Train), and the
// campaign file from which the run derives its campaigns.
type run struct {
	*project.Project
	*console.Console

	// Options.
	remoteURL     string // the URL of --server without a password; empty for the embedded server
	listen        string
	serverURL     string // for the worker and child processes; may have a password; startServer sets it too
	seeds         int
	allSeeds      bool // set without --seeds: every finished seed counts
	jobs          int  // the most training jobs at a time
	slots         int  // the generator's processes; 0 if the user has not chosen
	resume, fresh bool
	keep          bool
	external      bool // set if the user runs the training jobs
	hosting       bool // set if another command uses the services: see Host
	producing     bool // set, with hosting, by Produce
	isGuest       bool // set, with producing, if a finished command keeps the server up, and the project locked
	checking      bool // set by --check
	passEnv       []string

	terminal Terminal
	binary   string // the result of binaryPath
	began    time.Time
	hasLock  atomic.Bool
	logger   *slog.Logger
	fail     context.CancelCauseFunc // stops the run, with the cause as its error
	// stopReporting ends the lines of progress, so that none follows the result.
	stopReporting func()
	// untilInterrupt ends only with Ctrl-C, and not with a failure.
	untilInterrupt context.Context //nolint:containedctx // the schedule needs it beside the run's own context

	// sources watches the project's files, and tells the user's edits from what the training job writes.
	sources *project.Sources
	history *history.History
	entry   *history.Entry // the history's current one, which has the name of the campaigns

	// useServer sets these parts.
	client    *api.Client
	campaigns *campaigns.Set
	follower  campaigns.Follower
	reuse     *reuse.Cache
	trainer   *trainer.Runner
	tests     *checks.Tests
	preview   *console.Preview

	// These record whether this run has run the setup command, and submitted the documents.
	setupRan, setupDone bool
	// lacksWorkers is set at the end if no worker of a fleet can continue the campaigns.
	lacksWorkers bool

	realSets       []string          // the lines that describe the real data
	realImages     []realimages.Set  // those of the keys validation and ground_truth, for the page
	photographs    photos.Images     // those of the key like
	objects        photos.Objects    // those of the key like or labels
	record         *experimentRecord // nil without a training job
	before         *baseline.Data    // nil without that key
	known          *checks.Checker
	armsByCampaign atomic.Pointer[map[string]string]

	// hasWarmDifference is set if a failed audit of warm calls has ended the experiment.
	hasWarmDifference atomic.Bool
}

// isEmbedded reports whether the run uses the project's own server.
func (r *run) isEmbedded() bool { return r.remoteURL == "" }

func (r *run) hasLocalGenerator() bool {
	return r.Generator != "" || r.BaseCampaign.Generator == shapes.GeneratorName
}

// withProjectLocked prepares the environment and the log, runs body, and turns the way in which it ended into an
// error.
func (r *run) withProjectLocked(parent context.Context, body func(context.Context) error) error {
	// Without a command of its own, a project needs a shared server's workers or the built-in generator.
	if !r.hasLocalGenerator() && r.serverURL == "" {
		return fmt.Errorf("there is no generator: write %s, or give its command as generator in hone.yaml",
			r.Path("generator.py"))
	}

	if !r.editsAwaitSetup() {
		if err := r.checkGenerator(); err != nil {
			return err
		}
	}

	lock, stateDir, err := r.lock()
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := embedded.PrepareEnvironment(r.binary); err != nil {
		return err
	}
	if !r.isGuest { // the other command's worker is still running
		if err := r.rescueFiles(embedded.WorkerDir); err != nil {
			return err
		}
		if err := r.removeCheck(); err != nil {
			return err
		}
	}

	log, err := os.Create(filepath.Join(stateDir, "log"))
	if err != nil {
		return err
	}
	defer log.Close()

	ctx, fail := context.WithCancelCause(parent)
	defer fail(nil)
	r.fail = fail
	r.logger = slog.New(slog.NewTextHandler(fullDiskLog{log, fail}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	r.untilInterrupt = parent

	if err := r.openSources(); err != nil {
		return err
	}
	err = body(r.withKnownStart(ctx))
	if closeErr := errors.Join(r.discardWarmSamples(), r.recordFiles()); err == nil {
		err = closeErr
	}

	// With --keep, Ctrl-C is the normal end of a complete run.
	interrupted := parent.Err() != nil
	switch {
	case err == nil, interrupted && errors.Is(err, errComplete):
		return nil
	case interrupted && r.checking:
		return parent.Err()
	case interrupted:
		r.Notef(interruptedNote)
		return parent.Err()
	}

	// If a service called r.fail, its error is the cause, and err only reports the cancellation.
	return r.WithRemedy(explainFullDisk(cmp.Or(context.Cause(ctx), err)))
}

// lock excludes other commands, and returns the folder that the run then has to itself.
func (r *run) lock() (_ *os.File, dir string, _ error) {
	if r.isGuest {
		lock, err := embedded.LockAsGuest()
		return lock, embedded.GuestDir, err
	}
	lock, err := embedded.Lock(r.Project)
	r.hasLock.Store(err == nil)
	return lock, project.StateDir, err
}

// rescueFiles keeps the user's files that a command has left in a folder that may be deleted (C42).
func (r *run) rescueFiles(dir string) error {
	defer activity.Begin("Cleaning up after the last run")()

	messages, err := rescue.Sweep(dir)
	for _, message := range messages {
		r.WarnNow(message)
	}
	return err
}

// openSources records the present state of the project's files.
func (r *run) openSources() error {
	sources, err := r.OpenSources()
	if err != nil {
		return err
	}
	sources.Parallel = r.jobs
	r.sources = sources
	return nil
}

// runExperiment starts the services, completes the campaigns, and shows the result.
func (r *run) runExperiment(ctx context.Context, show func(*Result) error) (failure error) {
	if r.isEmbedded() {
		isFirstRun := !project.Exists(embedded.ServerDir) && !project.Exists(history.File)
		stop, err := r.startServer(ctx)
		if err != nil {
			return err
		}

		embedded.PublishAddress(r.serverURL)
		defer func() {
			embedded.UnpublishAddress()

			// A first run that fails before its first sample leaves no state: see discardState.
			hasRenders := reuse.HasStore(r.entry.Store)
			discard := isFirstRun && failure != nil && !hasRenders && serverHasNoWork(context.WithoutCancel(ctx), r.client)
			stop()
			if discard {
				failure = errors.Join(failure, discardState())
			}
		}()
	}
	if err := r.useServer(ctx); err != nil {
		return err
	}
	defer func() {
		if failure != nil && !errors.Is(failure, errComplete) {
			r.withdrawDemand(ctx)
		}
	}()
	if err := r.askForLabels(ctx); err != nil {
		return err
	}

	var earlierCost Cost
	requestedSeeds := r.seeds
	begin := func() (stopWorker func(), err error) {
		r.seeds = requestedSeeds
		if err := r.prepare(ctx); err != nil {
			return nil, err
		}
		if err := r.readRealSets(ctx); err != nil {
			return nil, err
		}
		r.recordAnswers(ctx)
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

	defer func() { r.record.abandon(ctx, r.untilInterrupt.Err() != nil) }()
	if err := r.createFirstSeed(ctx); err != nil {
		return err
	}
	server := r.client.Servers.Turn()[0] // the one that responded last
	page := server + "/experiments/" + r.entry.Name
	if r.Train == "" {
		page = server + "/campaigns/" + r.entry.Name
	}
	r.Notef("Web UI: %s", page)

	stopWatching := r.watchFirstSamples(ctx, r.CampaignsOf(r.entry.Name)[0])
	result, figures, err := r.complete(ctx, r.entry.Name)
	stopWatching()
	if err == nil {
		result.Cost, err = r.costSince(ctx, earlierCost)
	}
	if err == nil {
		err = r.saveFolder(ctx, result, figures)
	}
	if err == nil {
		r.stopReporting()
		err = show(result)
	}
	if err != nil || !r.keep {
		return err
	}

	// With --keep, the services stay up until the user interrupts.
	if err := r.recordFiles(); err != nil { // files that change from now on are the user's
		return err
	}
	if r.isEmbedded() {
		defer embedded.Announce(embedded.KeptFile, r.serverURL)()
	}
	r.Notef("\nThe web UI stays at %s until Ctrl-C.", page)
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
	for r.allSeeds && r.isFinished(ctx, r.seeds) {
		r.seeds++
	}

	if err := r.campaigns.CheckNotDeleted(ctx, r.seeds); err != nil {
		return err
	}
	if err := r.campaigns.SettleTerms(ctx); err != nil {
		return err
	}

	// The last seed's campaigns are the last to be created.
	isCreated := true
	for _, campaign := range r.CampaignsOf(arms.SeedName(r.entry.Name, r.seeds-1)) {
		_, found, err := r.campaigns.Find(ctx, campaign)
		if err != nil {
			return err
		}

		isCreated = isCreated && found
	}

	var err error
	if !isCreated {
		err = r.setUp(ctx)
	}
	if err == nil {
		err = r.campaigns.PinSpace(ctx)
	}
	if err == nil {
		r.entry.Declared, err = r.DeclaredInputs()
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
	if err := r.chooseReuseLabel(ctx); err != nil {
		return err
	}
	r.history.PlanCounts(r.sampleSource())
	r.reuseCamera()

	// Each step runs only if the earlier ones succeeded.
	err := r.history.Save()
	if err == nil {
		err = r.settleName(ctx)
	}
	if err == nil {
		err = r.planBefore()
	}
	if err == nil {
		r.PrintWarning(r.campaigns.BlockWarning())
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
	return r.beginUnderFreeName(ctx)
}
