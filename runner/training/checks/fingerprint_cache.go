package checks

import (
	"bytes"
	"encoding/gob"
	"image"
	"maps"
	"os"

	"github.com/google/renameio/v2"

	"hone/dataio/export"
	"hone/loop"
)

// This file saves a night from decoding the samples of all earlier nights. A lost cache costs only time.

// fingerprintCache is valid for test images of the same sizes: a sample of another size has no fingerprint.
type fingerprintCache struct {
	Sizes    map[image.Point]bool
	BySample map[loop.Digest]loop.Digest
}

func (t *Tests) loadFingerprints() {
	var cache fingerprintCache
	content, _ := os.ReadFile(t.CacheFile)
	if gob.NewDecoder(bytes.NewReader(content)).Decode(&cache) != nil || !maps.Equal(cache.Sizes, t.sizes) {
		return
	}
	for sample, fingerprint := range cache.BySample {
		t.fingerprints.Store(sample, fingerprint)
	}
}

func (t *Tests) saveFingerprints(examples []export.Example, fingerprints []loop.Digest) {
	if t.CacheFile == "" {
		return
	}
	cache := fingerprintCache{Sizes: t.sizes, BySample: map[loop.Digest]loop.Digest{}}
	for i, example := range examples {
		if !example.IsReal {
			cache.BySample[example.Digest] = fingerprints[i]
		}
	}

	var content bytes.Buffer
	if gob.NewEncoder(&content).Encode(cache) == nil {
		_ = renameio.WriteFile(t.CacheFile, content.Bytes(), 0o644)
	}
}
