package fingerprint

import (
	"math"
	"slices"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"hone/loop/sample"
)

// This file computes the similarity hash of a text. The text is treated as the set of its shingles: all overlapping
// runs of a few characters. For each of 256 hash functions, MinHash finds the shingle with the least hash, and keeps
// that hash's lowest bit. Two texts have the same least shingle with a probability equal to their Jaccard similarity,
// the share of their shingles that they have in common, so similar texts agree in most bits.

// Shingles are runs of characters, so they need no word boundaries. Unrelated long texts share most short shingles,
// and therefore get longer ones (Leskovec, Rajaraman and Ullman, Mining of Massive Datasets, section 3.2.2).
const (
	shortShingle = 4
	longShingle  = 9
	// longText is the number of characters from which a text gets long shingles.
	longText = 1000
	// minText is the number of characters (for HashParts, of bytes) below which a text has no hash.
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
	return minHash(characters, 0), true
}

// TextTone marks a stored fingerprint as made by [HashParts]; one from [HashText] has the zero Tone. A text has no
// other use for its tone. The two are close enough to match, because both functions give a short text the same hash.
var TextTone = Tone{1}

// A part of more than longPart characters also has edgeLength characters at each end hashed alone. bench/GATES.md has
// the measurements behind that length.
const (
	longPart   = 320
	edgeLength = 96
)

// Part is a part of a text.
type Part struct {
	Text string
	// Answer is set if a model wrote all of the text. The ends of a long part are hashed alone in case one is a
	// question about a shared document. An answer has no such question, so it is only hashed whole.
	Answer bool
}

// HashParts hashes a text of several parts, such as the turns of a conversation. Besides what [HashText] ignores, it
// ignores Unicode's normal forms. ok is false for a very short or very long text.
//
// The hash is the exclusive or of the parts' MinHashes, so that a shared prompt or document, however long, does not
// make two texts near. Take two questions about one document:
//
//	first  = hash(document) ^ hash(question 1)
//	second = hash(document) ^ hash(question 2)
//
// The bits in which they differ are first ^ second, from which the document drops out. A question may also be in one
// part with the document, so the two ends of a long part are hashed as further pieces.
func HashParts(parts []Part) (h Hash, ok bool) {
	size := 0
	normalisedBytes := 0
	salt := uint64(0)
	for _, part := range parts {
		size += len(part.Text)
		if size > maxText {
			return Hash{}, false
		}

		characters, bytes := normalisePart(part.Text)
		normalisedBytes += bytes // so that an ideograph counts as several letters
		if len(characters) == 0 {
			continue
		}

		pieces := [][]rune{characters}
		if n := len(characters); n > longPart && !part.Answer {
			pieces = append(pieces, characters[:edgeLength], characters[n-edgeLength:])
		}

		for i, piece := range pieces {
			for word, bits := range minHash(piece, salt+uint64(i)) {
				h[word] ^= bits
			}
		}

		// Each piece has its own salt. Otherwise a part that one text has twice would cancel itself.
		const piecesPerPart = 3
		salt += piecesPerPart
	}

	return h, normalisedBytes >= minText
}

// normalisePart returns the characters that HashParts hashes, and their length in UTF-8.
func normalisePart(text string) (characters []rune, bytes int) {
	// ASCII is in normal form, and joinWords would not change it.
	if isASCII(text) {
		characters = normalise(text)
		return characters, len(characters)
	}
	characters = joinWords(normalise(norm.NFKC.String(text)))
	return characters, len(string(characters))
}

func isASCII(text string) bool {
	for i := range len(text) {
		if text[i] > unicode.MaxASCII {
			return false
		}
	}
	return true
}

// joinWords removes invisible characters, and the spaces beside characters of scripts that need none between words.
func joinWords(characters []rune) (joined []rune) {
	unspaced := func(c rune) bool {
		return c > unicode.MaxASCII && unicode.In(c, unicode.Han, unicode.Hiragana, unicode.Katakana,
			unicode.Hangul, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar)
	}
	for i, c := range characters { // normalise leaves no space at either end
		optionalSpace := c == ' ' && (unspaced(characters[i-1]) || unspaced(characters[i+1]))
		if !optionalSpace && !unicode.Is(unicode.Cf, c) {
			joined = append(joined, c)
		}
	}
	return joined
}

// minHash hashes at least one character. Different salts give unrelated hashes.
func minHash(characters []rune, salt uint64) (h Hash) {
	length := min(shortShingle, len(characters))
	if len(characters) >= longText {
		length = longShingle
	}

	shingles := make([]uint64, len(characters)-length+1)
	for offset := range length {
		for i, c := range characters[offset : offset+len(shingles)] {
			shingles[i] = sample.Mix64(shingles[i] + uint64(c))
		}
	}

	// A repeated shingle changes no minimum, and a short text has too few to pay for the sort.
	if len(characters) >= longText {
		slices.Sort(shingles)
		shingles = slices.Compact(shingles)
	}

	// Each bit of the hash has its own seed, and is the lowest bit of the least shingle hash under that seed.
	values := unsaltedSeeds
	if salt != 0 {
		values = seedsOf(salt)
	}
	minima(shingles, &values)

	for word := range h {
		bits := uint64(0)
		for _, minimum := range values[64*word : 64*(word+1)] {
			bits = bits>>1 | minimum<<63
		}
		h[word] = bits
	}
	return h
}

// seedsOf returns the seed of each bit of a MinHash.
func seedsOf(salt uint64) (seeds [HashBits]uint64) {
	for i := range seeds {
		seeds[i] = sample.Mix64(salt*HashBits + uint64(i))
	}
	return seeds
}

var unsaltedSeeds = seedsOf(0)

// minimaGeneric replaces each seed by the least hash of a shingle under that seed. It is the portable form of minima.
func minimaGeneric(shingles []uint64, seeds *[HashBits]uint64) {
	for i, seed := range seeds {
		minimum := uint64(math.MaxUint64)
		for _, s := range shingles {
			minimum = min(minimum, sample.Mix64(s^seed))
		}
		seeds[i] = minimum
	}
}

// normalise lowers the case, and replaces each run of punctuation and spaces between words by one space.
func normalise(text string) (characters []rune) {
	characters = make([]rune, 0, utf8.RuneCountInString(text))
	gap := false
	for _, c := range text {
		isPlain := 'a' <= c && c <= 'z' || '0' <= c && c <= '9' // which needs no lookup in Unicode's tables
		if !isPlain && (unicode.IsSpace(c) || unicode.IsPunct(c)) {
			gap = len(characters) > 0
			continue
		}
		if gap {
			characters = append(characters, ' ')
			gap = false
		}
		if !isPlain {
			c = unicode.ToLower(c)
		}
		characters = append(characters, c)
	}
	return characters
}
