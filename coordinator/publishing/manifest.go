package publishing

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hone/coordinator/operations"
	"hone/coordinator/state"
	"hone/loop"
)

// WriteManifest writes the manifest and the addresses of the samples that the command selects. It reads from the view
// only the samples that an earlier version lacks (C26). space is the campaign's. The addresses say where in the packs
// each sample's bytes are. WriteManifest records both objects in the command.
func (p *Publisher) WriteManifest(
	ctx context.Context,
	snapshot *state.Snapshot,
	epoch uint64,
	space string,
	command *state.Publish,
	progress operations.ProgressFunc,
) (err error) {
	rows := int64(state.Count(command.Selection))
	r := &selectionReader{
		publisher: p,
		ctx:       ctx,
		space:     space,
		command:   command,
		progress:  progress,
	}

	base, baseVersion := snapshot.DeltaBase(command)

	// If an earlier version shares samples with this one, copy their rows from its manifest, and read only the fresh
	// ones. The versions of an evaluation set share no samples, so they are always written in full.
	if copies, fresh := base.Difference(command.Selection); len(copies) > 0 {
		if deltas, ok := p.options.Parts.(DeltaWriter); ok {
			var stored bool
			r.selection = fresh
			command.Manifest, command.Addresses, stored, err = deltas.WriteDelta(ctx, epoch,
				base.Manifest.Key, base.Addresses.Key, command.Name, rows, copies, r.samples)
			if stored && !p.defersDigest(command, rows-int64(state.Count(fresh))) {
				command.Manifest, stored, err = deltas.HashManifest(ctx, command.Manifest, command.Addresses.Key)
			}

			// If the base is missing or damaged, the whole manifest is written below.
			if stored || err != nil {
				command.Base = baseVersion
				return cmp.Or(r.err, err)
			}
		}
	}

	// Write the whole manifest.
	r.selection = command.Selection
	command.Manifest, command.Addresses, err = p.options.Parts.WriteManifest(ctx, epoch, command.Name, rows, r.samples)
	return cmp.Or(r.err, err)
}

// selectionReader reads selected samples of a command's campaign from the view.
type selectionReader struct {
	publisher *Publisher
	ctx       context.Context
	space     string
	command   *state.Publish
	selection []state.Selected
	progress  operations.ProgressFunc
	// err is why samples ended early.
	err error
}

// maxIndexLookups is the largest number of a round's samples that are looked up by index, instead of reading the round.
const maxIndexLookups = 1024

// samples yields the selected samples in order, a round at a time. If the view lacks one, nothing is published.
func (r *selectionReader) samples(yield func(loop.ManifestRow, loop.Address) bool) {
	done := int64(0)
	total := int64(state.Count(r.selection))
	for rest := r.selection; len(rest) > 0; {
		first := rest[0]
		n := 1
		for n < len(rest) && rest[n].Round == first.Round {
			n++
		}

		// rest[:n] is one round's selection. missing counts its samples that the view has yet to yield.
		// isSelected must be asked in component order, which is the order of the view.
		isSelected := orderedContains(rest[:n])
		missing := state.Count(rest[:n])

		// A few samples are looked up by index. Without indices, the view yields the whole round.
		var indices []uint64
		if missing <= maxIndexLookups {
			for _, selected := range rest[:n] {
				indices = slices.AppendSeq(indices, selected.Indices.All())
			}
		}

		round := loop.Selection{
			Space:      r.space,
			Campaign:   r.command.Campaign,
			Domain:     first.Domain,
			FirstRound: first.Round,
			LastRound:  first.Round,
			AtLeast:    r.command.Sequence,
		}

		for sample, err := range r.publisher.options.View.Committed(r.ctx, round, indices...) {
			r.err = err
			if err != nil {
				return
			}

			name := sample.Row.Name
			if !isSelected(&state.Selected{Round: name.Round, Component: name.Component}, name.Index) {
				continue
			}
			if !yield(sample.Row, sample.Address) {
				return
			}

			done++
			missing--
			r.progress(done, total)
		}

		if missing > 0 {
			r.err = fmt.Errorf("the view lacks %d %s samples of round %d, which state has committed",
				missing, first.Domain, first.Round)
			return
		}
		rest = rest[n:]
	}
}

// orderedContains returns a membership test for a selection, which is sorted by round and component. The test must be
// called in that order too: like one side of a merge, it discards the entries that it has passed.
func orderedContains(selection []state.Selected) func(component *state.Selected, index uint64) bool {
	return func(component *state.Selected, index uint64) bool {
		for len(selection) > 0 {
			next := &selection[0]
			order := cmp.Or(next.Round-component.Round, next.Component-component.Component)
			if order >= 0 {
				return order == 0 && next.Indices.Contains(index)
			}
			selection = selection[1:]
		}
		return false
	}
}
