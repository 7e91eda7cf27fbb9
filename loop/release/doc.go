// Package release compares two versions of a generator, slice by slice.
//
// # What it owns
//
// [ComparePairs] compares samples that both versions made from the same scenarios and seeds. [CompareOutcomes] compares
// a model's failures on each version's samples. Both return findings. A finding is a fault, which keeps outcomes from
// steering, or only a difference. docs/reference/releases.md has the rules, and bench/RELEASES.md their error rates.
//
// # Failures
//
// The package is pure, and returns no errors. Too few samples yield no findings.
//
// # Rules guarded here
//
// C54: the failures that a release of a generator causes do not steer.
package release
