package lake

import (
	"context"
	"fmt"

	"github.com/minio/minio-go/v7"
)

// Size returns the size of an object in the store, without reading or caching it. The error is fs.ErrNotExist if the
// object is missing. For a compressed pack it returns the size of the tar, as [Lake.PutSamples] does.
func (l *Lake) Size(ctx context.Context, key string) (int64, error) {
	k, err := ParseKey(key)
	if err != nil {
		return 0, err
	}
	if k.Kind == CompressedPack {
		return l.tarSize(ctx, key)
	}

	if b, ok := l.store.(*bucket); ok {
		info, err := b.client.StatObject(ctx, b.name, b.prefix+key, minio.StatObjectOptions{})
		if err != nil {
			return 0, fmt.Errorf("lake: stat %s: %w", key, b.mapError(err))
		}
		return info.Size, nil
	}

	info, err := l.root.Stat(key)
	if err != nil {
		return 0, fmt.Errorf("lake: stat %s: %w", key, err)
	}
	return info.Size(), nil
}
