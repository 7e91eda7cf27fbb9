package runner

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
)

// errComplete ends a run that --keep has kept open after its result.
var errComplete = errors.New("the run is complete")

// experimentRun is one execution of hone run, which begins or continues an experiment.
type experimentRun struct {
	realData

	began time.Time
	// seeds exceeds the option if AllSeeds adds finished ones.
	seeds int
	// finishedSeeds is set once no campaign or training is awaited any more.
	finishedSeeds []int

	preview *console.Preview
	record  *experimentRecord // nil without a training job
	// hasWarmDifference is set if a failed audit of warm calls has ended the experiment.
	hasWarmDifference atomic.Bool
}

func newExperimentRun(options Options) *experimentRun {
	return &experimentRun{realData: realData{session: newSession(options)}, began: time.Now(), seeds: options.Seeds}
}

// run opens the project, and takes it to its result.
func (r *experimentRun) run(ctx context.Context, show func(*Result) error) error {
	if err := r.connect(ctx); err != nil {
		return err
	}
	if err := r.openForTraining(); err != nil {
		return err
	}
	r.tests = checks.NewTests(r.Project, r.WarnOnce)
	r.preview = r.newPreview()

	return r.supervise(ctx, func(ctx context.Context) error {
		err := r.runExperiment(ctx, show)
		discardErr := r.discardWarmSamples()
		return cmp.Or(err, discardErr)
	})
}

// workerOptions returns the options of a worker whose samples are kept for reuse.
func (r *experimentRun) workerOptions() workerOptions {
	return workerOptions{
		preview:          r.preview,
		suggestsSlots:    true,
		openStore:        r.openStore,
		onEdit:           r.continueAfterEdit,
		onWarmDifference: r.endWarmExperiment,
	}
}

// runExperiment starts the services, completes the campaigns, and shows the result.
func (r *experimentRun) runExperiment(ctx context.Context, show func(*Result) error) (failure error) {
	if r.isEmbedded() {
		isFirstRun := !project.Exists(embedded.ServerDir) && !project.Exists(history.File)
		stop, err := r.startServer(ctx, "" /* dir */, r.options.Listen)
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
	r.trainer.CheckData = r.checkAndRecordData
	defer func() {
		if failure != nil && !errors.Is(failure, errComplete) {
			r.withdrawDemand(ctx)
		}
	}()
	if err := r.askForLabels(ctx); err != nil {
		return err
	}

	var earlierCost Cost
	begin := func() (stopWorker func(), err error) {
		r.seeds = r.options.Seeds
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
		return r.startWorker(ctx, r.workerOptions())
	}
	stop, err := begin()
	for errors.Is(err, errOutdated) { // each attempt rules out an entry of the history
		stop, err = begin()
	}
	if err != nil {
		return err
	}
	defer r.closeStore(ctx)
	stopWorker := sync.OnceFunc(stop)
	defer stopWorker()

	defer func() { r.record.abandon(ctx, r.untilInterrupt.Err() != nil) }()
	if err := createResultsDir(); err != nil {
		return err
	}
	if err := r.createFirstSeed(ctx); err != nil {
		return err
	}
	server := r.client.Servers.Turn()[0] // the one that responded last
	page := server + "/experiments/" + r.entry.Name
	if r.Train == "" {
		page = server + "/campaigns/" + r.entry.Name
	}
	r.Notef("Web UI: %s", page)

	stopWatching := r.watchFirstSamples(ctx, r.preview, r.CampaignsOf(r.entry.Name)[0])
	result, figures, err := r.complete(ctx, r.entry.Name)
	stopWatching()
	if err == nil {
		result.Cost, err = r.costSince(ctx, earlierCost)
	}
	if err == nil {
		err = r.saveFolder(ctx, result, figures)
	}
	if err != nil {
		r.reportInterruption(ctx, stopWorker)
		return err
	}

	if r.IsScript && r.Nightly == nil {
		result.NightlyKeys = r.NightlyExample()
	}
	r.stopReporting()
	if err := show(result); err != nil || !r.options.Keep {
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
func (r *experimentRun) prepare(ctx context.Context) error {
	if err := r.findPhotographs(ctx); err != nil {
		return err
	}
	foundAfterSetup := r.setupRan
	if err := r.chooseEntry(ctx, r.photographs.Dataset, false /* anyPhotographs */); err != nil {
		return err
	}

	// Without --seeds, the verdict includes every seed that an earlier run has finished. Seeds are numbered from 0, so
	// r.seeds is the first that is not included yet.
	for r.options.AllSeeds && r.isFinished(ctx, r.seeds) {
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
func (r *experimentRun) createFirstSeed(ctx context.Context) error {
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
		r.readKnownExamples(ctx, r.seeds)
	}
	if err == nil {
		err = r.prepareLike(ctx)
	}
	if err != nil {
		return err
	}
	return r.beginUnderFreeName(ctx)
}
