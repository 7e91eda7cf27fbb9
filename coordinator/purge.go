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

// Eraser is the extension of [Collection] that purging an erasure needs. Package lake implements it.
type Eraser interface {
	// Erase stores a copy of a pack in which the given samples are overwritten.
	Erase(ctx context.Context, epoch uint64, pack string, samples []loop.Address) (loop.Object, error)
}

// deleteAttempts bounds the lookups of one deletion.
const deleteAttempts = 8

// Delete applies the command that find returns, or only validates it in a dry run (C35). Compaction pauses meanwhile,
// so that the rows stay where find has seen them. If the command is stale for another reason, find is called again.
func (c *Coordinator) Delete(ctx context.Context, dryRun bool, find func() (*state.Delete, error)) (d state.Deletion, err error) {
	t, err := c.leading()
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
		var refusal *state.Refused
		c.node.View(func(s *state.State) { d, refusal = s.CheckDelete(command) })
		if refusal != nil {
			if err = *refusal; refusal.Reason == state.Stale {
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
		c.log.InfoContext(ctx, "deleted", "deletion", d.Number, "kind", d.Kind, "name", d.Name, "samples", d.Samples, "rows", d.Rows, "author", d.Author)
		return d, nil
	}
	return d, fmt.Errorf("%w: %w", loop.ErrConflict, err)
}

// purge replaces every pack and part that holds data of the deletions, so that collection can delete it (C35). Each
// replacement is one log entry, and the state records what remains, so the next collection continues after a failure.
func (t *term) purge(ctx context.Context, deletions []state.Deletion) error {
	for _, step := range []func() error{
		func() error { return t.erasePacks(ctx) },
		func() error { return t.rewriteParts(ctx, deletions) },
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

// erasePacks rewrites the packs that have erased samples.
func (t *term) erasePacks(ctx context.Context) error {
	var erasing map[string][]loop.Address
	t.c.node.View(func(s *state.State) { erasing = s.Erasing() })
	eraser, ok := t.c.o.Collection.(Eraser)
	if !ok && len(erasing) > 0 {
		return errors.New("the lake cannot erase samples")
	}
	for _, pack := range slices.Sorted(maps.Keys(erasing)) {
		_, err := t.c.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
			rewritten, err := eraser.Erase(ctx, epoch, pack, erasing[pack])
			if errors.Is(err, fs.ErrNotExist) { // its dataset was deleted and collected
				err = nil
			}
			return state.Command{Purge: &state.Purge{Pack: pack, Rewritten: rewritten.Key, Erased: len(erasing[pack])}}, err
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
func (t *term) rewriteParts(ctx context.Context, deletions []state.Deletion) error {
	if _, err := t.c.node.Propose(ctx, state.Command{Purge: &state.Purge{}}); err != nil {
		return err
	}
	// A compaction in progress may name a replaced pack. Any later one leaves nothing to rewrite.
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return err
	}
	var shelves []state.Shelf
	t.c.node.View(func(s *state.State) { shelves = s.Shelves() })
	unlock()
	erased := slices.ContainsFunc(deletions, func(d state.Deletion) bool { return d.Kind == state.DeleteSamples })
	for _, shelf := range shelves {
		for _, part := range shelf.Parts {
			forwards := erased && shelf.Kind == loop.SampleParts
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
		packs, err := t.c.o.Collection.Packs(ctx, part.Part.Object.Key)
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
	if c.o.Snapshots == nil {
		return time.Time{}, nil
	}
	stored, err := c.o.Snapshots.Snapshots(ctx)
	if len(stored) == 0 {
		return time.Time{}, err
	}
	return stored[len(stored)-1], err
}
