//go:build !amd64

package fingerprint

func minima(shingles []uint64, seeds *[lanes]uint64) { minimaGeneric(shingles, seeds) }
