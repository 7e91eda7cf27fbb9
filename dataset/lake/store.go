package lake

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"path/filepath"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
)

// store is the backend that holds a lake's finished objects. Readers use a file in the lake's local directory, which
// hold provides, so DuckDB, merges and exports deal only with files, whatever the backend.
type store interface {
	// put atomically stores a finished draft (a temporary file) under key and, on success, removes the draft. The
	// object is durable when put returns (C17).
	put(ctx context.Context, draft string, key Key, size int64) error
	// hold makes an object available in the local directory until done is called, or returns fs.ErrNotExist. The
	// directory store does not check that the object exists.
	hold(ctx context.Context, key string) (done func(), err error)
	// readRanges calls use with a reader of the wanted object's ranges, and again if that fails and there is another
	// way to read them. The rest of wanted tells a cache how the object is being read.
	readRanges(ctx context.Context, wanted loop.Address, use func(rangeReader) error) error
	// invalidate reports that the object's local file does not match its key.
	invalidate(key string)
	// walk is like [Lake.walk]. It skips files that are deleted meanwhile, and a missing folder is empty.
	walk(ctx context.Context, folder string, visit func(path string, file fileInfo) bool) error
	// remove removes an object; removing a missing object succeeds.
	remove(ctx context.Context, key string) error
	// retention is like [Lake.Retention].
	retention(ctx context.Context) api.BucketRetention
	// owner returns the ID of the owning cluster, or "" if there is none. claim sets the owner unless there already is
	// one; setOwner sets it unconditionally.
	owner(ctx context.Context) (string, error)
	claim(ctx context.Context, cluster string) error
	setOwner(ctx context.Context, cluster string) error
}

// directory is a store that keeps all objects in the lake's directory.
type directory struct{ *Lake }

// put keeps an existing object of the right size, which has the same content. An object of another size is corrupt and
// is replaced.
func (l directory) put(_ context.Context, draft string, key Key, size int64) error {
	// A collection, also another node's, may remove the folders of a closed epoch while a late writer uses them.
	err := l.place(draft, key, size)
	for retry := 0; retry < maxPlaceRetries && errors.Is(err, fs.ErrNotExist); retry++ {
		l.dirs.forget(key.removableFolders()...)
		err = l.place(draft, key, size)
	}
	if err != nil {
		return err
	}

	// Sync even if the object existed: its writer may not have synced the directory yet. If the directory is gone, a
	// collection has already deleted the object.
	return ignoring(l.dirs.sync(key.folder()), fs.ErrNotExist)
}

const maxPlaceRetries = 3

// removableFolders returns an object's folder, and then that of its epoch.
func (k Key) removableFolders() []string { return []string{k.folder(), filepath.Dir(k.folder())} }

// place moves a draft to its key.
func (l directory) place(draft string, key Key, size int64) error {
	if err := l.dirs.ensure(key.folder()); err != nil {
		return err
	}

	info, err := l.root.Lstat(key.String())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	if err == nil && info.Mode().IsRegular() && info.Size() == size {
		return l.disk.remove(draft)
	}
	return l.disk.rename(draft, key.String())
}

func (l directory) hold(context.Context, string) (done func(), err error) { return func() {}, nil }

func (l directory) readRanges(ctx context.Context, wanted loop.Address, use func(rangeReader) error) error {
	return use(func(offset, length int64) ([]byte, error) { return l.read(ctx, wanted.Key, offset, length) })
}

// read is the [rangeReader] of an object's local file.
func (l directory) read(ctx context.Context, key string, offset, length int64) ([]byte, error) {
	// Try a fast path first. After any failure it returns nil, and the portable path below reports the cause.
	if b := readDirect(l.resolved+"/"+key, offset, length); b != nil {
		return b, ctx.Err()
	}

	f, size, err := l.openRegular(key)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	offset, length = resolveRange(offset, length, size)
	if offset < 0 || length < 0 || length > math.MaxInt64-offset || offset+length > size {
		return nil, invalid.Errorf("address", "%d bytes from %d of %s, which has %d", length, offset, key, size)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	b := make([]byte, length)
	_, err = io.ReadFull(io.NewSectionReader(f, offset, length), b)
	return b, err
}

// invalidate does nothing, because there is no other copy.
func (l directory) invalidate(string) {}

func (l directory) retention(context.Context) api.BucketRetention { return api.BucketRetention{} }

func (l directory) walk(ctx context.Context, folder string, visit func(path string, file fileInfo) bool) error {
	return fs.WalkDir(l.root.FS(), folder, func(path string, file fs.DirEntry, err error) error {
		if err != nil || !file.Type().IsRegular() {
			return errors.Join(ignoring(err, fs.ErrNotExist), ctx.Err())
		}
		info, err := file.Info()
		if err == nil && !visit(path, fileInfo{info.Size(), info.ModTime()}) {
			return fs.SkipAll
		}
		return ignoring(err, fs.ErrNotExist)
	})
}

// remove does not sync: a deletion need not survive a power loss, because it can be repeated.
func (l directory) remove(_ context.Context, key string) error {
	if err := ignoring(l.disk.remove(key), fs.ErrNotExist); err != nil {
		return err
	}
	if object, err := ParseKey(key); err == nil {
		l.removeEmptyFolders(object)
	}
	return nil
}

// removeEmptyFolders spares all later listings the folders of a deleted object. Most objects have one of their own.
func (l directory) removeEmptyFolders(key Key) {
	for _, folder := range key.removableFolders() {
		info, err := l.root.Lstat(folder) // a link would be removed even if its target has files
		if err != nil || !info.IsDir() || l.disk.remove(folder) != nil {
			return
		}
		l.dirs.forget(folder)
	}
}
