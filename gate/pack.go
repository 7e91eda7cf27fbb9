package gate

import (
	"context"
	"io"
	"slices"

	"hone/loop"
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
	domain   loop.Domain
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
	bytes            []byte
}

// add appends the accepted samples of a delivery, in index order. delivery is a position in judged, and samples has the
// bytes for each of its rows.
func (p *packer) add(ctx context.Context, delivery int, samples [][]byte) {
	unit := &p.judged[delivery].Delivery.Unit
	g := group{unit.Campaign, unit.Domain}
	open := p.open[g]
	if open == nil {
		open = &pack{}
		p.open[g] = open
		p.order = append(p.order, g)
	}

	rows := p.judged[delivery].Samples // saved here: a failing put clears the field
	for i, b := range samples {
		name := rows[i].Name
		tooLarge := len(open.entries) > 0 && open.bytes+int64(len(b)) > p.limit
		if tooLarge || len(open.entries) == loop.MaxUnit || open.names[name] {
			p.put(ctx, open)
		}
		if open.names == nil {
			open.names = make(map[loop.Name]bool)
		}

		open.names[name] = true
		open.entries = append(open.entries, entry{delivery, i, b})
		open.bytes += int64(len(b))
	}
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
	// Skip the samples of deliveries that have already failed with an earlier pack.
	entries := slices.DeleteFunc(open.entries, func(e entry) bool { return p.judged[e.delivery].Err != nil })
	*open = pack{}
	if len(entries) == 0 {
		return
	}

	object, err := p.lake.PutPack(ctx, p.epoch, int64(len(entries)), func(w io.Writer) error {
		for _, e := range entries {
			if _, err := w.Write(e.bytes); err != nil {
				return err
			}
		}
		_, err := w.Write(loop.AppendEnd(nil)) // the blocks that end a tar
		return err
	})

	offset := int64(0)
	for _, e := range entries {
		j := &p.judged[e.delivery]
		if err != nil {
			if j.Err == nil {
				fail(j, err)
			}
			continue
		}

		j.Samples[e.sample].Address = loop.Address{Key: object.Key, Offset: offset, Length: int64(len(e.bytes))}
		offset += int64(len(e.bytes))
		if len(j.Packs) == 0 || j.Packs[len(j.Packs)-1].Key != object.Key {
			j.Packs = append(j.Packs, object)
		}
	}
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
