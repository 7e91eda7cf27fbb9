package project

import (
	"io/fs"
	"os"
	"testing"
)

func TestAnEarlierReleasesFoldersAreClosedButForTheModelsC39(t *testing.T) {
	t.Chdir(t.TempDir())
	want := map[string]fs.FileMode{
		"hone-kept":                                  0o700,
		"hone-results":                               0o755,
		"hone-results/c.hone":                        0o700,
		"hone-results/to-label":                      0o750,
		"hone-results/c-nightly":                     0o755,
		"hone-results/c-nightly/data":                0o700,
		"hone-results/c-nightly/2025-03-01":          0o700,
		"hone-results/c-nightly/promoted":            0o755,
		"hone-results/c-nightly/promoted/2025-03-01": 0o755,
	}
	for dir := range want {
		if os.MkdirAll(dir, 0o755) != nil || os.Chown(dir, -1, os.Getegid()) != nil || os.Chmod(dir, 0o755) != nil {
			t.Fatalf("cannot create %s", dir)
		}
	}

	CloseFolders()

	for dir, mode := range want {
		if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: %v, %v, want the mode %v", dir, info.Mode(), err, mode)
		}
	}
}
