package gate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// Import rehashes and packs staged samples that Hone did not generate, without running any gate. The result is like
// Judge's, but its rows have only names, digests and addresses.
func (s *Stage) Import(ctx context.Context, epoch uint64, d loop.Delivery) (loop.Judged, error) {
	judged := []loop.Judged{{Delivery: d}}
	samples, err := s.unpack(ctx, &judged[0])
	if err != nil {
		return loop.Judged{}, fmt.Errorf("gate: import %s: %w", d.Unit.ID(), err)
	}

	p := s.newPacker(epoch, judged)
	p.add(ctx, 0, samples)
	p.flush(ctx)
	return judged[0], errors.Join(judged[0].Err, ctx.Err())
}

// unpack reads and hashes the samples of a delivery, and creates their rows.
func (s *Stage) unpack(ctx context.Context, j *loop.Judged) ([][]byte, error) {
	d := &j.Delivery
	if err := d.Validate(); err != nil {
		return nil, err
	}
	if !wait.Send(ctx, s.cpuSlots, struct{}{}) {
		return nil, ctx.Err()
	}
	defer func() { <-s.cpuSlots }()

	bundle, size, err := s.lake.OpenStaged(ctx, d.Worker, d.Unit.ID(), loop.Bundle)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w", loop.ErrStagingGone, err)
	}
	if err != nil {
		return nil, err
	}
	defer bundle.Close()

	// The samples must fill the bundle exactly, in order and without gaps. The judge only verifies names and digests.
	judge := &deliveryJudge{stage: s, delivery: d}
	samples := make([][]byte, len(d.Samples))
	offset := int64(0)
	for i, staged := range d.Samples {
		if staged.Offset != offset || offset+staged.Length > size {
			return nil, invalid.Errorf(invalid.Index("samples", i), "bytes %d+%d of a bundle of %d",
				staged.Offset, staged.Length, size)
		}

		offset += staged.Length
		samples[i] = make([]byte, staged.Length)
		if _, err := io.ReadFull(bundle, samples[i]); err != nil {
			return nil, fmt.Errorf("read the bundle: %w", err)
		}

		members, digest, err := judge.parseAndVerify(i, samples[i])
		if err != nil {
			return nil, err
		}

		j.Samples = append(j.Samples, loop.SampleRow{
			Campaign: d.Unit.Campaign,
			Name:     d.Unit.Name(i),
			Digest:   digest,
			Content:  loop.ContentDigest(members),
			Weight:   1,
		})
	}

	if offset != size {
		return nil, invalid.Errorf("samples", "the bundle has %d bytes, its samples %d", size, offset)
	}
	return samples, nil
}
