package experiment

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"hone/api"
	"hone/gpuworker/program/warm"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
)

// endWarmExperiment ends an experiment, whose models and rounds may depend on the warm samples.
func (r *experimentRun) endWarmExperiment(difference *warm.DifferenceError) {
	r.hasWarmDifference.Store(true)
	r.ws.Fail(difference)
}

// discardWarmSamples keeps later runs from continuing or reusing what such an experiment has generated.
func (r *experimentRun) discardWarmSamples() error {
	if !r.hasWarmDifference.Load() || !project.Exists(history.File) {
		return nil
	}
	r.ws.Entry.Outdated = true
	r.ws.History.MarkOutdated(func(store string) bool { return store != "" && store == r.ws.Entry.Store })
	return errors.Join(r.ws.History.Save(), os.RemoveAll(reuse.Dir))
}

// checkFleetAudits returns an error if another worker has withdrawn warm samples after they were published.
func (r *experimentRun) checkFleetAudits(ctx context.Context) error {
	if r.ws.IsEmbedded() {
		return nil
	}
	for _, campaign := range r.ws.Campaigns.Names(r.seeds) {
		versions, err := r.ws.Client.DatasetVersions(ctx, campaign)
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
