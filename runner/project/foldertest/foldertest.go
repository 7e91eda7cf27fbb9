// Package foldertest creates and edits the folders of projects in tests.
package foldertest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Must ends a test after an error.
func Must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// EnterEmptyProject makes a new project folder the working directory. Its parent belongs to the test too.
func EnterEmptyProject(t *testing.T) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "project")
	Must(t, os.MkdirAll(filepath.Join(dir, ".hone"), 0o755))
	t.Chdir(dir)
}

// AppendTo appends text to a file. It creates the file and its folders if necessary.
func AppendTo(t *testing.T, name, text string) {
	t.Helper()
	Must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	Must(t, err)
	_, err = f.WriteString(text)
	Must(t, errors.Join(err, f.Close()))
}

// Edit changes the content and the size of each file, or creates it.
func Edit(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		AppendTo(t, name, "x")
	}
}
