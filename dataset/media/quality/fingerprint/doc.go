// Package fingerprint finds exact and near duplicates among samples.
//
// A [Fingerprint] has a digest, for exact copies, and usually a 256-bit similarity hash: a perceptual hash of an image
// ([Spectrum]) or a 1-bit MinHash of a text ([HashText], [HashParts]). The hash's first 64 bits select candidates, and
// all 256 confirm them ([Fingerprint.Matches]). An [Index] holds fingerprints in memory, and searches them in bounded
// time. A campaign's may not fit, so they are in sorted files ([Run]), in which a [Batch] searches for many at once.
//
// [WritePixels] and [WritePlanes] write the content of an image to a digest.
//
// The package is pure. Hashes use integer arithmetic, so every machine computes the same bits.
//
// # Failures
//
// An image or text with too little detail has no hash, and matches only exact copies. A search in a dense cluster may
// reach its limit and miss a near duplicate; it never misses an exact copy, and never reports a false match.
// Each page of a run has a checksum, so damage is [ErrDamagedRun] and not a missed duplicate.
//
// # Rules guarded here
//
// C28: the result of a search depends on the set of fingerprints in the index, not on the order in which they were
// added. The best match in the runs does not depend on their order.
package fingerprint
