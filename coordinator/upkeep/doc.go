// Package upkeep maintains the lake: it collects garbage, purges deleted data, merges small parts, stores snapshots of
// the state, and notices lost objects.
//
// # Model
//
// Objects are immutable, and each is written under the lake's open epoch. The invariant is that no object which the
// state or a stored snapshot references is ever deleted (C18, C38). Two facts keep it without any lock between writers
// and the collector:
//
//   - The state rejects a command that names an unreferenced object of a closed epoch. Such an object is therefore
//     garbage for ever, and a deletion that is late, repeated or made by a deposed leader is harmless.
//   - Only the history that owns the lake deletes from it. A server that runs on a copy of the data directory finds a
//     foreign mark, and deletes nothing (marks.go).
//
// Garbage collection is a concurrent mark and sweep. The leader closes the epoch, marks the keys that the state and its
// snapshots reference (collect.go), and deletes all other objects of closed epochs (sweep.go). A writer that had put an
// object but not yet proposed it is rejected, and puts the object again under the open epoch.
//
// The state does not name every pack itself. It references pack lists: objects whose rows name packs, such as parts of
// samples and the address objects of dataset versions. Such an object may be a delta, which copies rows from another
// object, its base.
//
// A user's deletion only hides data (delete.go). The next collection first rewrites the objects that hold the data
// (purge.go), so that the same collection removes the originals.
//
// A [Keeper] lasts as long as its node. It has a [Term] while the node leads.
//
// # Failures
//
// An object that cannot be read, rewritten or deleted is set aside: the collection continues, and reports the object at
// its end. If a referenced pack list is lost, nothing is deleted. A scheduled job that fails is retried within minutes.
//
// # Rules
//
// C9 (staged data outlives its last verdict), C18 (garbage collection), C21 (compaction), C35 (deletion), C38 (snapshots).
package upkeep
