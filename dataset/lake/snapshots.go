package lake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"hone/loop"
)

// Snapshots of the cluster's state are named by the time of the state's last log entry, which never decreases (C24). So
// a restore finds the latest one by listing a folder, without any state.
const (
	snapshotFolder = "snapshots"
	// savedFolder has a copy of each snapshot that a user has downloaded, named by the time of the download.
	savedFolder    = snapshotFolder + "/saved"
	snapshotLayout = "20060102T150405.000000Z.snapshot"
)

// SnapshotPath returns the path of a periodic snapshot in the lake.
func SnapshotPath(at time.Time) string { return SnapshotFolder{folder: snapshotFolder}.path(at) }

// SnapshotFolder holds snapshots of the state, by their times.
type SnapshotFolder struct {
	lake   *Lake
	folder string
}

// PeriodicSnapshots returns the snapshots that the leader takes by itself.
func (l *Lake) PeriodicSnapshots() SnapshotFolder { return SnapshotFolder{l, snapshotFolder} }

// SavedSnapshots returns the copies of the snapshots that users have downloaded.
func (l *Lake) SavedSnapshots() SnapshotFolder { return SnapshotFolder{l, savedFolder} }

func (f SnapshotFolder) path(at time.Time) string {
	return f.folder + "/" + at.UTC().Format(snapshotLayout)
}

// PutSnapshot atomically and durably stores a snapshot.
func (f SnapshotFolder) PutSnapshot(ctx context.Context, at time.Time, write func(io.Writer) error) error {
	return f.lake.putNamed(ctx, f.path(at), write)
}

// putNamed atomically and durably stores or replaces a file that is not content-addressed.
func (l *Lake) putNamed(ctx context.Context, name string, write func(io.Writer) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("lake: write %s: %w", name, err)
		}
	}()

	// Write a temporary file, and then upload it to the bucket or rename it into place.
	d, err := l.draft(ctx)
	if err != nil {
		return err
	}
	defer d.discard()

	if err := write(d); err != nil {
		return err
	}
	if err := d.finish(); err != nil {
		return err
	}

	if b, ok := l.store.(*bucket); ok {
		f, err := l.root.Open(d.path)
		if err != nil {
			return err
		}
		defer f.Close()
		return b.upload(ctx, name, f, d.size, loop.Digest(d.sum.Sum(nil)), map[string]string{})
	}

	// An operator may have removed the folder with its files, so l.dirs, which remembers folders, is not enough.
	if err := errors.Join(l.dirs.ensure(path.Dir(name)), l.root.MkdirAll(path.Dir(name), 0o755)); err != nil {
		return err
	}
	if err := l.disk.rename(d.path, name); err != nil {
		return err
	}
	return l.dirs.sync(path.Dir(name))
}

// Snapshots returns the times of the stored snapshots, newest first.
func (f SnapshotFolder) Snapshots(ctx context.Context) (times []time.Time, err error) {
	err = f.lake.walk(ctx, snapshotFolder, func(path string, _ fileInfo) bool {
		if at, err := time.Parse(snapshotLayout, strings.TrimPrefix(path, f.folder+"/")); err == nil {
			times = append(times, at)
		}
		return true
	})
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	return times, err
}

// OpenSnapshot opens a stored snapshot, or returns fs.ErrNotExist.
func (f SnapshotFolder) OpenSnapshot(ctx context.Context, at time.Time) (io.ReadCloser, error) {
	return f.lake.openNamed(ctx, f.path(at))
}

// openNamed opens a file of putNamed, bypassing the cache.
func (l *Lake) openNamed(ctx context.Context, name string) (io.ReadCloser, error) {
	if b, ok := l.store.(*bucket); ok {
		return b.open(ctx, name, minio.GetObjectOptions{})
	}
	return l.root.Open(name)
}

// DeleteSnapshot removes a snapshot; deleting a missing one succeeds.
func (f SnapshotFolder) DeleteSnapshot(ctx context.Context, at time.Time) error {
	return f.lake.store.remove(ctx, f.path(at))
}
