// Package history reads a model line's results on real examples, as package monitoring needs them. Alerts, the history
// page and the SQL table model_history all show what it reads.
//
// A [Line] is a model line in one space, without the versions that experiments trained. Only outcomes that were drawn
// from deployment count, after their corrections. Those without a date count once their version is sealed.
//
//	Line ─▶ History ─▶ Source ─▶ rows ─▶ evaluations, comparisons ─▶ monitoring.Model
//
// A [History] is an index of the line's rows by version, day and source (a camera or site). No series spans two
// sources, so they are read in batches, and the memory does not grow with their number. DuckDB only scans the rows.
// This package counts them, which takes less time and memory than grouping them by cell and example in SQL.
//
// # What it owns
//
// A [Reader] keeps the index of each line. It also caches the counts of large sources by day and by sealed version, so
// a new night costs a scan of its own rows and of those of the previous version. Neither has names of examples, and a
// day or version is read again when its rows change. The reader ignores the caller's scope: take a Line from the
// caller's view of the state (C39).
package history
