package upkeep

import (
	"context"
	"errors"
	"fmt"

	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
)

// deleteAttempts bounds the lookups of one deletion.
const deleteAttempts = 8

// Delete applies the command that find returns, or only validates it in a dry run (C35). Compaction pauses meanwhile,
// so that the rows stay where find has seen them. If the command is stale for another reason, find is called again.
func (k *Keeper) Delete(
	ctx context.Context, dryRun bool, find func() (*state.Delete, error),
) (d state.Deletion, err error) {
	t, err := k.currentTerm()
	if err != nil {
		return d, err
	}
	unlock, err := t.lockParts(ctx)
	if err != nil {
		return d, err
	}
	defer unlock()

	// resume ends the pause in publishing, if an attempt has begun one.
	resume := func() {}
	defer func() { resume() }()

	for attempt := range deleteAttempts {
		// A new dataset version makes the lookup stale. Others may publish faster than it runs, so they must now wait.
		if attempt == 1 { // the first retry
			resume = k.node.PausePublishing(ctx)
		}

		var command *state.Delete
		command, err = find()
		if err != nil {
			return d, err
		}

		// Validate the command before proposing it, which is all that a dry run does.
		var rejection *state.Refused
		k.node.View(func(s *state.State) { d, rejection = s.CheckDelete(command) })
		if rejection != nil {
			// Redact turns the rejection into an error that reveals nothing that the caller may not see.
			err = k.node.Redact(ctx, &state.Command{Delete: command}, *rejection)
			if rejection.Reason == state.Stale {
				continue
			}
		}
		if err != nil || dryRun {
			return d, err
		}

		var event state.Event
		event, err = k.node.Propose(ctx, state.Command{Delete: command})
		if errors.Is(err, replica.ErrStale) {
			continue
		} else if err != nil {
			return d, err
		}
		resume()

		d = event.(state.Deleted).Deletion
		if d.Kind == state.DeleteRejected {
			t.leader.RecountKept(d.Name)
		}
		if d.Kind == state.DeleteSamples {
			if err := t.SweepCopies(ctx); err != nil {
				k.log.WarnContext(ctx,
					"cannot sweep staging after an erasure; garbage collection will retry", "error", err)
			}
		}
		k.log.InfoContext(ctx, "deleted", "deletion", d.Number, "kind", d.Kind,
			"name", d.Name, "samples", d.Samples, "rows", d.Rows, "author", d.Author)
		return d, nil
	}
	return d, fmt.Errorf("%w: %w", loop.ErrConflict, err)
}

// TrackDeletion records a deletion request in the state before its work begins, so that an interrupted one stays listed
// as unfinished (C35). Applying the deletion removes it from the list. If no deletion is applied, the caller calls
// failed: with the error, or with nil if an earlier deletion has already done the work.
func (k *Keeper) TrackDeletion(request state.TrackDeletion) (failed func(error), _ error) {
	t, err := k.currentTerm()
	if err != nil {
		return func(error) {}, err
	}

	// The term's context keeps these commands out of the audit log, which has the deletion itself.
	event, err := k.node.Propose(t.ctx, state.Command{TrackDeletion: &request})
	return func(cause error) {
		// A rejection ends a request that was made for the first time. It does not end a repeated request: the
		// interrupted original may have had another condition, and stays unfinished.
		_, isInvalid := invalid.As(cause)
		rejected := isInvalid && !errors.Is(cause, loop.ErrUnavailable) // unavailability is temporary
		if cause == nil || (rejected && !event.(state.DeletionTracked).Repeated) {
			end := request
			end.Ended = true
			_, _ = k.node.Propose(t.ctx, state.Command{TrackDeletion: &end}) // otherwise it stays listed
		}
	}, err
}
