package state

import (
	"path"
	"strings"

	"hone/loop"
)

// A version's Manifest has the key of the stored object, but the digest and size of the manifest as clients receive it.
// They differ from the object's if that is a delta or compressed. A delta of a large version is published without them,
// since they would cost a pass over all rows; the key already commits to the content, through the keys of the bases.
// The first request that needs them records them (C26).

// RecordDigest gives a version the digest and size of its manifest. It is idempotent. Result: Configured.
type RecordDigest struct {
	Name     string      `cbor:"1,keyasint"`
	Version  int         `cbor:"2,keyasint"`
	Manifest loop.Object `cbor:"3,keyasint"`
}

// AwaitsDigest reports whether the digest and size of the version's manifest have yet to be computed.
func (v *DatasetVersion) AwaitsDigest() bool { return v.Base != 0 && v.Manifest.Digest.IsZero() }

// VersionsAwaitingDigests returns copies of the versions for which AwaitsDigest holds.
func (s *State) VersionsAwaitingDigests() (awaiting []*DatasetVersion) {
	for _, name := range s.Datasets() {
		for _, v := range s.datasets[name] {
			if v.AwaitsDigest() {
				awaiting = append(awaiting, new(*v))
			}
		}
	}
	return awaiting
}

func (s *State) recordDigest(c *RecordDigest) Event {
	v, ok := s.Dataset(c.Name, c.Version)
	switch {
	case !ok || c.Version == 0:
		return *s.DatasetNotFound(c.Name, c.Version)
	case v.Manifest == c.Manifest:
		return Configured{Duplicate: true}
	case !v.AwaitsDigest() || c.Manifest.Key != v.Manifest.Key || c.Manifest.Rows != v.Manifest.Rows:
		return *refused(Conflict, "manifest", "%s@%d has another manifest", c.Name, c.Version)
	case c.Manifest.Digest.IsZero():
		return *refused(Invalid, "manifest", "there is no digest")
	}

	s.mutableDataset(DatasetName{c.Name, c.Version}).Manifest = c.Manifest
	return Configured{}
}

// isSameManifest reports whether two manifests are known to have the same content.
func isSameManifest(a, b *loop.Object) bool {
	if a.Digest.IsZero() || b.Digest.IsZero() {
		return path.Base(a.Key) == path.Base(b.Key) // equal deltas, whatever their epochs
	}
	return a.Digest == b.Digest
}

func isCompressed(o *loop.Object) bool { return strings.HasSuffix(o.Key, ".zst") }

// admitWholeManifest is admitObject for a manifest that is no delta.
func (s *State) admitWholeManifest(o *loop.Object) *Refused {
	if !isCompressed(o) {
		return s.admitObject("manifest", o)
	}
	if o.Digest.IsZero() {
		return refused(Invalid, "manifest.digest", "there is none")
	}
	return s.admitKey("manifest.key", o.Key)
}
