// Package history reads a model line's results on real examples, as package monitoring needs them. Alerts, the history
// page and the SQL table model_history all show what it reads.
//
// A [Line] is a model line in one space, without the versions that experiments trained. Only outcomes that were drawn
// from deployment count, after their corrections. Those without a date count once their version is sealed.
//
// # What it owns
//
// A [Reader] caches the counts of each day and of each sealed version, so a new night costs queries on its own rows and
// on those of the previous version. The cache has no names of examples, and a day or version is read again when its
// rows change. The reader ignores the caller's scope: take a Line from the caller's view of the state (C39).
package history
