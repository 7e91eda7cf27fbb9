package files_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
)

// fetched returns photographs of a version of the camera's dataset, as [files.Images] stores them.
func fetched(t *testing.T, version int, names ...string) []*plan.Photograph {
	dir := t.TempDir()
	return lists.Map(names, func(name string) *plan.Photograph {
		p := &plan.Photograph{Example: fmt.Sprintf("%s@camera@%d", name, version), Day: "2026-05-01"}
		p.Digest = sha256.Sum256([]byte(p.Example))
		p.Path = filepath.Join(dir, fmt.Sprintf("%s_%.8x.jpg", p.Day, p.Digest[:]))
		if err := os.WriteFile(p.Path, []byte(p.Example), 0o644); err != nil {
			t.Fatal(err)
		}
		return p
	})
}

func TestACopyToLabelKeepsItsFileName(t *testing.T) {
	sorting := &files.Sorting{Dir: filepath.Join(t.TempDir(), "to-label")}
	offer := func(photographs []*plan.Photograph, want ...string) {
		t.Helper()
		if err := sorting.Offer(photographs, []string{"nut"}); err != nil {
			t.Fatal(err)
		}
		entries, _ := os.ReadDir(sorting.Dir)
		copies := lists.Filter(entries, func(e os.DirEntry) bool { return !e.IsDir() })
		if got := lists.Map(copies, os.DirEntry.Name); !slices.Equal(got, want) {
			t.Errorf("the folder has %q, want %q", got, want)
		}
	}

	first := fetched(t, 1, "north/mon/1.jpg", "south/mon/1.jpg", "north/mon/Part-7.JPG", "imported")
	offer(first, "1 (north mon).jpg", "1 (south mon).jpg", "Part-7.JPG", "imported.jpg")

	// A repeated night adds no copy. A sorted file still occupies its name, in any case.
	if err := os.Rename(filepath.Join(sorting.Dir, "Part-7.JPG"), filepath.Join(sorting.Dir, "nut/Part-7.JPG")); err != nil {
		t.Fatal(err)
	}
	offer(first, "1 (north mon).jpg", "1 (south mon).jpg", "imported.jpg")
	offer(fetched(t, 2, "north/tue/part-7.jpg"),
		"1 (north mon).jpg", "1 (south mon).jpg", "imported.jpg", "part-7 (north tue).jpg")

	// A camera may overwrite its file every day.
	again := fetched(t, 3, "north/tue/part-7.jpg")
	offer(again, "1 (north mon).jpg", "1 (south mon).jpg", "imported.jpg", "part-7 (north tue).jpg",
		"part-7 "+filepath.Base(again[0].Path))
}

func TestACopyThatIsNamedByItsDigestIsNotOfferedAgain(t *testing.T) {
	sorting := &files.Sorting{Dir: filepath.Join(t.TempDir(), "to-label")}
	photographs := fetched(t, 1, "1.jpg")
	write(t, sorting.Dir, "nut/"+filepath.Base(photographs[0].Path))

	err := sorting.Offer(photographs, nil)

	if copies, _ := filepath.Glob(filepath.Join(sorting.Dir, "*.jpg")); err != nil || len(copies) > 0 {
		t.Errorf("got %q, %v", copies, err)
	}
}
