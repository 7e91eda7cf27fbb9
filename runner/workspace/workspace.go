package workspace

import (
	"context"
	"log/slog"
	"os"
	"sync/atomic"

	"hone/examples/shapes"
	"hone/internal/activity"
	"hone/internal/gitignore"
	"hone/runner/console"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/trainer"
)

// Workspace is an open project: locked, with a running server, and with the parts that use both. [Open] creates all
// of these parts. The project supplies the commands (Generator, Train), and the campaign file from which campaigns are derived.
type Workspace struct {
	*project.Project
	*console.Console
	Connection
	Options Options

	// Sources watches the project's files, and tells the user's edits from what the training job writes.
	Sources *project.Sources
	History *history.History
	// Entry is the history's current entry. It has the name of the campaigns once an operation has chosen one.
	Entry *history.Entry

	Campaigns *campaigns.Set
	Follower  campaigns.Follower
	Reuse     *reuse.Cache
	Trainer   *trainer.Runner

	Logger *slog.Logger
	// Fail stops the operation, with the cause as its error.
	Fail context.CancelCauseFunc
	// UntilInterrupt ends only with Ctrl-C, and not with a failure.
	UntilInterrupt context.Context //nolint:containedctx // trainings need it beside the operation's own context
	// StopReporting ends the lines of progress, so that none follows the result.
	StopReporting func()

	// HasRunSetup is set once the setup command has run, or if it must not run.
	HasRunSetup bool
	// LacksWorkers is set when the worker stops, if no worker of a fleet can continue the campaigns.
	LacksWorkers bool

	isResumable    bool
	hasLock        atomic.Bool
	hasSubmitted   bool
	armsByCampaign atomic.Pointer[map[string]string]
}

// HasLocalGenerator reports whether a project can generate without the workers of a shared server.
func HasLocalGenerator(p *project.Project) bool {
	return p.Generator != "" || p.BaseCampaign.Generator == shapes.GeneratorName
}

// RunSetup runs the project's setup command, once in a run.
func (w *Workspace) RunSetup(ctx context.Context) error {
	if w.Setup == "" || w.HasRunSetup {
		return nil
	}
	w.HasRunSetup = true
	defer activity.Begin("Running the setup")()
	defer w.Sources.AfterSetup() // the setup's files then count as outputs, not as the user's edits
	return w.Trainer.RunSetup(ctx)
}

// SetUpAndSubmit runs the project's setup, and submits its space and policy. It does so once in a run.
func (w *Workspace) SetUpAndSubmit(ctx context.Context) error {
	if w.hasSubmitted {
		return nil
	}

	w.hasSubmitted = true
	if err := w.RunSetup(ctx); err != nil {
		return err
	}
	return w.Campaigns.Submit(ctx)
}

// CreateResultsDir creates the folder hone-results. Git ignores it, because it has copies and names of real examples.
func CreateResultsDir() error {
	dir := project.ResultsDir("")
	err := os.MkdirAll(dir, 0o755)
	gitignore.All(dir)
	return err
}
