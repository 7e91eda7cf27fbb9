package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"

	"hone/api"
	"hone/gpuworker"
	"hone/gpuworker/adapter"
	"hone/gpuworker/program"
	"hone/gpuworker/program/child"
	"hone/gpuworker/program/decline"
	"hone/gpuworker/program/placeholder"
	"hone/gpuworker/program/warm"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/runner/project"
)

// These receive the standard error of the generator, and of the command of the key before.
const (
	generatorLog = project.StateDir + "/generator.log"
	beforeLog    = project.StateDir + "/before.log"
)

// Generator is the project's running generator.
type Generator struct {
	*program.Generator // nil after a failure
	options            program.Options
	Failure            error // of the last start
}

// Restart ends the program's processes, if it has any, and starts it.
func (g *Generator) Restart(ctx context.Context) error {
	g.Stop()
	ctx = project.WithWriteRecord(ctx, g.options.Command, g.options.Dir)
	g.Generator, g.Failure = program.OpenGenerator(ctx, g.options)
	return g.Failure
}

// Make generates a unit, unless the program has failed to start.
func (g *Generator) Make(ctx context.Context, u program.Unit, emit func(uint64, []loop.Member) error) error {
	if g.Failure != nil {
		return g.Failure
	}
	return g.Generator.Make(ctx, u, emit)
}

// Stop ends the program's processes.
func (g *Generator) Stop() {
	if g.Generator != nil {
		_ = g.Close() // the run's result does not depend on how the generator exits
	}
}

// OpenGenerator starts the project's generator program, under the name that campaigns will use for it.
func (w *Worker) OpenGenerator(ctx context.Context, name string) (*Generator, error) {
	return w.open(ctx, name, w.GeneratorCommand(), generatorLog)
}

// OpenBefore starts the command of the key before. A call makes many samples, even if the command lacks {count}.
// It runs as its user runs it, and so cold.
func (w *Worker) OpenBefore(ctx context.Context) (_ *program.Generator, stop func(), _ error) {
	opened, err := w.open(ctx, "before", placeholder.WithColdCalls(": {count}; "+w.BeforeCommand()), beforeLog)
	if err != nil {
		return nil, nil, err
	}
	return opened.Generator, opened.Stop, nil
}

// BeforeFailed adds the end of that command's output to an error.
func (w *Worker) BeforeFailed(cause error) error { return w.withEndOfLog(cause, beforeLog) }

func (w *Worker) open(ctx context.Context, name, command, log string) (*Generator, error) {
	dir, err := filepath.Abs(WorkerDir)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(log, nil, 0o644); err != nil {
		return nil, err
	}

	placement, err := w.placeProcesses(ctx)
	if err != nil {
		return nil, err
	}

	generator := &Generator{options: program.Options{
		Name:         name,
		Command:      "exec 2>>" + log + "; " + command, // the shell redirects standard error
		Dir:          filepath.Join(dir, "programs"),
		Logger:       slog.New(noticeHandler{w.Logger.Handler(), w}),
		UnitTimeout:  w.unitTimeout(),
		StartTimeout: w.startTimeout(),
		Credentials:  (*program.Credentials)(child.ForPrograms(w.Client, w.PassEnv)),
		StopWithin:   stopGrace,
		Processes:    max(1, w.Slots),
	}}
	if placement != nil {
		generator.options.Places = placement
	}
	if err := generator.Restart(ctx); err != nil {
		return nil, w.withEndOfLog(err, log)
	}
	return generator, nil
}

// noticeHandler also shows the log records that are meant for the user.
type noticeHandler struct {
	slog.Handler
	worker *Worker
}

func (h noticeHandler) Handle(ctx context.Context, record slog.Record) error {
	record.Attrs(func(attribute slog.Attr) bool {
		if attribute.Key == child.Notice {
			h.worker.Warn(record.Message)
		}
		return true
	})
	return h.Handler.Handle(ctx, record)
}

func (h noticeHandler) WithAttrs(attributes []slog.Attr) slog.Handler {
	return noticeHandler{h.Handler.WithAttrs(attributes), h.worker}
}

// strictGenerator ends the run where a fleet would retry or go on without a sample: if the program fails a whole unit,
// or the last attempt of a sample that it does not decline.
type strictGenerator struct {
	adapter.Program
	owner *Worker
}

// Ahead tells the agent that the program accepts units ahead of time.
func (strictGenerator) Ahead() {}

// Make emits a unit's stored samples, and has the program generate the others.
func (g strictGenerator) Make(ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	showAndEmit := func(index uint64, members []loop.Member) error {
		g.owner.show(&work, index, members)
		return emit(index, members)
	}
	return g.owner.Cache.Generate(ctx, work, g.owner.ArmOf(work.Unit.Campaign), showAndEmit, g.generate)
}

// show prints a sample if it is among the run's first.
func (w *Worker) show(work *gpuworker.Work, index uint64, members []loop.Member) {
	if w.Preview == nil || w.Preview.IsFull() {
		return
	}
	if sample, ok := lists.First(work.Samples, func(s gpuworker.Sample) bool { return s.Name.Index == index }); ok {
		w.Preview.Add(sample.Name.Key(), new(api.Describe(work.Space, sample.Scenario)), members)
	}
}

// generate generates a unit with the program.
func (g strictGenerator) generate(
	ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error,
) error {
	g.owner.busyUnits.Add(1)
	defer g.owner.busyUnits.Add(-1)
	defer g.owner.Pace.Begin()()

	var failure error // of the last sample that was not declined
	var failedSamples int
	unit := adapter.UnitOf(work)
	unit.Failed = func(index uint64, cause error) error {
		if !decline.Is(cause) {
			failure = cause
			failedSamples++
		}
		return work.Fail(index, cause)
	}

	checkAndEmit := func(index uint64, members []loop.Member) error {
		if err := g.owner.CheckImage(members); err != nil {
			return err
		}
		if err := g.owner.checkLabels(work.Space, members); err != nil {
			return err
		}
		g.owner.Pace.Made(work.Unit.Campaign)
		return emit(index, members)
	}
	err := g.owner.Files.Guard(func() error { return g.Generator.Make(ctx, unit, checkAndEmit) })

	isLastAttempt := work.Unit.Attempt+1 >= g.owner.BaseCampaign.MaxAttempts // attempts are numbered from 0
	difference, hasDifference := errors.AsType[*warm.DifferenceError](err)
	switch {
	case hasDifference:
		g.owner.OnWarmDifference(difference)
	case ctx.Err() != nil: // the agent has given up the unit
	case err != nil && failedSamples == work.Unit.Count && g.owner.mayBeChance(failedSamples): // the server repeats the unit
	case err != nil:
		g.owner.Fail(g.owner.generatorFailed(err))
	case failure != nil && isLastAttempt && !g.owner.ToleratesFailures:
		g.owner.Fail(g.owner.generatorFailed(fmt.Errorf("the generator failed the last of %d attempts at a sample of %s: %w",
			g.owner.BaseCampaign.MaxAttempts, work.Unit.Campaign, withFactors(failure))))
	}
	return err
}

// conclusiveFailures is the number of samples in wholly failed units that shows a broken generator.
const conclusiveFailures = 8

// mayBeChance counts a unit whose samples have all failed, and reports whether the generator may still work. A campaign's
// first unit can be a single sample.
func (w *Worker) mayBeChance(samples int) bool {
	// hone make chooses its own number of samples.
	isTooSmall := !w.ToleratesFailures && w.BaseCampaign.Samples < conclusiveFailures
	return !isTooSmall && w.samplesOfFailedUnits.Add(int64(samples)) < conclusiveFailures
}

// withFactors adds a sample's factors to the error with which a program has failed it.
func withFactors(failure error) error {
	var sample interface{ WithFactors() error }
	if errors.As(failure, &sample) {
		return sample.WithFactors()
	}
	return failure
}

// maxUnlabelled is the number of first samples that may lack labels if a gate could reject them.
const maxUnlabelled = 8

// checkLabels returns an error if the export for the training script would fail at a sample.
func (w *Worker) checkLabels(s *loop.Space, members []loop.Member) error {
	hasClass := space.TrainingClass(s, w.BaseCampaign.QuotaBy) != ""
	err := w.CheckLabels(members, hasClass)
	if err == nil || w.ToleratesFailures { // hone make ignores the training script
		w.hasLabelled.Store(true)
		return nil
	}

	mayBeRejected := len(w.BaseCampaign.Gates) > 0
	if mayBeRejected && (w.hasLabelled.Load() || w.unlabelled.Add(1) < maxUnlabelled) {
		return nil
	}
	return err
}

// completeTraceback matches a Python traceback up to its exception. The generator may still be writing the log's last
// one.
var completeTraceback = regexp.MustCompile(`Traceback \(most recent call last\):\r?\n([ \t].*\n)+\S.*\n`)

func (w *Worker) generatorFailed(cause error) error { return w.withEndOfLog(cause, generatorLog) }

// withEndOfLog adds the end of a program's output to an error: its last traceback, or its last lines.
func (w *Worker) withEndOfLog(cause error, log string) error {
	const maxTail = 4 << 10
	f, err := os.Open(log)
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
	return fmt.Errorf("%w\nThe end of %s:\n%s", cause, w.Path(log), tail)
}
