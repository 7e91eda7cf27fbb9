package lake

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/internal/invalid"
	"hone/loop"
)

// Kind is the type of object that a key names.
type Kind uint8

// The kinds of object.
const (
	Pack Kind = iota
	SamplePack
	CompressedPack
	Part
	Manifest
	Addresses
	Evidence
	ManifestDelta
	AddressDelta
	Run
)

// kindLayout is the top-level folder and the file extension of a kind's keys.
type kindLayout struct{ folder, ext string }

var kinds = [...]kindLayout{
	SamplePack:     {"packs", "samples.tar"},
	CompressedPack: {"packs", "tar.zst"},

	Pack:      {"packs", "tar"},
	Part:      {"parts", "parquet"},
	Manifest:  {"manifests", "ndjson"},
	Addresses: {"manifests", "addresses"},
	Evidence:  {"evidence", "bin"},

	ManifestDelta: {"manifests", "delta"},
	AddressDelta:  {"manifests", "addresses.delta"},
	Run:           {"parts", "run"},
}

// IsPack reports whether the kind is any of the forms of a pack.
func (k Kind) IsPack() bool { return kinds[k].folder == kinds[Pack].folder }

// Key is the name of an object (C16): its kind, the lake epoch in which it was
// put, and the SHA-256 of its bytes, or for a SamplePack of its samples' keys and digests.
type Key struct {
	Kind   Kind
	Epoch  uint64
	Digest loop.Digest
	// Compressed is set if an object of the folder manifests is a Zstandard file. Its name then ends in compressedSuffix.
	Compressed bool
}

const compressedSuffix = ".zst"

// folder returns the directory that contains the object.
func (k Key) folder() string {
	return fmt.Sprintf("%s/%d/%02x", kinds[k.Kind].folder, k.Epoch, k.Digest[0])
}

// String is the key as references hold it, e.g. "packs/1/ab/ab12….tar".
func (k Key) String() string {
	key := k.folder() + "/" + hex.EncodeToString(k.Digest[:]) + "." + kinds[k.Kind].ext
	if k.Compressed {
		key += compressedSuffix
	}
	return key
}

// ParseKey is the inverse of String. It rejects anything that String would not produce, and thus any path that could
// escape the lake.
func ParseKey(key string) (Key, error) {
	parts := strings.Split(key, "/") // KIND/EPOCH/HH/DIGEST.EXT
	if len(parts) == 4 {
		digits, ext, _ := strings.Cut(parts[3], ".")
		compressed := false
		if parts[0] == kinds[Manifest].folder {
			ext, compressed = strings.CutSuffix(ext, compressedSuffix)
		}

		kind := slices.Index(kinds[:], kindLayout{parts[0], ext})
		epoch, err := strconv.ParseUint(parts[1], 10, 64)
		if kind >= 0 && err == nil && len(digits) == 2*len(loop.Digest{}) {
			// Formatting the key again also checks HH, and rejects upper-case digits and leading zeros.
			k := Key{Kind: Kind(kind), Epoch: epoch, Compressed: compressed}
			if _, err := hex.Decode(k.Digest[:], []byte(digits)); err == nil && k.String() == key {
				return k, nil
			}
		}
	}

	return Key{}, invalid.Errorf("key", "%q is not the key of an object", key).
		WithRemedy("KIND/EPOCH/HH/DIGEST.EXT, as references hold it")
}
