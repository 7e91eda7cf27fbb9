// Package deletions serves the routes that delete datasets, campaigns and rows, erase samples, and take back seals
// (C35).
//
// A handler only finds what a request means: rows of parts through the view, rows of manifests through the
// versions' selections or the lake, samples without a row in their packs, and unjudged ones at the leader.
// Package state decides whether the deletion is allowed and applies it atomically, and garbage collection removes the
// bytes later. A dry run takes the same path, without the log entry.
//
// An erasure also takes the samples that copy or describe an erased one: see traceSearch.findFurther.
//
// The lake gets a record of each deletion, from which a restored node repeats those that its snapshot lacks ([Replay]).
//
// A user's condition runs in the SQL sandbox, like any query. It may name a person, so it is never stored.
package deletions
