package lake

import (
	"context"
	"slices"

	"hone/api"
)

// Usage returns the size of each top-level folder. It lists every file, so it takes minutes on a large lake.
func (l *Lake) Usage(ctx context.Context) ([]api.DiskUse, error) {
	var folders []string
	for _, kind := range kinds {
		if !slices.Contains(folders, kind.folder) {
			folders = append(folders, kind.folder)
		}
	}
	var usage []api.DiskUse
	for _, folder := range append(folders, snapshotFolder, "staging") {
		use := api.DiskUse{Kind: folder}
		if err := l.walk(ctx, folder, func(_ string, bytes int64) { use.Files, use.Bytes = use.Files+1, use.Bytes+bytes }); err != nil {
			return nil, err
		}
		usage = append(usage, use)
	}
	return usage, nil
}
