package experiment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/embedded"
	"hone/runner/userdata"
	"hone/runner/workspace"
)

// Run takes a project to its verdict. It calls show while the server is still running.
func Run(ctx context.Context, options workspace.Options, show func(*Result) error) error {
	workDir, _ := os.Getwd() // after an error, the second run fails
	hasWarmDifference, err := runOnce(ctx, options, show)
	if !hasWarmDifference || ctx.Err() != nil {
		return err
	}

	fmt.Fprintln(options.Stderr, "The samples of warm calls may be wrong, so the experiment starts again.")
	if err := os.Chdir(workDir); err != nil {
		return err
	}
	options.Fresh = true
	options.Resume = false
	_, err = runOnce(ctx, options, show)
	return err
}

// experimentRun is one execution of hone run, which begins or continues an experiment.
type experimentRun struct {
	ws   *workspace.Workspace
	data *userdata.Data

	began time.Time
	// seeds exceeds the option if AllSeeds adds finished ones.
	seeds int
	// finishedSeeds is set once no campaign or training is awaited any more.
	finishedSeeds []int

	preview *console.Preview
	record  *experimentRecord // nil without a training job
	// hasWarmDifference is set if a failed audit of warm calls has ended the experiment.
	hasWarmDifference *atomic.Bool
}

// runOnce opens the project, and takes it to its result.
func runOnce(ctx context.Context, options workspace.Options, show func(*Result) error) (hasWarmDifference bool, _ error) {
	began := time.Now()
	connection, err := options.Connect(ctx)
	if err != nil {
		return false, err
	}
	p, err := options.ReadProjectForTraining()
	if err != nil {
		return false, err
	}

	var differs atomic.Bool
	opening := workspace.Request{Project: p, Options: options, Purpose: workspace.ForExperiment, Connection: connection}
	err = workspace.Open(ctx, opening, func(ctx context.Context, ws *workspace.Workspace) error {
		r := &experimentRun{
			ws:                ws,
			data:              userdata.New(ws),
			began:             began,
			seeds:             options.Seeds,
			preview:           ws.NewPreview(),
			hasWarmDifference: &differs,
		}
		err := r.runExperiment(ctx, show)
		discardErr := r.discardWarmSamples()
		return cmp.Or(err, discardErr)
	})
	return differs.Load(), err
}

// workerOptions returns the options of a worker whose samples are kept for reuse.
func (r *experimentRun) workerOptions() workspace.WorkerOptions {
	return workspace.WorkerOptions{
		Preview:          r.preview,
		SuggestsSlots:    true,
		OpenStore:        r.openStore,
		OnEdit:           r.continueAfterEdit,
		OnWarmDifference: r.endWarmExperiment,
	}
}

// runExperiment starts the worker, completes the campaigns, and shows the result.
func (r *experimentRun) runExperiment(ctx context.Context, show func(*Result) error) (failure error) {
	r.ws.Trainer.CheckData = r.checkAndRecordData
	defer func() {
		if failure != nil && !errors.Is(failure, workspace.ErrComplete) {
			r.withdrawDemand(ctx)
		}
	}()
	if err := r.askForLabels(ctx); err != nil {
		return err
	}

	var earlierCost Cost
	begin := func() (stopWorker func(), err error) {
		r.seeds = r.ws.Options.Seeds
		if err := r.prepare(ctx); err != nil {
			return nil, err
		}
		if err := r.data.Read(ctx); err != nil {
			return nil, r.keepResultDespite(ctx, err)
		}
		r.recordAnswers(ctx)
		earlierCost, err = r.totalCost(ctx)
		if err != nil {
			return nil, err
		}
		return r.ws.StartWorker(ctx, r.workerOptions())
	}
	stop, err := begin()
	for errors.Is(err, workspace.ErrOutdated) { // each attempt rules out an entry of the history
		stop, err = begin()
	}
	if errors.Is(err, errHasStoredResult) {
		return r.showStoredResult(ctx, show)
	}
	if err != nil {
		return err
	}
	defer r.closeStore(ctx)
	stopWorker := sync.OnceFunc(stop)
	defer stopWorker()

	defer func() { r.record.abandon(ctx, r.ws.UntilInterrupt.Err() != nil) }()
	if err := workspace.CreateResultsDir(); err != nil {
		return err
	}
	if err := r.createFirstSeed(ctx); err != nil {
		return err
	}
	r.ws.Notef("Web UI: %s", r.page())

	stopWatching := r.ws.WatchFirstSamples(ctx, r.preview, r.ws.CampaignsOf(r.ws.Entry.Name)[0])
	result, figures, err := r.complete(ctx, r.ws.Entry.Name)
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
	return r.showResult(ctx, result, show)
}

// page returns the address of the experiment in the web UI.
func (r *experimentRun) page() string {
	server := r.ws.Client.Servers.Turn()[0] // the server that responded last
	if r.ws.Train == "" {
		return server + "/campaigns/" + r.ws.Entry.Name
	}
	return server + "/experiments/" + r.ws.Entry.Name
}

// showResult calls show, and with --keep waits for Ctrl-C.
func (r *experimentRun) showResult(ctx context.Context, result *Result, show func(*Result) error) error {
	if r.ws.IsScript && r.ws.Nightly == nil {
		result.NightlyKeys = r.ws.NightlyExample()
	}
	r.ws.StopReporting()
	if err := show(result); err != nil || !r.ws.Options.Keep {
		return err
	}

	// With --keep, the services stay up until the user interrupts.
	if err := r.ws.RecordFiles(); err != nil { // files that change from now on are the user's
		return err
	}
	if r.ws.IsEmbedded() {
		defer embedded.Announce(embedded.KeptFile, r.ws.ServerURL)()
	}
	r.ws.Notef("\nThe web UI stays at %s until Ctrl-C.", r.page())
	<-ctx.Done()
	return workspace.ErrComplete
}

// prepare chooses the run's entry in the history, with a provisional name, and its number of seeds. It runs the
// project's setup if a campaign is to be created, because the generator may need it.
func (r *experimentRun) prepare(ctx context.Context) error {
	if err := r.data.FindPhotographs(ctx); err != nil {
		return err
	}
	foundAfterSetup := r.ws.HasRunSetup
	if err := r.ws.ChooseEntry(ctx, r.data.Photographs.Dataset, false /* anyPhotographs */); err != nil {
		return err
	}

	// Without --seeds, the verdict includes every seed that an earlier run has finished. Seeds are numbered from 0, so
	// r.seeds is the first that is not included yet.
	for r.ws.Options.AllSeeds && r.isFinished(ctx, r.seeds) {
		r.seeds++
	}

	if err := r.ws.Campaigns.CheckNotDeleted(ctx, r.seeds); err != nil {
		return err
	}
	if err := r.ws.Campaigns.SettleTerms(ctx); err != nil {
		return err
	}
	if r.ws.Entry.HasOutdatedTerms() {
		return r.leaveOutdatedTerms(ctx)
	}

	// The last seed's campaigns are the last to be created.
	isCreated := true
	for _, campaign := range r.ws.CampaignsOf(arms.SeedName(r.ws.Entry.Name, r.seeds-1)) {
		_, found, err := r.ws.Campaigns.Find(ctx, campaign)
		if err != nil {
			return err
		}

		isCreated = isCreated && found
	}

	var err error
	if !isCreated {
		err = r.ws.SetUpAndSubmit(ctx)
	}
	if err == nil {
		r.ws.Campaigns.PinSpace()
		r.ws.Entry.Declared, err = r.ws.DeclaredInputs()
	}
	mayHaveOtherPhotographs := r.ws.HasRunSetup && !foundAfterSetup // the setup may have changed their folder
	if err == nil && r.ws.Entry.Photographs == "" && mayHaveOtherPhotographs {
		err = r.data.FindPhotographs(ctx)
	}
	r.ws.Entry.Photographs = cmp.Or(r.ws.Entry.Photographs, r.data.Photographs.Dataset)
	return err
}

// createFirstSeed makes the run's name final, says what the run needs, and creates the first campaigns. The worker
// must have started, because the documents name its generator's version.
func (r *experimentRun) createFirstSeed(ctx context.Context) error {
	if err := r.chooseReuseLabel(ctx); err != nil {
		return err
	}
	r.ws.History.PlanCounts(r.sampleSource())
	r.reuseCamera()

	// Each step runs only if the earlier ones succeeded.
	err := r.ws.History.Save()
	if err == nil {
		err = r.settleName(ctx)
	}
	if err == nil {
		err = r.planBefore()
	}
	if err == nil {
		r.ws.PrintWarning(r.ws.Campaigns.BlockWarning())
		err = r.printPlan(ctx)
	}
	if err == nil && r.ws.Train != "" {
		warnOfDocuments(r.ws)
		r.data.ReadKnownExamples(ctx, r.seeds)
	}
	if err == nil {
		err = r.prepareLike(ctx)
	}
	if err != nil {
		return err
	}
	return r.beginUnderFreeName(ctx)
}
