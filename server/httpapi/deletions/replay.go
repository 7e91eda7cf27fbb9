package deletions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/deletionlog"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/partrow"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/httpapi/route"
)

// A restored node repeats the deletions that the lake records and its snapshot lacks (C35). Each keeps its ID, so an
// interrupted replay continues where it has stopped, and a later restore knows what is done.

// ReplayError is the failure to repeat the deletion that a file of the lake records.
type ReplayError struct {
	Path string
	Err  error
	// InUse is set if the state still uses what was deleted. All deletions without such a conflict have been repeated.
	InUse bool
}

func (e *ReplayError) Error() string { return e.Path + ": " + e.Err.Error() }
func (e *ReplayError) Unwrap() error { return e.Err }

// Replay repeats the missed deletions, oldest first. The node must lead. deleteAssets repeats a deletion of assets.
func Replay(
	ctx context.Context, s *route.Server, deleteAssets func(context.Context, *deletionlog.Record) error,
) error {
	c := &routes{Server: s, replaying: true}
	missed, err := deletionlog.FindMissed(ctx, c.Objects, c.Node.View)
	if err != nil {
		return err
	}
	if err := c.identifySamples(ctx, missed); err != nil {
		return err
	}

	if err := c.closeDeletedCampaigns(ctx, missed); err != nil {
		return err
	}

	var firstInUse error
	for i := range missed {
		m := &missed[i]
		switch {
		case m.Damage != nil:
			err = fmt.Errorf("the file is damaged: %w", m.Damage)
		case m.Kind == state.DeleteSamples, m.Kind == state.DeleteRows:
			err = c.replayErasure(ctx, &m.Record)
		case m.Kind == state.DeleteDataset, m.Kind == state.DeleteCampaign:
			err = c.replayRemoval(ctx, &m.Record)
			if errors.Is(err, loop.ErrConflict) { // a later deletion may end that use, before the next attempt
				firstInUse = cmp.Or[error](firstInUse, &ReplayError{Path: m.Path, Err: err, InUse: true})
				continue
			}
		case m.Kind == state.DeleteAssets:
			err = deleteAssets(ctx, &m.Record)
		default:
			err = fmt.Errorf("this release cannot repeat a deletion of the kind %q", m.Kind)
		}
		if err != nil {
			return &ReplayError{Path: m.Path, Err: err}
		}
	}
	return firstInUse
}

// A closed campaign is finished once the leader has given up its open samples. The replay looks for that every
// closingPoll, for at most closingTimeout.
const (
	closingPoll    = 100 * time.Millisecond
	closingTimeout = 30 * time.Second
)

// closeDeletedCampaigns closes the campaigns that are unfinished in the snapshot, and were deleted later.
func (c *routes) closeDeletedCampaigns(ctx context.Context, missed []deletionlog.Missed) error {
	var closed []string
	for _, m := range missed {
		if m.Damage != nil || m.Kind != state.DeleteCampaign {
			continue
		}
		closed = append(closed, m.Name)
		if current := c.campaign(m.Name).State; current != state.Running && current != state.Paused {
			continue
		}

		closing := &state.SteerCampaign{Campaign: m.Name, To: state.Closed, Author: m.Author, Reason: m.Reason}
		if _, err := c.Node.Propose(ctx, state.Command{SteerCampaign: closing}); err != nil {
			return &ReplayError{Path: m.Path, Err: err}
		}
	}

	deadline := time.Now().Add(closingTimeout)
	hasOpenSamples := func(name string) bool { return c.campaign(name).Total.Pending > 0 }
	for slices.ContainsFunc(closed, hasOpenSamples) && time.Now().Before(deadline) {
		if !wait.Sleep(ctx, closingPoll) {
			return ctx.Err()
		}
	}
	return nil
}

func (c *routes) campaign(name string) (campaign state.Campaign) {
	c.Node.View(func(s *state.State) { campaign, _ = s.Campaign(name) })
	return campaign
}

func requestOf(r *deletionlog.Record) api.Delete {
	return api.Delete{ID: r.ID, Steer: api.Steer{Author: r.Author, Reason: r.Reason}}
}

// replayErasure erases the samples, rows and labels of a record. It adds the deletion even if the state has none of
// them, so that the fingerprints count and the request stays listed.
func (c *routes) replayErasure(ctx context.Context, r *deletionlog.Record) error {
	request := &api.Erase{Digests: r.Digests, Delete: requestOf(r)}
	_, err := c.delete(ctx, &request.Delete, r.Kind, r.Name, func(command *state.Delete) error {
		if len(r.Digests) > 0 {
			if _, err := c.findTraces(ctx, request, command, r.Digests); err != nil {
				return err
			}
		}
		c.addRecordedLabels(command, r.Labels)
		return c.addRecordedRows(ctx, command, r)
	})
	if err != nil || !r.Incomplete {
		return err
	}
	return c.listAsUnfinished(r, errors.New("a damaged part kept some of its rows out of the record"))
}

// replayRemoval deletes a dataset or a campaign.
func (c *routes) replayRemoval(ctx context.Context, r *deletionlog.Record) (err error) {
	if r.Kind == state.DeleteDataset {
		body := api.DeleteDataset{Version: r.Version, Delete: requestOf(r)}
		_, err = c.deleteDataset(ctx, &datasetRequest{Name: r.Name, Body: body})
	} else {
		body := api.DeleteCampaign{Delete: requestOf(r)}
		_, err = c.deleteCampaign(ctx, &campaignRequest{Name: r.Name, Body: body})
	}

	if errors.Is(err, loop.ErrNotFound) { // an earlier deletion has included it
		return nil
	}
	return err
}

// listAsUnfinished lists a deletion among those that a user must repeat.
func (c *routes) listAsUnfinished(r *deletionlog.Record, cause error) error {
	c.Logger.Warn("a deletion that the snapshot lacks is unfinished; repeat it with the same reason",
		"kind", r.Kind, "name", r.Subject(), "reason", r.Reason, "error", cause)
	_, err := c.Coordinator.Upkeep().TrackDeletion(state.TrackDeletion{
		Kind:   r.Kind,
		Name:   r.Subject(),
		Author: r.Author,
		Reason: r.Reason,
	})
	return err
}

// addRecordedLabels adds the examples of a record to a command, except those that it has or that are erased already.
func (c *routes) addRecordedLabels(command *state.Delete, labels []deletionlog.Label) {
	bySpace := map[string][]deletionlog.Label{}
	for _, label := range labels {
		bySpace[label.Space] = append(bySpace[label.Space], label)
	}

	c.Node.View(func(s *state.State) {
		for _, space := range lists.SortedKeys(bySpace) {
			examples := s.Labelling(space).Examples
			times := firstRequestTimes(s, space)
			var positions []uint64
			for _, label := range bySpace[space] {
				requestedAt, exists := times[label.Position]
				isSameExample := exists && requestedAt == label.RequestedAt && examples[label.Position].Name != ""
				isListed := slices.ContainsFunc(command.Examples, func(x state.ErasedExamples) bool {
					return x.Space == space && x.Positions.Contains(uint64(label.Position))
				})
				if isSameExample && !isListed {
					positions = append(positions, uint64(label.Position))
				}
			}

			if len(positions) > 0 {
				erased := state.ErasedExamples{Space: space, Positions: state.IndicesOf(positions...)}
				command.Examples = append(command.Examples, erased)
			}
		}
	})
}

// addRecordedRows adds the rows of a record to a command, wherever they are in this state.
func (c *routes) addRecordedRows(ctx context.Context, command *state.Delete, r *deletionlog.Record) error {
	type table struct {
		kind  loop.PartKind
		space string
	}
	digests := map[partrow.Origin]map[[8]byte]bool{} // an empty set stands for all rows
	sequences := map[table][]uint64{}
	for _, rows := range r.Rows {
		digests[rows.Origin] = map[[8]byte]bool{}
		for rest := rows.Digests; len(rest) >= 8; rest = rest[8:] {
			digests[rows.Origin][[8]byte(rest)] = true
		}
		key := table{rows.Table, rows.Space}
		sequences[key] = append(sequences[key], rows.Sequence)
	}

	var parts []loop.Added
	c.Node.View(func(s *state.State) {
		for key, wanted := range sequences {
			parts = append(parts, lists.Filter(s.Parts(key.kind, key.space), func(part loop.Added) bool {
				return slices.ContainsFunc(wanted, func(n uint64) bool { return part.First <= n && n <= part.Last })
			})...)
		}
	})

	isRecorded := func(row partrow.Row) bool {
		set, hasOrigin := digests[row.Origin()]
		return hasOrigin && (len(set) == 0 || set[row.Digest(r.ID)])
	}
	for i := range parts {
		if err := c.addScannedRows(ctx, command, &parts[i], isRecorded); err != nil {
			return err
		}
	}
	return nil
}

// addScannedRows adds the rows of a part that match to a command, except those that it has.
func (c *routes) addScannedRows(
	ctx context.Context, command *state.Delete, part *loop.Added, matches func(partrow.Row) bool,
) error {
	listed := lists.Filter(command.Rows, func(rows state.DeletedRows) bool { return rows.Reference == part.Reference })
	byModel := map[state.ModelName][]uint64{}
	err := c.Objects.ScanPart(ctx, part, func(row partrow.Row) {
		position := uint64(row.Position())
		hasRow := func(rows state.DeletedRows) bool { return rows.Rows.Contains(position) }
		if !matches(row) || slices.ContainsFunc(listed, hasRow) {
			return
		}

		model := state.ModelName{Line: row.Text("model_line"), Version: row.Text("model_version")}
		byModel[model] = append(byModel[model], position)
		if part.Part.Kind == loop.VerdictParts {
			command.Quoting = lists.AppendUnique(command.Quoting, row.Text("campaign"))
		}
	})

	for model, positions := range byModel {
		command.Rows = append(command.Rows, state.DeletedRows{
			Reference: part.Reference,
			Model:     model,
			Rows:      state.IndicesOf(positions...),
		})
	}
	return err
}
