//go:build unix

package export

import (
	"errors"
	"os"
	"syscall"
)

// lockFile takes an exclusive lock on f until f is closed. It does not block.
func lockFile(f *os.File) error {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
}

// isLocked reports whether err means that another process holds the lock.
func isLocked(err error) bool { return errors.Is(err, syscall.EWOULDBLOCK) }

// isFull reports whether err means that the disk is full or the quota is exceeded.
func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
