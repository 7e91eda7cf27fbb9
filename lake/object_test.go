package lake

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
)

// A view waits for a lake that is missing, but rebuilds itself if a single object is.
func TestPathOfAMissingLake(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "lake")
	l := opened(t, "", dir, 0)
	if err := l.Claim(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}

	o, err := l.PutList(t.Context(), 1, 1, func(w io.Writer) error { _, err := io.WriteString(w, "{}\n"); return err })
	if err = errors.Join(err, os.Rename(dir, dir+".gone"), os.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Path(t.Context(), o.Key); !errors.Is(err, loop.ErrUnavailable) || !strings.Contains(err.Error(), dir) {
		t.Errorf("an empty mount point: %v", err)
	}
	if err := errors.Join(os.Remove(dir), os.Rename(dir+".gone", dir), os.Remove(filepath.Join(dir, o.Key))); err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Path(t.Context(), o.Key); err != nil {
		t.Errorf("a missing object: %v", err)
	}
}
