package report

import (
	"fmt"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// Save writes the report to a file atomically.
func Save(path string, n *Numbers) error {
	file, err := renameio.NewPendingFile(path,
		renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(0o644))
	if err == nil {
		defer file.Cleanup()
		err = n.WriteHTML(file)
	}
	if err == nil {
		err = file.CloseAtomicallyReplace()
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
