//go:build unix

package filelock

import (
	"errors"
	"os"
	"syscall"
)

// Lock locks f, and waits for as long as the lock is taken.
func Lock(f *os.File) error { return flock(f, syscall.LOCK_EX) }

// TryLock locks f, or returns [ErrLocked] without waiting.
func TryLock(f *os.File) error {
	err := flock(f, syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrLocked
	}
	return err
}

func flock(f *os.File, how int) error {
	for {
		if err := syscall.Flock(int(f.Fd()), how); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// Close unlocks f and closes it. After a plain close, a child process that is just starting would keep the lock until it
// executes its program.
func Close(f *os.File) error {
	_ = flock(f, syscall.LOCK_UN) // it fails only if f is closed or cannot have a lock
	return f.Close()
}
