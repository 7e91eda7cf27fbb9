package server

import (
	"context"
	"log/slog"
	"time"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lake"
)

// forwardPacks makes the lake read a pack's successor once an erasure has replaced it (C35).
func forwardPacks(store *lake.Lake, node *replica.Node) {
	store.Forward(func(key string) string {
		node.View(func(s *state.State) { key = s.Forwarded(key) })
		return key
	})
}

// purgeCheckEvery is how often a node looks for a new purge.
const purgeCheckEvery = time.Second

// purgeCache empties this node's cache of a bucket after each purge, including one that happened while the node was
// down. Only the collecting node knows which objects were deleted (C35).
func purgeCache(ctx context.Context, node *replica.Node, store *lake.Lake, logger *slog.Logger) error {
	tick := time.NewTicker(purgeCheckEvery)
	defer tick.Stop()
	for done, logged := uint64(0), uint64(0); ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		var last uint64
		node.View(func(s *state.State) { last = s.LastPurge() })
		if last == done {
			continue
		}
		if err := store.PurgeCache(last); err == nil {
			done = last
		} else if logged != last {
			logged = last
			logger.Warn("cannot empty the lake's cache after a purge; retrying", "error", err)
		}
	}
}
