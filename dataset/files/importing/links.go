package importing

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hone/internal/filetree"
)

// rootFiles opens the files within a root. Unlike [os.Root], it follows a link to an absolute path within the root.
type rootFiles struct{ root *os.Root }

// Open implements [fs.FS].
func (r rootFiles) Open(name string) (fs.File, error) { return inRoot(r.root, name, r.open) }

func (r rootFiles) open(name string) (fs.File, error) {
	file, err := r.root.Open(name)
	if err != nil {
		return nil, err
	}
	return file, nil
}

// Stat implements [fs.StatFS].
func (r rootFiles) Stat(name string) (fs.FileInfo, error) { return inRoot(r.root, name, r.root.Stat) }

// inRoot calls a method of root. If that rejects a link whose target is within the root, it passes the target instead.
// The root checks that path too, so a link that changes meanwhile cannot lead out of it.
func inRoot[T any](root *os.Root, name string, method func(string) (T, error)) (T, error) {
	result, rejection := method(name)
	if !escapesRoot(rejection) {
		return result, rejection
	}

	dir, err := filetree.RealPath(root.Name())
	if err != nil {
		return result, err
	}
	target, err := filetree.RealPath(filepath.Join(dir, name))
	if err != nil {
		return result, err
	}
	if relative, err := filepath.Rel(dir, target); err == nil && filepath.IsLocal(relative) {
		return method(relative)
	}
	return result, rejection
}

// escapesRoot recognises the error for a path that leaves an [os.Root], which package os does not export.
func escapesRoot(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), "path escapes from parent")
}
