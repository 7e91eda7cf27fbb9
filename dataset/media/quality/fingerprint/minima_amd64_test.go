package fingerprint

import (
	"testing"

	"golang.org/x/sys/cpu"
	"pgregory.net/rapid"
)

// On a processor with AVX-512, minima does not reach this function.
func TestAVX2ComputesTheSameMinima(t *testing.T) {
	if !cpu.X86.HasAVX2 {
		return
	}
	rapid.Check(t, func(t *rapid.T) {
		shingles := rapid.SliceOfN(rapid.Uint64(), 1, 100).Draw(t, "shingles")
		got := [4]uint64(rapid.SliceOfN(rapid.Uint64(), 4, 4).Draw(t, "seeds"))
		var want [HashBits]uint64
		copy(want[:], got[:])

		minimaAVX2(shingles, &got)
		minimaGeneric(shingles, &want)
		if got != [4]uint64(want[:]) {
			t.Fatalf("%x, not %x", got, want[:4])
		}
	})
}
