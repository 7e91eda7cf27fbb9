package warm

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestCallsDoNotDifferByTheTimeInTheirNames(t *testing.T) {
	call := func(age time.Duration, content string) string {
		dir := t.TempDir()
		name := "sample_" + time.Now().Add(-age).Format("20060102_150405") + "_image.nii"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}

	cold := call(time.Minute, "voxels")
	if name := firstDifference(cold, call(0, "voxels")); name != "" {
		t.Errorf("equal files differ in %s", name)
	}
	if name := firstDifference(cold, call(0, "others")); name != "sample_image.nii" {
		t.Errorf("different files differ in %q", name)
	}
}
