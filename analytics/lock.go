//go:build duckdb_arrow && cgo

package analytics

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"hone/internal/filelock"
)

// lockDir locks the directory for this process. DuckDB locks its files too, but only its message text distinguishes a
// locked file from a damaged one, and a damaged file is deleted.
func lockDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock: %w", err)
	}
	if err := filelock.TryLock(f); err != nil {
		_ = f.Close()
		if errors.Is(err, filelock.ErrLocked) {
			return nil, fmt.Errorf("lock %s: another process is using it: %w", dir, err)
		}
		return nil, fmt.Errorf("lock %s: its file system does not support locks, choose another: %w", dir, err)
	}
	return f, nil
}
