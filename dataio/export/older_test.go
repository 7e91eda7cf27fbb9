package export

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hone/loop"
)

// An export that an older hone made stays as it is: whole, it is verified; damaged or
// only begun, the words say what to do.
func TestOlderExports(t *testing.T) {
	for _, format := range sharded {
		s := newFakeServer(t, 20, 20, 10)
		o := Options{Dir: t.TempDir(), Format: format, ShardSamples: 10, ShardBytes: 1 << 20}
		if _, err := s.export(t, o); err != nil {
			t.Fatal(err)
		}

		// It had everything in one directory, no order, and seeds without a sign.
		older := strings.NewReplacer(currentLayout, legacyLayout, `  "order": "shuffled",`+"\n", "", `  "order_seed": 0,`+"\n", "", `"seed": 7`, `"seed": 18446744073709551609`)
		description := files(t, o.Dir)[descriptionFile]
		if err := errors.Join(os.RemoveAll(o.Dir+aboutSuffix), os.WriteFile(filepath.Join(o.Dir, descriptionFile), []byte(older.Replace(description)), 0o666)); err != nil {
			t.Fatal(err)
		}

		before := files(t, o.Dir)
		s.limit(-1)
		o.ShardSamples = 0
		if out, err := s.export(t, o); err != nil || out.Samples != 20 || s.sent != 0 {
			t.Errorf("%s: exported again: %v, %d samples fetched", format, err, s.sent)
		}

		equalFiles(t, format+", verified", o.Dir, before)
		shard := filepath.Join(o.Dir, "loop-000001."+formats[format].ext)
		if err := os.Truncate(shard, 100); err != nil {
			t.Fatal(err)
		}
		if _, err := s.export(t, o); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "loop-000001."+formats[format].ext+" in "+o.Dir+" is damaged") {
			t.Errorf("%s, damaged: %v", format, err)
		}

		o.Dir = t.TempDir()
		head := `{"hone":"export/1","dataset":"loop@2","manifest_sha256":"` + s.header.Manifest.String() + `","format":"` + format + `"}` + "\n"
		if err := os.WriteFile(filepath.Join(o.Dir, journalFile), []byte(head), 0o666); err != nil {
			t.Fatal(err)
		}
		if _, err := s.export(t, o); !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), "an unfinished export by an older hone") {
			t.Errorf("%s, begun: %v", format, err)
		}
	}
}
