package sample

import (
	"encoding/hex"
	"strings"

	"hone/internal/invalid"
)

// Digest is a SHA-256 hash.
type Digest [32]byte

// String formats the digest as "sha256:" followed by 64 hex digits.
func (d Digest) String() string { return "sha256:" + hex.EncodeToString(d[:]) }

// IsZero reports whether the digest is unset.
func (d Digest) IsZero() bool { return d == Digest{} }

// MarshalText encodes the digest as String does, so it is a string in JSON.
func (d Digest) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText decodes the digest with ParseDigest.
func (d *Digest) UnmarshalText(text []byte) error {
	parsed, err := ParseDigest(string(text))
	if err != nil {
		return err
	}
	*d = parsed
	return nil
}

// ParseDigest parses "sha256:<64 lower-case hex digits>".
func ParseDigest(s string) (Digest, error) {
	var d Digest
	digits, ok := strings.CutPrefix(s, "sha256:")
	if ok && len(digits) == 2*len(d) && !strings.ContainsAny(digits, "ABCDEF") {
		if _, err := hex.Decode(d[:], []byte(digits)); err == nil {
			return d, nil
		}
	}
	return Digest{}, invalid.Errorf("digest", "%q is not a digest", s).WithRemedy("sha256: and 64 lower-case hex digits")
}
