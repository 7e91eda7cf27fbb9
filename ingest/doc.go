// Package ingest receives outcomes, observations (what is seen in deployment) and training sample scores over HTTP. One
// request is called a post.
//
//	POST /v1/outcomes ─▶ decode ─▶ validate ─▶ resolve samples ─┐   for each post
//	                                                            ▼
//	                  for each space, every few ms:  part ─▶ log ─▶ receipts ─▶ 200
//
// # Terms
//
// An outcome is a model's result on one example. A space defines scenarios by factors (weather) and their levels (fog);
// a code is a level's index, or absent or unknown. A part is an immutable file of rows in the lake (the object store),
// and the log is the cluster's Raft log. A builder validates the rows of one post, and its draft is the row that is
// being decoded. To charge a post is to count memory against its limit. References such as C10 are to docs/rules.md.
//
// Rows with an epoch are results of an unfinished model. They are validated like outcomes, but stored in parts of their
// own, so that no round or alert sees them. The seal copies the final epoch.
//
// # What it owns
//
// The row encodings (NDJSON, JSON, Arrow IPC streams, Parquet and CSV); validation of rows against their space and, if
// the space declares tasks, against the metrics of the post's task; and group commit: concurrent posts for one space
// are written as one part and appended to the log as one entry. The package holds no durable state. It depends on the
// consumer-side interfaces [Spaces], [Samples], [Parts] and [Log].
//
// # Failures
//
// A post is accepted or rejected as a whole. A rejection lists the validation errors by row and column, up to a limit,
// and the numbers of all invalid rows, so that the client can resend the others. The status is 400 for a malformed
// body, 413 for an oversized one, 415 for an unsupported type, 422 for invalid values, 404 for an unknown space, and
// 409 if the model version was sealed with the post's evaluation set, but without some of its undated examples.
//
// After an error or timeout of the lake or the log, the result of a post is unknown. Ingest retries the append with the
// same keys and finally responds 503, which tells the client to retry with the same key (C10). It responds 503
// immediately if another node is the leader.
//
// Bodies are untrusted. Memory is limited per post and across posts, with backpressure: the oldest post gets the memory
// it needs and the others wait, large ones before they are read, until they time out with 503. A declared
// Content-Length can delay admission, but memory is allocated only for bytes that arrive. A text row is rejected as
// soon as it exceeds 1 MiB, and validation errors beyond the limit are only counted. Arrow metadata is validated before
// the Arrow library sees it, the library's allocations are capped, and a panic in it is reported as a malformed post.
//
// # Deduplication
//
// Observations take the same path, but name no model or sample. An identical post with the same key counts once, and
// the time window that a source names serves as a key. The rest of this section is about outcomes and scores.
//
// An identical post with the same key is deduplicated immediately (C22). An example repeated in a different post, for
// instance by a restarted job whose order, batches or model have changed, is deduplicated when its model version is
// sealed: the log's owner finds such rows in the view and keeps the last. Until then queries see all of them. This
// avoids keeping a list of ten million examples here or in the log.
//
// A post to a sealed version is first compared with the stored results, and divided into late results and corrections
// (see package correction). It is a duplicate only if it has neither.
//
// # Invariants and rules guarded here
//
// I1 (acknowledge only after the log has responded), C10 (an unknown result is reported as unknown), C11 (a part holds
// every post of its group; the log voids those it rejects), C17 (durable part, then log entry, then response), C22
// (idempotency keys).
package ingest
