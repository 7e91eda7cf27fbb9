package lake

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/loop"
)

// tarBlock is the size of a tar header, and the unit to which a tar pads its files.
const tarBlock = 512

// Erase stores a copy of a pack without some of its samples or assets (C35). Each is replaced by a file of zeros, named
// erased-OFFSET.zeros, of the same size, so that the copy is a valid tar and the other samples keep their offsets. The
// copy is plain, unless the pack is compressed and new packs may be compact.
func (l *Lake) Erase(ctx context.Context, epoch uint64, pack string, samples []loop.Address) (loop.Object, error) {
	source, err := l.openTar(ctx, pack)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: erase from %s: %w", pack, err)
	}
	defer source.Close()

	samples = slices.SortedFunc(slices.Values(samples), func(a, b loop.Address) int {
		return cmp.Compare(a.Offset, b.Offset)
	})
	write := func(out io.Writer) error {
		position := int64(0) // in both the source and the copy
		for _, sample := range samples {
			if sample.Length < tarBlock || sample.Offset%tarBlock != 0 || sample.Length%tarBlock != 0 {
				return fmt.Errorf("bytes %d+%d of %s are not a sample", sample.Offset, sample.Length, pack)
			}

			// Ranges may overlap, because a deleted sample may also lie in an unused range. Drop what is erased
			// already.
			overlap := max(0, position-sample.Offset)
			sample.Offset += overlap
			sample.Length -= overlap
			if sample.Length <= 0 {
				continue
			}

			// Copy the bytes before the sample, and skip the sample.
			if _, err := io.CopyN(out, source, sample.Offset-position); err != nil {
				return err
			}
			if _, err := io.CopyN(io.Discard, source, sample.Length); err != nil {
				return err
			}

			// Write a tar entry of the same total size in its place.
			header := &tar.Header{
				Name:   fmt.Sprintf("erased-%d.zeros", sample.Offset),
				Size:   sample.Length - tarBlock,
				Mode:   0o644,
				Format: tar.FormatUSTAR | tar.FormatGNU,
			}
			entry := tar.NewWriter(out) // not closed, which would end the archive
			if err := entry.WriteHeader(header); err != nil {
				return err
			}
			if _, err := io.CopyN(entry, zeros{}, header.Size); err != nil {
				return err
			}
			position = sample.Offset + sample.Length
		}

		_, err := io.Copy(out, source)
		return err
	}

	if !isCompressedPack(pack) || !l.compactPacks.Load() {
		return l.PutPack(ctx, epoch, 0, write)
	}
	var erased bytes.Buffer
	if err := write(&erased); err != nil {
		return loop.Object{}, fmt.Errorf("lake: erase from %s: %w", pack, err)
	}
	compressed, _ := compressTar([][]byte{erased.Bytes()}, false /* onlyIfHalved */)
	return l.putCompressed(ctx, epoch, 0, compressed, int64(erased.Len()))
}

// zeros is an endless reader of zero bytes.
type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// SetForwarding sets the function that returns the current key of a pack that Erase may have replaced. ReadRange
// follows it, and Merge writes it into the rows of samples. Call SetForwarding before the lake is used concurrently.
func (l *Lake) SetForwarding(current func(key string) string) { l.currentKey = current }

// CurrentKey returns the key that ReadRange reads in place of a pack's original key.
func (l *Lake) CurrentKey(key string) string { return l.currentKey(key) }

// forwardPacks returns a column of pack keys with each replaced by the current one.
func forwardPacks(keys *array.String, currentKey func(string) string) arrow.Array {
	b := array.NewStringBuilder(memory.DefaultAllocator)
	defer b.Release()

	var last, current string
	for i := range keys.Len() {
		if key := keys.Value(i); key != last {
			last = key
			current = currentKey(key)
		}
		b.Append(current)
	}
	return b.NewArray()
}

// purgedPath is the file in which a bucket's cache records the last purge that it has followed.
const purgedPath = "purged"

// PurgeCache empties the local cache of a bucket, which may hold copies of erased data (C35). purge identifies the
// latest purge, or is 0 if there was none. The cache is emptied once for each value.
func (l *Lake) PurgeCache(purge uint64) error {
	b, ok := l.store.(*bucket)
	if !ok || purge == 0 {
		return nil
	}

	text := "deletion " + strconv.FormatUint(purge, 10)
	last, err := l.root.ReadFile(purgedPath)
	err = ignoring(err, fs.ErrNotExist)
	if err != nil || string(last) == text {
		return err
	}
	b.cache.clear()
	return l.root.WriteFile(purgedPath, []byte(text), 0o644)
}
