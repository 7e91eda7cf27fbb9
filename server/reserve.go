package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"time"

	"hone/internal/wait"
)

// reserve is the path of a file that only occupies space on the lake's volume. To free a full disk, a server must first
// write to it: log entries, its mark, a snapshot, and copies of packs without their deleted samples. It takes that
// space from the reserve. The nodes of a cluster share the file without a lock, since only its size matters.
type reserve string

const (
	// reserveBelow is the free space below which a volume gets a reserve.
	reserveBelow = 4 << 30
	maxReserve   = 512 << 20
)

// reserveFor returns the reserve of a lake. If that is a bucket, its drafts are written in the data directory.
func reserveFor(o *Options) reserve {
	dir := lakeLocation(o)
	if _, capacity := FreeSpace(dir); capacity == 0 {
		dir = o.Dir
	}
	return reserve(filepath.Join(dir, "reserve"))
}

// size returns the reserve's size, which is 0 if there is none.
func (r reserve) size() int64 {
	info, err := os.Stat(string(r))
	if err != nil {
		return 0
	}
	return info.Size()
}

// release frees half of the reserve. The other half stays for another attempt, in case uploads take the space first.
func (r reserve) release() {
	_ = os.Truncate(string(r), r.size()/2) // without a reserve there is nothing to free
}

// keep resizes the reserve every second, until ctx ends.
func (r reserve) keep(ctx context.Context) error {
	for wait.Sleep(ctx, time.Second) {
		free, _ := FreeSpace(filepath.Dir(string(r)))
		r.resize(free)
	}
	return ctx.Err()
}

// resize grows the reserve to a quarter of the free space if that is low, and removes it once there is plenty.
func (r reserve) resize(free int64) {
	if free > 2*reserveBelow {
		_ = os.Remove(string(r)) // there usually is none
	}
	missing := min(free/4, maxReserve) - r.size()
	if free > reserveBelow || missing <= 0 {
		return
	}

	// After a failure, the next call continues. The bytes are random, because a file system may compress zeros away.
	if file, err := os.OpenFile(string(r), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644); err == nil {
		_, _ = io.CopyN(file, rand.Reader, missing)
		_ = file.Close()
	}
}

// lakeLocation returns the lake's directory, or the URL of its bucket.
func lakeLocation(o *Options) string { return cmp.Or(o.Lake, filepath.Join(o.Dir, "lake")) }
