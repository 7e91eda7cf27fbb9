package workspace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/activity"
	"hone/internal/rescue"
	"hone/loop"
	"hone/runner/console"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/history"
)

const interruptedNote = "Interrupted. Repeat the command to resume."

// ErrComplete ends an operation that has kept the server up after its result. After Ctrl-C, it is no failure.
var ErrComplete = errors.New("the run is complete")

// Purpose says what an operation may leave in the folder .hone.
type Purpose int

const (
	// ForExperiment records the operation in the history, from which a later command resumes it. A project's first
	// experiment leaves no state if it fails before its first sample.
	ForExperiment Purpose = iota
	// ForRequest records the operation in the history, and always keeps the server's data.
	ForRequest
	// ForLoop leaves the history as it is, because the server has the progress of a nightly loop.
	ForLoop
	// ForAction is like ForLoop, but needs no generator, and also works beside a command that has the project's lock. The
	// workspace then has no Sources.
	ForAction
	// ForCheck uses a temporary server, and leaves nothing.
	ForCheck
)

// Request says which project is opened, and how.
type Request struct {
	Project *project.Project
	Options Options
	Purpose Purpose
	// Connection is zero if Open starts the server.
	Connection Connection
}

// Open locks a project, starts its server unless the request has a connection, and calls use with the complete
// workspace. It shows the progress of silent steps. It returns soon after ctx ends, whichever step is in progress. The
// process must then end: an operation resumes after being killed at any time.
func Open(ctx context.Context, r Request, use func(context.Context, *Workspace) error) error {
	reportCtx, stopReporting := context.WithCancel(ctx)
	defer stopReporting()

	w := &Workspace{
		Project:        r.Project,
		Console:        console.New(r.Options.Stderr),
		Connection:     r.Connection,
		Options:        r.Options,
		History:        history.New(r.Project, r.Connection.SharedURL),
		UntilInterrupt: ctx,
		StopReporting:  stopReporting,
		isResumable:    r.Purpose == ForExperiment || r.Purpose == ForRequest,
	}
	w.Entry = &w.History.Current
	w.Options.Slots = cmp.Or(w.Options.Slots, w.Slots)
	go activity.Report(reportCtx, w.Silence, func(line string) { w.Notef("%s", line) })

	var err error
	serve := func(ctx context.Context) error { return w.withServer(ctx, r.Purpose, use) }
	if activity.Run(ctx, func() { err = w.withLock(ctx, r.Purpose, serve) }) {
		return err
	}

	// The operation has had no time to record its files, but the next must notice what the user changes from now on.
	if w.hasLock.Load() {
		embedded.UnpublishAddress()
		w.History.Abandon()
		project.NoteInterruption()
	}
	if w.isResumable {
		w.Notef(interruptedNote)
	}
	return ctx.Err()
}

// withServer starts the server that the purpose needs, completes the workspace, and calls use.
func (w *Workspace) withServer(ctx context.Context, purpose Purpose, use func(context.Context, *Workspace) error) error {
	complete := func() error {
		if err := w.useServer(ctx); err != nil {
			return err
		}
		return use(ctx, w)
	}

	switch {
	case purpose == ForCheck:
		return w.withTemporaryServer(ctx, complete)
	case w.Client == nil:
		return w.withOwnServer(ctx, purpose == ForExperiment, complete)
	}
	return complete()
}

// withLock locks the project, prepares the environment and the log, runs body, and turns the way in which body ended
// into an error.
func (w *Workspace) withLock(parent context.Context, purpose Purpose, body func(context.Context) error) error {
	// Without a command of its own, a project needs a shared server's workers or the built-in generator.
	if purpose != ForAction && !HasLocalGenerator(w.Project) && w.Client == nil && w.Options.ServerURL == "" {
		return fmt.Errorf("there is no generator: write %s, or give its command as generator in hone.yaml",
			w.Path("generator.py"))
	}
	if purpose != ForAction && !w.editsAwaitSetup() {
		if err := w.checkGenerator(); err != nil {
			return err
		}
	}

	lock, stateDir, err := w.lock()
	if purpose == ForAction && errors.Is(err, loop.ErrConflict) {
		return w.besideOther(parent, err, body)
	}
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := embedded.PrepareEnvironment(binary); err != nil {
		return err
	}
	if !w.IsGuest { // the other command's worker is still running
		if err := w.rescueFiles(embedded.WorkerDir); err != nil {
			return err
		}
		if err := w.removeCheck(); err != nil {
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
	w.Fail = fail
	handlerOptions := &slog.HandlerOptions{Level: slog.LevelWarn}
	w.Logger = slog.New(slog.NewTextHandler(embedded.FullDiskLog{File: log, Fail: fail}, handlerOptions))

	if err := w.openSources(); err != nil {
		return err
	}
	err = body(w.withKnownStart(ctx))
	project.CloseFolders() // the project's commands may have added some
	if closeErr := w.RecordFiles(); err == nil {
		err = closeErr
	}

	// With --keep, Ctrl-C is the normal end of a complete run.
	interrupted := parent.Err() != nil
	switch {
	case err == nil, interrupted && errors.Is(err, ErrComplete):
		return nil
	case interrupted && !w.isResumable:
		return parent.Err()
	case interrupted:
		w.Notef(interruptedNote)
		return parent.Err()
	}

	// If a service called w.Fail, its error is the cause, and err only reports the cancellation.
	return w.WithRemedy(embedded.ExplainFullDisk(cmp.Or(context.Cause(ctx), err)))
}

// besideOther runs body on the server of the command that has the project's lock. It returns conflict if there is no such server.
func (w *Workspace) besideOther(ctx context.Context, conflict error, body func(context.Context) error) error {
	if w.Client == nil {
		serverURL := embedded.PublishedAddress()
		if serverURL == "" {
			return conflict
		}
		client, err := embedded.Connect(serverURL)
		if err != nil {
			return err
		}
		w.Connection = Connection{Client: client, ServerURL: serverURL}
	}
	if err := embedded.ShareEnvironment(binary); err != nil {
		return err
	}
	return body(ctx)
}

// lock excludes other commands, and returns the folder that the run then has to itself.
func (w *Workspace) lock() (_ *os.File, dir string, _ error) {
	if w.IsGuest {
		lock, err := embedded.LockAsGuest()
		return lock, embedded.GuestDir, err
	}
	lock, err := embedded.Lock(w.Project)
	w.hasLock.Store(err == nil)
	return lock, project.StateDir, err
}

// rescueFiles keeps the user's files that a command has left in a folder that may be deleted (C42).
func (w *Workspace) rescueFiles(dir string) error {
	defer activity.Begin("Cleaning up after the last run")()

	messages, err := rescue.Sweep(dir)
	for _, message := range messages {
		w.WarnNow(message)
	}
	return err
}

// openSources records the present state of the project's files.
func (w *Workspace) openSources() error {
	sources, err := w.OpenSources()
	if err != nil {
		return err
	}
	sources.Parallel = w.Options.Jobs
	w.Sources = sources
	return nil
}

// ReopenSources accepts the present state of the project's files, so that their changes so far are no edits.
func (w *Workspace) ReopenSources() error {
	if err := w.Sources.Close(); err != nil {
		return err
	}
	return w.openSources()
}

// binary is this program's absolute path if it was started by a path, and otherwise its name. It is determined before
// the working directory changes.
var binary = binaryPath()

func binaryPath() string {
	path := os.Args[0]
	if strings.Contains(path, "/") {
		path, _ = filepath.Abs(path)
	}
	return path
}
