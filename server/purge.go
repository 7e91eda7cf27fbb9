package server

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"hone/api"
	"hone/coordinator/gate"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/dataset/lake"
	"hone/internal/wait"
	"hone/server/httpapi/deletions"
)

// forwardPacks makes the lake read a pack's successor once an erasure has replaced it (C35).
func forwardPacks(store *lake.Lake, node *replica.Node) {
	store.SetForwarding(func(key string) string {
		node.View(func(s *state.State) { key = s.Forwarded(key) })
		return key
	})
}

// How often a node, and a gate machine, looks for new deletions.
const (
	nodeDeletionPoll    = time.Second
	machineDeletionPoll = 10 * time.Second
)

// localDeletions returns a function that lists the deletions in a node's state.
func localDeletions(node *replica.Node) func(context.Context) ([]api.Deletion, error) {
	return func(context.Context) (out []api.Deletion, _ error) {
		node.View(func(s *state.State) {
			all, purged := s.Deletions()
			for i := range all {
				out = append(out, deletions.Describe(&all[i], purged))
			}
		})
		return out, nil
	}
}

// countErasures counts a purged one twice. It omits deleted dataset versions, because one expires each night.
func countErasures(node *replica.Node) (count int) {
	node.View(func(s *state.State) {
		all, purged := s.Deletions()
		for i := range all {
			if !all[i].IsErasure() && all[i].Kind != state.DeleteCampaign {
				continue
			}
			count++
			if all[i].Purged(purged) {
				count++
			}
		}
	})
	return count
}

// followDeletions polls the list of deletions, and removes this process's copies of deleted data (C35). A deletion first
// hides the data; later, the garbage collector on one node purges it, which removes the bytes from the lake.
//
//   - After a deletion, the gates forget the datasets that they had loaded as references, and the stage its
//     descriptions of samples.
//   - After a purge, the whole local cache of the bucket is emptied, because only the node that purged knows which
//     objects it removed. That includes a purge that happened while this process was down.
func followDeletions(
	ctx context.Context,
	interval time.Duration,
	list func(context.Context) ([]api.Deletion, error),
	stage *gate.Stage,
	store *lake.Lake,
	logger *slog.Logger,
) error {
	// handled counts the deletions whose datasets the gates have been told to forget.
	handled := 0
	lastGeneration := 0
	failing := false
	for {
		// If the list fails, it is empty: generation stays 0, for which PurgeCache does nothing.
		all, err := list(ctx)

		// generation changes with each purge, even if deletions are purged out of order: it is the sum of their numbers.
		// Deleting a seal only reopens a model version, and removes no bytes.
		generation := 0
		for i, deletion := range all {
			if deletion.Purged && deletion.Kind != string(state.DeleteSeal) {
				generation += deletion.Number
			}
			if i >= handled {
				for _, dataset := range deletion.Datasets {
					err = errors.Join(err, stage.Forget(dataset))
				}
			}
		}

		// An erased sample need not be in any dataset. A decision that was reading it may describe it until the purge.
		if len(all) > handled || generation > lastGeneration {
			err = errors.Join(err, stage.Forget(""))
		}

		if err == nil { // otherwise the next poll repeats them
			handled = max(handled, len(all))
			lastGeneration = max(lastGeneration, generation)
		}

		err = errors.Join(err, store.PurgeCache(uint64(generation)))
		if err != nil && !failing && ctx.Err() == nil {
			logger.Warn("cannot drop the local copies of deleted data; retrying", "error", err)
		}

		failing = err != nil
		if !wait.Sleep(ctx, interval) {
			return ctx.Err()
		}
	}
}

// The pause after a failed scrub doubles up to maxScrubPause. A garbage collection makes scrubAttempts at once.
const (
	maxScrubPause = 5 * time.Minute
	scrubAttempts = 3
)

// scrubLog removes the names and labels of erased examples from the node's Raft log and snapshots, if a purge has made
// that necessary (C35).
func scrubLog(ctx context.Context, node *replica.Node, dir string) (err error) {
	hasSpace := func() bool {
		free, capacity := FreeSpace(dir)
		return capacity == 0 || free > 2*minFreeSpace+folderUse("", filepath.Join(RaftDir(dir), "snapshots")).Bytes
	}
	for range scrubAttempts {
		err = node.Scrub(ctx, hasSpace)
		if !errors.Is(err, replica.ErrLogBusy) {
			break
		}
	}
	return err
}

// followPurges calls scrubLog until ctx ends. That includes a purge that happened while the node was down.
func followPurges(ctx context.Context, node *replica.Node, dir string, logger *slog.Logger) error {
	pause := nodeDeletionPoll
	for wait.Sleep(ctx, pause) {
		err := scrubLog(ctx, node, dir)
		if err == nil {
			pause = nodeDeletionPoll
			continue
		}

		pause = min(2*pause, maxScrubPause)
		if pause > time.Minute && ctx.Err() == nil { // a busy log makes the first attempts fail
			logger.Warn("the Raft log may still hold the names of erased examples; retrying", "error", err)
		}
	}
	return ctx.Err()
}
