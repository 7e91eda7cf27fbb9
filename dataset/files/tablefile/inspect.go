package tablefile

import (
	"archive/zip"
	"cmp"
	"context"
	"encoding/json"

	"github.com/klauspost/compress/zstd"

	"hone/internal/invalid"
)

// loadArchive reads a ZIP archive: the summaries of the samples in a log of Inspect, or else a workbook.
func (f *TableFile) loadArchive(ctx context.Context, part, path, name string, options ReadOptions) error {
	members := map[string]*zip.File{}
	if archive, err := zip.OpenReader(path); err == nil { // loadWorkbook reports an error
		defer archive.Close()
		archive.RegisterDecompressor(zstd.ZipMethodWinZip, zstd.ZipDecompressor())
		for _, member := range archive.File {
			members[member.Name] = member // a later one replaces an earlier
		}
	}

	summaries := members["summaries.json"]
	if summaries == nil && members["_journal/start.json"] == nil {
		return f.loadWorkbook(ctx, part, path, name, options.Sheet)
	}
	if status := inspectStatus(members["header.json"]); status != "success" || summaries == nil {
		return invalid.Errorf(name, "Inspect's evaluation is incomplete, with the status %q", cmp.Or(status, "started")).
			WithRemedy("run it again, or finish it with inspect eval-retry")
	}

	rows, err := summaries.Open()
	if err != nil {
		return err
	}
	defer rows.Close()
	return f.loadJSON(ctx, part, name, rows, options)
}

// inspectStatus returns the status in a log's header, or "" if there is none.
func inspectStatus(header *zip.File) string {
	if header == nil {
		return ""
	}
	content, err := header.Open()
	if err != nil {
		return ""
	}
	defer content.Close()

	var log struct{ Status string }
	_ = json.NewDecoder(ValidJSON(content)).Decode(&log)
	return log.Status
}
