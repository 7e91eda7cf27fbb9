package coordinator

import (
	"context"
	"errors"
	"fmt"

	"hone/coordinator/operations"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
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
func (c *Coordinator) PublishSubset(
	ctx context.Context, subset Subset, progress operations.ProgressFunc,
) (v state.DatasetVersion, created bool, revoked int64, err error) {
	t, err := c.currentTerm()
	if err != nil {
		return v, false, 0, err
	}
	if err := t.checkDatasetName(subset.Name); err != nil {
		return v, false, 0, err
	}

	p := &republication{Subset: subset, t: t, progress: progress}
	for tries := 0; ; tries++ {
		v, created, revoked, err = p.publish(ctx)
		// A concurrent revoke or publish invalidates the selection. If the state has changed, try up to 3 more times.
		if err != nil && tries < 3 && ctx.Err() == nil && p.changed() {
			continue
		}
		return v, created, revoked, staleAsConflict(err)
	}
}

// republication is the state of publishing one subset.
type republication struct {
	Subset
	t        *term
	progress operations.ProgressFunc
	// sequence, latest and epoch are what the last attempt read: the catalogue's sequence, the number of the target
	// dataset's latest version, and the lake's epoch.
	sequence uint64
	latest   int
	epoch    uint64
}

// changed reports whether any value that the last attempt read has changed.
func (p *republication) changed() (changed bool) {
	p.t.node.View(func(s *state.State) {
		latest, _ := s.Dataset(p.Name, 0)
		changed = s.Sequence() != p.sequence || latest.Version != p.latest || s.Epoch() != p.epoch
	})
	return changed
}

// checkDatasetName rejects invalid names and those reserved for campaigns' rounds.
func (t *term) checkDatasetName(name string) (err error) {
	if !sample.ValidName(name) {
		return invalid.NotAName("name", name).
			WithRemedy(invalid.NameRule)
	}

	t.node.View(func(s *state.State) {
		if campaign := s.CampaignPublishing(name); campaign != "" {
			err = loop.Conflict("name", "%q is reserved for the rounds of campaign %q; choose another name",
				name, campaign)
		}
	})
	return err
}

// publish makes one attempt, on a snapshot of the state.
func (p *republication) publish(
	ctx context.Context,
) (latest state.DatasetVersion, created bool, revoked int64, err error) {
	if len(p.From.Selection) == 0 {
		return latest, false, 0, invalid.Errorf("from", "%s@%d holds no sample", p.From.Name, p.From.Version)
	}

	command := state.Publish{Name: p.Name, Campaign: p.From.Campaign, Owner: p.Owner, Reason: p.Reason}
	snapshot, err := p.t.node.Snapshot()
	if err != nil {
		return latest, false, 0, err
	}

	// Remember what this attempt has read, for changed.
	latest, _ = snapshot.Dataset(p.Name, 0)
	p.epoch = snapshot.Epoch()
	p.sequence = snapshot.Sequence()
	p.latest = latest.Version

	// Unlike latest, LastVersion includes deleted versions, whose numbers are never used again.
	command.Sequence = p.sequence
	command.ExpectedLatest = snapshot.LastVersion(p.Name)
	command.Version = command.ExpectedLatest + 1

	// Read the source again, because its advisory (the list of its revoked samples) may have grown.
	from, _ := snapshot.Dataset(p.From.Name, p.From.Version)
	command.Selection, revoked, err = p.selection(&from)
	if err != nil {
		return latest, false, 0, err
	}

	if err := p.t.writeManifest(ctx, snapshot, p.epoch, p.Space, &command, p.progress); err != nil {
		return latest, false, 0, fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
	}

	// If the latest version has the same manifest, there is nothing new to publish.
	if latest.Version == 0 || latest.Manifest.Digest != command.Manifest.Digest {
		if _, err := p.t.node.Propose(ctx, state.Command{Publish: &command}); err != nil {
			return latest, false, 0, fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
		}
		created = true
		p.t.node.View(func(s *state.State) { latest, _ = s.Dataset(p.Name, command.Version) })
	}
	return latest, created, revoked, nil
}

// selection returns the samples of a version that are in the slice and have not been revoked.
func (p *republication) selection(from *state.DatasetVersion) (out []state.Selected, revoked int64, err error) {
	isRevoked := orderedContains(from.Advisory)
	for i := range from.Selection {
		selected := &from.Selection[i]
		var indices []uint64
		for index := range selected.Indices.All() {
			if p.Contains != nil {
				matches, err := p.Contains(loop.Name{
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
			p.Slice)
	}
	return out, revoked, nil
}

// staleAsConflict marks the error of a command that lost a race with another change as a conflict.
func staleAsConflict(err error) error {
	if errors.Is(err, replica.ErrStale) {
		return fmt.Errorf("%w: %w", loop.ErrConflict, err)
	}
	return err
}
