package publishing

import (
	"context"
	"fmt"

	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
)

// Subset is some of a dataset version's samples, to be published under another name.
type Subset struct {
	Name  string
	From  *state.DatasetVersion
	Space string
	// Slice is the filter in human-readable form, and Contains is its predicate; nil selects all samples.
	Slice    string
	Contains func(loop.Name) (bool, error)
	// Owner and Reason record who publishes the subset, and why.
	Owner, Reason string
}

// PublishSubset publishes the subset's samples that are still committed and not revoked. It returns the new version,
// or the latest one if that is identical, and the number of revoked samples in the slice.
func (p *Publisher) PublishSubset(
	ctx context.Context, subset Subset, progress operations.ProgressFunc,
) (v state.DatasetVersion, created bool, revoked int64, err error) {
	if err := p.checkRequest(subset.Name); err != nil {
		return v, false, 0, err
	}

	r := &republication{Subset: subset, publisher: p, progress: progress}
	for tries := 0; ; tries++ {
		v, created, revoked, err = r.publish(ctx)
		// A concurrent revoke or publish invalidates the selection. If the state has changed, try up to 3 more times.
		if err != nil && tries < 3 && ctx.Err() == nil && r.changed() {
			continue
		}
		return v, created, revoked, replica.StaleAsConflict(err)
	}
}

// republication is the state of publishing one subset.
type republication struct {
	Subset
	publisher *Publisher
	progress  operations.ProgressFunc
	// sequence, latest and epoch are what the last attempt read: the catalogue's sequence, the number of the target
	// dataset's latest version, and the lake's epoch.
	sequence uint64
	latest   int
	epoch    uint64
}

// changed reports whether any value that the last attempt read has changed.
func (r *republication) changed() (changed bool) {
	r.publisher.node.View(func(s *state.State) {
		latest, _ := s.Dataset(r.Name, 0)
		changed = s.Sequence() != r.sequence || latest.Version != r.latest || s.Epoch() != r.epoch
	})
	return changed
}

// publish makes one attempt, on a snapshot of the state.
func (r *republication) publish(
	ctx context.Context,
) (latest state.DatasetVersion, created bool, revoked int64, err error) {
	if len(r.From.Selection) == 0 {
		return latest, false, 0, invalid.Errorf("from", "%s@%d holds no sample", r.From.Name, r.From.Version)
	}

	command := state.Publish{Name: r.Name, Campaign: r.From.Campaign, Owner: r.Owner, Reason: r.Reason}
	snapshot, err := r.publisher.node.Snapshot()
	if err != nil {
		return latest, false, 0, err
	}

	// Remember what this attempt has read, for changed.
	latest, _ = snapshot.Dataset(r.Name, 0)
	r.epoch = snapshot.Epoch()
	r.sequence = snapshot.Sequence()
	r.latest = latest.Version

	// Unlike latest, LastVersion includes deleted versions, whose numbers are never used again.
	command.Sequence = r.sequence
	command.ExpectedLatest = snapshot.LastVersion(r.Name)
	command.Version = command.ExpectedLatest + 1

	// Read the source again, because its advisory (the list of its revoked samples) may have grown.
	from, _ := snapshot.Dataset(r.From.Name, r.From.Version)
	command.Selection, revoked, err = r.selection(&from)
	if err != nil {
		return latest, false, 0, err
	}

	if err := r.publisher.WriteManifest(ctx, snapshot, r.epoch, r.Space, &command, r.progress); err != nil {
		return latest, false, 0, fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
	}

	// If the latest version has the same manifest, there is nothing new to publish.
	if latest.Version == 0 || latest.Manifest.Digest != command.Manifest.Digest {
		if _, err := r.publisher.node.Propose(ctx, state.Command{Publish: &command}); err != nil {
			return latest, false, 0, fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
		}
		created = true
		r.publisher.node.View(func(s *state.State) { latest, _ = s.Dataset(r.Name, command.Version) })
	}
	return latest, created, revoked, nil
}

// selection returns the samples of a version that are in the slice and have not been revoked.
func (r *republication) selection(from *state.DatasetVersion) (out []state.Selected, revoked int64, err error) {
	isRevoked := orderedContains(from.Advisory)
	for i := range from.Selection {
		selected := &from.Selection[i]
		var indices []uint64
		for index := range selected.Indices.All() {
			if r.Contains != nil {
				matches, err := r.Contains(loop.Name{
					Domain:    selected.Domain,
					Round:     selected.Round,
					Component: selected.Component,
					Index:     index,
				})
				if err != nil {
					return nil, 0, err
				}
				if !matches {
					continue
				}
			}

			if isRevoked(selected, index) {
				revoked++
				continue
			}
			indices = append(indices, index)
		}

		if len(indices) > 0 {
			out = append(out, state.Selected{
				Round:     selected.Round,
				Domain:    selected.Domain,
				Component: selected.Component,
				Indices:   state.IndicesOf(indices...),
			})
		}
	}

	if len(out) == 0 {
		return nil, 0, invalid.Errorf("where", "%s@%d has no committed sample of %s", from.Name, from.Version,
			r.Slice)
	}
	return out, revoked, nil
}
