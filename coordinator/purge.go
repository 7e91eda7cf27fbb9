package coordinator

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/loop"
)

// deleteAttempts bounds the lookups of one deletion.
const deleteAttempts = 8

// Delete applies the command that find returns, or only validates it in a dry run (C35). Compaction pauses meanwhile,
// so that the rows stay where find has seen them. If the command is stale for another reason, find is called again.
func (c *Coordinator) Delete(ctx context.Context, dryRun bool, find func() (*state.Delete, error)) (d state.Deletion, err error) {
	t, err := c.currentTerm()
	if err != nil {
		return d, err
	}
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return d, err
	}
	defer unlock()
	for range deleteAttempts {
		var command *state.Delete
		if command, err = find(); err != nil {
			return d, err
		}
		var rejection *state.Refused
		c.node.View(func(s *state.State) { d, rejection = s.CheckDelete(command) })
		if rejection != nil {
			if err = *rejection; rejection.Reason == state.Stale {
				continue
			}
		}
		if err != nil || dryRun {
			return d, err
		}
		var event state.Event
		if event, err = c.node.Propose(ctx, state.Command{Delete: command}); errors.Is(err, replica.ErrStale) {
			continue
		} else if err != nil {
			return d, err
		}
		d = event.(state.Deleted).Deletion
		if d.Kind == state.DeleteRejected {
			t.withLeader(func(l *leader.Leader, _ *state.State, _ time.Time) { l.RecountKept(d.Name) })
		}
		if d.Kind == state.DeleteSamples {
			if err := t.sweepCopies(ctx, time.Minute); err != nil {
				c.log.WarnContext(ctx, "cannot sweep staging after an erasure; garbage collection will retry", "error", err)
			}
		}
		c.log.InfoContext(ctx, "deleted", "deletion", d.Number, "kind", d.Kind, "name", d.Name, "samples", d.Samples, "rows", d.Rows, "author", d.Author)
		return d, nil
	}
	return d, fmt.Errorf("%w: %w", loop.ErrConflict, err)
}

// purge replaces every pack and part that holds data of the deletions, so that collection can delete it (C35). Each
// replacement is one log entry, and the state records what remains, so the next collection continues after a failure.
// lastEpoch is the latest closed epoch.
func (t *term) purge(ctx context.Context, deletions []state.Deletion, lastEpoch uint64) error {
	var lastErasure time.Time // of the latest erasure
	for i := range deletions {
		if deletions[i].Kind == state.DeleteSamples {
			lastErasure = time.UnixMicro(deletions[i].At)
		}
	}
	if !lastErasure.IsZero() {
		if err := t.sweepCopies(ctx, time.Since(lastErasure)); err != nil {
			return fmt.Errorf("purge staged copies: %w", err)
		}
	}
	for _, step := range []func() error{
		func() error { return t.erasePacks(ctx, !lastErasure.IsZero(), lastEpoch) },
		func() error { return t.rewriteParts(ctx, deletions, !lastErasure.IsZero()) },
	} {
		// A concurrent revoke or seal voids more rows. The repetition skips what is done.
		err := step()
		for tries := 1; (errors.Is(err, replica.ErrStale) || errors.Is(err, errIncompatible)) && tries < deleteAttempts; tries++ {
			err = step()
		}
		if err != nil {
			return fmt.Errorf("purge deleted data: %w", err)
		}
	}
	return nil
}

// sweepCopies removes staged data that may be a copy of an erased sample: the units of which some index is settled,
// and the files of imports that have been idle for that long. A worker or an importer that is alive stages them again.
// It also interrupts the judging of erased deliveries.
func (t *term) sweepCopies(ctx context.Context, idle time.Duration) error {
	t.interruptErased()
	staged, err := t.listStaged(ctx)
	_, _, sweepErr := t.sweepSettled(ctx, staged, true, false)
	_, importsErr := t.sweepAbandonedImports(ctx, idle, false)
	return errors.Join(err, sweepErr, importsErr)
}

// UnusedRanges returns, by campaign, where the lake holds samples that no row and no dataset version refers to: those
// that were withdrawn before they were published, and second copies. whole includes the packs that have no other
// sample. Once a pack's epoch is closed, nothing can refer to such a sample again (C18).
func (c *Coordinator) UnusedRanges(ctx context.Context, lastEpoch uint64, whole bool) (map[string][]loop.Address, error) {
	var lists []loop.Part
	c.node.View(func(s *state.State) { lists = s.SampleLists() })
	return c.options.Collection.UnusedRanges(ctx, lists, lastEpoch, whole)
}

// erasePacks rewrites the packs that have erased samples or deleted assets. With includeUnused, it also removes all
// unused samples up to an epoch: no query finds them, but they may be about the same person.
func (t *term) erasePacks(ctx context.Context, includeUnused bool, lastEpoch uint64) error {
	ranges := map[string][]loop.Address{}
	if includeUnused {
		found, err := t.c.UnusedRanges(ctx, lastEpoch, false)
		if err != nil {
			return err
		}
		for _, a := range slices.Concat(slices.Collect(maps.Values(found))...) {
			ranges[a.Key] = append(ranges[a.Key], a)
		}
	}
	var erasing map[string][]loop.Address
	t.c.node.View(func(s *state.State) { erasing = s.PendingErasures() })
	for pack, samples := range erasing {
		ranges[pack] = append(ranges[pack], samples...)
	}
	for _, pack := range slices.Sorted(maps.Keys(ranges)) {
		_, err := t.c.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
			rewritten, err := t.c.options.Collection.Erase(ctx, epoch, pack, ranges[pack])
			if errors.Is(err, fs.ErrNotExist) { // its dataset was deleted and collected
				err = nil
			}
			return state.Command{Purge: &state.Purge{Pack: pack, Rewritten: rewritten.Key, Erased: len(erasing[pack]), Unused: erasing[pack] == nil}}, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// rewriteParts rewrites the parts that are older than the last deletion and have void rows. That includes rows that
// were void before, such as those of a repeated post: no query finds them, but they may be about the same person. It
// also rewrites the parts that name a replaced pack, so that SQL shows where the samples are.
func (t *term) rewriteParts(ctx context.Context, deletions []state.Deletion, erased bool) error {
	// A Purge without a pack drops the parts that have no live row, so that they need no rewriting.
	if _, err := t.c.node.Propose(ctx, state.Command{Purge: &state.Purge{}}); err != nil {
		return err
	}
	// A compaction in progress may name a replaced pack. Any later one leaves nothing to rewrite.
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return err
	}
	var partLists []state.PartList
	t.c.node.View(func(s *state.State) { partLists = s.PartLists() })
	unlock()
	for _, partList := range partLists {
		for _, part := range partList.Parts {
			forwards := erased && partList.Kind == loop.SampleParts
			if old := part.Reference <= deletions[len(deletions)-1].Sequence; !old && !forwards {
				continue
			}
			if err := t.rewritePart(ctx, part.Reference, forwards); err != nil {
				return err
			}
		}
	}
	return nil
}

// rewritePart rewrites a part if it still exists, and has void rows or, with forwards, names a replaced pack.
func (t *term) rewritePart(ctx context.Context, reference uint64, forwards bool) error {
	var part loop.Added
	var exists bool
	read := func(s *state.State) { part, exists = s.Added(reference) }
	// Check once without the lock, to skip most parts cheaply, and again with it: a compaction may have replaced the
	// part.
	if t.c.node.View(read); !exists || len(part.Part.Void) == 0 && !forwards {
		return nil
	}
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if t.c.node.View(read); !exists {
		return nil
	}
	rewrite := len(part.Part.Void) > 0
	if !rewrite {
		packs, err := t.c.options.Collection.Packs(ctx, part.Part.Object.Key, nil)
		if err != nil {
			return err
		}
		t.c.node.View(func(s *state.State) {
			rewrite = slices.ContainsFunc(packs, func(pack string) bool { return s.Forwarded(pack) != pack })
		})
	}
	if rewrite {
		_, _, err = t.merge(ctx, []loop.Added{part}, true)
	}
	return err
}

// OldestSnapshot returns the time of the oldest snapshot in the lake, or the zero time if there is none.
func (c *Coordinator) OldestSnapshot(ctx context.Context) (time.Time, error) {
	if c.options.Snapshots == nil {
		return time.Time{}, nil
	}
	stored, err := c.options.Snapshots.Snapshots(ctx)
	if len(stored) == 0 {
		return time.Time{}, err
	}
	return stored[len(stored)-1], err
}
