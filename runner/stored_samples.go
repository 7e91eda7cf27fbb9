package runner

import (
	"cmp"
	"context"
	"errors"
	"os"

	"hone/internal/activity"
	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/training/trainer"
)

// This file connects the cache of samples with the run's history.

// errOutdated says that the generator no longer makes the samples of the campaigns that the run was to continue.
var errOutdated = errors.New("the generator has changed since the campaigns began")

// openStore chooses the run's store. It returns errOutdated if the run needs another entry in the history.
func (r *run) openStore(ctx context.Context, generator *embedded.Generator) (err error) {
	defer activity.Begin("Checking the stored samples")()

	if r.checking {
		return nil
	}
	if r.fresh {
		err = os.RemoveAll(reuse.Dir)
	}
	keepsSamples := r.hosting || !r.plansByCost()
	if err == nil && keepsSamples {
		err = os.MkdirAll(reuse.Dir, 0o755)
	}
	dropErr := r.reuse.DropDeletedSamples(ctx, r.remoteURL) // erased samples must go in any case
	if err := cmp.Or(err, dropErr); err != nil || !keepsSamples {
		return err
	}

	r.reuse.IsCorrection = len(r.entry.Corrects) > 0
	continues := r.hosting || r.entry.Store != ""
	if err := r.reuse.Open(r.sources, generator, r.campaigns.ProgramVersion, continues); err != nil {
		return err
	}
	if r.hosting {
		return cmp.Or(r.openDigestStore(ctx), generator.Failure)
	}

	if !r.resume && r.reuse.IsOutdated(ctx, r.entry.Store, r.setupRan) {
		r.entry.Outdated = true
		err = errOutdated
	} else {
		err = r.reuse.Choose(ctx, r.entry.Store)
	}

	r.history.MarkOutdated(r.reuse.HasChanged)
	r.entry.EditedMidway = r.entry.EditedMidway || (r.resume && r.entry.Outdated)
	if !reuse.HasStore(r.entry.Store) {
		r.entry.Store = r.reuse.StoreID()
	}
	return cmp.Or(r.history.Save(), generator.Failure, err)
}

// openDigestStore is the part of openStore for hone make. That command keeps no copies of samples, but it continues its
// earlier campaigns, so their samples need the same check.
func (r *run) openDigestStore(ctx context.Context) error {
	if r.producing { // it repeats an experiment, so that one's samples are checked
		if r.entry.Outdated || r.reuse.IsOutdated(ctx, r.entry.Store, r.setupRan) {
			return errOutdated
		}
		return nil
	}

	if r.reuse.IsOutdated(ctx, r.entry.DigestStore, r.setupRan) {
		r.entry.Outdated = true
		return cmp.Or(r.history.Save(), errOutdated)
	}

	err := r.reuse.ChooseDigests(r.entry.DigestStore)
	r.entry.DigestStore = r.reuse.StoreID()
	return errors.Join(err, r.history.Save())
}

// closeStore ends the use of the store. With --keep, the user may have erased samples; if that check fails, the next
// run repeats it.
func (r *run) closeStore(ctx context.Context) {
	_ = r.reuse.Prune(ctx) // after an interruption, the next run does it
	r.reuse.Close()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), trainer.StopGrace)
	defer cancel()
	_ = r.reuse.DropDeletedSamples(ctx, r.remoteURL)
}
