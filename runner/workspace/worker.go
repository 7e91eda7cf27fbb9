package workspace

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"hone/analytics/verdicts"
	"hone/gpuworker/program/placeholder"
	"hone/gpuworker/program/warm"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/loop/arms"
	"hone/runner/console"
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
)

// WorkerOptions are what differs between the workers of the operations.
type WorkerOptions struct {
	// SpoolDir is "" for the project's own.
	SpoolDir string
	// Preview, if set, prints the first samples.
	Preview *console.Preview
	// IsLent is set if another command creates the campaigns, and reports their failures.
	IsLent        bool
	SuggestsSlots bool

	// OpenStore, if set, chooses the stored samples once the generator has started.
	OpenStore func(context.Context, *embedded.Generator) error
	// OnEdit is called on a shared server if a file of the generator has changed since the campaigns began.
	OnEdit func(ctx context.Context, fleet *codesend.Session, edited string) error
	// OnWarmDifference, if set, is called after a failed audit. The worker replaces the warm samples in any case.
	OnWarmDifference func(*warm.DifferenceError)
}

// StartWorker provides the project's generator: to a shared server's fleet, and in a worker of the run's own.
func (w *Workspace) StartWorker(ctx context.Context, options WorkerOptions) (stop func(), err error) {
	fleet, leaveFleet, err := w.joinFleet(ctx, options)
	if err != nil || fleet.IsFleetOnly {
		return leaveFleet, err
	}

	stopOwn, err := w.startOwnWorker(ctx, fleet, options)
	if err != nil {
		leaveFleet()
		return nil, err
	}
	return func() {
		stopOwn()
		leaveFleet()
	}, nil
}

// startOwnWorker starts a worker with the project's generator, if the run needs one.
func (w *Workspace) startOwnWorker(
	ctx context.Context, fleet *codesend.Session, options WorkerOptions,
) (stop func(), err error) {
	worker := &embedded.Worker{
		Project:           w.Project,
		Client:            w.Client,
		ServerURL:         w.ServerURL,
		IsShared:          !w.IsEmbedded(),
		Slots:             w.Options.Slots,
		PassEnv:           w.Options.PassEnv,
		Logger:            w.Logger,
		Warn:              w.WarnNow,
		Fail:              w.Fail,
		OnWarmDifference:  w.warmDifferenceHandler(options),
		ToleratesFailures: options.IsLent,
		SpoolDir:          options.SpoolDir,
		Preview:           options.Preview,
		Cache:             w.Reuse,
		ArmOf:             func(campaign string) string { return (*w.armsByCampaign.Load())[campaign] },
	}
	if fleet.Identity != "" {
		worker.Files = fleet.Watch()
	}

	needed, err := worker.IsNeeded(ctx)
	if !needed || err != nil {
		return func() {}, err
	}

	var generator *embedded.Generator
	stopGenerator := func() {}
	if w.Generator != "" {
		generator, err = w.openGenerator(ctx, worker, fleet.Identity, options)
		if err != nil {
			return nil, err
		}
		stopGenerator = generator.Stop
	}

	w.NoteArms()
	w.Follower.Pace = &worker.Pace
	stopWorker, err := worker.Start(ctx, generator)
	if err != nil {
		stopGenerator()
		return nil, err
	}
	if w.Options.Slots == 0 && w.GPUs == 0 && options.SuggestsSlots {
		go worker.SuggestSlots(ctx, w.Console)
	}

	return func() {
		stopWorker()
		stopGenerator()
	}, nil
}

// openGenerator starts the project's generator program, pins the campaigns to it, and chooses its stored samples.
func (w *Workspace) openGenerator(
	ctx context.Context, worker *embedded.Worker, identity string, options WorkerOptions,
) (*embedded.Generator, error) {
	defer activity.Begin("Starting the generator")()

	if w.editsAwaitSetup() {
		if err := w.checkGenerator(); err != nil {
			return nil, err
		}
	}

	// Without an identity, a suffix keeps this version of the project apart from other generators of that name.
	name := w.BaseCampaign.Generator
	isUnpinnedOnSharedServer := !w.IsEmbedded() && w.BaseCampaign.GeneratorVersion == ""
	if options.IsLent || isUnpinnedOnSharedServer {
		name = fmt.Sprintf("%.55s.%s", name, w.Entry.Suffix) // truncated, because a name has at most 63 bytes
	}
	generator, err := worker.OpenGenerator(ctx, cmp.Or(identity, name))
	if err != nil {
		return nil, err
	}

	w.Sources.HasUnrecordedCalls = !w.RecordsCalls()

	// Pin the version, so that a worker with an earlier one makes no samples.
	version := generator.Describe().Version
	w.Campaigns.ProgramVersion = version
	if identity == "" {
		w.Campaigns.PinnedGenerator = name + humanize.Optional("@%s", cmp.Or(w.BaseCampaign.GeneratorVersion, version))
	}
	if options.OpenStore == nil {
		return generator, nil
	}

	defer activity.Begin("Checking the stored samples")()
	if err := options.OpenStore(ctx, generator); err != nil {
		generator.Stop()
		return nil, err
	}
	return generator, nil
}

// NoteArms lets the worker tell the arms of the experiment's campaigns, including those of seeds that this run omits.
func (w *Workspace) NoteArms() {
	byCampaign := map[string]string{}
	for seed := range verdicts.MaxSeeds {
		for _, arm := range w.ArmNames() {
			byCampaign[arms.Campaign(w.Entry.Name, arm, seed)] = arm
		}
	}
	w.armsByCampaign.Store(&byCampaign)
}

// editsAwaitSetup reports whether the generator's command can be checked only after the setup, which may fetch the
// files that it edits.
func (w *Workspace) editsAwaitSetup() bool { return w.Edit != nil && w.Setup != "" }

// checkGenerator checks a generator command's placeholders before anything runs.
func (w *Workspace) checkGenerator() error {
	dir, _ := filepath.Abs(embedded.WorkerDir) // the working directory is the project's
	command, err := placeholder.ParseGenerator(w.GeneratorCommand())
	if err != nil {
		return err
	}
	warning, err := command.CheckSpace(&w.Space, dir)
	if err != nil {
		return w.KeyErrorf("generator: %w", err)
	}
	w.PrintWarning(warning)

	if (command.Loops(&w.Space) || command.Edits != nil) && !command.Passes("seed") && w.Inputs == nil {
		w.Notef("The generator gets no {seed}, so its samples may differ in each run: Hone seeds only Python's random and " +
			`numpy.random. To reuse them after an edit all the same, add "inputs: []" to hone.yaml.`)
	}

	if placeholder.HidesFailures(w.Generator) || placeholder.HidesFailures(w.Train) {
		w.WarnNow(`A pipe inside quotes hides a crash of the command before it. Move the pipe outside the quotes, ` +
			`or use bash -o pipefail -c.`)
	}
	return nil
}
