// Package history reads a model line's results on real examples, night by night. Alerts, the history page and the SQL
// table model_history all show what it reads.
//
// # Terms
//
//   - A [Line] is a model line in one space, without the versions that experiments trained.
//   - A [Series] has a line's results for one task, on one evaluation set, or on sets that follow each other.
//   - A [Night] is what a version had in a series when it was sealed, or one day's late results on one set. Nights are
//     in the order of their versions.
//
// Only outcomes with the column correct count, and only those that were drawn from deployment.
//
// # What it owns
//
// A [Reader] caches the counts of each version, so a new night costs one query on its own rows. The cache has no names
// of examples, and a version is read again when its rows change. The reader ignores the caller's scope: take a Line
// from the caller's view of the state (C39).
package history
