package gate

import (
	"context"
	"errors"
	"fmt"

	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// Import rehashes and packs staged samples that Hone did not generate, without running any gate. The result is like
// Judge's, but its rows have only names, digests and addresses. It leaves out the omitted indices, and numbers the
// other samples from first.
func (s *Stage) Import(
	ctx context.Context, epoch uint64, d loop.Delivery, omitted map[uint64]bool, first uint64,
) (loop.Judged, error) {
	judged := []loop.Judged{{Delivery: d}}
	p := s.newPacker(epoch, judged)
	err := s.importSamples(ctx, p, omitted, first)
	if err != nil {
		fail(&judged[0], err) // so that flush only frees the memory
	}

	p.flush(ctx)
	if err != nil {
		return loop.Judged{}, fmt.Errorf("gate: import %s: %w", d.Unit.ID(), err)
	}
	return judged[0], errors.Join(judged[0].Err, ctx.Err())
}

// importSamples verifies the samples of the packer's only delivery, creates their rows, and adds them.
func (s *Stage) importSamples(ctx context.Context, p *packer, omitted map[uint64]bool, first uint64) error {
	j := &p.judged[0]
	d := &j.Delivery
	if err := d.Validate(); err != nil {
		return err
	}

	bundle, err := s.openBundle(ctx, d)
	if err != nil {
		return err
	}
	defer bundle.close()

	if err := checkFilled(d.Samples, bundle.size); err != nil {
		return err
	}

	for i := 0; i < len(d.Samples) && j.Err == nil; i++ {
		held, members, err := s.readVerified(ctx, p, bundle, i)
		if err != nil {
			return err
		}
		if omitted[d.Samples[i].Index] {
			held.release()
			continue
		}

		// A sample's entries are named after its index. Their size does not depend on it.
		name := d.Unit.Name(i)
		if index := first + uint64(len(j.Samples)); index != name.Index {
			name.Index = index
			renamed, _, err := sample.AppendSample(nil, name.Key(), members)
			if err != nil {
				held.release()
				return err
			}
			held.bytes = renamed
		}

		j.Samples = append(j.Samples, loop.SampleRow{
			Campaign: d.Unit.Campaign,
			Name:     name,
			Digest:   d.Samples[i].Digest,
			Content:  loop.ContentDigest(members),
			Weight:   1,
		})
		p.add(ctx, 0, len(j.Samples)-1, held)
	}
	return nil
}

// checkFilled returns an error unless the samples fill a bundle exactly, in order and without gaps.
func checkFilled(samples []loop.Staged, size int64) error {
	offset := int64(0)
	for i, staged := range samples {
		if staged.Offset != offset || offset+staged.Length > size {
			return invalid.Errorf(invalid.Index("samples", i), "bytes %d+%d of a bundle of %d",
				staged.Offset, staged.Length, size)
		}
		offset += staged.Length
	}

	if offset != size {
		return invalid.Errorf("samples", "the bundle has %d bytes, its samples %d", size, offset)
	}
	return nil
}
