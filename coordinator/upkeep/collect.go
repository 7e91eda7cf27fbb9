package upkeep

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// Collection is the lake's interface for garbage collection. Package lake implements it.
type Collection interface {
	// Objects lists the objects of a kind that were put under an epoch up to last.
	Objects(ctx context.Context, kind string, lastEpoch uint64) iter.Seq2[loop.Object, error]
	// Packs returns the keys of the packs that a part of samples or an address object references, and the bases of a
	// delta. listed holds the objects that the caller also asks about. If delta D has base B, the result has B itself,
	// but may lack B's packs if B is listed: the caller gets those when it asks about B.
	// The rows of a part do not count up to the round that expired gives for their campaign (C50).
	Packs(ctx context.Context, key string, listed map[string]bool, expired map[string]int) ([]string, error)
	// Bases returns the keys of the objects that a delta depends on.
	Bases(ctx context.Context, key string) ([]string, error)
	// Delete removes an object. Deleting a missing object succeeds.
	Delete(ctx context.Context, key string) error
	// Erase stores a copy of a pack in which the given samples are overwritten.
	Erase(ctx context.Context, epoch uint64, pack string, samples []loop.Address) (loop.Object, error)
	// UnusedRanges returns, by campaign, the byte ranges to which no live row of the parts refers, in the packs up to
	// an epoch. A pack in which no sample is in use is left out, unless includeUnusedPacks is set.
	UnusedRanges(
		ctx context.Context, parts []loop.Part, lastEpoch uint64, includeUnusedPacks bool,
	) (map[string][]loop.Address, error)
	// Retention says how long the store keeps a deleted object.
	Retention(ctx context.Context) api.BucketRetention
	// StagingWorkers lists the workers that may have staged data.
	StagingWorkers(ctx context.Context) ([]string, error)
	// StagedAt returns when a unit's staging area was last written.
	StagedAt(ctx context.Context, worker, unitID string) (time.Time, error)
}

// ObjectKinds lists the kinds of object by key prefix (C16). Packs are deleted last, so that an interrupted collection
// never removes a pack while all objects that list it still exist.
var ObjectKinds = [...]string{"parts", "manifests", "evidence", "packs"}

// CollectGarbage deletes the lake's garbage. Progress is reported without a total, since the number of objects is
// unknown.
func (k *Keeper) CollectGarbage(
	ctx context.Context, options api.Collect, progress operations.ProgressFunc,
) (api.Collected, error) {
	t, err := k.currentTerm()
	if err != nil {
		return api.Collected{}, err
	}
	return t.collect(ctx, options, progress)
}

// BucketRetention says how long the lake's store keeps what a collection has deleted.
func (k *Keeper) BucketRetention(ctx context.Context) api.BucketRetention {
	return k.options.Collection.Retention(ctx)
}

// collect deletes the keys of closed epochs that are unreferenced at one sequence after the epoch was closed (C18).
// Such a key is garbage for ever, since Apply rejects any later command that names it. So collection needs no
// coordination and no lock, and a deletion that is late, repeated or made by a deposed leader is harmless.
func (t *Term) collect(
	ctx context.Context, options api.Collect, progress operations.ProgressFunc,
) (out api.Collected, err error) {
	dryRun := options.DryRun
	failed := func(err error) error { return fmt.Errorf("collect: %w", err) }
	defer t.options.OnMaintenance()
	defer t.lakeCheck.markSuspect()
	if t.options.ReleaseSpace != nil {
		t.options.ReleaseSpace()
	}

	out.DryRun = dryRun
	out.Epoch = t.node.Epoch()
	out.Retention = t.options.Collection.Retention(ctx)
	out.Versioned = out.Retention.Versioned

	// Read the deletions before the epoch closes, so that all objects with their data are of closed epochs.
	deletions := t.unpurgedDeletions()
	out.Deletions = len(deletions)

	// A server that runs on a copy of the data directory would take the original's new objects for garbage. The
	// leaders' marks in the lake, which are unrelated to the mark phase, reveal such a copy (C18).
	if err := t.claimLake(ctx); err != nil {
		return out, err
	}

	staged, err := t.ListStaged(ctx)
	if err != nil {
		return out, failed(err)
	}

	// Close the epoch. out.Epoch is then the next, open one. A dry run closes nothing, and scans the open epoch as
	// well.
	sweepThrough := out.Epoch
	if !dryRun {
		event, err := t.node.ProposeWithRetry(ctx, func(s *state.State) (state.Command, error) {
			return state.Command{RaiseEpoch: &state.RaiseEpoch{Closes: s.Epoch()}}, nil
		})
		if err != nil {
			return out, fmt.Errorf("collect: close the lake epoch: %w", err)
		}

		out.Epoch = event.(state.EpochRaised).Epoch
		sweepThrough = out.Epoch - 1
		if fault.Planted("delete a key of the open epoch") {
			sweepThrough = out.Epoch
		}
	}

	// Rewrite the objects that hold deleted data, so that the originals become garbage in this collection.
	aside := setAside{}
	purge := &purge{t: t, deletions: deletions, lastEpoch: out.Epoch - 1, aside: aside}
	purging := len(deletions) > 0 && !dryRun
	if purging {
		if err := purge.rewrite(ctx); err != nil {
			return out, failed(err)
		}
	}

	// Remove the staged data that nothing will commit: that of settled units, and of abandoned imports.
	const includePartlySettled = false
	out.Staged.Units, out.Staged.Kept, err = t.sweepSettled(ctx, staged, includePartlySettled, dryRun)
	if err != nil {
		return out, failed(err)
	}
	abandoned, err := t.sweepAbandonedImports(ctx, importTimeout, dryRun)
	if err != nil {
		return out, failed(err)
	}

	out.Staged.Units += abandoned

	// Mark the keys that are in use, and then sweep the objects that have any other key.
	kept, pinned, err := t.liveKeys(ctx, &out, aside)
	if err != nil {
		return out, failed(err)
	}

	// The copy of a pack is garbage at once if its other samples were deleted too. It is of the open epoch, so only
	// another collection can delete it, and the purge is not complete before that. Only a pass that has
	// copied a pack is repeated, and only the last pass is reported.
	if slices.ContainsFunc(purge.copies, func(key string) bool { return !kept[key] }) {
		dropped := out.DroppedSnapshots
		out, err = t.collect(ctx, options, progress)
		out.DroppedSnapshots += dropped
		return out, err
	}

	sweeper := &sweeper{
		t:         t,
		kept:      kept,
		pinned:    pinned,
		lastEpoch: sweepThrough,
		verify:    purging,
		aside:     aside,
		progress:  progress,
	}

	for _, kind := range ObjectKinds {
		if err := sweeper.sweep(ctx, kind, &out); err != nil {
			return out, failed(err)
		}
	}

	// Only now is the deleted data gone from the lake, so only now may the state record the purge.
	if purging {
		if err := purge.record(ctx, kept); err != nil {
			return out, failed(err)
		}
	}
	return out, aside.err()
}

// unpurgedDeletions returns the deletions whose bytes may still be in the lake.
func (t *Term) unpurgedDeletions() (deletions []state.Deletion) {
	t.node.View(func(s *state.State) {
		all, purged := s.Deletions()
		deletions = slices.DeleteFunc(slices.Clone(all), func(d state.Deletion) bool { return d.Purged(purged) })
	})
	return deletions
}

// PurgedView is the node's view, as far as a purge needs it. Package analytics implements it.
type PurgedView interface {
	// WaitPurged waits until the view has applied a sequence, and has removed the files that keep purged data.
	WaitPurged(ctx context.Context, sequence uint64) error
}

// awaitView waits until this node's view has followed all purges. A stalled view does not fail the collection: it
// removes its files when it recovers.
func (t *Term) awaitView(ctx context.Context) {
	if t.keeper.view == nil {
		return
	}
	if err := t.keeper.view.WaitPurged(ctx, t.node.Sequence()); err != nil && ctx.Err() == nil {
		t.log.Warn("the view has not followed the purge yet", "error", err)
	}
}

// liveKeys returns the keys that must not be deleted: kept are those that the state references, and pinned those that
// the snapshots in the lake reference. It removes outdated snapshots, and notes in out at which sequence it read the state.
func (t *Term) liveKeys(
	ctx context.Context, out *api.Collected, aside setAside,
) (kept, pinned map[string]bool, err error) {
	cache := packLists{}
	kept, out.Sequence, err = t.referencedKeys(ctx, t.node.View, cache, aside)
	if err != nil {
		return nil, nil, err
	}

	periodic, err := t.currentSnapshots(ctx, out.DryRun)
	if err != nil {
		return nil, nil, err
	}
	pinned, err = t.pinnedKeys(ctx, t.options.Snapshots, periodic, cache, aside)
	if err != nil {
		return nil, nil, err
	}

	saved, dropped, err := t.currentSavedSnapshots(ctx, out.DryRun)
	if err != nil {
		return nil, nil, err
	}
	out.DroppedSnapshots = dropped
	pinnedBySaved, err := t.pinnedKeys(ctx, t.options.SavedSnapshots, saved, cache, aside)
	maps.Copy(pinned, pinnedBySaved)
	return kept, pinned, err
}

// packLists caches the packs that objects list, because the state and its snapshots share most objects.
type packLists map[packListKey][]string

// packListKey has an object's key, and the expired rounds as text. A snapshot may have fewer of them than the state.
type packListKey struct{ object, expired string }

// packs is [Collection.Packs] through the cache.
func (c packLists) packs(
	ctx context.Context, lake Collection, object string, listed map[string]bool, expired map[string]int,
) ([]string, error) {
	key := packListKey{object, fmt.Sprint(expired)} // a map is printed in the order of its keys
	if packs, cached := c[key]; cached {
		return packs, nil
	}
	packs, err := lake.Packs(ctx, object, listed, expired)
	// A result that names a listed base may be incomplete for another state, which does not list that base.
	if err == nil && !slices.ContainsFunc(packs, func(pack string) bool { return listed[pack] }) {
		c[key] = packs
	}
	return packs, err
}

// listableKeys returns every key that an unreadable object might list.
func (t *Term) listableKeys(ctx context.Context) (keys []string, _ error) {
	for _, kind := range []string{"packs", "manifests"} {
		for object, err := range t.options.Collection.Objects(ctx, kind, t.node.Epoch()) {
			if err != nil {
				return nil, err
			}
			keys = append(keys, object.Key)
		}
	}
	return keys, nil
}

// errObjectLost means that a referenced object is missing from the lake.
var errObjectLost = errors.New("lost object")

// referencedKeys returns the keys that are live at one sequence: those referenced by state, and the packs that
// referenced objects list. Voided rows count too: their packs stay until a compaction drops the rows. view gives access
// to the state. If an object vanishes while it is being read, the search starts again from a newer state.
func (t *Term) referencedKeys(
	ctx context.Context, view func(func(*state.State)), cache packLists, aside setAside,
) (kept map[string]bool, sequence uint64, err error) {
	for {
		var objects, expiredDeltas []string
		var expiredRounds map[string]int
		view(func(s *state.State) {
			sequence = s.Sequence()
			objects = s.PackLists()
			expiredDeltas = s.ExpiredDeltas()
			expiredRounds = s.ExpiredRounds()
			kept = make(map[string]bool)
			for key := range s.Referenced() {
				kept[key] = true
			}
		})

		// Add the packs that each referenced object lists. An unreadable object might list any pack, so all are kept.
		missing := ""
		listed := lists.Set(objects)
		referencedBy := func(key string) ([]string, error) {
			if !listed[key] {
				return t.options.Collection.Bases(ctx, key)
			}
			return cache.packs(ctx, t.options.Collection, key, listed, expiredRounds)
		}
		for _, list := range slices.Concat(objects, expiredDeltas) {
			packs, err := referencedBy(list)
			if errors.Is(err, fs.ErrNotExist) {
				missing = list
				break
			}
			if isObjectFault(ctx, err) {
				aside[list] = err
				packs, err = t.listableKeys(ctx)
			}
			if err != nil {
				return nil, 0, err
			}

			// A purge may have replaced a listed pack by a copy, and Forwarded gives the copy's key. This state may be
			// newer than sequence. That is safe, because nothing can refer to a replaced pack again.
			view(func(s *state.State) {
				for _, pack := range packs {
					kept[s.Forwarded(pack)] = true
				}
			})
		}

		if missing == "" {
			return kept, sequence, nil
		}

		// The object was either compacted and collected meanwhile, or is lost.
		lost := false
		view(func(s *state.State) { lost = s.References(missing) })
		if lost {
			return nil, 0, fmt.Errorf("%w: %w", errObjectLost, loop.Conflict("lake",
				"the lake lacks %s, which is referenced; nothing is deleted until you restore it, or delete its dataset or campaign",
				missing))
		}
	}
}
