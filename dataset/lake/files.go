package lake

import (
	"context"
	"encoding/hex"
	"io"
	"io/fs"
	"os"

	"github.com/minio/minio-go/v7"

	"hone/loop"
)

// Files stores exported files in a bucket under caller-chosen names. They are not lake objects, but use the same client
// and settings.
type Files struct {
	lake   *Lake
	bucket *bucket
}

// digestKey is the metadata key of a file's digest. S3 returns keys in this capitalization, however they were sent.
const digestKey = "Sha256"

// OpenFiles opens a bucket, s3://BUCKET or s3://BUCKET/PREFIX, without sending a request. It needs exclusive use of
// dir.
func OpenFiles(dir, bucketURL string) (*Files, error) {
	l, err := Open(Options{Dir: dir, Bucket: bucketURL})
	if err != nil {
		return nil, err
	}
	return &Files{l, l.store.(*bucket)}, nil
}

// Close releases the directory.
func (f *Files) Close() error { return f.lake.Close() }

// Put uploads a local file with the given digest. The file becomes visible only when it is complete.
func (f *Files) Put(ctx context.Context, name, path string, digest loop.Digest) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return err
	}
	return f.bucket.upload(ctx, name, file, info.Size(), digest,
		map[string]string{digestKey: hex.EncodeToString(digest[:])})
}

// Digest returns the digest of a stored file, or fs.ErrNotExist if Put has stored no such file.
func (f *Files) Digest(ctx context.Context, name string) (digest loop.Digest, err error) {
	info, err := f.bucket.client.StatObject(ctx, f.bucket.name, f.bucket.prefix+name, minio.StatObjectOptions{})
	if err != nil {
		return digest, f.bucket.mapError(err)
	}
	if n, err := hex.Decode(digest[:], []byte(info.UserMetadata[digestKey])); err != nil || n != len(digest) {
		return digest, fs.ErrNotExist
	}
	return digest, nil
}

// Read reads a small file.
func (f *Files) Read(ctx context.Context, name string) ([]byte, error) {
	in, err := f.bucket.open(ctx, name, minio.GetObjectOptions{})
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return io.ReadAll(in)
}

// Remove removes a file, if it is there.
func (f *Files) Remove(ctx context.Context, name string) error {
	return f.bucket.remove(ctx, name)
}

// Any returns the name of some file in or below a folder, or "" if there is none.
func (f *Files) Any(ctx context.Context, folder string) (name string, _ error) {
	err := f.bucket.walk(ctx, folder, func(path string, _ fileInfo) bool {
		name = f.bucket.prefix + path
		return false
	})
	return name, err
}
