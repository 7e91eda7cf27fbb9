package fingerprint

import (
	"math"
	"slices"
	"strings"
	"testing"
	"unicode"

	"golang.org/x/text/unicode/norm"
	"pgregory.net/rapid"

	"hone/loop/sample"
)

// Stored hashes are compared across machines, so every processor must compute the same minima.
func TestMinimaAreTheSameOnEveryProcessor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shingles := rapid.SliceOfN(rapid.Uint64(), 1, 100).Draw(t, "shingles")
		got := [HashBits]uint64(rapid.SliceOfN(rapid.Uint64(), HashBits, HashBits).Draw(t, "seeds"))
		want := got
		minima(shingles, &got)
		if minimaGeneric(shingles, &want); got != want {
			t.Fatalf("%x, not %x", got, want)
		}
	})
}

// naiveMinHash computes each bit from its definition.
func naiveMinHash(characters []rune, salt uint64) (h Hash) {
	length := min(shortShingle, len(characters))
	if len(characters) >= longText {
		length = longShingle
	}

	for bit := range uint64(HashBits) {
		least := uint64(math.MaxUint64)
		for i := 0; i+length <= len(characters); i++ {
			shingle := uint64(0)
			for _, c := range characters[i : i+length] {
				shingle = sample.Mix64(shingle + uint64(c))
			}
			least = min(least, sample.Mix64(shingle^sample.Mix64(salt*HashBits+bit)))
		}
		h[bit/64] |= (least & 1) << (bit % 64)
	}
	return h
}

func TestMinHashFollowsItsDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		piece := rapid.SliceOfN(rapid.Rune(), 1, 30).Draw(t, "piece")
		characters := slices.Repeat(piece, rapid.SampledFrom([]int{1, 2, 50}).Draw(t, "repeats"))
		salt := rapid.Uint64Range(0, 4).Draw(t, "salt")
		if got, want := minHash(characters, salt), naiveMinHash(characters, salt); got != want {
			t.Fatalf("%x, not %x", got, want)
		}
	})
}

func TestASCIIIsNormalisedLikeOtherText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.StringMatching(`[\x00-\x7f]{0,80}`), rapid.String()).Draw(t, "text")
		isGap := func(c rune) bool { return unicode.IsSpace(c) || unicode.IsPunct(c) }
		words := strings.FieldsFunc(norm.NFKC.String(text), isGap)
		want := string(joinWords([]rune(strings.ToLower(strings.Join(words, " ")))))
		if got, bytes := normalisePart(text); string(got) != want || bytes != len(want) {
			t.Fatalf("%q of %d bytes, not %q", string(got), bytes, want)
		}
	})
}

func BenchmarkHashParts(b *testing.B) {
	parts := []Part{{Text: "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"}}
	b.ReportAllocs()
	for b.Loop() {
		HashParts(parts)
	}
}
