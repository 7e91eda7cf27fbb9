package lake

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"

	"hone/internal/lists"
	"hone/loop"
)

// UnusedRanges returns, by campaign, the ranges of packs that hold samples to which nothing refers: those withdrawn
// before they were published, and second copies (C35). parts are the parts of samples and the address objects that
// refer to packs, each with its void rows in ascending order. It examines only the packs that a part names and whose
// epoch is at most last. A pack without any sample in use is skipped, unless whole is set.
func (l *Lake) UnusedRanges(
	ctx context.Context, parts []loop.Part, last uint64, whole bool,
) (map[string][]loop.Address, error) {
	// used holds the tar blocks in use, and campaigns the campaign of each pack; both by the pack's current key.
	used := map[string]*roaring.Bitmap{}
	campaigns := map[string]string{}
	listed := lists.Set(lists.Map(parts, func(p loop.Part) string { return p.Object.Key }))
	for _, list := range parts {
		var lastKey, pack string
		err := l.forEachAddress(ctx, list.Object.Key, listed, func(row uint32, campaign string, a loop.Address) {
			if a.Key != lastKey {
				lastKey = strings.Clone(a.Key)
				pack = l.currentKey(lastKey)
				if used[pack] == nil {
					used[pack] = roaring.New()
				}
			}

			if campaign != "" && campaigns[pack] == "" {
				campaigns[pack] = strings.Clone(campaign)
			}
			if _, void := slices.BinarySearch(list.Void, row); !void {
				used[pack].AddRange(uint64(a.Offset/tarBlock), uint64((a.Offset+a.Length+tarBlock-1)/tarBlock))
			}
		})
		if err != nil {
			return nil, fmt.Errorf("lake: read %s: %w", list.Object.Key, err)
		}
	}

	unused := map[string][]loop.Address{}
	for pack, err := range l.Objects(ctx, "packs", last) {
		if err != nil {
			return nil, err
		}

		blocks := used[pack.Key]
		campaign := campaigns[pack.Key]
		if campaign == "" || (blocks.IsEmpty() && !whole) {
			continue
		}

		// Each gap between blocks in use is an unused range, unless it holds only the placeholder that Erase wrote.
		blocks.Add(uint32(max(0, pack.Bytes/tarBlock-2))) // two empty blocks end a tar
		next := int64(0)
		for block := range roaring.Values(blocks) {
			a := loop.Address{Key: pack.Key, Offset: next, Length: int64(block)*tarBlock - next}
			next = int64(block+1) * tarBlock
			if a.Length == 0 {
				continue
			}
			if a.Offset+tarBlock > pack.Bytes {
				break // the pack is truncated
			}

			first, err := l.ReadRange(ctx, a.Key, a.Offset, tarBlock)
			if err != nil {
				return nil, err
			}
			if h, err := tar.NewReader(bytes.NewReader(first)).Next(); err != nil ||
				!strings.HasPrefix(h.Name, "erased-") || h.Size != a.Length-tarBlock {
				unused[campaign] = append(unused[campaign], a)
			}
		}
	}

	return unused, nil
}
