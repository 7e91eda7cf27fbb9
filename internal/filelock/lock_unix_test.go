//go:build unix

package filelock

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func TestLockExcludesOthersUntilClosed(t *testing.T) {
	for name, lock := range map[string]func(*os.File) error{"Lock": Lock, "TryLock": TryLock} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			open := func() *os.File {
				f, err := os.Open(dir)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = f.Close() })
				return f
			}
			first, second := open(), open()
			if err := lock(first); err != nil {
				t.Fatal(err)
			}

			if err := TryLock(second); !errors.Is(err, ErrLocked) {
				t.Fatalf("while the lock is taken: %v, want ErrLocked", err)
			}
			if err := first.Close(); err != nil {
				t.Fatal(err)
			}
			if err := TryLock(second); err != nil {
				t.Fatalf("after the lock was released: %v", err)
			}
			if err := TryLock(first); err == nil || errors.Is(err, ErrLocked) {
				t.Fatalf("a closed file: %v, want an error other than ErrLocked", err)
			}
		})
	}
}

// A child process has a duplicate of every descriptor until it executes its program.
func TestCloseReleasesALockWhoseDescriptorIsDuplicated(t *testing.T) {
	dir := t.TempDir()
	first, err := os.Open(dir)
	if err := errors.Join(err, TryLock(first)); err != nil {
		t.Fatal(err)
	}
	duplicate, err := syscall.Dup(int(first.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(duplicate)

	if err := Close(first); err != nil {
		t.Fatal(err)
	}

	second, err := os.Open(dir)
	if err := errors.Join(err, TryLock(second), second.Close()); err != nil {
		t.Errorf("after Close: %v", err)
	}
}
