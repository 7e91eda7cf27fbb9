package lake

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"hone/internal/fulldisk"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// This file lets a worker upload its bundle (the archive of a unit's samples) straight into its staging area, so that
// the bytes do not pass through the leader: by a presigned URL for a bucket, or into a prepared file for a directory.

// presignExpiry is the validity of a presigned URL. S3 checks it when a request begins, so it does not limit the
// duration of an upload. Temporary credentials are refreshed this long before they expire, so they outlast the URL.
const presignExpiry = 5 * time.Minute

// maxPresignedPut is S3's limit for one request. A worker sends a larger bundle through the leader.
const maxPresignedPut = 5 << 30

// UploadTarget authorises a worker to upload a unit's bundle of the given size directly into the lake (C19). For a
// bucket it sends no request to the store.
func (l *Lake) UploadTarget(
	ctx context.Context, worker, unitID string, size int64,
) (target loop.UploadTarget, err error) {
	workerDir, unitDir, path, err := stagedPath(worker, unitID, loop.Bundle)
	if err != nil {
		return target, err
	}

	b, inBucket := l.store.(*bucket)
	limit := l.stageLimit
	if inBucket {
		limit = min(limit, maxPresignedPut)
	}
	if size < 1 || size > limit {
		return target, invalid.Errorf("size", "%d bytes; 1 to %d are allowed", size, limit).
			WithRemedy("make smaller units")
	}

	if inBucket {
		target.URL, err = b.presign(ctx, path, size)
	} else {
		target.Dir = l.dir
		target.Draft = loop.UploadDraftPrefix + rand.Text() + "-" + strconv.FormatInt(size, 10) // see uploadDraftSize
		err = l.reserveRoom(ctx, path, size)
		if err == nil {
			err = l.createDraft(workerDir, unitDir, target.Draft)
			l.releaseRoom(size, fulldisk.Copies*size)
		}
	}

	if err != nil {
		return loop.UploadTarget{}, fmt.Errorf("lake: authorise the upload of %s: %w", path, err)
	}
	return target, nil
}

// createDraft creates the empty file that a worker fills. The server owns the file and its directory, so it can always
// read and sweep them. Nothing is synced: a bundle that a power loss damages is staged again (C9).
func (l *Lake) createDraft(workerDir, unitDir, name string) error {
	if err := l.dirs.ensure(workerDir); err != nil {
		return err
	}
	if err := ignoring(l.disk.mkdir(unitDir), fs.ErrExist); err != nil {
		return err
	}

	f, err := l.disk.create(unitDir + "/" + name)
	if err != nil {
		return err
	}
	return f.Close()
}

// presign returns a URL for one PUT. The signature covers the key and the Content-Length header.
func (b *bucket) presign(ctx context.Context, key string, size int64) (string, error) {
	u, err := b.client.PresignHeader(ctx, http.MethodPut, b.name, b.prefix+key, presignExpiry, nil,
		http.Header{"Content-Length": {strconv.FormatInt(size, 10)}})
	if err != nil {
		return "", b.mapError(err)
	}
	return u.String(), nil
}

// Uploaded lists, by worker, the units whose bundles are staged in the bucket. It is empty for a lake in a directory,
// where direct uploads are ordinary staged files.
func (l *Lake) Uploaded(ctx context.Context) (map[string][]loop.Unit, error) {
	if _, ok := l.store.(*bucket); !ok {
		return nil, nil
	}

	units := make(map[string][]loop.Unit)
	err := l.walk(ctx, "staging", func(path string, _ fileInfo) bool {
		// Skip foreign objects: a bundle's key is staging/WORKER/UNIT/NAME.
		parts := strings.Split(path, "/")
		if len(parts) == 4 && sample.ValidName(parts[1]) && parts[3] == loop.Bundle {
			if u, err := sample.ParseUnit(parts[2]); err == nil {
				units[parts[1]] = append(units[parts[1]], u)
			}
		}
		return true
	})
	return units, err
}

// SweepUploaded removes a unit's bundle from the bucket, if there is one. It is separate from Sweep because it costs a
// request, and in a versioned bucket a delete marker, even if nothing was uploaded.
func (l *Lake) SweepUploaded(ctx context.Context, worker, unitID string) error {
	_, _, path, err := stagedPath(worker, unitID, loop.Bundle)
	if err != nil {
		return err
	}
	if b, ok := l.store.(*bucket); ok {
		if err := b.remove(ctx, path); err != nil {
			return fmt.Errorf("lake: sweep %s: %w", path, err)
		}
	}
	return nil
}

// openUploaded streams a bundle from the bucket. It bypasses the cache, because a bundle is mutable and is read once.
func (b *bucket) openUploaded(ctx context.Context, key string) (io.ReadCloser, int64, error) {
	body, info, _, err := (&minio.Core{Client: b.client}).GetObject(ctx, b.name, b.prefix+key, minio.GetObjectOptions{})
	if err != nil {
		return nil, 0, b.mapError(err)
	}

	return &download{
		bucket: b,
		ctx:    ctx,
		key:    key,
		body:   body,
		size:   info.Size,
	}, info.Size, nil
}

// download reads an object, and resumes with a range request if the connection breaks, as it may while the reader waits
// for busy gates. The object may have been replaced in between, which the reader detects by the samples' digests.
type download struct {
	bucket       *bucket
	ctx          context.Context
	key          string
	body         io.ReadCloser
	offset, size int64
	failures     int // since the last byte
}

func (d *download) Read(p []byte) (int, error) {
	for {
		n, err := d.body.Read(p)
		d.offset += int64(n)
		if n > 0 {
			d.failures = 0
			return n, nil
		}
		if err == nil || (errors.Is(err, io.EOF) && d.offset >= d.size) {
			return 0, err
		}

		d.failures++
		if d.failures >= fetchAttempts || d.ctx.Err() != nil {
			return 0, d.bucket.mapError(err)
		}
		if err := d.reopen(d.offset); err != nil {
			return 0, err
		}
	}
}

// Seek moves to an offset from the start with a range request, so that a second opinion on one sample does not download
// the whole bundle.
func (d *download) Seek(offset int64, whence int) (int64, error) {
	if whence != io.SeekStart || offset < 0 || offset >= d.size {
		return d.offset, fmt.Errorf("seek %s: offset %d from %d is not a position within its %d bytes",
			d.key, offset, whence, d.size)
	}
	return offset, d.reopen(offset)
}

// reopen replaces the response body by one that starts at offset.
func (d *download) reopen(offset int64) error {
	rest := minio.GetObjectOptions{}
	rest.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	body, err := d.bucket.open(d.ctx, d.key, rest)
	if err != nil {
		return err
	}
	_ = d.body.Close() // the rest of it is not needed
	d.body = body
	d.offset = offset
	return nil
}

func (d *download) Close() error { return d.body.Close() }
