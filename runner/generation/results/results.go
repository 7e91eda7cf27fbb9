package results

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"hone/api"
	"hone/server/report"
)

// SaveSpace writes a campaign's fitted space into dir, and returns its path, or "" if no round is tilted.
func SaveSpace(ctx context.Context, client *api.Client, campaign, dir string) (string, error) {
	document, err := report.FittedSpace(ctx, client, campaign)
	if err != nil || document == nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}

	// Use the first of space.yaml, space-2.yaml, ... that is free or already has this document.
	path := filepath.Join(dir, "space.yaml")
	for n := 2; ; n++ {
		existing, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			existing = document
			err = renameio.WriteFile(path, document, 0o644)
		}
		if err != nil {
			return "", err
		}
		if bytes.Equal(existing, document) {
			return path, nil
		}
		path = filepath.Join(dir, fmt.Sprintf("space-%d.yaml", n))
	}
}
