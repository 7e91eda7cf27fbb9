package lake

import (
	"context"
	"errors"
	"fmt"

	"hone/internal/invalid"
	"hone/loop"
)

// rangeReader reads a range of an object's stored bytes. With the offset atEnd it returns at least the last length
// bytes, or all of a shorter object.
type rangeReader func(offset, length int64) ([]byte, error)

const atEnd = -1

// resolveRange replaces the offset atEnd, for a file of the given size.
func resolveRange(offset, length, size int64) (_, _ int64) {
	if offset != atEnd {
		return offset, length
	}
	length = min(length, size)
	return size - length, length
}

// ReadRange reads length bytes of an object from offset, without verifying them. A caller that reads a sample checks
// the sample's own digest. For a compressed pack, the range is one of its tar.
func (l *Lake) ReadRange(ctx context.Context, key string, offset, length int64) (content []byte, err error) {
	if _, err := ParseKey(key); err != nil {
		return nil, fmt.Errorf("lake: read range: %w", err)
	}
	if offset < 0 || length < 0 {
		return nil, invalid.Errorf("address", "%d bytes from %d of %s", length, offset, key)
	}

	// A pack that was rewritten has a new key, which currentKey finds.
	wanted := loop.Address{Key: l.currentKey(key), Offset: offset, Length: length}
	err = l.store.readRanges(ctx, wanted, func(read rangeReader) (err error) {
		if isCompressedPack(wanted.Key) {
			content, err = decompressRange(read, offset, length)
		} else {
			content, err = read(offset, length)
		}
		return err
	})
	if isCompressedPack(wanted.Key) && errors.Is(err, ErrCorrupt) { // also if a download has found the damage
		err = errUndecodable
	}
	if err != nil {
		l.health.noteRead(err)
		return nil, fmt.Errorf("lake: read range of %s: %w", wanted.Key, err)
	}
	return content, nil
}
