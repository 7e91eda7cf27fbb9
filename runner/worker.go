package runner

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/loop/arms"
	"hone/program/placeholder"
	"hone/program/warm"
	"hone/runner/console"
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
	"hone/verdicts"
)

// workerOptions are what differs between the workers of the operations.
type workerOptions struct {
	// spoolDir is "" for the project's own.
	spoolDir string
	// preview, if set, prints the first samples.
	preview *console.Preview
	// isLent is set if another command creates the campaigns, and reports their failures.
	isLent        bool
	suggestsSlots bool

	// openStore, if set, chooses the stored samples once the generator has started.
	openStore func(context.Context, *embedded.Generator) error
	// onEdit is called on a shared server if a file of the generator has changed since the campaigns began.
	onEdit func(ctx context.Context, fleet *codesend.Session, edited string) error
	// onWarmDifference, if set, is called after a failed audit. The worker replaces the warm samples in any case.
	onWarmDifference func(*warm.DifferenceError)
}

// startWorker provides the project's generator: to a shared server's fleet, and in a worker of the run's own.
func (s *session) startWorker(ctx context.Context, options workerOptions) (stop func(), err error) {
	fleet, leaveFleet, err := s.joinFleet(ctx, options)
	if err != nil || fleet.IsFleetOnly {
		return leaveFleet, err
	}

	stopOwn, err := s.startOwnWorker(ctx, fleet, options)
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
func (s *session) startOwnWorker(
	ctx context.Context, fleet *codesend.Session, options workerOptions,
) (stop func(), err error) {
	w := &embedded.Worker{
		Project:           s.Project,
		Client:            s.client,
		ServerURL:         s.serverURL,
		IsShared:          !s.isEmbedded(),
		Slots:             s.options.Slots,
		PassEnv:           s.options.PassEnv,
		Logger:            s.logger,
		Warn:              s.WarnNow,
		Fail:              s.fail,
		OnWarmDifference:  s.warmDifferenceHandler(options),
		ToleratesFailures: options.isLent,
		SpoolDir:          options.spoolDir,
		Preview:           options.preview,
		Cache:             s.reuse,
		ArmOf:             func(campaign string) string { return (*s.armsByCampaign.Load())[campaign] },
	}
	if fleet.Identity != "" {
		w.Files = fleet.Watch()
	}

	needed, err := w.IsNeeded(ctx)
	if !needed || err != nil {
		return func() {}, err
	}

	var generator *embedded.Generator
	stopGenerator := func() {}
	if s.Generator != "" {
		generator, err = s.openGenerator(ctx, w, fleet.Identity, options)
		if err != nil {
			return nil, err
		}
		stopGenerator = generator.Stop
	}

	s.noteArms()
	s.follower.Pace = &w.Pace
	stopWorker, err := w.Start(ctx, generator)
	if err != nil {
		stopGenerator()
		return nil, err
	}
	if s.options.Slots == 0 && s.GPUs == 0 && options.suggestsSlots {
		go w.SuggestSlots(ctx, s.Console)
	}

	return func() {
		stopWorker()
		stopGenerator()
	}, nil
}

// openGenerator starts the project's generator program, pins the campaigns to it, and chooses its stored samples.
func (s *session) openGenerator(
	ctx context.Context, w *embedded.Worker, identity string, options workerOptions,
) (*embedded.Generator, error) {
	defer activity.Begin("Starting the generator")()

	if s.editsAwaitSetup() {
		if err := s.checkGenerator(); err != nil {
			return nil, err
		}
	}

	// Without an identity, a suffix keeps this version of the project apart from other generators of that name.
	name := s.BaseCampaign.Generator
	isUnpinnedOnSharedServer := !s.isEmbedded() && s.BaseCampaign.GeneratorVersion == ""
	if options.isLent || isUnpinnedOnSharedServer {
		name = fmt.Sprintf("%.55s.%s", name, s.entry.Suffix) // truncated, because a name has at most 63 bytes
	}
	generator, err := w.OpenGenerator(ctx, cmp.Or(identity, name))
	if err != nil {
		return nil, err
	}

	s.sources.HasUnrecordedCalls = !s.RecordsCalls()

	// Pin the version, so that a worker with an earlier one makes no samples.
	version := generator.Describe().Version
	s.campaigns.ProgramVersion = version
	if identity == "" {
		s.campaigns.PinnedGenerator = name + humanize.Optional("@%s", cmp.Or(s.BaseCampaign.GeneratorVersion, version))
	}
	if options.openStore == nil {
		return generator, nil
	}

	defer activity.Begin("Checking the stored samples")()
	if err := options.openStore(ctx, generator); err != nil {
		generator.Stop()
		return nil, err
	}
	return generator, nil
}

// noteArms lets the worker tell the arms of the experiment's campaigns, including those of seeds that this run omits.
func (s *session) noteArms() {
	byCampaign := map[string]string{}
	for seed := range verdicts.MaxSeeds {
		for _, arm := range s.ArmNames() {
			byCampaign[arms.Campaign(s.entry.Name, arm, seed)] = arm
		}
	}
	s.armsByCampaign.Store(&byCampaign)
}

// editsAwaitSetup reports whether the generator's command can be checked only after the setup, which may fetch the
// files that it edits.
func (s *session) editsAwaitSetup() bool { return s.Edit != nil && s.Setup != "" }

// checkGenerator checks a generator command's placeholders before anything runs.
func (s *session) checkGenerator() error {
	dir, _ := filepath.Abs(embedded.WorkerDir) // the working directory is the project's
	command, err := placeholder.ParseGenerator(s.GeneratorCommand())
	if err != nil {
		return err
	}
	warning, err := command.CheckSpace(&s.Space, dir)
	if err != nil {
		return s.KeyErrorf("generator: %w", err)
	}
	s.PrintWarning(warning)

	if (command.Loops(&s.Space) || command.Edits != nil) && !command.Passes("seed") && s.Inputs == nil {
		s.Notef("The generator gets no {seed}, so its samples may differ in each run: Hone seeds only Python's random and " +
			`numpy.random. To reuse them after an edit all the same, add "inputs: []" to hone.yaml.`)
	}

	if placeholder.HidesFailures(s.Generator) || placeholder.HidesFailures(s.Train) {
		s.WarnNow(`A pipe inside quotes hides a crash of the command before it. Move the pipe outside the quotes, ` +
			`or use bash -o pipefail -c.`)
	}
	return nil
}
