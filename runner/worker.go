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
	"hone/runner/generation/codesend"
	"hone/runner/generation/embedded"
	"hone/verdicts"
)

// startWorker provides the project's generator: to a shared server's fleet, and in a worker of the run's own.
func (r *run) startWorker(ctx context.Context) (stop func(), err error) {
	session, leaveFleet, err := r.joinFleet(ctx)
	if err != nil || session.IsFleetOnly {
		return leaveFleet, err
	}

	stopOwn, err := r.startOwnWorker(ctx, session)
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
func (r *run) startOwnWorker(ctx context.Context, session *codesend.Session) (stop func(), err error) {
	w := &embedded.Worker{
		Project:           r.Project,
		Client:            r.client,
		ServerURL:         r.serverURL,
		IsShared:          !r.isEmbedded(),
		Slots:             r.slots,
		PassEnv:           r.passEnv,
		Logger:            r.logger,
		Warn:              r.WarnNow,
		Fail:              r.fail,
		OnWarmDifference:  r.onWarmDifference,
		ToleratesFailures: r.hosting,
		Preview:           r.preview,
		Cache:             r.reuse,
		ArmOf:             func(campaign string) string { return (*r.armsByCampaign.Load())[campaign] },
	}
	if session.Identity != "" {
		w.Files = session.Watch()
	}
	if r.checking {
		w.SpoolDir = checkSpoolDir
	}
	if r.isGuest {
		w.SpoolDir = embedded.GuestDir
	}

	needed, err := w.IsNeeded(ctx)
	if !needed || err != nil {
		return func() {}, err
	}

	var generator *embedded.Generator
	stopGenerator := func() {}
	if r.Generator != "" {
		generator, err = r.openGenerator(ctx, w, session.Identity)
		if err != nil {
			return nil, err
		}
		stopGenerator = generator.Stop
	}

	r.noteArms()
	r.follower.Pace = &w.Pace
	stopWorker, err := w.Start(ctx, generator)
	if err != nil {
		stopGenerator()
		return nil, err
	}
	if r.slots == 0 && !r.hosting && !r.checking {
		go w.SuggestSlots(ctx, r.Console)
	}

	return func() {
		stopWorker()
		stopGenerator()
	}, nil
}

// openGenerator starts the project's generator program, pins the campaigns to it, and chooses its stored samples.
func (r *run) openGenerator(ctx context.Context, w *embedded.Worker, identity string) (*embedded.Generator, error) {
	defer activity.Begin("Starting the generator")()

	if r.editsAwaitSetup() {
		if err := r.checkGenerator(); err != nil {
			return nil, err
		}
	}

	// Without an identity, a suffix keeps this version of the project apart from other generators of that name.
	name := r.BaseCampaign.Generator
	isUnpinnedOnSharedServer := !r.isEmbedded() && r.BaseCampaign.GeneratorVersion == ""
	if r.hosting || isUnpinnedOnSharedServer {
		name = fmt.Sprintf("%.55s.%s", name, r.entry.Suffix) // truncated, because a name has at most 63 bytes
	}
	generator, err := w.OpenGenerator(ctx, cmp.Or(identity, name))
	if err != nil {
		return nil, err
	}

	r.sources.HasUnrecordedCalls = !r.RecordsCalls()

	// Pin the version, so that a worker with an earlier one makes no samples.
	version := generator.Describe().Version
	r.campaigns.ProgramVersion = version
	if identity == "" {
		r.campaigns.PinnedGenerator = name + humanize.Optional("@%s", cmp.Or(r.BaseCampaign.GeneratorVersion, version))
	}
	if err := r.openStore(ctx, generator); err != nil {
		generator.Stop()
		return nil, err
	}
	return generator, nil
}

// noteArms lets the worker tell the arms of the experiment's campaigns, including those of seeds that this run omits.
func (r *run) noteArms() {
	byCampaign := map[string]string{}
	for seed := range verdicts.MaxSeeds {
		for _, arm := range r.ArmNames() {
			byCampaign[arms.Campaign(r.entry.Name, arm, seed)] = arm
		}
	}
	r.armsByCampaign.Store(&byCampaign)
}

// editsAwaitSetup reports whether the generator's command can be checked only after the setup, which may fetch the
// files that it edits.
func (r *run) editsAwaitSetup() bool { return r.Edit != nil && r.Setup != "" }

// checkGenerator checks a generator command's placeholders before anything runs.
func (r *run) checkGenerator() error {
	dir, _ := filepath.Abs(embedded.WorkerDir) // the working directory is the project's
	command, err := placeholder.ParseGenerator(r.GeneratorCommand())
	if err != nil {
		return err
	}
	warning, err := command.CheckSpace(&r.Space, dir)
	if err != nil {
		return r.KeyErrorf("generator: %w", err)
	}
	r.PrintWarning(warning)

	if (command.Loops(&r.Space) || command.Edits != nil) && !command.Passes("seed") && r.Inputs == nil {
		r.Notef("The generator gets no {seed}, so its samples may differ in each run. " +
			`To reuse them after an edit all the same, add "inputs: []" to hone.yaml.`)
	}

	if placeholder.HidesFailures(r.Generator) || placeholder.HidesFailures(r.Train) {
		r.WarnNow(`A pipe inside quotes hides a crash of the command before it. Move the pipe outside the quotes, ` +
			`or use bash -o pipefail -c.`)
	}
	return nil
}
