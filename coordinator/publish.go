package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/loop"
)

// publish makes the latest round's dataset version: all training samples so
// far, or this round's evaluation samples (C26). If revises is not 0, it publishes
// that round's version again, with the replacements of its withdrawn samples (C13). A version whose audit exceeds
// its bound is withheld instead (C31).
func (c *conductor) publish(ctx context.Context, campaign *state.Campaign, domain loop.Domain, revises int) error {
	t, name, round := c.t, campaign.Campaign.Name, cmp.Or(revises, campaign.Round)
	wanted := loop.Selection{Space: campaign.Campaign.Space, Campaign: name, Domain: domain,
		FirstRound: 1, LastRound: round}
	set := name
	if domain == loop.Evaluation {
		set, wanted.FirstRound = loop.EvaluationSet(name), round
	}
	version := fmt.Sprintf("%s@%d", set, round)
	if revises != 0 {
		version = "the revision of " + version
	}
	audit, err := c.audit(ctx, wanted)
	if err != nil {
		return fmt.Errorf("audit %s: %w", version, err)
	}
	if audit != nil && audit.Exceeded() {
		return c.withhold(ctx, version, audit)
	}
	var command state.Publish
	_, err = t.c.node.ProposePut(ctx, func(epoch uint64) (state.Command, error) {
		command = state.Publish{Name: set, Version: round, Campaign: name}
		if revises != 0 {
			command.Name, command.Revises = state.RevisedSet(set), revises
			command.Reason = fmt.Sprintf("%s@%d with replacements for its withdrawn samples", set, revises)
		}
		frozen, err := t.c.node.Snapshot()
		if err != nil {
			return state.Command{}, err
		}
		command.ExpectedLatest = frozen.LastVersion(command.Name)
		if revises != 0 {
			command.Version = command.ExpectedLatest + 1
		}
		command.Sequence = frozen.Sequence()
		command.Selection = frozen.Select(name, domain, wanted.FirstRound, wanted.LastRound)
		wanted.AtLeast = command.Sequence
		if audit != nil {
			var now state.Campaign // no older than the snapshot
			t.c.node.View(func(s *state.State) { now, _ = s.Campaign(name) })
			if err := audit.current(&now, countSelected(command.Selection)); err != nil {
				return state.Command{}, err
			}
			command.Audit = &audit.Audit
		}
		err = t.writeManifest(ctx, frozen, epoch, wanted, command.Selection, &command, func(int64, int64) {})
		fault.Point("publish-written")
		return state.Command{Publish: &command}, err
	})
	if err != nil {
		return fmt.Errorf("publish %s@%d: %w", command.Name, command.Version, err)
	}
	t.c.log.Info("published", "dataset", fmt.Sprintf("%s@%d", command.Name, command.Version), "samples", command.Manifest.Rows)
	return nil
}

// writeManifest writes the manifest and the addresses of the samples that the command selects. The view must yield
// exactly the samples that state has committed, in the same order; if the two disagree, nothing is published.
func (t *term) writeManifest(ctx context.Context, frozen *state.Frozen, epoch uint64, wanted loop.Selection, committed []state.Selected, command *state.Publish, at operations.At) (err error) {
	rows := countSelected(command.Selection)
	expected, stop := iter.Pull2(names(committed))
	defer stop()
	selected := selector(command.Selection)
	packs, named := make(map[string]bool), t.c.node.EncodingVersion() < state.PacksInLake
	var broken error
	written := int64(0)
	samples := func(yield func(loop.ManifestRow, loop.Address) bool) {
		for sample, err := range t.c.o.View.Committed(ctx, wanted) {
			if err != nil {
				broken = err
				return
			}
			of, index, ok := expected()
			if n := sample.Row.Name; !ok || of.Round != n.Round || of.Domain != n.Domain || of.Component != n.Component || index != n.Index {
				broken = fmt.Errorf("the view has sample %s, which state has not committed at this place", sample.Row.Name.Key())
				return
			}
			if !selected(of, index) {
				continue
			}
			if named && !packs[sample.Address.Key] {
				packs[sample.Address.Key] = true
				command.Packs = append(command.Packs, sample.Address.Key)
			}
			if !yield(sample.Row, sample.Address) {
				return
			}
			written++
			at(written, int64(rows))
		}
		if of, index, ok := expected(); ok {
			broken = fmt.Errorf("the view lacks index %d of round %d, %s component %d, which state has committed", index, of.Round, of.Domain, of.Component)
		}
	}
	base, hasBase := frozen.DeltaBase(command.Name, command.Version)
	// The versions of an evaluation set share no samples.
	if deltas, ok := t.c.o.Parts.(DeltaWriter); ok && hasBase && wanted.Domain == loop.Train {
		var isDelta bool
		command.Manifest, command.Addresses, isDelta, err = deltas.WriteDelta(ctx, epoch, base.Manifest.Key, base.Addresses.Key, command.Name, int64(rows), samples)
		if isDelta {
			command.Base = base.Version
		}
	} else {
		command.Manifest, command.Addresses, err = t.c.o.Parts.WriteManifest(ctx, epoch, command.Name, int64(rows), samples)
	}
	if broken != nil {
		return broken
	}
	return err
}

// selector returns a membership test for a selection. It must be called in the selection's order.
func selector(of []state.Selected) func(in *state.Selected, index uint64) bool {
	return func(in *state.Selected, index uint64) bool {
		for len(of) > 0 && (of[0].Round != in.Round || of[0].Component != in.Component) {
			if of[0].Round > in.Round || of[0].Round == in.Round && of[0].Component > in.Component {
				return false
			}
			of = of[1:]
		}
		return len(of) > 0 && of[0].Indices.Contains(index)
	}
}

// names iterates over the samples of a selection, in order.
func names(of []state.Selected) iter.Seq2[*state.Selected, uint64] {
	return func(yield func(*state.Selected, uint64) bool) {
		for i := range of {
			for index := range of[i].Indices.All() {
				if !yield(&of[i], index) {
					return
				}
			}
		}
	}
}
