// Package deletionlog keeps a write-ahead record of each deletion in the lake, so that the deletion outlives the loss of
// all nodes (C35). A restored node compares the records with its state, and repeats the deletions that it lacks.
//
//	deletions/HASH.json  a [Record]
//	erasures/HASH.json   the fingerprints of the imported examples that an erasure has erased
//
// HASH is that of the deletion's ID. Releases before 0.7 wrote only the fingerprints.
//
// A snapshot may have the deleted rows at other positions than the state that deleted them, so a record identifies data
// by digests. It holds no condition, no name of an example, and no value of a row.
//
// A record precedes its command, and is removed if the request is rejected. If the leader fails in between, a later
// restore completes the request.
package deletionlog
