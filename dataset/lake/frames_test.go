package lake

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"hone/internal/lists"
	"hone/loop"
)

// writeCompressedVersions stores a manifest of several frames, and a delta that replaces one row and doubles the rows.
func writeCompressedVersions(t *testing.T) (l *Lake, base, delta version) {
	l = openUnsynced(t)
	entries := lists.Tabulate(2*minCompressedRows, func(i int) entry {
		e := trainingEntry(i, byte(i/512))
		e.row.Digest = sha256.Sum256(fmt.Append(nil, i))
		return e
	})

	base = writeVersion(t, l, slices.Clone(entries[:minCompressedRows]))
	entries[7].row.Name.Attempt = 1
	return l, base, writeNextVersion(t, l, base, entries)
}

// C26
func TestACompressedManifestReadsLikeAPlainOne(t *testing.T) {
	l, base, delta := writeCompressedVersions(t)
	plainLake := openUnsynced(t)

	for _, v := range []version{base, delta} {
		plain := writeVersion(t, plainLake, v.entries).manifest
		if v.manifest.Digest != plain.Digest || v.manifest.Bytes != plain.Bytes || !strings.HasSuffix(v.manifest.Key, ".zst") {
			t.Errorf("got the manifest %+v, want the content of %+v", v.manifest, plain)
		}
		checkRowsFrom(t, l, v, 0)
		checkRowsFrom(t, l, v, len(v.entries)-700)

		var want []loop.ManifestRow
		for i := 7; i < len(v.entries); i += 511 {
			want = append(want, v.entries[i].row)
		}
		got, err := l.Rows(t.Context(), v.manifest.Key, lists.Map(want, func(r loop.ManifestRow) loop.Name { return r.Name }))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("the search found other rows: %v", err)
		}
	}
}

func TestACompressedManifestIsAnOrdinaryZstandardFile(t *testing.T) {
	l, base, _ := writeCompressedVersions(t)
	stored, err := os.ReadFile(localPath(l, base.manifest.Key))
	must(t, err)
	decoder, err := zstd.NewReader(bytes.NewReader(nil))
	must(t, err)
	defer decoder.Close()

	content, err := decoder.DecodeAll(stored, nil)

	if err != nil || sha256.Sum256(content) != base.manifest.Digest || len(stored) > len(content)/4 {
		t.Errorf("%d bytes decode to %d other bytes: %v", len(stored), len(content), err)
	}
}

func TestDamageToACompressedBaseIsFoundWithTheDigest(t *testing.T) {
	l, base, delta := writeCompressedVersions(t)
	path := localPath(l, base.manifest.Key)
	info, err := os.Stat(path)
	must(t, err)

	for _, at := range []int64{0, 9, info.Size() / 2, info.Size() - 1} {
		flipBit(t, path, at)
		if _, isIntact, err := l.HashManifest(t.Context(), delta.manifest, delta.addresses.Key); isIntact || err != nil {
			t.Errorf("damage at byte %d: intact = %t, %v", at, isIntact, err)
		}
		flipBit(t, path, at)
	}
}
