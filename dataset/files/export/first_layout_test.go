package export

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
)

// The layout export/1 had its metadata beside the shards. Such a folder is neither changed nor continued.
func TestAnExportInTheFirstLayoutIsRefused(t *testing.T) {
	for _, metadata := range []string{descriptionFile, journalFile} {
		s := newFakeServer(t, 20, 20, 10)
		o := Options{Dir: t.TempDir(), Format: "webdataset", ShardSamples: 10, ShardBytes: 1 << 20}
		head := `{"hone":"export/1","dataset":"loop@2","manifest_sha256":"` + s.header.Manifest.String() + `","format":"webdataset"}`
		for name, content := range map[string]string{metadata: head + "\n", "loop-000000.tar": "samples"} {
			if err := os.WriteFile(filepath.Join(o.Dir, name), []byte(content), 0o666); err != nil {
				t.Fatal(err)
			}
		}

		before := files(t, o.Dir)
		_, err := s.export(t, o)
		if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "choose another directory") {
			t.Errorf("with %s: %v; want a conflict with its remedy", metadata, err)
		}
		equalFiles(t, "with "+metadata, o.Dir, before)
	}
}
