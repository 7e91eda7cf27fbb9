package gpuworker

import (
	"context"
	"errors"
	"slices"

	"hone/api"
	"hone/api/code"
	"hone/internal/lists"
	"hone/loop"
)

// reuse emits those samples of some work that other campaigns have left in the lake, and returns the rest (C43). The
// lake only saves time: a sample that it does not supply, for whatever reason, is generated.
func (a *Agent) reuse(
	ctx context.Context, t task, work *Work, emit func(index uint64, members []loop.Member) error,
) (rest []Sample, _ error) {
	generator := t.generator.Describe()
	if !code.IsIdentity(generator.Name) || t.expander.hasNothingToReuse.Load() {
		return work.Samples, nil
	}

	ctx, cancel := context.WithTimeout(ctx, a.o.UnitTimeout/2)
	defer cancel()
	body, err := a.assets.client.ReusableSamples(ctx, work.Unit, generator.Version)
	if errors.Is(err, loop.ErrNotFound) {
		t.expander.hasNothingToReuse.Store(true)
		return work.Samples, nil
	}
	if err != nil {
		a.o.Logger.Warn("cannot reuse samples; generating them", "unit", work.Unit.ID(), "error", err)
		return work.Samples, nil
	}
	defer body.Close()

	blocks := wholeBlocks{size: uint64(max(1, work.Block)), missing: slices.Clone(work.Samples)}
	for sample, err := range api.DecodeSamples(body) {
		if err != nil {
			a.o.Logger.Warn("cannot reuse samples; generating them", "unit", work.Unit.ID(), "error", err)
			break
		}

		block := blocks.add(sample)
		for _, index := range lists.SortedKeys(block) {
			if err := emit(index, block[index]); err != nil {
				return nil, err
			}
			work.Use(loop.Usage{code.ReusedSamples: 1})
		}
	}
	return blocks.missing, nil
}

// wholeBlocks collects samples in the order of their indices. The bytes of a block depend on where its call begins, so
// a part of a block is not reused.
type wholeBlocks struct {
	size    uint64
	missing []Sample
	// found has the samples of the block with that number, by index.
	number uint64
	found  map[uint64][]loop.Member
}

// add returns a sample's block if that is now complete.
func (b *wholeBlocks) add(sample api.Sample) map[uint64][]loop.Member {
	wanted, isWanted := lists.First(b.missing, func(s Sample) bool { return s.Name.Key() == sample.Key })
	if !isWanted {
		return nil
	}

	if number := wanted.Name.Index / b.size; b.found == nil || number != b.number {
		b.number = number
		b.found = map[uint64][]loop.Member{}
	}
	b.found[wanted.Name.Index] = sample.Members

	isInBlock := func(s Sample) bool { return s.Name.Index/b.size == b.number }
	if len(b.found) < lists.Count(b.missing, isInBlock) {
		return nil
	}
	b.missing = slices.DeleteFunc(b.missing, isInBlock)
	return b.found
}
