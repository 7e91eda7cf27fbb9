// Package filelock takes exclusive advisory locks (flock) on open files and directories. A lock lasts until the file is
// closed or the process ends, so a crash leaves no stale lock.
//
// On platforms without flock, locking does nothing and always succeeds.
package filelock

import "errors"

// ErrLocked means that the file is locked through another descriptor, usually by another process. Any other error of
// [TryLock] means that the file system does not support locks.
var ErrLocked = errors.New("the lock is taken")
