package gate

import (
	"context"
	"fmt"
	"io"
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

		judge := &deliveryJudge{stage: s, delivery: &j.Delivery}
		accepted, err := judge.reread(ctx, j.Verdicts)
		if err != nil {
			fail(j, err)
			continue
		}
		packer.add(ctx, i, accepted)
	}

	packer.flush(ctx)
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("gate: repack: %w", err)
	}
	return judged, nil
}

// reread returns the bytes of the accepted samples.
func (dj *deliveryJudge) reread(ctx context.Context, verdicts []loop.Verdict) (accepted [][]byte, err error) {
	in, _, err := dj.openBundle(ctx)
	if err != nil {
		return nil, err
	}
	defer in.Close()

	position := int64(0)
	for i, staged := range dj.delivery.Samples {
		if !verdicts[i].Accepted {
			continue
		}

		b, err := readStaged(in, position, staged)
		if err == nil {
			_, _, err = dj.parseAndVerify(i, b)
		}
		if err != nil {
			return nil, dj.classifyReadError(err)
		}

		accepted = append(accepted, b)
		position = staged.Offset + staged.Length
	}

	return accepted, nil
}

// readStaged reads a sample from a bundle, of which position bytes have been read.
func readStaged(in io.Reader, position int64, staged loop.Staged) ([]byte, error) {
	b := make([]byte, staged.Length)
	_, err := io.CopyN(io.Discard, in, staged.Offset-position)
	if err == nil {
		_, err = io.ReadFull(in, b)
	}
	if err != nil {
		return nil, fmt.Errorf("read the bundle: %w", err)
	}
	return b, nil
}
