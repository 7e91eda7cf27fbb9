//go:build unix

package filelock

import (
	"errors"
	"os"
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
