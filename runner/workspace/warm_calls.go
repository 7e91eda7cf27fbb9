package workspace

import (
	"context"
	"fmt"
	"os"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/warm"
	"hone/internal/humanize"
	"hone/runner/project"
)

// This file keeps the samples of warm calls out of a result once an audit has failed (C45).

// coldCallsFile has the reason for which the project's calls start cold.
const coldCallsFile = project.StateDir + "/cold-calls"

// withKnownStart returns a context in which calls start cold if an earlier run has found that they must.
func (w *Workspace) withKnownStart(ctx context.Context) context.Context {
	reason, err := os.ReadFile(coldCallsFile)
	if err != nil {
		return ctx
	}
	w.Notef("The generator's calls start cold, because %s. To try warm calls again, delete %s.",
		humanize.Printable(string(reason)), w.Path(coldCallsFile))
	return child.WithColdStart(ctx)
}

// warmDifferenceHandler returns what a worker calls after a failed audit. It makes later calls start cold.
func (w *Workspace) warmDifferenceHandler(options WorkerOptions) func(*warm.DifferenceError) {
	return func(difference *warm.DifferenceError) {
		if err := os.WriteFile(coldCallsFile, []byte(difference.Reason), 0o644); err != nil {
			w.Fail(fmt.Errorf("%s: %w", difference.Reason, err))
		}
		if options.OnWarmDifference != nil {
			options.OnWarmDifference(difference)
		}
	}
}
