package runner

import (
	"cmp"
	"context"
	"errors"
	"os"

	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/training/trainer"
)

// This file connects the cache of samples with the run's history.

// errOutdated says that the generator no longer makes the samples of the campaigns that the run was to continue.
var errOutdated = errors.New("the generator has changed since the campaigns began")

// prepareCache deletes the stored samples that must not be reused. It creates their folder if the run keeps any.
func (s *session) prepareCache(ctx context.Context, keepsSamples bool) (err error) {
	if s.options.Fresh {
		err = os.RemoveAll(reuse.Dir)
	}
	if err == nil && keepsSamples {
		err = os.MkdirAll(reuse.Dir, 0o755)
	}
	dropErr := s.reuse.DropDeletedSamples(ctx, s.remoteURL) // erased samples must go in any case
	return cmp.Or(err, dropErr)
}

// openCache prepares and opens the cache. continues says that earlier campaigns may go on.
func (s *session) openCache(ctx context.Context, generator *embedded.Generator, continues bool) error {
	if err := s.prepareCache(ctx, true /* keepsSamples */); err != nil {
		return err
	}
	s.reuse.IsCorrection = len(s.entry.Corrects) > 0
	return s.reuse.Open(s.sources, generator, s.campaigns.ProgramVersion, continues)
}

// openStore chooses the run's store. It returns errOutdated if the run needs another entry in the history.
func (r *experimentRun) openStore(ctx context.Context, generator *embedded.Generator) (err error) {
	if r.plansByCost() {
		return r.prepareCache(ctx, false /* keepsSamples */)
	}
	if err := r.openCache(ctx, generator, r.entry.Store != ""); err != nil {
		return err
	}

	if !r.options.Resume && r.reuse.IsOutdated(ctx, r.entry.Store, r.setupRan) {
		r.entry.Outdated = true
		err = errOutdated
	} else {
		err = r.reuse.Choose(ctx, r.entry.Store)
	}

	r.history.MarkOutdated(r.reuse.HasChanged)
	r.entry.EditedMidway = r.entry.EditedMidway || (r.options.Resume && r.entry.Outdated)
	if !reuse.HasStore(r.entry.Store) {
		r.entry.Store = r.reuse.StoreID()
	}
	return cmp.Or(r.history.Save(), generator.Failure, err)
}

// openDigestStore is openStore for hone make. That command keeps no copies of samples, but it continues its earlier
// campaigns, so their samples need the same check.
func (r *hostRun) openDigestStore(ctx context.Context, generator *embedded.Generator) error {
	if err := r.openCache(ctx, generator, true /* continues */); err != nil {
		return err
	}
	if r.reuse.IsOutdated(ctx, r.entry.DigestStore, r.setupRan) {
		r.entry.Outdated = true
		return cmp.Or(r.history.Save(), errOutdated)
	}

	err := r.reuse.ChooseDigests(r.entry.DigestStore)
	r.entry.DigestStore = r.reuse.StoreID()
	return cmp.Or(errors.Join(err, r.history.Save()), generator.Failure)
}

// checkExperimentStore returns errOutdated unless the generator still makes the samples of the experiment.
func (r *productionRun) checkExperimentStore(ctx context.Context, generator *embedded.Generator) error {
	if err := r.openCache(ctx, generator, true /* continues */); err != nil {
		return err
	}
	if r.entry.Outdated || r.reuse.IsOutdated(ctx, r.entry.Store, r.setupRan) {
		return errOutdated
	}
	return generator.Failure
}

// closeStore ends the use of the store. With --keep, the user may have erased samples; if that check fails, the next
// run repeats it.
func (r *experimentRun) closeStore(ctx context.Context) {
	_ = r.reuse.Prune(ctx) // after an interruption, the next run does it
	r.reuse.Close()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), trainer.StopGrace)
	defer cancel()
	_ = r.reuse.DropDeletedSamples(ctx, r.remoteURL)
}
