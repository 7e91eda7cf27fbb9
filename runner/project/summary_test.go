package project

import (
	"testing"

	"hone/runner/project/foldertest"
)

func TestACloneDiffersOnlyInFilesThatMayBeRead(t *testing.T) {
	for edited, want := range map[string]string{
		".env":          "",
		"thoughts.md":   "",
		"fit.R":         "fit.R",
		"lib/new.py":    "lib/new.py",
		"prompts/a.txt": "prompts/",
	} {
		original := completeRun(t, newProject(t, "prompts/a.txt", ".env")).Summary()
		p := newProject(t, "prompts/a.txt", ".env")
		foldertest.Edit(t, edited)

		clone := completeRun(t, p)

		if got := clone.FirstDifference(clone.Summary(), original); got != want {
			t.Errorf("after an edit of %s: got %q, want %q", edited, got, want)
		}
	}
}
