package lake

import (
	"context"
	"io"
	"strings"
	"time"

	"hone/internal/wait"
)

// markFolder has one small file, a mark, for each leader that has recently written to the lake. By these marks, servers
// that run from copies of one data directory notice each other. The coordinator defines their names and contents (C18).
const markFolder = "leaders"

// rewriteInterval is the pause between two writes of one object name that Google Cloud Storage and R2 demand.
const rewriteInterval = time.Second

// PutMark atomically and durably writes a leader's mark. In a bucket, it first waits until rewriteInterval has passed
// since the previous write ended.
func (l *Lake) PutMark(ctx context.Context, name, content string) error {
	if b, ok := l.store.(*bucket); ok {
		b.markMu.Lock()
		defer b.markMu.Unlock()
		if !wait.Sleep(ctx, rewriteInterval-time.Since(b.markedAt)) {
			return ctx.Err()
		}
		defer func() { b.markedAt = time.Now() }()
	}

	return l.putNamed(ctx, markFolder+"/"+name, func(w io.Writer) error {
		_, err := io.WriteString(w, content)
		return err
	})
}

// ReadMark returns the content of a mark, or fs.ErrNotExist.
func (l *Lake) ReadMark(ctx context.Context, name string) (string, error) {
	file, err := l.openNamed(ctx, markFolder+"/"+name)
	if err != nil {
		return "", err
	}
	defer file.Close()

	content, err := io.ReadAll(io.LimitReader(file, 1<<10))
	return string(content), err
}

// Marks returns the names of the marks that begin with prefix.
func (l *Lake) Marks(ctx context.Context, prefix string) (names []string, err error) {
	err = l.walk(ctx, markFolder, func(path string, _ fileInfo) bool {
		name := strings.TrimPrefix(path, markFolder+"/")
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
		return true
	})
	return names, err
}

// DeleteMark removes a mark; deleting a missing one succeeds.
func (l *Lake) DeleteMark(ctx context.Context, name string) error {
	return l.store.remove(ctx, markFolder+"/"+name)
}

// ManifestsBetween returns the keys of the manifests that were written between two times.
func (l *Lake) ManifestsBetween(ctx context.Context, from, to time.Time) (keys []string, err error) {
	err = l.walk(ctx, "manifests", func(path string, file fileInfo) bool {
		if file.modTime.After(from) && file.modTime.Before(to) {
			keys = append(keys, path)
		}
		return true
	})
	return keys, err
}
