package description

import (
	"context"
	"encoding/binary"
	"image"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
)

// This file describes the photographs of a [Pool]. Screening has decoded each of them, and has described it in the
// framing that it expected. Only if that was wrong is a photograph decoded again.

// cutting says which parts of a photograph are described.
type cutting struct {
	framing  neighbours.Framing
	perImage int
}

// partsPerImage returns the number of tiles that each of that many real images may contribute.
func partsPerImage(images int) int { return max(1, maxRealViews/images) }

// expectedCutting returns that of a pool with that many new images, or nil before a space's first comparison.
func (d *Describer) expectedCutting(s *loop.Space, newImages uint64) *cutting {
	framing := d.LatestFraming(s)
	if framing == nil {
		return nil
	}
	return &cutting{*framing, partsPerImage(max(int(newImages), enoughImages))}
}

func (c *cutting) key(digest loop.Digest, white int) key {
	return key{Digest: digest, Kind: kindParts, White: white, Side: c.framing.Side(), Tile: c.framing.Tile}
}

// describe chooses the tiles by the photograph's digest, so that they do not depend on the other photographs.
func (c *cutting) describe(digest loop.Digest, img image.Image) result {
	if img == nil {
		return result{}
	}
	first := int(binary.BigEndian.Uint16(digest[8:])) // the earlier bytes decide which photographs are used
	room := c.framing.Parts(img)
	views := lists.Tabulate(min(c.perImage, room), func(i int) *neighbours.Views {
		return c.framing.Describe(c.framing.Part(img, first+i))
	})
	return result{Views: views, Parts: room}
}

// parts returns the views of the images that steer, in the order of their digests.
func (p *Pool) parts(ctx context.Context, d *Describer, c cutting) ([][]*neighbours.Views, error) {
	white, err := d.uncached().whiteLevel(ctx, p.images(ctx, maxReadImages, neighbours.HeldOut))
	if err != nil {
		return nil, err
	}

	steering := lists.Filter(p.chosen(maxReadImages), func(digest loop.Digest) bool { return !neighbours.HeldOut(digest) })
	described := map[loop.Digest][]*neighbours.Views{}
	for _, digest := range steering {
		if r, _ := d.peek(c.key(digest, white)); r.Views != nil && len(r.Views) >= min(c.perImage, r.Parts) {
			described[digest] = lists.Head(r.Views, c.perImage)
		}
	}

	type photograph struct {
		digest loop.Digest
		result
	}
	isDone := func(digest [32]byte) bool { return neighbours.HeldOut(digest) || described[digest] != nil }
	others, err := mapSet(ctx, d.Workers, p.images(ctx, maxReadImages, isDone), func(_ int, s Sample) (photograph, error) {
		return compute(ctx, d, s, func(members []loop.Member) photograph {
			return photograph{s.Digest, c.describe(s.Digest, stretchedImage(members, white))}
		})
	})
	for _, other := range others {
		described[other.digest] = other.Views
	}
	return lists.Map(steering, func(digest loop.Digest) []*neighbours.Views { return described[digest] }), err
}
