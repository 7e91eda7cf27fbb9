//go:build !linux && !darwin

package server

import "io/fs"

func freeSpace(string) (free, capacity int64) { return 0, 0 }

func allocated(info fs.FileInfo) int64 { return info.Size() }
