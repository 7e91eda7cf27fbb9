package gate

import (
	"context"
	"fmt"
	"slices"

	"hone/loop"
)

// Repack writes the accepted samples of judged deliveries into new packs under another epoch. It rereads and rehashes
// the staged bytes, and keeps the verdicts without running the gates. It drops the pack of rejected samples, and
// fails like [Stage.Judge].
func (s *Stage) Repack(ctx context.Context, epoch uint64, before []loop.Judged) ([]loop.Judged, error) {
	judged := slices.Clone(before)
	packer := s.newPacker(epoch, judged)
	for i := range judged {
		j := &judged[i]
		j.Samples = slices.Clone(j.Samples)
		j.Packs = nil

		if err := s.repack(ctx, packer, i); err != nil {
			fail(j, err)
		}
	}

	packer.flush(ctx)
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("gate: repack: %w", err)
	}
	return judged, nil
}

// repack adds the accepted samples of the packer's delivery at a position.
func (s *Stage) repack(ctx context.Context, p *packer, position int) error {
	j := &p.judged[position]
	bundle, err := s.openBundle(ctx, &j.Delivery)
	if err != nil {
		return err
	}
	defer bundle.close()

	row := 0
	for i := 0; i < len(j.Verdicts); i++ { // a failed pack empties the verdicts
		if !j.Verdicts[i].Accepted {
			continue
		}

		held, _, err := s.readVerified(ctx, p, bundle, i)
		if err != nil {
			return err
		}
		p.add(ctx, position, row, held)
		row++
	}
	return nil
}

// readVerified reads sample i of a bundle for a packer, and verifies its name and digest. It may write the packer's
// open packs.
func (s *Stage) readVerified(
	ctx context.Context, p *packer, bundle *bundleReader, i int,
) (held heldSample, members []loop.Member, err error) {
	d := bundle.delivery
	held.budget = s.sampleMemory
	if err := p.acquire(ctx, held.budget, d.Samples[i].Length); err != nil {
		return held, nil, err
	}
	defer func() {
		if err != nil {
			held.budget.Release(held.budget.cost(d.Samples[i].Length))
		}
	}()

	held.bytes, err = bundle.read(ctx, i)
	if err != nil {
		return held, nil, err
	}
	members, _, err = (&deliveryJudge{delivery: d}).parseAndVerify(i, held.bytes)
	return held, members, classifyReadError(d, err)
}
