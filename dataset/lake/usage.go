package lake

import (
	"context"

	"hone/api"
)

// Usage returns the size of each top-level folder. It lists every file, so it takes minutes on a large lake.
func (l *Lake) Usage(ctx context.Context) ([]api.DiskUse, error) {
	var usage []api.DiskUse
	for _, folder := range []string{"packs", "parts", "manifests", "evidence", snapshotFolder, "staging"} {
		use := api.DiskUse{Kind: folder}
		err := l.walk(ctx, folder, func(_ string, file fileInfo) bool {
			use.Files++
			use.Bytes += file.bytes
			return true
		})
		if err != nil {
			return nil, err
		}
		usage = append(usage, use)
	}
	return usage, nil
}
