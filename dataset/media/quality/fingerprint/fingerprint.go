package fingerprint

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/bits"
)

// Digest identifies content. With 96 bits, two of a billion samples collide with a probability below 1e-11.
type Digest [12]byte

// Hash is a similarity hash: similar content differs in few bits.
type Hash [4]uint64

// HashBits is the length of a [Hash].
const HashBits = 256

// Distance returns the number of bits in which two hashes differ.
func (h *Hash) Distance(o *Hash) int {
	return bits.OnesCount64(h[0]^o[0]) + bits.OnesCount64(h[1]^o[1]) +
		bits.OnesCount64(h[2]^o[2]) + bits.OnesCount64(h[3]^o[3])
}

// Within masks a hash with the digest of a group. Distances within the group are unchanged, and hashes of different
// groups become unrelated.
func (h Hash) Within(group []byte) Hash {
	mask := sha256.Sum256(group)
	for i := range h {
		h[i] ^= binary.BigEndian.Uint64(mask[8*i:])
	}
	return h
}

// Tone holds what a perceptual hash ignores: an image's mean red, green and blue in 8-bit levels, and its contrast in
// steps of an eighth of an octave. Lighting and colour are often factors, so the same scene by day and by night is not
// a duplicate. The tone of a text is zero or [TextTone].
type Tone [4]uint8

// toneTolerance is the largest difference between the tones of near duplicates.
var toneTolerance = Tone{6, 6, 6, 2}

// Fingerprint describes one sample.
type Fingerprint struct {
	Digest Digest
	// Near reports whether the remaining fields are set. Otherwise only exact copies match.
	Near bool
	Hash Hash
	Tone Tone
	// Distance is the largest Hamming distance at which this sample is a duplicate of a kept one.
	Distance uint8
}

// So that a search need not compare a hash with all others, it considers only candidates. The first word of a hash is
// split into three blocks, and a candidate differs in at most one bit of some block. That includes all hashes whose
// first words differ in at most five bits (multi-index hashing: Norouzi, Punjani and Fleet, CVPR 2012).
const blocks = 3

// blockStart has the first bit of each block, and the end of the last.
var blockStart = [blocks + 1]int{0, 22, 43, 64}

// Matches reports whether f is a duplicate of kept: an exact copy, or a candidate within f.Distance that has a similar
// tone.
func (f *Fingerprint) Matches(kept *Fingerprint) bool {
	if f.Digest == kept.Digest {
		return true
	}
	return f.Near && kept.Near && f.near(&kept.Hash, kept.Tone)
}

// near reports whether a hash and tone are within f's tolerances, and the hash is a candidate: see [blocks].
func (f *Fingerprint) near(h *Hash, t Tone) bool {
	if f.Hash.Distance(h) > int(f.Distance) {
		return false
	}

	for i, tolerance := range toneTolerance {
		if max(f.Tone[i], t[i])-min(f.Tone[i], t[i]) > tolerance {
			return false
		}
	}

	for b := range blocks {
		length := blockStart[b+1] - blockStart[b]
		differing := ((f.Hash[0] ^ h[0]) >> blockStart[b]) & (1<<length - 1)
		if bits.OnesCount64(differing) <= 1 {
			return true
		}
	}
	return false
}

// An encoded fingerprint begins with its format. A change of how hashes are computed must show in the stored form, as
// [TextTone] does, because a running campaign compares new samples with stored fingerprints.
const (
	formatExact = 1
	formatNear  = 2

	exactBytes = 1 + len(Digest{})
	nearBytes  = exactBytes + HashBits/8 + len(Tone{}) + 1
)

// Encode returns the stored form: the format, the digest, and then hash, tone and distance if they are set.
func (f *Fingerprint) Encode() []byte {
	if !f.Near {
		return append([]byte{formatExact}, f.Digest[:]...)
	}
	b := append(append(make([]byte, 0, nearBytes), formatNear), f.Digest[:]...)
	for _, word := range f.Hash {
		b = binary.BigEndian.AppendUint64(b, word)
	}
	return append(append(b, f.Tone[:]...), f.Distance)
}

// Decode is the inverse of [Fingerprint.Encode].
func Decode(b []byte) (Fingerprint, error) {
	exact := len(b) == exactBytes && b[0] == formatExact
	if !exact && (len(b) != nearBytes || b[0] != formatNear) {
		return Fingerprint{}, fmt.Errorf("%.16x (%d bytes) is not a fingerprint that this build can read", b, len(b))
	}

	f := Fingerprint{Digest: Digest(b[1:exactBytes]), Near: !exact}
	if f.Near {
		b = b[exactBytes:]
		for i := range f.Hash {
			f.Hash[i] = binary.BigEndian.Uint64(b)
			b = b[8:]
		}
		f.Tone = Tone(b)
		f.Distance = b[len(Tone{})]
	}
	return f, nil
}
