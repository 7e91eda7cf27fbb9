package gate

import (
	"context"
	"io"

	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// packer gathers accepted samples into packs: the tar files in which the lake stores samples. It keeps one open pack
// per group, and writes the pack when it is full.
type packer struct {
	lake  Lake
	epoch uint64
	limit int64 // of a pack, in bytes
	// judged are the deliveries' results, to which the packer adds addresses, packs and errors.
	judged []loop.Judged
	// open has each group's open pack, and order lists the groups as they appeared.
	open  map[group]*pack
	order []group
}

// group identifies the samples that may share a pack.
type group struct {
	campaign string
	domain   loopsample.Domain
}

// pack is a pack that is being filled.
type pack struct {
	entries []entry
	bytes   int64
	// names is the set of its samples. Two workers may deliver the same sample at once, and a reader of the tar would
	// see the two copies as one sample with every member twice.
	names map[loop.Name]bool
}

// entry is one sample in a pack: the position of its row, and its bytes.
type entry struct {
	delivery, sample int
	heldSample
}

// acquire takes the memory for size bytes of samples. If that is not free, it writes the open packs before it waits, so
// that it holds no memory for which others wait.
func (p *packer) acquire(ctx context.Context, budget *memoryBudget, size int64) error {
	if budget.TryAcquire(budget.cost(size)) {
		return nil
	}
	p.flush(ctx)
	return budget.Acquire(ctx, budget.cost(size))
}

// add appends the sample of a row, judged[delivery].Samples[sample], and releases its memory once that is written. It
// ignores the sample if the delivery has failed, as any write of a pack may make it do.
func (p *packer) add(ctx context.Context, delivery, sample int, held heldSample) {
	if p.judged[delivery].Err != nil {
		held.release()
		return
	}

	unit := &p.judged[delivery].Delivery.Unit
	g := group{unit.Campaign, unit.Domain}
	open := p.open[g]
	if open == nil {
		open = &pack{}
		p.open[g] = open
		p.order = append(p.order, g)
	}

	name := p.judged[delivery].Samples[sample].Name
	size := int64(len(held.bytes))
	tooLarge := len(open.entries) > 0 && open.bytes+size > p.limit
	if tooLarge || len(open.entries) == loopsample.MaxUnit || open.names[name] {
		p.put(ctx, open)
	}
	if open.names == nil {
		open.names = make(map[loop.Name]bool, unit.Count)
	}

	open.names[name] = true
	open.entries = append(open.entries, entry{delivery, sample, held})
	open.bytes += size
}

// flush writes all open packs, in the order in which their groups appeared.
func (p *packer) flush(ctx context.Context) {
	for _, g := range p.order {
		p.put(ctx, p.open[g])
	}
}

// put writes one pack, sets its samples' addresses, and empties it. An error fails every delivery with a sample in the
// pack.
func (p *packer) put(ctx context.Context, open *pack) {
	all := open.entries
	*open = pack{}
	defer func() {
		for _, e := range all {
			e.release()
		}
	}()

	// Skip the samples of deliveries that have failed since they were added.
	entries := lists.Filter(all, func(e entry) bool { return p.judged[e.delivery].Err == nil })
	if len(entries) == 0 {
		return
	}

	samples := lists.Map(entries, func(e entry) []byte { return e.bytes })
	digests := lists.Map(entries, func(e entry) loop.Digest { return p.judged[e.delivery].Samples[e.sample].Digest })
	object, err := p.putSamples(ctx, samples, digests)

	offset := int64(0)
	for _, e := range entries {
		j := &p.judged[e.delivery]
		if err != nil {
			fail(j, err)
			continue
		}

		j.Samples[e.sample].Address = loop.Address{Key: object.Key, Offset: offset, Length: int64(len(e.bytes))}
		offset += int64(len(e.bytes))
		if len(j.Packs) == 0 || j.Packs[len(j.Packs)-1].Key != object.Key {
			j.Packs = append(j.Packs, object)
		}
	}
}

// compactingLake is a [Lake] that stores a pack more cheaply if it knows the samples and their verified digests.
type compactingLake interface {
	PutSamples(ctx context.Context, epoch uint64, samples [][]byte, digests []loop.Digest) (loop.Object, error)
}

func (p *packer) putSamples(ctx context.Context, samples [][]byte, digests []loop.Digest) (loop.Object, error) {
	if compacting, ok := p.lake.(compactingLake); ok {
		return compacting.PutSamples(ctx, p.epoch, samples, digests)
	}
	return p.putPlain(ctx, samples)
}

// putPlain puts the tar of samples as it is.
func (p *packer) putPlain(ctx context.Context, samples [][]byte) (loop.Object, error) {
	return p.lake.PutPack(ctx, p.epoch, int64(len(samples)), func(w io.Writer) error {
		for _, b := range samples {
			if _, err := w.Write(b); err != nil {
				return err
			}
		}
		_, err := w.Write(loopsample.AppendEnd(nil)) // the blocks that end a tar
		return err
	})
}

// newPacker returns a packer that writes the samples of the judged deliveries under the lake's epoch.
func (s *Stage) newPacker(epoch uint64, judged []loop.Judged) *packer {
	return &packer{
		lake:   s.lake,
		epoch:  epoch,
		limit:  s.packBytes,
		judged: judged,
		open:   map[group]*pack{},
	}
}
