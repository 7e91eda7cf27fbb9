// Package lake is Hone's object store. It keeps bulk data (packs of samples, parts of rows, manifests and evidence) as
// immutable, content-addressed objects, and the staging areas where workers upload samples that have not yet passed the
// gates.
//
// # What it owns
//
// A [Lake] is a directory, which several processes may share:
//
//	packs/E/hh/DIGEST.tar            samples, in the layout of sample.AppendSample; or assets
//	packs/E/hh/DIGEST.tar.zst        with compact packs: small samples, compressed (pack_compressed.go)
//	packs/E/hh/DIGEST.samples.tar    other samples; DIGEST covers their keys and digests, not the file (pack.go)
//	parts/E/hh/DIGEST.parquet        rows of samples, verdicts or outcomes
//	parts/E/hh/DIGEST.run            fingerprints of kept samples, in the layout of fingerprint.WriteRun
//	manifests/E/hh/DIGEST.ndjson     the rows of a dataset version; or a list of assets
//	manifests/E/hh/DIGEST.addresses  where the samples of a manifest lie
//	manifests/E/hh/DIGEST.delta      either of the two (.addresses.delta), as its difference from an earlier version's
//	manifests/E/hh/….zst             any of these, if it is large, in Zstandard's seekable format
//	evidence/E/hh/DIGEST.bin         the input of a round's decision
//	snapshots/TIME.snapshot          the cluster's state, for a restore (C38)
//	deletions/ID.json                the record of a deletion, which a restore repeats (C35)
//	erasures/ID.json                 the fingerprints of erased examples (C35)
//	staging/WORKER/UNIT/NAME         a worker's uploads (C19)
//	tmp/                             drafts (temporary files), invisible to readers
//	cluster                          the ID of the owning cluster
//	leaders/CLUSTER.TENURE           a leader's mark, by which copies of a data directory notice each other (C18)
//	reserve                          space that package server holds for garbage collection on a full disk
//	tables.sql                       the tables of hone sql, for plain DuckDB; package analytics writes it
//	tables/NAME.json                 the rows of large tables that no part has, for that script
//
// E is the lake epoch given by the caller (C18), DIGEST the hex SHA-256 of the object's bytes, and hh its first two
// digits. Puts are atomic and idempotent: an object is either complete under its final key or absent, and equal bytes
// have equal keys, so any process may repeat a put at any time.
//
// The lake epoch is a counter in the replicated state. New objects may be referenced only under the open (current)
// epoch, so an unreferenced object of a closed epoch is safe to garbage-collect. A part is a Parquet file of rows. Its
// void rows are those that the state says no longer count; they stay in the file until parts are merged.
//
// # In a bucket
//
// The objects and the cluster file may instead be in S3 or an S3-compatible store, under the same names below a prefix,
// so a lake can be moved by copying its files. Each process then has a local directory for its drafts, its staging
// areas and an LRU cache of objects, so that readers always read local files. Objects are immutable, so the cache is
// never stale. A cached file is verified against its key when it is downloaded, and once after every restart.
//
// # Staging
//
// Workers upload bundles directly, so that the bytes reach the gate machines without passing the leader. For a bucket,
// [Lake.UploadTarget] presigns a PUT of one key and size. For a directory, it creates an empty file with a random name,
// which a worker that shares the directory fills and renames. Files that workers or importers send through the leader
// go to [Lake.Stage], and stay in the leader's local directory even if the objects are in a bucket.
//
// The local staging areas are bounded by the free disk, and keep room for the packs of their samples (room.go). An
// upload that does not fit is rejected, and its sender retries.
//
// Staged bytes are neither trusted nor assumed to last. A presigned URL can overwrite its object until it expires, so
// the gates hash what they read and pack those bytes; an upload is never copied to a final key. A worker keeps a unit
// until it has received the verdict, and stages it again if the bytes are lost (C9). If the worker is lost as well, the
// unit is leased again with the same seeds. When a failover interrupts an import, the client stages the files that the
// new leader lacks.
//
// # Failures
//
// Invalid input (a key, a name, a row that does not fit its space) is a *loop.Error. A missing object or staged file is
// fs.ErrNotExist. Bytes that do not match their key are [ErrCorrupt]. Any other error is a wrapped file system error
// or, for a bucket, loop.ErrUnavailable after a few seconds of retries. No error leaves a partial object under a final
// key, so a put can simply be retried. A crash during an upload of more than 512 MiB leaves an incomplete multipart
// upload, which a bucket lifecycle rule can expire.
//
// # Subpackages
//
//   - [hone/dataset/lake/laketest]: an S3 server for tests
//
// # Invariants and rules guarded here
//
//   - I1, C17: when a put returns, the object's bytes, its name and every directory above it have been synced, or the
//     store has acknowledged the object, so it may be proposed and acknowledged.
//   - C16: the form of keys; no key or name escapes the directory.
//   - C18: any process may delete a key of a closed epoch, at any time, any number of times; the coordinator decides
//     which deletions are allowed.
//   - C19: staging.
//   - C26, I8: equal rows give an equal manifest, regardless of which worker made the samples and when.
//   - I2: a manifest cannot hold an index twice.
package lake
