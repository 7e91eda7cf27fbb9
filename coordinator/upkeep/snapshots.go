package upkeep

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

// The lake holds two kinds of snapshot, and garbage collection keeps the objects that they reference (C38).
//
//	kind      is taken                       goes
//	periodic  by the leader, on a schedule   when there are enough newer ones, or it has deleted or expired data
//	saved     when a user downloads one      after SavedSnapshotLifetime, or when it has erased data
//
// Neither has a credential. The user's own file has them.

// SavedSnapshotLifetime is how long the lake keeps the objects that a downloaded snapshot needs.
const SavedSnapshotLifetime = 30 * 24 * time.Hour

// Snapshots stores snapshots of the state in the lake, each under a time. Package lake implements it.
type Snapshots interface {
	PutSnapshot(ctx context.Context, at time.Time, write func(io.Writer) error) error
	// Snapshots lists the stored snapshots, newest first.
	Snapshots(ctx context.Context) ([]time.Time, error)
	OpenSnapshot(ctx context.Context, at time.Time) (io.ReadCloser, error)
	DeleteSnapshot(ctx context.Context, at time.Time) error
}

// snapshotPeriodically stores a snapshot at every interval, and also at the start of the term if the latest is overdue.
func (t *Term) snapshotPeriodically(ctx context.Context) error {
	m := t.options.Maintenance
	stored, err := t.options.Snapshots.Snapshots(ctx)
	firstWithin := m.SnapshotEvery
	if err != nil || len(stored) == 0 || time.Since(stored[0]) > m.SnapshotEvery {
		firstWithin = 0
	}
	return t.runEvery(ctx, snapshotJob, m.SnapshotEvery, firstWithin, func(ctx context.Context) error {
		return t.snapshot(ctx, m.SnapshotsKept)
	})
}

// StoreLastSnapshot stores a periodic snapshot before a leader stops, if data has changed during its term. A project's
// server rarely runs until the next one is due.
func (k *Keeper) StoreLastSnapshot(ctx context.Context) error {
	t, err := k.currentTerm()
	if err != nil || k.options.Snapshots == nil || k.options.Maintenance.SnapshotEvery == 0 {
		return nil //nolint:nilerr // only a leader takes snapshots
	}

	var hasChanged bool
	k.node.View(func(s *state.State) { hasChanged = s.Sequence() > t.startSequence })
	if !hasChanged {
		return nil
	}
	return t.snapshot(ctx, k.options.Maintenance.SnapshotsKept)
}

// SaveSnapshot returns a snapshot for a user's file. A copy in the lake keeps the objects that the file needs.
func (k *Keeper) SaveSnapshot(ctx context.Context) (encode func(io.Writer) error, _ error) {
	k.snapshotMu.Lock()
	defer k.snapshotMu.Unlock()

	snapshot, err := k.node.Snapshot()
	if err != nil {
		return nil, err
	}
	if k.options.SavedSnapshots == nil {
		return snapshot.Encode, nil
	}
	return snapshot.Encode, putSnapshot(ctx, k.options.SavedSnapshots, time.Now(), snapshot)
}

// putSnapshot is the only way in which the state reaches the lake (C38).
func putSnapshot(ctx context.Context, store Snapshots, at time.Time, snapshot *state.Snapshot) error {
	return store.PutSnapshot(ctx, at, snapshot.WithoutCredentials().Encode)
}

// removeStoredCredentials rewrites the snapshots in which releases up to 0.8 have stored credentials. It runs in every
// term, because such a release may have led the previous one. It retries until it has read every snapshot.
func (t *Term) removeStoredCredentials(ctx context.Context) error {
	var mayHaveHadWebhooks bool
	t.node.View(func(s *state.State) { mayHaveHadWebhooks = s.ConfigVersion() > 0 })
	if !mayHaveHadWebhooks {
		return nil
	}

	for {
		var failures []error
		for _, store := range []Snapshots{t.options.Snapshots, t.options.SavedSnapshots} {
			stored, err := t.storedSnapshots(ctx, store)
			failures = append(failures, err)
			for _, at := range stored {
				failures = append(failures, t.removeCredentials(ctx, store, at))
			}
		}

		err := errors.Join(failures...)
		if err == nil || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		t.log.Warn("cannot check that the lake's snapshots have no credentials; retrying", "error", err)
		wait.Sleep(ctx, retryJobAfter)
	}
}

// removeCredentials rewrites one snapshot, if it has credentials. The lock keeps it from bringing back a deleted one.
func (t *Term) removeCredentials(ctx context.Context, store Snapshots, at time.Time) error {
	t.keeper.snapshotMu.Lock()
	defer t.keeper.snapshotMu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}

	s, err := readSnapshot(ctx, store, at)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // replaced by a newer one
	}
	if err != nil {
		return fmt.Errorf("the snapshot of %s: %w", at.Format(time.RFC3339), err)
	}
	if !s.HasCredentials() {
		return nil
	}

	if err := t.claimLake(ctx); err != nil {
		return err
	}
	return putSnapshot(ctx, store, at, s.Snapshot())
}

// snapshot stores the state in the lake, and then deletes all but the newest keep snapshots (C38).
func (t *Term) snapshot(ctx context.Context, keep int) error {
	t.keeper.snapshotMu.Lock()
	defer t.keeper.snapshotMu.Unlock()
	defer t.options.OnMaintenance()

	// A leader that runs on an outdated copy of the data directory must store nothing, because a restore would take its
	// snapshot for the latest. claimLake detects that.
	if err := t.claimLake(ctx); err != nil {
		return err
	}
	snapshot, err := t.node.Snapshot()
	if err != nil {
		return err
	}

	store := t.options.Snapshots
	if err := putSnapshot(ctx, store, time.UnixMicro(snapshot.Time()), snapshot); err != nil {
		return err
	}

	// Confirm that this node still leads before deleting older snapshots. If it was deposed, the new leader may have
	// collected garbage without seeing the snapshot that was just stored. That snapshot may then lack objects, and the
	// older ones are still needed.
	if err := errors.Join(t.node.Verify(), ctx.Err()); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	stored, err := store.Snapshots(ctx)
	if err != nil {
		return err
	}

	for _, at := range stored[min(len(stored), max(keep, 1)):] {
		if err := store.DeleteSnapshot(ctx, at); err != nil {
			return err
		}
	}
	return nil
}

// storedSnapshots lists the snapshots of a store, which may be nil, newest first. It first waits for any snapshot that is
// being written. So a snapshot that is missing from the list will be taken later, from a state that is newer than this
// call.
func (t *Term) storedSnapshots(ctx context.Context, store Snapshots) ([]time.Time, error) {
	if store == nil {
		return nil, nil
	}
	t.keeper.snapshotMu.Lock()
	defer t.keeper.snapshotMu.Unlock()
	return store.Snapshots(ctx)
}

// currentSnapshots returns the periodic snapshots that a collection keeps: all of them or, if one has data that was
// deleted or has expired, only a new one. A dry run changes nothing.
func (t *Term) currentSnapshots(ctx context.Context, dryRun bool) ([]time.Time, error) {
	store := t.options.Snapshots
	stored, err := t.storedSnapshots(ctx, store)
	if err != nil || len(stored) == 0 {
		return nil, err
	}

	oldest := stored[len(stored)-1]
	removesData := func(d *state.Deletion) bool { return d.Kind != state.DeleteSeal }
	isOutdated := t.mayHaveDeleted(oldest, removesData) || t.hasExpiredRounds(ctx, oldest)
	if !isOutdated {
		return stored, nil
	}
	if dryRun {
		return nil, nil
	}
	if err := t.snapshot(ctx, 1 /* keep */); err != nil {
		return nil, err
	}
	return t.storedSnapshots(ctx, store)
}

// currentSavedSnapshots deletes the saved snapshots that are too old or have erased data, unless dryRun is set. It
// returns the others, and the number of those that go before their time.
func (t *Term) currentSavedSnapshots(ctx context.Context, dryRun bool) (kept []time.Time, early int, _ error) {
	store := t.options.SavedSnapshots
	stored, err := t.storedSnapshots(ctx, store)
	if err != nil {
		return nil, 0, err
	}

	for _, at := range stored {
		switch {
		case time.Since(at) > SavedSnapshotLifetime:
		case t.mayHaveDeleted(at, (*state.Deletion).IsErasure):
			early++
		default:
			kept = append(kept, at)
			continue
		}
		if !dryRun {
			t.keeper.snapshotMu.Lock() // see removeCredentials
			err = errors.Join(err, store.DeleteSnapshot(ctx, at))
			t.keeper.snapshotMu.Unlock()
		}
	}
	if early > 0 && !dryRun {
		t.log.Warn("after an erasure, earlier files of hone cluster snapshot cannot be restored; take a new one")
	}
	return kept, early, err
}

// mayHaveDeleted reports whether a snapshot of a time may reference the data of a deletion that counts.
func (t *Term) mayHaveDeleted(at time.Time, counts func(*state.Deletion) bool) (found bool) {
	t.node.View(func(s *state.State) {
		all, purged := s.Deletions()
		found = lists.Find(all, func(d *state.Deletion) bool {
			return counts(d) && (!d.Purged(purged) || at.UnixMicro() < d.Rewritten)
		}) != nil
	})
	return found
}

// hasExpiredRounds reports whether a periodic snapshot keeps the samples of a round that has expired since (C50).
func (t *Term) hasExpiredRounds(ctx context.Context, at time.Time) bool {
	var expired map[string]int
	t.node.View(func(s *state.State) { expired = s.ExpiredRounds() })
	if len(expired) == 0 {
		return false
	}
	snapshot, err := readSnapshot(ctx, t.options.Snapshots, at)
	return err == nil && !maps.Equal(snapshot.ExpiredRounds(), expired) // pinnedKeys reports an error
}

// pinnedKeys returns the keys that stored snapshots reference, which garbage collection must keep (C38). An unreadable
// snapshot is an error, because its references are unknown.
//
// The caller must read the state's own references before it lists the snapshots. One that is not listed then has a newer state than
// the one that the caller read, and so references nothing that the caller takes for garbage.
//
// cache saves reading the objects that the state and the snapshots share again, and aside collects unreadable objects.
func (t *Term) pinnedKeys(
	ctx context.Context, store Snapshots, stored []time.Time, cache packLists, aside setAside,
) (map[string]bool, error) {
	pinned := map[string]bool{}
	for _, at := range stored {
		s, err := readSnapshot(ctx, store, at)
		if errors.Is(err, fs.ErrNotExist) {
			continue // replaced by a newer one
		} else if err != nil {
			return nil, unreadableSnapshot(at, err)
		}

		keys, _, err := t.referencedKeys(ctx, func(read func(*state.State)) { read(s) }, cache, aside)
		if errors.Is(err, errObjectLost) {
			t.log.Warn("a snapshot in the lake cannot be restored, and keeps no objects", "snapshot", at, "error", err)
			continue
		} else if err != nil {
			return nil, err
		}

		maps.Copy(pinned, keys)
	}

	return pinned, nil
}

func readSnapshot(ctx context.Context, store Snapshots, at time.Time) (*state.State, error) {
	r, err := store.OpenSnapshot(ctx, at)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return state.Restore(r)
}

func unreadableSnapshot(at time.Time, cause error) error {
	return loop.Conflict("snapshots",
		"the lake's snapshot of %s is unreadable (%v), so nothing was deleted: "+
			"retry, or delete it from the lake's folder snapshots",
		at.Format(time.RFC3339), cause)
}

// OldestSnapshot returns the time of the oldest snapshot in the lake, or the zero time if there is none.
func (k *Keeper) OldestSnapshot(ctx context.Context) (time.Time, error) {
	var all []time.Time
	for _, store := range []Snapshots{k.options.Snapshots, k.options.SavedSnapshots} {
		if store == nil {
			continue
		}
		stored, err := store.Snapshots(ctx)
		if err != nil {
			return time.Time{}, err
		}
		all = append(all, stored...)
	}
	if len(all) == 0 {
		return time.Time{}, nil
	}
	return slices.MinFunc(all, time.Time.Compare), nil
}
