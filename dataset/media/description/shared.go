package description

import (
	"context"
	"encoding/binary"
	"fmt"
	"image"
	"slices"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
)

// This file passes cached views from the server's describer to that of a report, which then neither downloads nor
// decodes those samples.

// methodFormat names all that views depend on, apart from the sample: the algorithm, the resolution and the white
// level. Raise the algorithm's number when the views of an image change, because the two sides may be different builds.
const methodFormat = "views1/%d/%d"

// Export returns the views of a sample by a method, as little-endian floats, or nil unless they are cached.
func (d *Describer) Export(digest loop.Digest, method string) []byte {
	var side, white int
	if _, err := fmt.Sscanf(method, methodFormat, &side, &white); err != nil {
		return nil
	}
	framing := neighbours.WholeFraming(image.Pt(side, side), image.Pt(side, side))
	views := d.cachedViews(viewsKey(digest, white, framing))
	if views == nil || framing.Side() != side {
		return nil
	}

	encoded, _ := binary.Append(nil, binary.LittleEndian, slices.Concat(views[:]...)) // floats can be encoded
	return encoded
}

func (d *Describer) cachedViews(k key) *neighbours.Views {
	r, _ := d.cache.Get(k)
	return r.wholeViews()
}

// Remote is a server's samples.
type Remote struct {
	// Read downloads samples, in order. The set may end early.
	Read func(digests []loop.Digest) Set
	// Exported returns the results of [Describer.Export] that the server has, by digest.
	Exported func(digests []loop.Digest, method string) map[loop.Digest][]byte
}

// RemoteViews is [Describer.Views] for samples of a server. It reads only those that neither side has described, and
// those that give the white level.
func (d *Describer) RemoteViews(
	ctx context.Context, remote Remote, digests []loop.Digest, framing neighbours.Framing,
) ([]*neighbours.Views, error) {
	white, err := d.whiteLevel(ctx, remote.Read(digests))
	if err != nil || len(digests) == 0 {
		return nil, err
	}

	exported := remote.Exported(digests, fmt.Sprintf(methodFormat, framing.Side(), white))
	shape := framing.Describe(image.NewGray(image.Rect(0, 0, 1, 1)))
	all := make([]*neighbours.Views, len(digests))
	var missing []int
	for i, digest := range digests {
		all[i] = decodeViews(exported[digest], shape)
		if all[i] == nil {
			all[i] = d.cachedViews(viewsKey(digest, white, framing))
		}
		if all[i] == nil {
			missing = append(missing, i)
		}
	}

	rest := remote.Read(lists.Map(missing, func(i int) loop.Digest { return digests[i] }))
	described, err := d.viewsAt(ctx, rest, framing, white)
	for k, views := range described {
		all[missing[k]] = views
	}
	return all, err
}

// decodeViews returns views of the same lengths as shape, or nil if encoded has another size.
func decodeViews(encoded []byte, shape *neighbours.Views) *neighbours.Views {
	views := new(neighbours.Views)
	for i := range views {
		views[i] = make([]float32, len(shape[i]))
		size, err := binary.Decode(encoded, binary.LittleEndian, views[i])
		if err != nil {
			return nil
		}
		encoded = encoded[size:]
	}

	if len(encoded) > 0 {
		return nil
	}
	return views
}
