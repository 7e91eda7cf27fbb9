package scale

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// diskMeter measures a run's directory. The lake may have a hundred thousand files, so it is measured less often than
// the rest, which has the view and its short-lived files.
type diskMeter struct {
	dir, lake string

	mu      sync.Mutex
	lakeMiB float64
	// lakeDue is when the lake is measured next.
	lakeDue time.Time
}

// read returns the size of the directory in MiB. Unless exact is set, the lake's share may be from an earlier reading:
// measuring it takes about the given share of the time.
func (m *diskMeter) read(exact bool, shareOfTime float64) float64 {
	m.mu.Lock()
	defer m.mu.Unlock()

	if began := time.Now(); exact || began.After(m.lakeDue) {
		m.lakeMiB = diskMiB(m.lake)
		m.lakeDue = time.Now().Add(time.Duration(float64(time.Since(began)) / shareOfTime))
	}
	return m.lakeMiB + diskMiB(m.dir, m.lake)
}

// diskMiB returns the space that the files under a directory occupy. A file with several links counts once.
func diskMiB(dir string, excluded ...string) float64 {
	var blocks int64
	seen := map[uint64]bool{}
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if slices.Contains(excluded, path) {
			return filepath.SkipDir
		}
		if err == nil { // a running server deletes files
			stat := info.Sys().(*syscall.Stat_t)
			if !seen[stat.Ino] {
				blocks += stat.Blocks
			}
			seen[stat.Ino] = true
		}
		return nil
	})
	return float64(blocks) * 512 / (1 << 20) // stat counts in blocks of 512 bytes
}

// Allowances of disk space for one sample, in bytes.
const (
	lakeBytes   = 500
	nodeBytes   = 300
	exportBytes = 2400
)

// checkFreeDisk returns an error unless the disk has room for the rest of the run.
func (r *scaleRun) checkFreeDisk() error {
	const gibibyte = 1 << 30
	needed := r.disk
	if needed == 0 {
		perSample := lakeBytes + r.nodes*nodeBytes
		if !slices.Contains(r.skip, "export") {
			perSample += exportBytes
		}
		needed = float64(r.size) * float64(perSample) / gibibyte
	}
	needed -= diskMiB(r.data) / 1024

	var disk syscall.Statfs_t
	if err := syscall.Statfs(r.data, &disk); err != nil {
		return err
	}
	if free := float64(disk.Bavail) * float64(disk.Bsize) / gibibyte; free < needed {
		return fmt.Errorf("the run needs %.1f GiB more in %s, but %.1f are free: skip the export, or set --disk",
			needed, r.data, free)
	}
	return nil
}
