// Package outcomes uploads a user's table of outcomes, of any size.
//
// # What it owns
//
// An [OutcomeTable] is posted in batches, each of which is recorded atomically. Pushing a table again is idempotent
// (I1). Package tablefile reads the user's file, and tableinput passes the rows in as NDJSON, with a mapping back to
// the user's lines and columns.
//
// # Failures
//
// A validation error gives the row's location in the user's file. If a later batch fails, the error says which rows are
// already recorded.
package outcomes
