package server

import (
	"os"
	"path/filepath"
	"testing"
)

// Only its owner can read a server's data, even if others could read it before.
func TestDataIsPrivate(t *testing.T) {
	fresh, old := filepath.Join(t.TempDir(), "fresh"), t.TempDir()
	if err := os.Chmod(old, 0o755); err != nil {
		t.Fatal(err)
	}

	for _, dir := range []string{fresh, old} {
		unlock, err := LockDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer unlock()

		if err := restrictToOwner(dir); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("%s: %v, %v", dir, info.Mode(), err)
		}
	}
}
