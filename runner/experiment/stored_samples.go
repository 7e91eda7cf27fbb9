package experiment

import (
	"cmp"
	"context"

	"hone/runner/generation/embedded"
	"hone/runner/generation/reuse"
	"hone/runner/training/trainer"
	"hone/runner/workspace"
)

// openStore chooses the run's store. It returns workspace.ErrOutdated if the run needs another entry in the history.
func (r *experimentRun) openStore(ctx context.Context, generator *embedded.Generator) (err error) {
	if r.plansByCost() {
		return r.ws.PrepareCache(ctx, false /* keepsSamples */)
	}
	if err := r.ws.OpenCache(ctx, generator, r.ws.Entry.Store != ""); err != nil {
		return err
	}

	if !r.ws.Options.Resume && r.ws.Reuse.IsOutdated(ctx, r.ws.Entry.Store, r.ws.HasRunSetup) {
		r.ws.Entry.Outdated = true
		err = workspace.ErrOutdated
	} else {
		err = r.ws.Reuse.Choose(ctx, r.ws.Entry.Store)
	}

	r.ws.History.MarkOutdated(r.ws.Reuse.HasChanged)
	r.ws.Entry.EditedMidway = r.ws.Entry.EditedMidway || (r.ws.Options.Resume && r.ws.Entry.Outdated)
	if !reuse.HasStore(r.ws.Entry.Store) {
		r.ws.Entry.Store = r.ws.Reuse.StoreID()
	}
	return cmp.Or(r.ws.History.Save(), generator.Failure, err)
}

// closeStore ends the use of the store. With --keep, the user may have erased samples; if that check fails, the next
// run repeats it.
func (r *experimentRun) closeStore(ctx context.Context) {
	_ = r.ws.Reuse.Prune(ctx) // after an interruption, the next run prunes
	r.ws.Reuse.Close()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), trainer.StopGrace)
	defer cancel()
	_ = r.ws.Reuse.DropDeletedSamples(ctx, r.ws.SharedURL)
}
