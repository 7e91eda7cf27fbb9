package lake

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"hone/loop"
)

// A range is read with few allocations, also in a lake behind a link. A link or a pipe in place of an object, or a
// link in place of its folder, is an error.
func TestRangesOfPlainFilesOnly(t *testing.T) {
	link, outside := filepath.Join(t.TempDir(), "lake"), t.TempDir()
	if err := os.Symlink(t.TempDir(), link); err != nil {
		t.Fatal(err)
	}

	l, err := Open(Options{Dir: link})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	key := Key{Kind: Pack, Epoch: 1, Digest: loop.Digest{1}}.String()
	path := filepath.Join(link, key)
	other := filepath.Join(outside, filepath.Base(path))
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte("pack"), 0o666), os.WriteFile(other, []byte("else"), 0o666)); err != nil {
		t.Fatal(err)
	}

	if readDirect(other, 0, 1) == nil {
		t.Log("openat2 is not available")
	} else if n := testing.AllocsPerRun(10, func() { _, _ = directory{l}.read(t.Context(), key, 1, 2) }); n > 5 {
		t.Errorf("%v allocations", n)
	}

	for _, replace := range []func() error{
		func() error { return os.Symlink(other, path) },
		func() error { return syscall.Mkfifo(path, 0o666) },
		func() error {
			return errors.Join(os.Remove(filepath.Dir(path)), os.Symlink(outside, filepath.Dir(path)))
		},
	} {
		if err := errors.Join(os.Remove(path), replace()); err != nil {
			t.Fatal(err)
		}
		if got, err := l.ReadRange(t.Context(), key, 0, 0); err == nil {
			t.Errorf("read %q", got)
		}
	}
}
