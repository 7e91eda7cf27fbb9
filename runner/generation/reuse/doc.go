// Package reuse keeps what a project's generator has made, for later runs and for further arms.
//
// New campaigns draw the same scenarios and seeds as earlier ones, until their evidence differs. A [Cache] supplies
// those samples if none of the generator's inputs was edited, and the generator reproduces a few of them byte for byte.
// A sample that cannot be written or read is generated again. A deletion on the server empties the cache.
//
// Once the lake has a sample, the cache keeps only its digest (lake.go). The workers of a fleet have no cache, and ask
// the server (C43).
package reuse
