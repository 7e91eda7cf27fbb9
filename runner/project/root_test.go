package project

import (
	"os"
	"path/filepath"
	"testing"

	"hone/runner/project/foldertest"
)

func TestASubfolderBelongsToTheNearestProject(t *testing.T) {
	top := t.TempDir()
	for _, dir := range []string{"a/.hone", "a/b/c", "a/inner/.hone", "a/inner/b", "a/new/b", "other"} {
		foldertest.Must(t, os.MkdirAll(filepath.Join(top, dir), 0o755))
	}
	foldertest.Must(t, os.WriteFile(top+"/a/new/hone.yaml", nil, 0o644))

	for dir, want := range map[string]string{
		"a":         ".",
		"a/b/c":     top + "/a",
		"a/inner/b": top + "/a/inner",
		"a/new/b":   ".", // this project has no data yet
		"other":     ".",
	} {
		t.Chdir(filepath.Join(top, dir))
		if got := Root(); got != want {
			t.Errorf("%s: got %s, want %s", dir, got, want)
		}
	}
}
