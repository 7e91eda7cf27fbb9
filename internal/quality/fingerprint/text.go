package fingerprint

import (
	"math"
	"slices"
	"unicode"
)

// Shingles are runs of characters, so they need no word boundaries. Unrelated long texts share most short shingles,
// and therefore get longer ones (Leskovec, Rajaraman and Ullman, Mining of Massive Datasets, section 3.2.2).
const (
	shortShingle = 4
	longShingle  = 9
	// longText is the number of characters from which a text gets long shingles.
	longText = 1000
	// minText is the number of characters below which a text has no hash.
	minText = 20
	// maxText is the number of bytes above which a text has no hash. It bounds the time and memory for one sample.
	maxText = 1 << 20
)

// HashText returns the 1-bit MinHash (Li and König, WWW 2010) of a text's shingles. Two texts with Jaccard similarity
// J differ in 128(1-J) bits on average. Case, punctuation and spacing are ignored. ok is false for a very short or
// very long text.
func HashText(text string) (h Hash, ok bool) {
	if len(text) > maxText {
		return h, false
	}
	characters := normalise(text)
	if len(characters) < minText {
		return h, false
	}
	length := shortShingle
	if len(characters) >= longText {
		length = longShingle
	}
	shingles := make([]uint64, len(characters)-length+1)
	for i := range shingles {
		for _, c := range characters[i : i+length] {
			shingles[i] = mix(shingles[i] + uint64(c))
		}
	}
	slices.Sort(shingles)
	shingles = slices.Compact(shingles)
	for bit := range HashBits {
		seed, least := mix(uint64(bit)), uint64(math.MaxUint64)
		for _, s := range shingles {
			least = min(least, mix(s^seed))
		}
		h[bit/64] |= least & 1 << (bit % 64)
	}
	return h, true
}

// normalise lowers the case, and replaces each run of punctuation and spaces between words by one space.
func normalise(text string) (characters []rune) {
	gap := false
	for _, c := range text {
		if unicode.IsSpace(c) || unicode.IsPunct(c) {
			gap = len(characters) > 0
			continue
		}
		if gap {
			characters, gap = append(characters, ' '), false
		}
		characters = append(characters, unicode.ToLower(c))
	}
	return characters
}

// mix is one step of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
