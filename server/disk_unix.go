//go:build linux || darwin

package server

import (
	"io/fs"
	"syscall"
)

// allocated returns the space that a file occupies. A sparse file occupies less than its size.
func allocated(info fs.FileInfo) int64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Blocks * 512
	}
	return info.Size()
}
