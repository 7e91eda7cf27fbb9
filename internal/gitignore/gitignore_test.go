package gitignore

import (
	"os"
	"path/filepath"
	"testing"
)

func rulesOf(dir string) string {
	content, _ := os.ReadFile(filepath.Join(dir, File))
	return string(content)
}

func TestTheUsersRulesStay(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, File), []byte("build"), 0o644); err != nil {
		t.Fatal(err)
	}

	All(dir)
	Entries(dir, "ca.key")
	Entries(dir, "ca.key", "lake")

	if want := "build\n/ca.key\n/lake\n"; rulesOf(dir) != want {
		t.Errorf("the rules are %q, want %q", rulesOf(dir), want)
	}
}
