//go:build !unix

package filelock

import "os"

// Lock does nothing on this platform.
func Lock(*os.File) error { return nil }

// TryLock does nothing on this platform.
func TryLock(*os.File) error { return nil }

// Close closes f.
func Close(f *os.File) error { return f.Close() }
