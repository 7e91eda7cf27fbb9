// Package images measures the photographs of imported datasets for [monitoring.PhotographAlerts].
//
// It needs no labels, factors or campaign. The findings follow from the stored versions alone, so every leader has the
// same.
//
// # Failures
//
// A new leader measures the recent versions again, unless it has a cache file. If one cannot be read, the dataset's
// alerts stay as they are.
//
// # Rules guarded here
//
// C35: only the measures and digests of images are cached, and they are taken again after an erasure. C39: only the
// versions of one space are compared.
package images
