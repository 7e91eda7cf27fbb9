package fsync

import (
	"errors"
	"os"
)

// Dir syncs the directory at path. Its error names the operation and the path.
func Dir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
