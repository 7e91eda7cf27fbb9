package fingerprint

import "golang.org/x/sys/cpu"

// minima is minimaGeneric, about twice as fast with AVX2. It takes most of the time of hashing a text.
func minima(shingles []uint64, seeds *[lanes]uint64) {
	if cpu.X86.HasAVX2 {
		minimaAVX2(shingles, seeds)
	} else {
		minimaGeneric(shingles, seeds)
	}
}

//go:noescape
func minimaAVX2(shingles []uint64, seeds *[lanes]uint64)
