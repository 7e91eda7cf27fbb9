package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"hone/internal/activity"
	"hone/internal/rescue"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/history"
)

const interruptedNote = "Interrupted. Repeat the command to resume."

// supervise runs body with the project locked, shows the progress of its silent steps, and returns soon after ctx ends,
// whichever step is in progress. The process must then end: a run resumes after being killed at any time.
func (s *session) supervise(ctx context.Context, body func(context.Context) error) error {
	reportCtx, stopReporting := context.WithCancel(ctx)
	defer stopReporting()
	s.stopReporting = stopReporting
	go activity.Report(reportCtx, s.Silence, func(line string) { s.Notef("%s", line) })

	s.history = history.New(s.Project, s.remoteURL)
	s.entry = &s.history.Current

	var err error
	if activity.Run(ctx, func() { err = s.withProjectLocked(ctx, body) }) {
		return err
	}

	// The run has had no time to record its files, but the next must notice what the user changes from now on.
	if s.hasLock.Load() {
		embedded.UnpublishAddress()
		s.history.Abandon()
		project.NoteInterruption()
	}
	if s.isResumable {
		s.Notef(interruptedNote)
	}
	return ctx.Err()
}

// withProjectLocked prepares the environment and the log, runs body, and turns the way in which it ended into an
// error.
func (s *session) withProjectLocked(parent context.Context, body func(context.Context) error) error {
	// Without a command of its own, a project needs a shared server's workers or the built-in generator.
	if !s.hasLocalGenerator() && s.serverURL == "" {
		return fmt.Errorf("there is no generator: write %s, or give its command as generator in hone.yaml",
			s.Path("generator.py"))
	}

	if !s.editsAwaitSetup() {
		if err := s.checkGenerator(); err != nil {
			return err
		}
	}

	lock, stateDir, err := s.lock()
	if err != nil {
		return err
	}
	defer lock.Close()

	if err := embedded.PrepareEnvironment(s.binary); err != nil {
		return err
	}
	if !s.isGuest { // the other command's worker is still running
		if err := s.rescueFiles(embedded.WorkerDir); err != nil {
			return err
		}
		if err := s.removeCheck(); err != nil {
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
	s.fail = fail
	s.logger = slog.New(slog.NewTextHandler(fullDiskLog{log, fail}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	s.untilInterrupt = parent

	if err := s.openSources(); err != nil {
		return err
	}
	err = body(s.withKnownStart(ctx))
	if closeErr := s.recordFiles(); err == nil {
		err = closeErr
	}

	// With --keep, Ctrl-C is the normal end of a complete run.
	interrupted := parent.Err() != nil
	switch {
	case err == nil, interrupted && errors.Is(err, errComplete):
		return nil
	case interrupted && !s.isResumable:
		return parent.Err()
	case interrupted:
		s.Notef(interruptedNote)
		return parent.Err()
	}

	// If a service called s.fail, its error is the cause, and err only reports the cancellation.
	return s.WithRemedy(explainFullDisk(cmp.Or(context.Cause(ctx), err)))
}

// lock excludes other commands, and returns the folder that the run then has to itself.
func (s *session) lock() (_ *os.File, dir string, _ error) {
	if s.isGuest {
		lock, err := embedded.LockAsGuest()
		return lock, embedded.GuestDir, err
	}
	lock, err := embedded.Lock(s.Project)
	s.hasLock.Store(err == nil)
	return lock, project.StateDir, err
}

// rescueFiles keeps the user's files that a command has left in a folder that may be deleted (C42).
func (s *session) rescueFiles(dir string) error {
	defer activity.Begin("Cleaning up after the last run")()

	messages, err := rescue.Sweep(dir)
	for _, message := range messages {
		s.WarnNow(message)
	}
	return err
}

// openSources records the present state of the project's files.
func (s *session) openSources() error {
	sources, err := s.OpenSources()
	if err != nil {
		return err
	}
	sources.Parallel = s.options.Jobs
	s.sources = sources
	return nil
}
