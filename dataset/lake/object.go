package lake

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"hone/loop"
)

// Path returns an object's local file path, valid until done is called, for callers that read the file directly
// (DuckDB's read_parquet). For a lake in a directory, the file may not exist. If the lake's owner file is missing too,
// as when a mount is gone, the error is loop.ErrUnavailable.
func (l *Lake) Path(ctx context.Context, key string) (path string, done func(), err error) {
	if _, err := ParseKey(key); err != nil {
		return "", nil, err
	}

	done, err = l.store.hold(ctx, key)
	if err != nil {
		return "", nil, fmt.Errorf("lake: path: %w", err)
	}

	path = filepath.Join(l.dir, filepath.FromSlash(key))
	if _, err := os.Stat(path); err != nil {
		if _, err := os.Stat(filepath.Join(l.dir, claimPath)); err != nil {
			done()
			return "", nil, fmt.Errorf("the lake's directory %s is missing or not mounted: %w",
				l.dir, loop.ErrUnavailable)
		}
	}
	return path, done, nil
}

// OpenObject opens an object for reading and returns its size. It does not verify the digest. A manifest may be stored
// compressed, or as a delta, its difference from an earlier one; OpenObject then returns the full manifest, and the size -1.
func (l *Lake) OpenObject(ctx context.Context, key string) (io.ReadCloser, int64, error) {
	if k, _ := ParseKey(key); k.Kind == ManifestDelta || (k.Kind == Manifest && k.Compressed) {
		manifest, err := l.expand(ctx, key, 0) // from the first row
		if err != nil {
			return nil, 0, fmt.Errorf("lake: open object: %w", err)
		}
		return manifest, -1, nil
	}

	f, size, err := l.openFile(ctx, key)
	if err != nil {
		return nil, 0, fmt.Errorf("lake: open object: %w", err)
	}
	return f, size, nil
}

// OpenRun opens a run of the index of duplicates. It does not verify the digest.
func (l *Lake) OpenRun(ctx context.Context, key string) (*os.File, error) {
	f, _, err := l.openFile(ctx, key)
	return f, err
}

// openFile opens the local file of an object, after downloading it if necessary, and returns its size.
func (l *Lake) openFile(ctx context.Context, key string) (*os.File, int64, error) {
	if _, err := ParseKey(key); err != nil {
		return nil, 0, err
	}
	done, err := l.store.hold(ctx, key)
	if err != nil {
		return nil, 0, err
	}
	defer done() // an open file remains readable after eviction
	return l.openRegular(key)
}

// openRegular opens a regular file. It rejects anything else, such as a link or a pipe that would block.
func (l *Lake) openRegular(path string) (*os.File, int64, error) {
	checked, err := l.root.Lstat(path)
	if err != nil {
		return nil, 0, err
	}
	if !checked.Mode().IsRegular() {
		return nil, 0, fmt.Errorf("%s is not a plain file", path)
	}

	f, err := l.root.Open(path)
	if err != nil {
		return nil, 0, err
	}
	opened, err := f.Stat()
	if err == nil && !os.SameFile(checked, opened) {
		err = fmt.Errorf("%s was replaced between being checked and being opened", path)
	}
	if err != nil {
		_ = f.Close()
		return nil, 0, err
	}
	return f, opened.Size(), nil
}

// contextReader is a reader that fails once its context is done.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c *contextReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
