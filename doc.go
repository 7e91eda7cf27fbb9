// Package hone is the root of Hone, an active learning service for synthetic data: it decides which samples a model
// needs next, generates them on a fleet of workers, validates them and counts them exactly.
//
// This package has no code. docs/architecture.md draws the folders, and each package has a doc.go that describes its
// responsibility. The domain types and all decisions are in package loop, and the binary is in cmd/hone.
//
// Hone makes two promises, which docs/compatibility.md explains. A program that follows the latest release's user
// documentation keeps working, unless users gain from a break that docs/upgrading.md explains. The stored data of every
// release open, whole. Of the Go packages, that documentation shows only api, so all others may change at any time.
//
// # Libraries
//
//   - hashicorp/raft and raft-wal are embedded, so a cluster needs no external database. raft-autopilot promotes only
//     stable nodes to voters.
//   - duckdb/duckdb-go (formerly marcboeker/go-duckdb) is an embedded columnar engine that reads Parquet and Arrow.
//   - apache/arrow-go has Arrow, Parquet and Flight SQL, which pandas, polars and BI tools use.
//   - danielgtaylor/huma derives OpenAPI and request validation from the Go types.
//   - gorilla/websocket gives a worker one outbound, bidirectional connection that passes through HTTP proxies.
//   - fxamacker/cbor encodes log entries, snapshots and worker messages. State digests need its deterministic mode.
//   - RoaringBitmap/roaring stores sets of indices, which keeps the state small with 10^8 samples.
//   - minio/minio-go supports S3-compatible stores, but only part of AWS's credential chain, so aws/aws-sdk-go-v2
//     supplies the credentials.
//   - goccy/go-yaml gives lines and columns for errors, and for edits that preserve comments.
//   - goccy/go-json decodes manifests and exports several times faster than encoding/json. Arrow already depends on it.
//   - golang.org/x/text decodes users' files, and andybalholm/crlf unifies their line endings while they are read.
//   - gonum is pure Go, so package loop needs no cgo. So are the libraries for assets: github/go-spdx,
//     golang.org/x/image and mewkiz/flac.
//   - Only tests use pgregory.net/rapid (properties), anishathalye/porcupine (linearizability) and hanwen/go-fuse
//     (power loss).
package hone
