package lake

import (
	"os"
	"path/filepath"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

// C26: one wrong bit in a base is noticed, also after its checksum was cached. The repaired base is used again.
func TestDamageAfterVerificationIsNoticed(t *testing.T) {
	l, ctx := unsynced(t), t.Context()
	const rows = 20_000
	entries := lists.Tabulate(rows, func(i int) entry {
		return entry{manifestRow(loop.Train, 1, 0, uint64(i)), loop.Address{Key: packKey(0), Offset: int64(i) * 1024, Length: 1024}}
	})
	manifest, addresses, err := l.WriteManifest(ctx, 1, "loop", rows, pairs(entries))
	if err != nil || addresses.Bytes < minChecksumBytes {
		t.Fatalf("%+v: %v", addresses, err)
	}

	for _, restarted := range []bool{false, true} {
		for _, object := range []loop.Object{manifest, addresses} {
			if restarted {
				l.checksums.Clear()
			}
			for _, intact := range []bool{false, true, false, true} {
				flipBit(t, filepath.Join(l.dir, object.Key))
				_, _, stored, err := l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", rows, []Copied{{Count: rows}}, pairs(nil))
				if err != nil || stored != intact {
					t.Errorf("%s, restarted %v, intact %v: stored %v (%v)", object.Key, restarted, intact, stored, err)
				}
			}
		}
	}
}

func flipBit(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)/2] ^= 1
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
