package sample

import (
	"crypto/sha256"
	"encoding/binary"
)

// SampleSeed returns the random seed of one attempt at one sample (C5): the first 8 bytes, big-endian, of
// SHA-256 over a tag, the campaign seed and the sample's name. All of a generator's randomness derives from
// it. The scenario does not, so every attempt has the same scenario.
func SampleSeed(campaignSeed uint64, name Name) uint64 {
	return HashInts("hone/seed/1", campaignSeed, uint64(name.Domain), uint64(name.Round),
		uint64(name.Component), name.Index, uint64(name.Attempt))
}

// HashInts hashes a tag and some numbers to 64 bits.
func HashInts(tag string, values ...uint64) uint64 {
	h := sha256.New()
	h.Write([]byte(tag))
	var b [8]byte
	for _, v := range values {
		binary.BigEndian.PutUint64(b[:], v)
		h.Write(b[:])
	}
	var sum [sha256.Size]byte
	return binary.BigEndian.Uint64(h.Sum(sum[:0]))
}

// Mix64 is the finaliser of splitmix64 (Steele, Lea and Flood 2014).
func Mix64(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
