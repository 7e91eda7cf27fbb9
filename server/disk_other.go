//go:build !linux && !darwin

package server

import "io/fs"

// FreeSpace returns zeros, because the space is unknown on this system.
func FreeSpace(string) (free, capacity int64) { return 0, 0 }

func allocated(info fs.FileInfo) int64 { return info.Size() }
