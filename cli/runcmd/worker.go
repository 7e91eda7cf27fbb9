package runcmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"hone/api"
	"hone/cli/runcmd/project"
	"hone/cli/worker"
	"hone/examples/shapes"
	"hone/gpuworker"
	"hone/internal/humanize"
	"hone/internal/wait"
	"hone/loop"
	"hone/program"
	"hone/program/decline"
	"hone/program/placeholder"
)

// generatorLog receives the generator's standard error.
const generatorLog = project.StateDir + "/generator.log"

// needsWorker reports whether the run starts a worker, or leaves all samples to the fleet of a shared server.
func (r *run) needsWorker(ctx context.Context) (bool, error) {
	if r.isEmbedded() { // the embedded server has no other workers
		return true, nil
	}
	if r.Generator == "" { // the project has no generator command of its own
		return false, nil
	}

	// A run needs an operator's token for a worker of its own. With any other role the fleet must have the generator,
	// in the version that the project's campaign pins.
	identity, err := r.client.Whoami(ctx)
	if err != nil || identity.Role == api.RoleOperator {
		return true, err
	}

	if r.BaseCampaign.GeneratorVersion == "" {
		return false, fmt.Errorf(
			"a token with the role %s cannot run a worker: have the fleet offer the generator, and pin its version in %s, as %s@VERSION",
			identity.Role, r.Path(r.CampaignFile.Name), r.BaseCampaign.Generator)
	}
	return false, nil
}

// startWorker starts a worker with the project's generator, if the run needs one. If that generator is a
// program, it sets r.pinnedGenerator and r.programVersion.
func (r *run) startWorker(ctx context.Context) (stop func(), err error) {
	needed, err := r.needsWorker(ctx)
	if !needed || err != nil {
		return func() {}, err
	}

	dir, err := filepath.Abs(workerDir)
	if err != nil {
		return nil, err
	}

	options := gpuworker.AgentOptions{
		Server:      r.serverURL,
		Token:       r.client.Token,
		Name:        "local",
		Type:        "cpu",
		Slots:       max(1, r.slots),
		Dir:         dir,
		Logger:      r.logger,
		Generators:  []gpuworker.Generator{shapes.Generator{}},
		Grace:       3 * time.Second,  // unfinished units are generated again by the next run
		UnitTimeout: 16 * time.Minute, // a program has its own, shorter limits for starting and for a unit
	}

	if host, _ := os.Hostname(); !r.isEmbedded() { // the name must be unique on a shared server
		digest := sha256.Sum256([]byte(host + dir))
		options.Name = fmt.Sprintf("run-%x", digest[:4])
	}

	closeGenerator := func() {}
	if r.Generator != "" {
		// A suffix keeps this version of the project apart from other generators of that name: see historyEntry.Suffix.
		name := r.BaseCampaign.Generator
		isUnpinnedOnSharedServer := !r.isEmbedded() && r.BaseCampaign.GeneratorVersion == ""
		if r.hosting || isUnpinnedOnSharedServer {
			name = fmt.Sprintf("%.55s.%s", name, r.entry.Suffix) // truncated, because a name has at most 63 bytes
		}
		if err := os.WriteFile(generatorLog, nil, 0o644); err != nil {
			return nil, err
		}

		generator := &generatorProgram{options: program.Options{
			Name:        name,
			Command:     "exec 2>>" + generatorLog + "; " + r.Generator, // the shell redirects standard error
			Dir:         filepath.Join(dir, "programs"),
			Logger:      r.logger,
			Credentials: worker.ProgramCredentials(r.client, r.passEnv),
			StopWithin:  options.Grace,
			Processes:   options.Slots,
		}}
		if err := generator.Restart(ctx); err != nil {
			return nil, r.generatorFailed(err)
		}

		// Pin the version, so that a worker with an earlier one makes no samples.
		r.programVersion = generator.Describe().Version
		r.pinnedGenerator = name + humanize.Optional("@%s", cmp.Or(r.BaseCampaign.GeneratorVersion, r.programVersion))
		closeGenerator = generator.stop
		if err := r.openStore(ctx, generator); err != nil {
			closeGenerator()
			return nil, err
		}

		options.Generators = []gpuworker.Generator{strictGenerator{worker.Program{Generator: generator.Generator}, r}}
	}

	r.noteArms()
	agent, err := gpuworker.NewAgent(options)
	if err != nil {
		closeGenerator()
		return nil, err
	}

	stopAgent := r.background(ctx, "worker", agent.Run)
	r.awaitWorker(ctx, options.Name)
	if r.slots == 0 && !r.hosting {
		go r.suggestSlots(ctx)
	}

	// After a failure, the run may wait for training jobs. The worker must not go on meanwhile.
	cancelEarlyStop := context.AfterFunc(ctx, stopAgent)
	return func() {
		cancelEarlyStop()
		stopAgent()
		closeGenerator()
	}, nil
}

// awaitWorker waits until the run's worker has connected. The server would otherwise expect the release of the
// project's last worker, and the draws of the first campaigns would depend on timing (C25). Later steps report any
// failure.
func (r *run) awaitWorker(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()

	for wait.Sleep(ctx, 20*time.Millisecond) {
		status, err := r.client.Status(ctx)
		if err != nil || slices.ContainsFunc(status.Workers, func(w api.Worker) bool { return w.Name == name }) {
			return
		}
	}
}

// generatorProgram is the project's running generator.
type generatorProgram struct {
	*program.Generator // nil after a failure
	options            program.Options
	failure            error // of the last start
}

// Restart ends the program's processes, if it has any, and starts it.
func (g *generatorProgram) Restart(ctx context.Context) error {
	g.stop()
	g.Generator, g.failure = program.OpenGenerator(ctx, g.options)
	return g.failure
}

// Make generates a unit, unless the program has failed to start.
func (g *generatorProgram) Make(ctx context.Context, u program.Unit, emit func(uint64, []loop.Member) error) error {
	if g.failure != nil {
		return g.failure
	}
	return g.Generator.Make(ctx, u, emit)
}

func (g *generatorProgram) stop() {
	if g.Generator != nil {
		_ = g.Close() // the run's result does not depend on how the generator exits
	}
}

// strictGenerator ends the run where a fleet would retry or go on without a sample: if the program fails a whole unit,
// or the last attempt of a sample that it does not decline. hone make goes on after the latter, since its tilt learns
// to avoid such scenarios.
type strictGenerator struct {
	worker.Program
	run *run
}

// Ahead tells the agent that the program accepts units ahead of time.
func (strictGenerator) Ahead() {}

// Make emits a unit's stored samples, and has the program generate the others.
func (g strictGenerator) Make(ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	return g.run.reuse.Generate(ctx, work, g.run.armOf(work.Unit.Campaign), emit, g.generate)
}

// generate generates a unit with the program.
func (g strictGenerator) generate(ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	g.run.busyUnits.Add(1)
	defer g.run.busyUnits.Add(-1)

	var failure error // of the last sample that was not declined
	unit := worker.UnitOf(work)
	unit.Failed = func(index uint64, cause error) error {
		if !decline.Is(cause) {
			failure = cause
		}
		return work.Fail(index, cause)
	}

	err := g.Generator.Make(ctx, unit, func(index uint64, members []loop.Member) error {
		if err := g.run.CheckImage(members); err != nil {
			return err
		}
		return emit(index, members)
	})

	isLastAttempt := work.Unit.Attempt+1 >= g.run.BaseCampaign.MaxAttempts // attempts are numbered from 0
	switch {
	case ctx.Err() != nil: // the agent has given up the unit
	case err != nil:
		g.run.fail(g.run.generatorFailed(err))
	case failure != nil && isLastAttempt && !g.run.hosting:
		g.run.fail(g.run.generatorFailed(fmt.Errorf("the generator failed the last of %d attempts at a sample of %s: %w",
			g.run.BaseCampaign.MaxAttempts, work.Unit.Campaign, failure)))
	}
	return err
}

// checkGenerator checks a generator command's placeholders before anything runs.
func (r *run) checkGenerator() error {
	dir, _ := filepath.Abs(workerDir) // the working directory is the project's
	warning, err := placeholder.Parse(r.Generator).CheckSpace(&r.Space, dir)
	if err != nil {
		return fmt.Errorf("%s: generator: %w", r.Path(r.SettingsFile.Name), err)
	}
	r.printWarning(warning)

	if placeholder.HidesFailures(r.Generator) || placeholder.HidesFailures(r.Train) {
		r.warnNow(`A pipe inside quotes hides a crash of the command before it. Move the pipe outside the quotes, ` +
			`or use bash -o pipefail -c.`)
	}
	return nil
}

// completeTraceback matches a Python traceback up to its exception. The generator may still be writing the log's last
// one.
var completeTraceback = regexp.MustCompile(`Traceback \(most recent call last\):\r?\n([ \t].*\n)+\S.*\n`)

// generatorFailed adds the end of the generator's output to an error: its last traceback, or its last lines.
func (r *run) generatorFailed(cause error) error {
	const maxTail = 4 << 10
	f, err := os.Open(generatorLog)
	if err != nil {
		return cause
	}
	defer f.Close()

	_, _ = f.Seek(-maxTail, io.SeekEnd) // a shorter file is read from its start
	tail, _ := io.ReadAll(io.LimitReader(f, maxTail))
	if tracebacks := completeTraceback.FindAllIndex(tail, -1); len(tracebacks) > 0 {
		tail = tail[tracebacks[len(tracebacks)-1][0]:]
	}

	tail = bytes.TrimSpace(tail)
	if len(tail) == 0 {
		return cause
	}
	return fmt.Errorf("%w\nThe end of %s:\n%s", cause, r.Path(generatorLog), tail)
}
