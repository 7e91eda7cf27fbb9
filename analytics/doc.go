// Package analytics serves queries: evidence for decisions, committed samples for
// publishing, and analysts' SQL. It is a materialized view, in DuckDB, of the
// replicated catalogue and the lake (the object store). It holds only derived data:
// if its directory is deleted, the view is rebuilt.
//
// It needs cgo: see package duck.
//
// # Terms
//
//   - The catalogue is the replicated list of changes, and a sequence is a change's position in it. A parameter named
//     atLeast makes a read wait until the view has applied that sequence.
//   - A part is an immutable Parquet file in the lake, with rows of one kind, such as outcomes or samples. A void
//     retracts some rows of a part. Compaction merges parts. A purge erases deleted rows from the lake for good.
//   - A space defines scenarios by factors (weather) and their levels (fog). A code is a level's index in its factor.
//   - An outcome is a model's result on one example. Evidence is outcomes, counted by scenario.
//   - A store is one DuckDB file, and a follower applies the catalogue's changes to it. A layout has the columns of one
//     space's tables. A file is tainted if it may still hold the bytes of purged rows.
//
// References such as C20 and I7 are to the rules in docs/rules.md.
//
// # What it owns
//
//	Catalogue.Changes ─┬─▶ _view.duckdb     internal reads: Evidence, Committed, Imported, Resolve, Examples, Locate
//	Parts.Path         ├─▶ _copy0.duckdb ┐  analysts' SQL: the second is needed only when queries overlap;
//	                   └─▶ _copy1.duckdb ┘  each query's process opens one, locked down
//
// [View.Run] follows the catalogue. It applies many changes per transaction and
// stores the last sequence in the same transaction, so a crash neither repeats nor
// loses a change (C20). Every read uses one snapshot, and either returns its
// sequence or has waited for a given one (C15).
//
// Analysts' queries are sandboxed: [View.Query] re-executes this program, or takes an
// idle process (see processPool). The child process opens a copy read-only, with
// no external access, a limited address space and a lower priority, and is killed
// on timeout. DuckDB's own settings limit neither the memory nor the time of a
// single expression.
//
// Samples' fingerprints are in no table: [View.Fingerprints] reads them from the parts. So a campaign's check
// for duplicates fails while a part of its unchecked samples is missing or damaged.
//
// Deleted rows cost memory in every process that reads their table, so a follower rewrites the row groups that have
// many of them. See deleted_rows.go.
//
// A copy that is far behind is replaced by the view's own file, which is cheaper than
// inserting the rows again. [View.TrustedQuery] runs the server's own SQL without a copy. The
// table _tallies has the totals of each campaign, so that no one has to count its samples.
//
// A reader with a [Scope] gets copies, _copy-HASH.duckdb, that have only spaces which it may see (C39):
// one of the public spaces, which all such readers share, and one of its private spaces. See union.go.
//
// [View.Stream] and [View.Records] stream all rows in bounded memory. Their processes
// read through a cursor, because DuckDB's Go driver materializes the whole result.
//
// A query's result includes the requested sequence, and by default lags the view by at
// most a second. A long-running query keeps the copy that it started on while later
// queries get a new one, so the number of copies on disk never exceeds the number of
// queries plus two. [QueryLimits].AtOnce queries run concurrently, plus as many slow ones.
// Further slow queries are preempted when a new query waits, and retried later (see
// queryLimiter). Evidence and the other internal reads bypass this admission control.
//
// # Tables
//
// Each space has a schema of the same name. If that name is taken in SQL, it gets the suffix
// "_2", and so on; the table spaces has the mapping. docs/sql.md describes the schema. That
// page and the tables, views and comments in DuckDB are generated from the definitions in
// reference.go.
//
// The queries of NAME.go are in NAME.sql (see package sqlfile). A file's format is a hash of the statements that
// create its tables and views, so a change to their text, other than to comment lines, rebuilds every view once.
//
// The current state of workers ([Machines]) is not stored in any file. A query that names one
// of its tables receives the rows with its request, and its process creates temporary tables.
//
// [LakeScript] writes the lake's tables.sql, which gives plain DuckDB the same tables from the same definitions.
//
// A derived label is computed on read, by applying the newest version's rules to the row's
// known factors. It equals [loop.Space.Derive] of the row's codes, with NULL for unknown.
//
// Every instance runs in UTC: a string that is compared with a timestamp is in UTC, regardless
// of the machine's time zone.
//
// _reference is the sequence of the change that added a row's part, and _row is the row's
// position in that part; a void identifies rows by this pair (C11, C20). _sequence is the
// sequence of the change that first added the row, which is earlier if the part has been
// compacted (C21).
//
// One rule selects the outcomes that a campaign is judged by, for decisions, conditions,
// forecasts, reports and SQL alike: see campaign_models in judged.sql. A campaign appears with its first
// round. The view lineage leads from a sample to the outcomes that caused it or, filtered the
// other way, from an outcome to samples (I10). It omits outcomes that were voided after the
// decision.
//
// # Failures
//
// If an object is missing or the file is damaged, the view logs that and rebuilds
// itself from the first change. Reads wait meanwhile, so they remain monotonic. A
// view that has fallen behind the catalogue's retention continues, and serves reads
// once it has applied the changes that replace the ones it missed. If a rebuild does
// not help, the view stalls: it retries with exponential backoff and logs each failure.
// Every read that needs newer rows then fails with a [StalledError], and [View.Failure] reports the cause.
// On a full disk the view stalls in the same way, but keeps its file.
//
// After a purge, the view replaces all its files, because they keep the bytes of deleted
// rows (C35). It deletes the copies at once, and builds _next.duckdb in the background.
// Internal reads use the old file until then; analysts' queries wait. If the old file has
// missed a deletion, or the new one cannot be built beside it, the view rebuilds itself.
//
// Invalid SQL yields a [loop.Error] with DuckDB's own message. A query that exceeds
// a limit or crashes its process also yields a [loop.Error]. After [View.Run] has
// returned, no DuckDB call or child process is running, and every method returns
// [ErrClosed].
//
// Only one process at a time may use a directory; a second one gets an error.
//
// # Invariants and rules guarded here
//
// I7 (void rows never become visible), I10 (lineage), C11 (void), C15 (evidence
// at least at a sequence), C20 (changes in order and once; parts identified by
// the sequence of their add, so that one object may count twice). I2 is checked
// on read: [View.Committed] returns an error for a duplicate name.
package analytics

import _ "hone/internal/duck" // explains the build failure if the tag or cgo is missing
