package workspace

import (
	"cmp"
	"context"
	"errors"
	"os"

	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
)

// This file connects the cache of samples with the run's history.

// ErrOutdated says that the generator no longer makes the samples of the campaigns that the run was to continue.
var ErrOutdated = errors.New("the generator has changed since the campaigns began")

// PrepareCache deletes the stored samples that must not be reused. It creates their folder if the run keeps any.
func (w *Workspace) PrepareCache(ctx context.Context, keepsSamples bool) (err error) {
	if w.Options.Fresh {
		err = os.RemoveAll(reuse.Dir)
	}
	if err == nil && keepsSamples {
		err = os.MkdirAll(reuse.Dir, 0o755)
	}
	dropErr := w.Reuse.DropDeletedSamples(ctx, w.SharedURL) // erased samples must go in any case
	return cmp.Or(err, dropErr)
}

// OpenCache prepares and opens the cache. continues says that earlier campaigns may go on.
func (w *Workspace) OpenCache(ctx context.Context, generator *embedded.Generator, continues bool) error {
	if err := w.PrepareCache(ctx, true /* keepsSamples */); err != nil {
		return err
	}
	w.Reuse.IsCorrection = len(w.Entry.Corrects) > 0
	return w.Reuse.Open(w.Sources, generator, w.Campaigns.ProgramVersion, continues)
}
