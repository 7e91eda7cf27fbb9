//go:build linux || darwin

package server

import (
	"io/fs"
	"syscall"
)

// FreeSpace returns the available and total bytes of a directory's file system, or zeros if they are unknown.
func FreeSpace(dir string) (free, capacity int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return 0, 0
	}
	block := uint64(s.Bsize)
	return int64(s.Bavail * block), int64(s.Blocks * block)
}

// allocated returns the space that a file occupies. A sparse file occupies less than its size.
func allocated(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Blocks * 512
	}
	return info.Size()
}
