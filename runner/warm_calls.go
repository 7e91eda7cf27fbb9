package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/program/child"
	"hone/program/warm"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
)

// This file keeps the samples of warm calls out of a result once an audit has failed (C45).

// coldCallsFile has the reason for which the project's calls start cold.
const coldCallsFile = project.StateDir + "/cold-calls"

// withKnownStart returns a context in which calls start cold if an earlier run has found that they must.
func (s *session) withKnownStart(ctx context.Context) context.Context {
	reason, err := os.ReadFile(coldCallsFile)
	if err != nil {
		return ctx
	}
	s.Notef("The generator's calls start cold, because %s. To try warm calls again, delete %s.",
		humanize.Printable(string(reason)), s.Path(coldCallsFile))
	return child.WithColdStart(ctx)
}

// warmDifferenceHandler returns what a worker calls after a failed audit. It makes later calls start cold.
func (s *session) warmDifferenceHandler(options workerOptions) func(*warm.DifferenceError) {
	return func(difference *warm.DifferenceError) {
		if err := os.WriteFile(coldCallsFile, []byte(difference.Reason), 0o644); err != nil {
			s.fail(fmt.Errorf("%s: %w", difference.Reason, err))
		}
		if options.onWarmDifference != nil {
			options.onWarmDifference(difference)
		}
	}
}

// endWarmExperiment ends an experiment, whose models and rounds may depend on the warm samples.
func (r *experimentRun) endWarmExperiment(difference *warm.DifferenceError) {
	r.hasWarmDifference.Store(true)
	r.fail(difference)
}

// discardWarmSamples keeps later runs from continuing or reusing what such an experiment has generated.
func (r *experimentRun) discardWarmSamples() error {
	if !r.hasWarmDifference.Load() || !project.Exists(history.File) {
		return nil
	}
	r.entry.Outdated = true
	r.history.MarkOutdated(func(store string) bool { return store != "" && store == r.entry.Store })
	return errors.Join(r.history.Save(), os.RemoveAll(reuse.Dir))
}

// checkFleetAudits returns an error if another worker has withdrawn warm samples after they were published.
func (r *experimentRun) checkFleetAudits(ctx context.Context) error {
	if r.isEmbedded() {
		return nil
	}
	for _, campaign := range r.campaigns.Names(r.seeds) {
		versions, err := r.client.DatasetVersions(ctx, campaign)
		if err != nil && !errors.Is(err, loop.ErrNotFound) {
			return err
		}
		isAffected := func(d api.Dataset) bool { return strings.Contains(d.Advisory, warm.Difference) }
		if d, found := lists.First(versions, isAffected); found {
			return fmt.Errorf(`%s has samples that a worker has withdrawn since, because %s: `+
				`add "warm: false" to hone.yaml, and run again`, humanize.Versioned(d.Name, d.Version), warm.Difference)
		}
	}
	return nil
}
