package upkeep

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// setAside holds, by key, the errors of the objects that one collection cannot read, rewrite or delete. The collection
// continues without them, and names them at its end (C35).
type setAside map[string]error

// add sets an object aside if it is the cause of err. It returns any other error, such as that of an unavailable store.
func (s setAside) add(ctx context.Context, key string, err error) error {
	if !isObjectFault(ctx, err) {
		return err
	}
	s[key] = err
	return nil
}

// isObjectFault reports whether an error concerns one object, so that work on the others may succeed.
func isObjectFault(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil && !errors.Is(err, loop.ErrUnavailable) && !isStale(err)
}

// isStale reports whether a step of a purge was overtaken by another change, and can be repeated. The purge is the
// phase of a collection that rewrites objects without their deleted content.
func isStale(err error) bool {
	return errors.Is(err, replica.ErrStale) || errors.Is(err, errIncompatible)
}

// err names the objects, or returns nil if there are none.
func (s setAside) err() error {
	if len(s) == 0 {
		return nil
	}
	keys := lists.SortedKeys(s)
	return loop.Conflict("lake",
		"the collection is complete except for %s (%d in all; the first: %v): remove the cause, "+
			"restore the objects from a backup, or delete their dataset or campaign; then collect again",
		humanize.List(lists.Head(keys, 10)), len(keys), s[keys[0]])
}

// sweeper deletes the objects of closed epochs that nothing references.
type sweeper struct {
	t *Term
	// kept are the keys that the state references, and pinned those that snapshots in the lake reference.
	kept, pinned map[string]bool
	// lastEpoch is the last closed epoch; the next one is open.
	lastEpoch uint64
	// verify makes the sweeper check that the deleted objects are gone.
	verify   bool
	aside    setAside
	progress operations.ProgressFunc

	// scanned counts the objects listed so far, of all kinds.
	scanned int64
}

// sweep deletes the garbage of one kind, unless out.DryRun is set, and counts it in out.
func (s *sweeper) sweep(ctx context.Context, kind string, out *api.Collected) error {
	stats := api.CollectedKind{Kind: kind}
	garbage := map[string]bool{}

	// The open epoch holds what the purge has rewritten. Its objects count if they are kept, and are never deleted.
	openPrefix := fmt.Sprintf("%s/%d/", kind, s.lastEpoch+1)
	for object, err := range s.t.options.Collection.Objects(ctx, kind, s.lastEpoch+1) {
		if err != nil {
			return err
		}
		s.scanned++
		s.progress(s.scanned, 0) // the total is unknown

		switch {
		case s.kept[object.Key] || s.pinned[object.Key]:
			stats.Kept++
			stats.KeptBytes += object.Bytes
			if !s.kept[object.Key] {
				out.PinnedBytes += object.Bytes
			}
		case !strings.HasPrefix(object.Key, openPrefix):
			garbage[object.Key] = true
			stats.Objects++
			stats.Bytes += object.Bytes
		}
	}
	out.Kinds = append(out.Kinds, stats)
	if out.DryRun || len(garbage) == 0 {
		return nil
	}

	if err := s.delete(ctx, kind, garbage); err != nil {
		return err
	}
	s.t.log.Info("collected garbage", "kind", kind,
		"objects", stats.Objects, "bytes", stats.Bytes, "before_epoch", out.Epoch)
	return nil
}

// delete deletes the garbage keys of one kind, and sets aside those that it cannot delete.
func (s *sweeper) delete(ctx context.Context, kind string, garbage map[string]bool) error {
	lake := s.t.options.Collection

	// A server that started from a copy of this data directory may share the lake, and its objects would look like
	// garbage (see marks.go). So ownership of the lake is confirmed after the listing, and again at intervals.
	var confirmed time.Time
	for _, key := range lists.SortedKeys(garbage) {
		if time.Since(confirmed) > listInterval {
			if err := s.t.confirmOwnership(ctx); err != nil {
				return err
			}
			confirmed = time.Now()
		}
		if err := s.aside.add(ctx, key, lake.Delete(ctx, key)); err != nil {
			return err
		}
	}
	if !s.verify {
		return nil
	}

	for object, err := range lake.Objects(ctx, kind, s.lastEpoch) {
		if err != nil {
			return err
		}
		if garbage[object.Key] && s.aside[object.Key] == nil {
			s.aside[object.Key] = errors.New("the store still lists it after its deletion")
		}
	}
	return nil
}
