// Package datasets serves committed data:
//
//   - /v1/datasets: versions, their rows, provenance and comparison; publishing, mixing and importing
//   - /v1/samples: download, lineage and withdrawal
//   - /v1/lake: garbage collection
//   - /v1/operations: publishing, importing and garbage collection as long-running operations
//
// # Rules
//
// C7 (probes are published under another name only on explicit request).
package datasets
