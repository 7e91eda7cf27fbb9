package lake

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"

	"hone/loop"
)

// A compressed pack is a tar in the format of frames.go, so reading a sample decodes only the frames that hold it.

const (
	// smallSample is the mean size of samples up to which compression is tried. Above it, tar's headers and padding
	// are a small share, and samples are mostly images that are compressed already.
	smallSample = 16 << 10
	// packFrameBytes is how much of the tar a frame holds. Larger frames compress better, and make each read slower.
	packFrameBytes = 16 << 10
	// maxCompressedTar bounds the tar of a compressed pack, and so maxTable its seek table. Readers rely on both.
	maxCompressedTar = 8 << 20
	maxTable         = tableHeader + tableEntry*maxCompressedTar/packFrameBytes + tableFooter
	// trialBytes is how much of a tar is compressed before a poor ratio ends the attempt.
	trialBytes = 4 * packFrameBytes
)

func isCompressedPack(key string) bool { return strings.HasSuffix(key, kinds[CompressedPack].ext) }

// compressTar compresses a tar, which is given in pieces, and reports whether that has at least halved its size.
// With onlyIfHalved, it gives up as soon as that seems unlikely.
func compressTar(pieces [][]byte, onlyIfHalved bool) (compressed []byte, halved bool) {
	var out bytes.Buffer
	frames := frameWriter{out: &out, frameBytes: packFrameBytes}
	size := 0
	for _, piece := range pieces {
		_, _ = frames.Write(piece) // a buffer cannot fail
		size += len(piece)
		if onlyIfHalved && size >= trialBytes && 2*out.Len() > size {
			return nil, false
		}
	}

	_ = frames.Close()
	return out.Bytes(), 2*out.Len() <= size
}

// putCompressed puts the output of compressTar for a tar of size bytes.
func (l *Lake) putCompressed(
	ctx context.Context, epoch uint64, rows int64, compressed []byte, size int64,
) (loop.Object, error) {
	object, err := l.Put(ctx, CompressedPack, epoch, rows, func(out io.Writer) error {
		_, err := out.Write(compressed)
		return err
	})
	if err == nil {
		object.Bytes = size
	}
	return object, err
}

// decompressRange reads a range of a compressed pack's tar.
func decompressRange(read rangeReader, offset, length int64) ([]byte, error) {
	table, err := readSeekTable(read, packFrameBytes, maxTable)
	if err != nil {
		return nil, err
	}
	return table.decompress(read, offset, length)
}

// tarSize returns the size of a compressed pack's tar. It decodes the last frame, to confirm the table.
func (l *Lake) tarSize(ctx context.Context, key string) (size int64, err error) {
	err = l.store.readRanges(ctx, loop.Address{Key: key, Length: maxTable}, func(read rangeReader) error {
		table, err := readSeekTable(read, packFrameBytes, maxTable)
		if err != nil {
			return err
		}
		size = table.end.decoded
		_, err = table.decompress(read, max(0, size-1), 1)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("lake: read the size of %s: %w", key, err)
	}
	return size, nil
}
