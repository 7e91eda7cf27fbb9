// Package datasets serves committed data:
//
//   - /v1/datasets: versions, their rows, provenance and comparison; publishing, mixing and importing
//   - /v1/samples: download, cached descriptions, lineage and withdrawal
//   - /v1/lake: garbage collection
//   - /v1/operations: publishing, importing and garbage collection as long-running operations
//
// # Terms
//
// A version's manifest has one short row per sample. An expansion turns those into full rows, with scenarios and
// provenance. A version's advisory lists the samples that were withdrawn after it was published. A mixed version takes
// its samples from other versions, its sources; in its manifest, a row's round is the number of its source, from 1.
//
// # Rules
//
// C7 (probes are published under another name only on explicit request), C37 (no sample with a forbidden licence is served).
package datasets
