package runner

import (
	"context"

	"hone/internal/activity"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/history"
)

const interruptedNote = "Interrupted. Repeat the command to resume."

// supervise runs body with the project locked, shows the progress of its silent steps, and returns soon after ctx ends,
// whichever step is in progress. The process must then end: a run resumes after being killed at any time.
func (r *run) supervise(ctx context.Context, body func(context.Context) error) error {
	reportCtx, stopReporting := context.WithCancel(ctx)
	defer stopReporting()
	r.stopReporting = stopReporting
	go activity.Report(reportCtx, r.Silence, func(line string) { r.Notef("%s", line) })

	r.history = history.New(r.Project, r.remoteURL)
	r.entry = &r.history.Current

	var err error
	if activity.Run(ctx, func() { err = r.withProjectLocked(ctx, body) }) {
		return err
	}

	// The run has had no time to record its files, but the next must notice what the user changes from now on.
	if r.hasLock.Load() {
		embedded.UnpublishAddress()
		r.history.Abandon()
		project.NoteInterruption()
	}
	if !r.checking {
		r.Notef(interruptedNote)
	}
	return ctx.Err()
}
