package server

import (
	"context"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"hone/api"
	"hone/dataset/lake"
	"hone/internal/fulldisk"
)

// diskUsageCache measures disk usage on demand. Counting lists every file of the lake, so the result is cached for a
// thousand times as long as the count took, and a slow count finishes in the background.
type diskUsageCache struct {
	ctx          context.Context // ends with the server
	dir          string
	lakeLocation string // a directory, or the URL of a bucket, whose free space is unknown
	lake         *lake.Lake
	logger       *slog.Logger

	mu      sync.Mutex
	last    *api.Disk
	expires time.Time
	// countDone is closed when the count in progress ends; nil if there is none.
	countDone chan struct{}
}

const (
	// diskWait is how long the request that starts a count waits for it.
	diskWait = 500 * time.Millisecond
	// maxDiskAge bounds the age of a cached count.
	maxDiskAge = 6 * time.Hour
)

// Usage returns the latest count with the current free space, or nil before the first count has finished.
func (m *diskUsageCache) Usage() *api.Disk {
	m.mu.Lock()
	defer m.mu.Unlock()

	// If the result has expired, start a count, and wait briefly for it without the lock.
	if m.countDone == nil && time.Now().After(m.expires) {
		countDone := make(chan struct{})
		m.countDone = countDone
		go m.count(countDone)
		m.mu.Unlock()
		select {
		case <-countDone:
		case <-time.After(diskWait):
		}
		m.mu.Lock()
	}

	if m.last == nil {
		return nil
	}
	disk := *m.last
	disk.Free, disk.Capacity = FreeSpace(m.dir)
	disk.LakeFree, disk.LakeCapacity = FreeSpace(m.lakeLocation)
	return &disk
}

// Invalidate makes the next call of Usage count again.
func (m *diskUsageCache) Invalidate() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expires = time.Time{}
}

// count measures the usage, caches the result, and closes countDone. A failed count is repeated after a minute.
func (m *diskUsageCache) count(countDone chan struct{}) {
	defer close(countDone)

	start := time.Now()
	disk, err := m.measure()
	if err != nil && m.ctx.Err() == nil {
		m.logger.Warn("cannot measure the lake's size", "error", err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	m.countDone = nil
	m.expires = time.Now().Add(min(1000*time.Since(start), maxDiskAge))
	if err != nil {
		m.expires = time.Now().Add(time.Minute)
		return
	}
	m.last = disk
}

func (m *diskUsageCache) measure() (disk *api.Disk, err error) {
	disk = &api.Disk{MeasuredAt: time.Now().UTC()}
	disk.Lake, err = m.lake.Usage(m.ctx)
	if err != nil {
		return nil, err
	}

	snapshots, err := m.lake.PeriodicSnapshots().Snapshots(m.ctx)
	if len(snapshots) > 0 {
		disk.Snapshot = snapshots[0]
	}

	disk.Node = []api.DiskUse{
		folderUse("raft", RaftDir(m.dir)),
		folderUse("analytics", filepath.Join(m.dir, "analytics")),
		folderUse("cache", filepath.Join(m.dir, "lake-copies")),
	}
	return disk, err
}

// folderUse sums the files below a folder. It skips files that are deleted meanwhile.
func folderUse(kind, folder string) api.DiskUse {
	use := api.DiskUse{Kind: kind}
	_ = filepath.WalkDir(folder, func(_ string, e fs.DirEntry, _ error) error { // the callback never fails
		if e != nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				use.Files++
				use.Bytes += allocated(info)
			}
		}
		return nil
	})
	return use
}

// FreeSpace returns the available and total bytes of a directory's file system, or zeros if they are unknown.
func FreeSpace(dir string) (free, capacity int64) {
	space := fulldisk.SpaceOf(dir)
	return space.Free, space.Capacity
}
