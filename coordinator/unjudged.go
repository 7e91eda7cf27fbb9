package coordinator

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/coordinator/upkeep"
	"hone/internal/lists"
	"hone/loop"
)

// This file serves the erasure of samples (C35) that are delivered but not yet judged. They have no row in the lake, so
// they are found by their digests in the staged bundles (the workers' archives), and are then kept out of all packs.

// UnjudgedUnits returns the units with open indices that contain wanted samples, and adds those samples to found (C35).
// It searches the deliveries that await a response, and reads the bundles that are staged without a delivery, as after
// a failover.
func (c *Coordinator) UnjudgedUnits(
	ctx context.Context, wanted, found map[loop.Digest]bool,
) (units []state.UnjudgedUnit, _ error) {
	t, err := c.currentTerm()
	if err != nil || len(wanted) == 0 {
		return nil, err
	}

	recordMatch := func(u loop.Unit, digest loop.Digest) {
		if !wanted[digest] {
			return
		}
		if _, status := t.unitStatus(u); status.Fresh > 0 {
			units = append(units, state.UnjudgedUnit{Unit: u, Open: status.Fresh})
			found[digest] = true
		}
	}

	// Search the deliveries in the inbox, whose digests are in memory.
	inInbox := map[upkeep.StagedUnit]bool{}
	for _, d := range t.inbox.deliveries() {
		inInbox[upkeep.StagedUnit{Worker: d.Worker, Unit: d.Unit}] = true
		for _, sample := range d.Samples {
			recordMatch(d.Unit, sample.Digest)
		}
	}

	// Search the other staged units that have an open index, by reading their bundles. An error of the listing is
	// returned at the end.
	staged, err := t.upkeep.ListStaged(ctx)
	for _, s := range staged {
		_, status := t.unitStatus(s.Unit)
		if status.Fresh == 0 || inInbox[upkeep.StagedUnit{Worker: s.Worker, Unit: s.Unit}] {
			continue
		}

		bundle, _, err := c.options.Staging.OpenStaged(ctx, s.Worker, s.Unit.ID(), loop.Bundle)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}

		// The gates reject a malformed bundle, so only a failure to read it is an error.
		for sample, err := range api.DecodeSamples(bundle) {
			if err != nil {
				break
			}
			recordMatch(s.Unit, sample.Digest)
		}
		_, err = io.Copy(io.Discard, bundle)
		if err = errors.Join(err, bundle.Close()); err != nil {
			return nil, err
		}
	}

	return slices.Compact(units), err // a unit was appended once for each wanted sample
}

// InFlight counts the leased or staged samples of a space's campaigns; 0 on a follower.
func (c *Coordinator) InFlight(space string) (n int64) {
	c.View(func(s *state.State, l *Leadership) {
		for _, campaign := range s.Campaigns() {
			if campaign.Campaign.Space == space && l != nil {
				counts := l.Obstacles(s, campaign.Campaign).InFlight
				n += int64(lists.Sum(counts[:]))
			}
		}
	})
	return n
}

// isErased reports whether a delivery has no open index left, and may hold a sample that was erased since it arrived.
func (t *term) isErased(d *delivery) (erased bool) {
	t.node.View(func(s *state.State) {
		all, _ := s.Deletions()
		erased = len(all) > d.deletionsSeen && s.ClassifyUnit(d.Unit).Fresh == 0
	})
	return erased
}

// dropErased responds to the erased deliveries, so that their bytes reach no pack, and returns the others.
func (t *term) dropErased(batch []*delivery) (rest []*delivery) {
	for _, d := range batch {
		if !t.isErased(d) {
			rest = append(rest, d)
			continue
		}
		t.sweep(t.ctx, d)
		t.respondStagingGone(d)
	}
	return rest
}

// interruptErased stops the batches at the gates that have an erased delivery, and waits for them, because they would
// write a pack after the purge. Their other deliveries are judged again.
func (t *term) interruptErased() {
	// The map's keys are *[]*delivery, and each value is a func() that interrupts that batch and waits for it.
	for batch, interrupt := range t.batchesAtGates.Range {
		if slices.ContainsFunc(*batch.(*[]*delivery), t.isErased) {
			interrupt.(func())()
		}
	}
}
