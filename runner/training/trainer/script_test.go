package trainer

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"hone/runner/project/foldertest"
)

func TestEachRestartKeepsTheEarlierResults(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	for range 2 {
		foldertest.Edit(t, "c/round-1/last.pt")
		foldertest.Must(t, (&Runner{Stderr: io.Discard}).ClearResults("c", "c/round-1"))
	}

	kept, _ := filepath.Glob("c/*/last.pt")
	if left, err := os.ReadDir("c/round-1"); err != nil || len(left) > 0 || len(kept) != 2 {
		t.Errorf("kept %q and left %v (%v), want two checkpoints and an empty folder", kept, left, err)
	}
}
