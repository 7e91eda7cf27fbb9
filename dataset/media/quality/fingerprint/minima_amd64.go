package fingerprint

import "golang.org/x/sys/cpu"

// minima is minimaGeneric with the processor's widest vectors. It takes most of the time of hashing a text.
func minima(shingles []uint64, seeds *[HashBits]uint64) {
	switch {
	case cpu.X86.HasAVX512F && cpu.X86.HasAVX512DQ:
		for i := 0; i < HashBits; i += 32 {
			minimaAVX512(shingles, (*[32]uint64)(seeds[i:]))
		}
	case cpu.X86.HasAVX2:
		for i := 0; i < HashBits; i += 4 {
			minimaAVX2(shingles, (*[4]uint64)(seeds[i:]))
		}
	default:
		minimaGeneric(shingles, seeds)
	}
}

//go:noescape
func minimaAVX2(shingles []uint64, seeds *[4]uint64)

//go:noescape
func minimaAVX512(shingles []uint64, seeds *[32]uint64)
