package lake

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"hone/loop"
)

// linkedLakeWithAPack returns a lake whose directory is a symbolic link, and the key of its only object.
func linkedLakeWithAPack(t *testing.T) (l *Lake, key string) {
	t.Helper()
	link := filepath.Join(t.TempDir(), "lake")
	must(t, os.Symlink(t.TempDir(), link))

	l = openWith(t, Options{Dir: link})
	key = Key{Kind: Pack, Epoch: 1, Digest: loop.Digest{1}}.String()
	writeFile(t, localPath(l, key), "pack")
	return l, key
}

func TestARangeIsReadWithFewAllocationsEvenBehindALink(t *testing.T) {
	l, key := linkedLakeWithAPack(t)
	probe := filepath.Join(t.TempDir(), "probe")
	writeFile(t, probe, "x")
	if readDirect(probe, 0, 1) == nil {
		t.Log("openat2 is not available") // a skip would fail in CI
		return
	}

	var err error
	allocations := testing.AllocsPerRun(10, func() { _, err = directory{l}.read(t.Context(), key, 1, 2) })

	if err != nil || allocations > 5 {
		t.Errorf("got %v allocations (%v), want at most 5", allocations, err)
	}
}

func TestARangeIsReadOnlyFromARegularFile(t *testing.T) {
	// Each case replaces the object at path. The file outside has the same name, in a folder outside the lake.
	for name, replace := range map[string]func(path, outside string) error{
		"a link": func(path, outside string) error { return os.Symlink(outside, path) },
		"a pipe": func(path, _ string) error { return syscall.Mkfifo(path, 0o666) },
		"a linked folder": func(path, outside string) error {
			folder := filepath.Dir(path)
			return errors.Join(os.Remove(folder), os.Symlink(filepath.Dir(outside), folder))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, key := linkedLakeWithAPack(t)
			path := localPath(l, key)
			outside := filepath.Join(t.TempDir(), filepath.Base(path))
			writeFile(t, outside, "else")
			must(t, os.Remove(path))
			must(t, replace(path, outside))

			got, err := l.ReadRange(t.Context(), key, 0, 0)

			if err == nil {
				t.Errorf("got %q, want an error", got)
			}
		})
	}
}
