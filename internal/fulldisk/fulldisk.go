// Package fulldisk says how much room a disk has for queued samples. It also recognises a full disk where no error
// value reports it: after a child process, and in messages.
package fulldisk

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
)

// probeBytes is the size of the file that must fit on a disk.
const probeBytes = 256 << 10

// Check returns an error if the disk of a folder is full.
func Check(dir string) error {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) == nil {
		hasInodes := disk.Files == 0 || disk.Ffree > 0
		if hasInodes && disk.Bavail*uint64(disk.Bsize) >= probeBytes {
			return nil
		}
	}

	// Only a write is proof: some file systems report no sizes, and some keep blocks for the superuser.
	if err := probe(dir); err != nil && IsNamedIn(err.Error()) {
		return fmt.Errorf("the disk of %s is full: %w", dir, syscall.ENOSPC)
	}
	return nil
}

func probe(dir string) error {
	file, err := os.CreateTemp(dir, ".probe-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())

	_, err = file.Write(make([]byte, probeBytes))
	return errors.Join(err, file.Close())
}

// Is reports whether an error is that of a full disk or an exceeded disk quota.
func Is(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// IsNamedIn reports whether a message has the system's words for a full disk or an exceeded disk quota.
func IsNamedIn(message string) bool {
	message = strings.ToLower(message)
	return strings.Contains(message, syscall.ENOSPC.Error()) || strings.Contains(message, syscall.EDQUOT.Error())
}
