//go:build !amd64

package fingerprint

func minima(shingles []uint64, seeds *[HashBits]uint64) { minimaGeneric(shingles, seeds) }
