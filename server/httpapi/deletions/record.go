package deletions

import (
	"context"
	"errors"
	"slices"

	"hone/api"
	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/partrow"
	"hone/loop"
)

// The lake gets a record of each deletion before its command is proposed, so that a restore can repeat it (replay.go).

// isNewDeletion reports whether a request may add a deletion that the lake does not record yet.
func (c *routes) isNewDeletion(request *api.Delete, id string) bool {
	isRetry := false
	c.Node.View(func(s *state.State) { _, isRetry = s.DeletionByID(id) })
	return !request.DryRun && !isRetry && !c.replaying
}

// recordErasure stores the record of a command that erases samples or deletes rows. digests are the erased samples.
func (c *routes) recordErasure(
	ctx context.Context, request *api.Delete, command *state.Delete, digests []loop.Digest,
) error {
	if !c.isNewDeletion(request, command.ID) {
		return nil
	}

	deleted := map[uint64][]state.Indices{} // by part
	for _, rows := range command.Rows {
		deleted[rows.Reference] = append(deleted[rows.Reference], rows.Rows)
	}

	var record *deletionlog.Record
	var parts []loop.Added
	c.Node.View(func(s *state.State) {
		record = deletionlog.RecordOf(command, s.Time())
		record.Labels = describeLabels(s, command.Examples)
		for _, reference := range lists.SortedKeys(deleted) {
			// The rows of samples follow from the digests.
			if part, exists := s.Added(reference); exists && part.Part.Kind != loop.SampleParts {
				parts = append(parts, part)
			}
		}
	})
	record.Digests = digests

	for i := range parts {
		rows, err := c.describeRows(ctx, &parts[i], deleted[parts[i].Reference], command.ID)
		if _, isDamaged := errors.AsType[*loop.Damage](err); isDamaged { // that must not prevent a deletion
			record.Incomplete = true
		} else if err != nil {
			return err
		}
		record.Rows = append(record.Rows, rows...)
	}
	return deletionlog.Put(ctx, c.Objects, record)
}

// describeRows identifies the deleted rows of a part in a way that does not depend on their positions.
func (c *routes) describeRows(
	ctx context.Context, part *loop.Added, deleted []state.Indices, salt string,
) (all []deletionlog.Rows, _ error) {
	isDeleted := make([]bool, part.Part.Object.Rows)
	for _, rows := range deleted {
		for position := range rows.All() {
			isDeleted[position] = true
		}
	}

	keepsRows := map[partrow.Origin]bool{}
	err := c.Objects.ScanPart(ctx, part, func(row partrow.Row) {
		origin := row.Origin()
		if !isDeleted[row.Position()] {
			keepsRows[origin] = true
			return
		}

		if len(all) == 0 || all[len(all)-1].Origin != origin { // the rows of a change are adjacent
			all = append(all, deletionlog.Rows{Table: part.Part.Kind, Space: part.Part.Space, Origin: origin})
		}
		last := &all[len(all)-1]
		digest := row.Digest(salt)
		last.Digests = append(last.Digests, digest[:]...)
	})
	if err != nil {
		return nil, err
	}

	for i := range all {
		if !keepsRows[all[i].Origin] {
			all[i].Digests = nil
		}
	}
	return all, nil
}

func describeLabels(s *state.State, erased []state.ErasedExamples) (labels []deletionlog.Label) {
	for _, examples := range erased {
		times := firstRequestTimes(s, examples.Space)
		for position := range examples.Positions.All() {
			labels = append(labels, deletionlog.Label{
				Space:       examples.Space,
				Position:    int(position),
				RequestedAt: times[int(position)],
			})
		}
	}
	return labels
}

// firstRequestTimes returns when each example of a space's label requests was first requested, by position.
func firstRequestTimes(s *state.State, space string) map[int]int64 {
	times := map[int]int64{}
	for _, request := range slices.Backward(s.Labelling(space).Requests) {
		for _, position := range request.Examples {
			times[position] = request.At
		}
	}
	return times
}

// recordRemoval stores the record of a command that deletes a dataset or a campaign. Such a deletion is the remedy for a
// full disk, so it proceeds even if the lake takes no record.
func (c *routes) recordRemoval(ctx context.Context, request *api.Delete, command *state.Delete) {
	isExpiry := command.ExpiredAt != 0 // a restored version expires again by itself
	if isExpiry || !c.isNewDeletion(request, command.ID) {
		return
	}

	var record *deletionlog.Record
	c.Node.View(func(s *state.State) { record = deletionlog.RecordOf(command, s.Time()) })
	if err := deletionlog.Put(ctx, c.Objects, record); err != nil {
		c.Logger.WarnContext(ctx, "cannot record a deletion in the lake; repeat it after a restore of an older snapshot",
			"name", record.Subject(), "error", err)
	}
}

// discardRecord removes the record of a request that has failed, unless its command may still be applied.
func (c *routes) discardRecord(ctx context.Context, request *api.Delete, id string, failure error) {
	_, isInvalid := invalid.As(failure)
	rejected := isInvalid && !errors.Is(failure, loop.ErrUnavailable)
	if !rejected || !c.isNewDeletion(request, id) {
		return
	}
	if err := deletionlog.Remove(ctx, c.Objects, id); err != nil {
		c.Logger.WarnContext(ctx, "cannot remove the record of a rejected deletion; a restore would apply it",
			"error", err)
	}
}
