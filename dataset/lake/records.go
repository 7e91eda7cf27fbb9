package lake

import (
	"context"
	"io"
	"io/fs"
	"time"
)

// A record describes a deletion (C35); package deletionlog defines its path and content. It is a named file, and no
// object: garbage collection must never remove it, not even that of an earlier release, which could not know a
// reference to it.

// PutRecord atomically and durably stores or replaces a record.
func (l *Lake) PutRecord(ctx context.Context, path string, content []byte) error {
	return l.putNamed(ctx, path, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

// Record returns what [Lake.PutRecord] has stored, or nil.
func (l *Lake) Record(ctx context.Context, path string) ([]byte, error) {
	file, err := l.openNamed(ctx, path)
	if err != nil {
		return nil, ignoring(err, fs.ErrNotExist)
	}
	defer file.Close()
	return io.ReadAll(file)
}

// Records returns the paths of the records in a top-level folder, each with the time of its last change.
func (l *Lake) Records(ctx context.Context, folder string) (map[string]time.Time, error) {
	found := map[string]time.Time{}
	err := l.walk(ctx, folder, func(path string, file fileInfo) bool {
		found[path] = file.modTime
		return true
	})
	return found, err
}

// DeleteRecord removes a record; deleting a missing one succeeds.
func (l *Lake) DeleteRecord(ctx context.Context, path string) error { return l.store.remove(ctx, path) }
