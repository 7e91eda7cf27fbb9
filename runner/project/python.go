package project

import (
	"errors"
	"io/fs"
	"os"

	root "hone"
)

// WritePython replaces dir by this binary's version of the Python package.
func WritePython(dir string) error {
	source, err := fs.Sub(root.Python, "python/src")
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(dir), os.CopyFS(dir, source))
}
