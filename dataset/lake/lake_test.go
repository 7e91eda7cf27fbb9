package lake

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestOpenRemovesOnlyStaleDrafts(t *testing.T) {
	dir := t.TempDir()
	for name, age := range map[string]time.Duration{"stale": 2 * staleDraftAge, "recent": time.Minute} {
		path := filepath.Join(dir, "tmp", name)
		modified := time.Now().Add(-age)
		writeFile(t, path, "")
		must(t, os.Chtimes(path, modified, modified))
	}

	l := openWith(t, Options{Dir: dir})

	if got := draftNames(t, l); !slices.Equal(got, []string{"recent"}) {
		t.Errorf("got the drafts %v, want only the recent one", got)
	}
}

func TestOpenFailsWithoutADirectory(t *testing.T) {
	regularFile := filepath.Join(t.TempDir(), "file")
	writeFile(t, regularFile, "")

	for name, dir := range map[string]string{"no path": "", "a regular file": regularFile} {
		if _, err := Open(Options{Dir: dir}); err == nil {
			t.Errorf("%s was opened as a lake", name)
		}
	}
}
