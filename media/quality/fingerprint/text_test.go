package fingerprint

import (
	"testing"

	"pgregory.net/rapid"
)

// Stored hashes are compared across machines, so every processor must compute the same minima.
func TestMinimaAreTheSameOnEveryProcessor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		shingles := rapid.SliceOfN(rapid.Uint64(), 1, 100).Draw(t, "shingles")
		got := [lanes]uint64(rapid.SliceOfN(rapid.Uint64(), lanes, lanes).Draw(t, "seeds"))
		want := got
		minima(shingles, &got)
		if minimaGeneric(shingles, &want); got != want {
			t.Fatalf("%x, not %x", got, want)
		}
	})
}
