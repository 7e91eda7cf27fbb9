package server

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/dataset/lake"
	"hone/internal/datadir"
	"hone/internal/filelock"
	"hone/internal/gitignore"
	"hone/internal/invalid"
	"hone/internal/private"
	"hone/loop"
)

// LockDir creates a data directory and takes an exclusive lock on it.
func LockDir(dir string) (unlock func(), err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}

	file, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", dir, err)
	}

	if err := filelock.TryLock(file); err != nil {
		_ = file.Close()
		if !errors.Is(err, filelock.ErrLocked) {
			return nil, invalid.Errorf("data", "%s cannot be locked: %v", dir, err).
				WithRemedy("choose a --data on a disk of this machine")
		}
		return nil, loop.Conflict("data",
			"%s is in use by another process: stop that one, or choose another --data", dir)
	}

	datadir.Mark(dir)
	return func() { _ = filelock.Close(file) }, nil
}

// RequireLake checks that the directory of a cluster's lake exists, so that a mistyped path does not create a new,
// empty lake.
func RequireLake(location string) error {
	if location == "" || strings.HasPrefix(location, "s3://") || exists(location) {
		return nil
	}
	return loop.NotFound("--lake", "%s does not exist: pass the lake that the cluster uses", location)
}

// OpenLake opens the lake given by --lake for the node whose data is in dir.
func OpenLake(location, dir string, copyLimit int64) (*lake.Lake, error) {
	if strings.HasPrefix(location, "s3://") {
		// The cache has its own directory, never that of an earlier local lake, because anything in it may be
		// evicted.
		return lake.Open(lake.Options{Dir: filepath.Join(dir, "lake-copies"), Bucket: location, CacheLimit: copyLimit})
	}

	store, err := lake.Open(lake.Options{Dir: cmp.Or(location, filepath.Join(dir, "lake"))})
	if err == nil && location != "" { // the data directory does both for its own lake
		gitignore.All(location)
		_ = private.Close(location, private.ChosenGroup) // a server reports a failure
	}
	return store, err
}
