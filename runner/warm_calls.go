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
func (r *run) withKnownStart(ctx context.Context) context.Context {
	reason, err := os.ReadFile(coldCallsFile)
	if err != nil {
		return ctx
	}
	r.Notef("The generator's calls start cold, because %s. To try warm calls again, delete %s.",
		humanize.Printable(string(reason)), r.Path(coldCallsFile))
	return child.WithColdStart(ctx)
}

// onWarmDifference ends an experiment, whose models and rounds may depend on the warm samples. For other commands, it
// suffices that the worker replaces those.
func (r *run) onWarmDifference(difference *warm.DifferenceError) {
	if err := os.WriteFile(coldCallsFile, []byte(difference.Reason), 0o644); err != nil {
		r.fail(fmt.Errorf("%s: %w", difference.Reason, err))
	}
	if !r.hosting && !r.checking {
		r.hasWarmDifference.Store(true)
		r.fail(difference)
	}
}

// discardWarmSamples keeps later runs from continuing or reusing what such an experiment has generated.
func (r *run) discardWarmSamples() error {
	if !r.hasWarmDifference.Load() || !project.Exists(history.File) {
		return nil
	}
	r.entry.Outdated = true
	r.history.MarkOutdated(func(store string) bool { return store != "" && store == r.entry.Store })
	return errors.Join(r.history.Save(), os.RemoveAll(reuse.Dir))
}

// checkFleetAudits returns an error if another worker has withdrawn warm samples after they were published.
func (r *run) checkFleetAudits(ctx context.Context) error {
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
