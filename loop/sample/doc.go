// Package sample identifies and encodes samples.
//
// A [Name] identifies one attempt to generate a sample, and a [Unit] a range of samples that a worker leases.
// [SampleSeed] derives an attempt's random seed from its name. [AppendSample] and [ReadSample] encode a sample's
// files as canonical tar entries, and [SampleDigest] hashes their content.
//
// The package is pure. Programs use it through the aliases of package loop.
//
// # Failure modes
//
// The parsers and ReadSample receive bytes from workers. They return a validation error for malformed,
// non-canonical or oversized input, and never panic.
//
// # Rules guarded here
//
// C5 (seeds; golden vectors in testdata) and C7 (domains). Names, seeds and digests are stored, so their encodings
// must never change.
package sample
