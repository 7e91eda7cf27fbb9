package upkeep

import (
	"context"
	"errors"
	"time"

	"hone/coordinator/leader"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/loop"
)

// Merger merges parts. Package lake implements it.
type Merger interface {
	// Merge writes the live rows of parts, in order, into one part. Each row keeps the sequence and time of the change
	// that added it. Merge takes the longest compatible prefix of parts. taken is the length of that prefix.
	// If it is one part out of several, or has no live rows, Merge writes nothing and returns an object without a key.
	// A missing or damaged part yields a *loop.Damage.
	Merge(ctx context.Context, epoch uint64, parts []loop.Added) (object loop.Object, taken int, err error)
}

// CompactEvery is how often the leader looks for parts to merge.
const CompactEvery = 2 * time.Second

// compact merges adjacent small parts (C21).
func (t *Term) compact(ctx context.Context) error {
	ticker := time.NewTicker(CompactEvery)
	defer ticker.Stop()

	c := &compaction{t: t, unmergeable: make(map[uint64]bool), damaged: make(map[uint64]bool)}
	for wait.For(ctx, ticker.C) {
		// Merge until nothing is left, and pause after each merge for as long as it took. That leaves CPU time for
		// posts and deliveries.
		for {
			began := time.Now()
			progressed, err := c.step(ctx)
			if err != nil && ctx.Err() == nil && !errors.Is(err, replica.ErrStale) { // a concurrent revoke
				t.log.Warn("cannot compact parts; retrying", "error", err)
			}
			if err != nil || !progressed {
				break
			}

			if !wait.Sleep(ctx, time.Since(began)) {
				return context.Cause(ctx)
			}
		}
	}
	return context.Cause(ctx)
}

// compaction is the compactor's state for one term.
type compaction struct {
	t *Term
	// idleSequence is the last sequence at which there was nothing to merge.
	idleSequence uint64
	// unmergeable marks the parts that the Merger cannot join with their successor. It and damaged are keyed by a
	// part's reference: the sequence of the change that added the part.
	unmergeable map[uint64]bool
	// damaged marks missing or damaged parts. They are skipped until the next term.
	damaged map[uint64]bool
}

// step performs the next compaction, and reports whether there was one.
func (c *compaction) step(ctx context.Context) (progressed bool, err error) {
	unlock, err := c.t.lockParts(ctx)
	if err != nil {
		return false, err
	}
	defer unlock()

	var run []loop.Added // the adjacent parts to merge
	c.t.node.View(func(s *state.State) {
		if s.Sequence() == c.idleSequence {
			return
		}

		partLists := s.PartLists()

		// Make each damaged part look too large to merge, so that no run includes it.
		for _, partList := range partLists {
			for i := range partList.Parts {
				if c.damaged[partList.Parts[i].Reference] {
					partList.Parts[i] = state.PartSummary{Rows: leader.MaxMergedRows}
				}
			}
		}

		if list, first, n := leader.PickCompaction(partLists, c.t.options.MergeParts, c.unmergeable); n > 0 {
			run = s.Parts(list.Kind, list.Space)[first : first+n]
			return
		}
		c.idleSequence = s.Sequence()
	})

	if len(run) == 0 {
		return false, nil
	}

	event, taken, err := c.t.merge(ctx, run, false /* updatePackKeys */)
	if errors.Is(err, errIncompatible) {
		// The first part does not fit its successor, or the taken parts have no live rows. Marking them counts as a
		// step, because the next one picks another run.
		for i := range run[:max(1, taken)] {
			c.unmergeable[run[i].Reference] = true
		}
		return true, nil
	}

	if damage, ok := errors.AsType[*loop.Damage](err); ok {
		return true, c.skipDamaged(run, damage)
	}
	if err != nil {
		return false, err
	}
	c.t.log.Info("parts compacted", "kind", run[0].Part.Kind, "space", run[0].Part.Space,
		"parts", taken, "sequence", event.(state.Compacted).Sequence)
	return true, nil
}

// merge replaces the longest compatible prefix of run by one part, and returns the prefix's length. A purge replaces
// packs by copies (C35). updatePackKeys allows rewriting a single part that has no void rows, so that it names them.
func (t *Term) merge(
	ctx context.Context, run []loop.Added, updatePackKeys bool,
) (event state.Event, taken int, err error) {
	event, err = t.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
		command := state.Compact{Forwards: updatePackKeys}
		command.Part, taken, err = t.options.Merger.Merge(ctx, epoch, run)
		if err != nil {
			return state.Command{}, err
		}
		if command.Part.Key == "" { // Merge wrote nothing
			return state.Command{}, errIncompatible
		}

		// The command names the void rows that the merge has dropped, so that a concurrent revoke makes it stale.
		for _, input := range run[:taken] {
			command.Inputs = append(command.Inputs, state.Compacting{
				Reference: input.Reference,
				Void:      state.IndicesOfRows(input.Part.Void),
			})
		}
		return state.Command{Compact: &command}, nil
	})

	return event, taken, err
}

// lockParts stops others from replacing parts, which would move their rows, until unlock is called.
func (t *Term) lockParts(ctx context.Context) (unlock func(), err error) {
	if !wait.Send(ctx, t.partsLock, struct{}{}) {
		return nil, context.Cause(ctx)
	}
	return func() { <-t.partsLock }, nil
}

// skipDamaged excludes a missing or damaged part from compaction, and logs the consequences.
func (c *compaction) skipDamaged(run []loop.Added, damage *loop.Damage) error {
	// A deposed leader would see parts that the new leader has merged and collected as missing.
	if err := c.t.node.Barrier(); err != nil {
		return err
	}

	rows := int64(0)
	for i := range run {
		if run[i].Part.Object.Key == damage.Key {
			c.damaged[run[i].Reference] = true
			rows = run[i].Part.Object.Rows
		}
	}

	c.t.log.Error(
		"a part is missing or damaged in the lake: existing views still have its rows, but rebuilding a view will stop at it; "+
			"restore the file from a backup of the lake", "key", damage.Key, "kind", run[0].Part.Kind,
		"space", run[0].Part.Space, "rows", rows, "error", damage.Err)
	return nil
}

// errIncompatible means that the Merger wrote nothing: see [Merger.Merge].
var errIncompatible = errors.New("the parts cannot be merged")
