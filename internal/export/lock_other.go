//go:build !unix

package export

import "os"

// lockFile is a no-op on platforms without flock, so concurrent exports into one directory go undetected.
func lockFile(*os.File) error { return nil }

func isLocked(error) bool { return false }

func isFull(error) bool { return false }
