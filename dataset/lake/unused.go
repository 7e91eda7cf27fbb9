package lake

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/RoaringBitmap/roaring/v2"
	"golang.org/x/sync/errgroup"

	"hone/internal/lists"
	"hone/loop"
)

// UnusedRanges returns, by campaign, the ranges of packs that hold samples to which nothing refers: those withdrawn
// before they were published, and second copies (C35). parts are the parts of samples and the address objects that
// refer to packs, each with its void rows in ascending order. It examines only the packs that a part names and whose
// epoch is at most lastEpoch. A pack without any sample in use is skipped, unless includeUnusedPacks is set.
func (l *Lake) UnusedRanges(
	ctx context.Context, parts []loop.Part, lastEpoch uint64, includeUnusedPacks bool,
) (map[string][]loop.Address, error) {
	// First mark what is in use. used holds the numbers of the 512-byte tar blocks in use, and campaigns the campaign
	// of each pack. Both are indexed by the pack's current key, because Erase may have replaced the pack that a row
	// names. listed lets a delta skip the rows of a base that is among the parts itself.
	used := map[string]*roaring.Bitmap{}
	campaigns := map[string]string{}
	listed := lists.Set(lists.Map(parts, func(p loop.Part) string { return p.Object.Key }))
	for _, part := range parts {
		var lastKey, pack string
		err := l.forEachAddress(ctx, part.Object.Key, listed, func(row addressedRow, a loop.Address) {
			// The strings are valid only during this call, so those that are kept are cloned.
			if a.Key != lastKey {
				lastKey = strings.Clone(a.Key)
				pack = l.currentKey(lastKey)
				if used[pack] == nil {
					used[pack] = roaring.New()
				}
			}

			if row.campaign != "" && campaigns[pack] == "" {
				campaigns[pack] = strings.Clone(row.campaign)
			}
			if _, void := slices.BinarySearch(part.Void, row.number); !void {
				endBlock := (a.Offset + a.Length + tarBlock - 1) / tarBlock
				used[pack].AddRange(uint64(a.Offset/tarBlock), uint64(endBlock))
			}
		})
		if err != nil {
			return nil, fmt.Errorf("lake: read %s: %w", part.Object.Key, err)
		}
	}

	// Then collect the gaps between the blocks in use. Packs are examined concurrently, to hide a bucket's latency.
	var mu sync.Mutex
	unused := map[string][]loop.Address{}
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(maxExaminedPacks)
	for pack, err := range l.Objects(groupCtx, "packs", lastEpoch) {
		if err != nil {
			return nil, cmp.Or(group.Wait(), err)
		}

		blocks := used[pack.Key]
		campaign := campaigns[pack.Key]
		if campaign == "" || (blocks.IsEmpty() && !includeUnusedPacks) { // no campaign: no part names the pack
			continue
		}

		group.Go(func() error {
			gaps, err := l.gapsOf(groupCtx, pack, blocks)
			mu.Lock()
			defer mu.Unlock()
			if len(gaps) > 0 {
				unused[campaign] = append(unused[campaign], gaps...)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}

	for _, gaps := range unused {
		slices.SortStableFunc(gaps, func(a, b loop.Address) int { return strings.Compare(a.Key, b.Key) })
	}
	return unused, nil
}

// maxExaminedPacks is how many packs UnusedRanges reads at a time.
const maxExaminedPacks = 16

// gapsOf returns the ranges of a pack that are neither in use nor erased, in order. It modifies blocks.
func (l *Lake) gapsOf(ctx context.Context, pack loop.Object, blocks *roaring.Bitmap) (gaps []loop.Address, err error) {
	size := pack.Bytes
	if isCompressedPack(pack.Key) {
		size, err = l.tarSize(ctx, pack.Key)
	}
	switch {
	case errors.Is(err, ErrCorrupt):
		size = math.MaxInt64 // one damaged pack must not fail the search; only the gap at its end is missed
	case err != nil:
		return nil, ignoring(err, fs.ErrNotExist) // it was deleted after the listing
	default:
		// Two empty blocks end a tar. Marking the first as used closes the last gap.
		blocks.Add(uint32(max(0, size/tarBlock-2)))
	}

	next := int64(0) // the offset after the previous block in use
	for block := range roaring.Values(blocks) {
		gap := loop.Address{Key: pack.Key, Offset: next, Length: int64(block)*tarBlock - next}
		next = int64(block+1) * tarBlock
		if gap.Length == 0 {
			continue
		}
		if gap.Offset+tarBlock > size {
			break // the pack is truncated
		}

		// A gap that cannot be decompressed is reported, so that Erase fails and names the pack.
		first, err := l.ReadRange(ctx, gap.Key, gap.Offset, tarBlock)
		if ignoring(err, ErrCorrupt) != nil {
			return nil, err
		}

		// Skip a gap that holds only the placeholder that Erase wrote: one tar entry that fills the whole gap.
		header, err := tar.NewReader(bytes.NewReader(first)).Next()
		isErased := err == nil && strings.HasPrefix(header.Name, "erased-") && header.Size == gap.Length-tarBlock
		if !isErased {
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}
