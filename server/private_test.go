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

		if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
			t.Errorf("%s: %v, %v", dir, info.Mode(), err)
		}
	}
}

func TestALakeInAFolderOfItsOwnIsClosedToOtherUsersC39(t *testing.T) {
	location := filepath.Join(t.TempDir(), "lake")
	for _, before := range []os.FileMode{0 /* it is new */, 0o755, 0o750} {
		_ = os.Chmod(location, before)
		store, err := OpenLake(location, t.TempDir(), 0)
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()

		info, err := os.Stat(location)
		if err != nil || info.Mode()&0o007 != 0 || (before == 0o750 && info.Mode().Perm() != before) {
			t.Errorf("%v became %v (%v)", before, info.Mode(), err)
		}
	}
}
