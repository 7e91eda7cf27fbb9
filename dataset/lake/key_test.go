package lake

import (
	"path/filepath"
	"strings"
	"testing"
)

const zeroSum = "0000000000000000000000000000000000000000000000000000000000000000"

var invalidKeys = []string{
	"",
	"/",
	"packs",
	"../../etc/passwd",
	"packs/1/ab/../../../x.tar",
	"/packs/1/00/" + zeroSum + ".tar",
	"packs/1/ab/" + zeroSum + ".tar", // the folder is not the start of the digest
	"packs/01/00/" + zeroSum + ".tar",
	"packs/-1/00/" + zeroSum + ".tar",
	"packs/+1/00/" + zeroSum + ".tar",
	"packs/1/00/" + zeroSum + ".parquet",
	"packs/1/00/" + zeroSum + ".tar/x",
	"packs/1/00/" + zeroSum + ".tar.tar",
	"packs/1/00/" + zeroSum,
	"packs/1/00/" + zeroSum[1:] + ".tar",
	"packs/1/00/" + zeroSum + "00.tar",
	"packs/99999999999999999999999/00/" + zeroSum + ".tar",
	"packs/1/00/" + zeroSum[:62] + "AB.tar",
	"tmp/1/00/" + zeroSum + ".tar",
	"staging/w/u/samples.tar",
	"packs\\1\\00\\" + zeroSum + ".tar",
}

// C16
func TestAnInvalidKeyIsRejectedByEveryReader(t *testing.T) {
	l := openLake(t)

	for _, key := range invalidKeys {
		_, _, pathErr := l.Path(t.Context(), key)
		_, _, openErr := l.OpenObject(t.Context(), key)

		checkRejected(t, "parse "+key, errorOf(ParseKey(key)))
		checkRejected(t, "read "+key, errorOf(l.Read(t.Context(), key)))
		checkRejected(t, "find the path of "+key, pathErr)
		checkRejected(t, "open "+key, openErr)
	}
}

// An accepted key is canonical, and stays within the lake's directory.
func FuzzParseKey(f *testing.F) {
	for _, key := range invalidKeys {
		f.Add(key)
	}
	for kind := range kinds {
		f.Add(Key{Kind: Kind(kind), Epoch: 3}.String())
	}

	f.Fuzz(func(t *testing.T, key string) {
		parsed, err := ParseKey(key)
		if err != nil {
			return
		}

		if parsed.String() != key {
			t.Errorf("got %q after parsing, want %q", parsed, key)
		}
		if !filepath.IsLocal(key) || strings.Contains(key, "..") {
			t.Errorf("%q is accepted, but may leave the directory", key)
		}
	})
}
