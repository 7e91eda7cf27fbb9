package coordinator

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// Unjudged returns the units with open indices that hold wanted samples, and adds those to found (C35). It searches
// the deliveries that await a response, and reads the bundles that are staged without one, as after a failover.
func (c *Coordinator) Unjudged(ctx context.Context, wanted, found map[loop.Digest]bool) (units []state.UnjudgedUnit, _ error) {
	t, err := c.leading()
	if err != nil || len(wanted) == 0 {
		return nil, err
	}
	note := func(u loop.Unit, digest loop.Digest) {
		if !wanted[digest] {
			return
		}
		if _, standing := t.unitStatus(u); standing.Fresh > 0 {
			units, found[digest] = append(units, state.UnjudgedUnit{Unit: u, Open: standing.Fresh}), true
		}
	}
	described := map[stagedUnit]bool{}
	for _, d := range t.inbox.deliveries() {
		described[stagedUnit{worker: d.Worker, unit: d.Unit}] = true
		for i := range d.Samples {
			note(d.Unit, d.Samples[i].Digest)
		}
	}
	staged, err := t.everStaged(ctx)
	for _, s := range staged {
		if _, standing := t.unitStatus(s.unit); standing.Fresh == 0 || described[stagedUnit{worker: s.worker, unit: s.unit}] {
			continue
		}
		bundle, _, err := c.o.Staging.OpenStaged(ctx, s.worker, s.unit.ID(), loop.Bundle)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, err
		}
		// The gates refuse a malformed bundle, so only a failure to read it is an error.
		for sample := range api.DecodeSamples(bundle) {
			note(s.unit, sample.Digest)
		}
		_, err = io.Copy(io.Discard, bundle)
		if err = errors.Join(err, bundle.Close()); err != nil {
			return nil, err
		}
	}
	return slices.Compact(units), err
}

// InFlight counts the leased or staged samples of a space's campaigns; 0 on a follower.
func (c *Coordinator) InFlight(space string) (n int64) {
	c.View(func(s *state.State, l *Leadership) {
		for _, x := range s.Campaigns() {
			if x.Campaign.Space == space && l != nil {
				by := l.Obstacles(s, x.Campaign).InFlight
				n += int64(by[0] + by[1] + by[2])
			}
		}
	})
	return n
}

// erased reports whether a delivery has no open index left, and may hold a sample that was erased since it arrived.
func (t *term) erased(d *delivery) (is bool) {
	t.c.node.View(func(s *state.State) {
		all, _ := s.Deletions()
		is = len(all) > d.deletions && s.JudgeUnit(d.Unit).Fresh == 0
	})
	return is
}

// dropErased responds to the erased deliveries, so that their bytes reach no pack, and returns the others.
func (t *term) dropErased(batch []*delivery) (rest []*delivery) {
	for _, d := range batch {
		if !t.erased(d) {
			rest = append(rest, d)
			continue
		}
		t.sweep(t.ctx, d)
		t.gone(d)
	}
	return rest
}

// interruptErased stops the batches at the gates that have an erased delivery, and waits for them, because they would
// write a pack after the purge. Their other deliveries are judged again.
func (t *term) interruptErased() {
	for batch, interrupt := range t.atGates.Range {
		if slices.ContainsFunc(*batch.(*[]*delivery), t.erased) {
			interrupt.(func())()
		}
	}
}
