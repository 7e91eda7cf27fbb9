package mirror

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o777))
	must(t, os.WriteFile(path, []byte(content), 0o666))
}

func expectContent(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s has %q, %v; want %q", path, got, err, want)
	}
}

// newMirror returns a mirror of the folder test, which has a file, a link to a file elsewhere, and a link to itself.
func newMirror(t *testing.T) (m *Mirror, test string) {
	t.Helper()
	root := t.TempDir()
	t.Chdir(root)
	test = filepath.Join(root, "test")
	write(t, "test/nut/a.png", "first")
	write(t, "archive/b.png", "second")
	must(t, os.Symlink("../../archive/b.png", "test/nut/b.png"))
	must(t, os.Symlink(".", "test/again"))

	m = &Mirror{Dir: filepath.Join(root, Suffix), Warn: func(string) {}}
	must(t, m.Update([]string{test}))
	return m, test
}

func TestChangesToCopiesNeverReachTheOriginalsC42(t *testing.T) {
	m, test := newMirror(t)
	for _, name := range []string{"nut/a.png", "nut/b.png", "cache/c.npy"} {
		write(t, filepath.Join(m.PathOf(test), name), "shrunk by the trainer")
	}

	expectContent(t, "test/nut/a.png", "first")
	expectContent(t, "archive/b.png", "second")

	must(t, m.Update([]string{test}))
	expectContent(t, m.PathOf(test)+"/nut/a.png", "first")
	if entries, _ := os.ReadDir(m.PathOf(test)); len(entries) != 1 {
		t.Errorf("the next command finds %v", entries)
	}
}

func TestACopyIsReusedUntilItsOriginalChanges(t *testing.T) {
	m, test := newMirror(t)
	held, err := os.Open(m.PathOf(test) + "/nut/a.png") // so no new copy gets its inode
	must(t, err)
	defer held.Close()
	before, err := held.Stat()
	must(t, err)
	write(t, "archive/b.png", "relabelled")

	must(t, m.Update([]string{test}))

	if after, err := os.Stat(m.PathOf(test) + "/nut/a.png"); err != nil || !os.SameFile(after, before) {
		t.Errorf("an unchanged file was copied again: %v", err)
	}
	expectContent(t, m.PathOf(test)+"/nut/b.png", "relabelled")

	must(t, os.Remove("test/nut/a.png"))
	must(t, m.Update([]string{test}))
	if files := lists.SortedKeys(rescue.Below(m.PathOf(test))); !slices.Equal(files, []string{"nut/b.png"}) {
		t.Errorf("after a deletion, the copy has %v", files)
	}
}

func TestAReusedCopyDoesNotOutliveItsOriginal(t *testing.T) {
	m, test := newMirror(t)
	must(t, os.Chtimes(m.PathOf(test)+"/nut/a.png", time.Time{}, time.Now().Add(-time.Hour))) // as if made last night
	restamp(t, m, test+"/nut/a.png")
	must(t, m.Update([]string{test}))

	must(t, os.Remove("test/nut/a.png"))
	must(t, m.Remove())

	if kept := rescue.Below(rescue.Dir); len(kept) != 0 {
		t.Errorf("kept %v", kept)
	}
}

// restamp makes the index, and the folder's mark, agree with a copy whose time has changed.
func restamp(t *testing.T, m *Mirror, original string) {
	t.Helper()
	content, err := json.Marshal(map[string]stamps{original: {filetree.StampAt(original), filetree.StampAt(m.PathOf(original))}})
	must(t, err)
	must(t, os.WriteFile(m.indexPath(), content, 0o666))
	rescue.Unmark(m.Dir)
}

func TestAFileThatACommandHasMovedInIsKeptC42(t *testing.T) {
	m, test := newMirror(t)
	moved := m.PathOf(test) + "/only.png"
	write(t, moved, "the only copy")
	must(t, os.Chtimes(moved, time.Time{}, time.Now().Add(-time.Hour)))

	must(t, m.Remove())

	if kept := rescue.Below(rescue.Dir + "/1"); len(kept) != 1 {
		t.Errorf("kept %v", kept)
	}
}

func TestACopysPathGivesThatOfItsOriginal(t *testing.T) {
	m, test := newMirror(t)
	for path, want := range map[string]string{m.PathOf(test + "/a.png"): test + "/a.png", "nut/a.png": "nut/a.png"} {
		if got := OriginalOf(path); got != want {
			t.Errorf("%s gives %s", path, got)
		}
	}
}
