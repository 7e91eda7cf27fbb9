// Package replica replicates the state machine with Raft (hashicorp/raft). Each server runs a [Node], which owns the
// Raft log and the state, and accepts proposals.
//
//	Propose ─▶ batch ─▶ log ═ Raft ═▶ Apply on every node ─▶ View, Changes, Watch
//
// A node batches proposed commands into log entries, and applies committed entries. While it is the leader it runs the
// function passed to [Node.Run]; package coordinator implements the leader's work.
//
// # Nodes
//
// A cluster normally has three or five nodes. Each is a process with its own data directory, which stores its name,
// instance ID and cluster ID. Nodes communicate through [Peers], and every node can look up the leader's URL in the
// state. A new node fetches the cluster ID before it creates its log, joins as a non-voter, and is promoted once it is
// stable. A removed node can rejoin only with an empty directory.
//
// Restoring a snapshot creates a new cluster ([RestoreSnapshot]), because nodes of the old one may still be alive, and
// the two histories diverge. The clusters have different IDs. The new one takes over the lake, old nodes stop using the
// lake when they notice, and workers discard the work done for the old cluster.
//
// The leader monitors the followers (raft-autopilot) and itself. If its log makes no progress while entries are
// pending, its disk is hung. Heartbeats would continue and prevent a failover, so the leader transfers leadership or
// exits. Heartbeats are handled in raft's main loop, never on its fast path.
//
// The leader sends each follower a heartbeat at least every 100 ms. After 200 ms without one, a follower stops
// forwarding requests to it. A follower starts a pre-vote when the leader has been silent for its lease of 500 ms. The
// candidates then take turns by name, about 75 ms apart, so that the first election usually succeeds. Otherwise the
// next follows after 0.75 to 1.5 s.
//
// # Failures
//
// A proposal succeeds, is rejected with a *loop.Error (wrapped in loop.ErrNotFound or loop.ErrConflict where
// appropriate), or has an unknown outcome: loop.ErrUnavailable. Every other error or timeout at the proposer means
// unknown (C10). The caller retries, and Apply deduplicates. A proposal that may still commit is never reported as
// failed.
//
// A node stops, and Run returns the error, if it cannot decode a log entry or its state breaks an invariant. It never
// continues with a state that differs from the other nodes'. A command that cannot be decoded again would stop every
// node, so it is rejected before it reaches the log.
//
// # Versions and clocks
//
// Log entries and snapshots use an encoding version that all nodes support. The leader activates a later
// version automatically once every node has reported support for it. Until then, commands that need it are rejected
// with the names of the nodes to upgrade. A node stops if it meets an unsupported version, or if its snapshot is
// corrupt or belongs to another cluster.
//
// A leader whose clock is more than five minutes away from the last entry's time plus the time elapsed since transfers
// leadership to a node without such skew. If there is none, it stays leader but rejects writes until its clock is
// corrected or an operator confirms it.
//
// # Purges
//
// Entries and snapshots hold the names and labels of examples. After a purge of personal data, each node takes a
// snapshot, and removes its older snapshots and its log up to there ([Node.Scrub], C35).
//
// # Corruption
//
// A node with corrupt files fails to start, names the file and a remedy, and modifies nothing. Every log entry has a
// checksum, as do the metadata files of the log and of each snapshot. The log and the newest snapshot are verified in
// full at startup. A log that ends before its high-water mark is corrupt, not torn: a torn write was never
// acknowledged, and only a torn write is truncated and fetched again from other nodes.
//
// A corrupt node must be removed from the cluster, wiped and joined again. It must not silently re-fetch entries that
// it acknowledged and lost, because until it caught up it would vote as if it had never held them. A single-node
// cluster can recover only from a copy of its directory or a snapshot (hone cluster snapshot). The high-water mark is
// written without fsync, so after a power loss it may be a few seconds old, and corruption of newer batches then looks
// like a torn write. Entries written by releases without checksums have none.
//
// raft truncates the log incorrectly when it installs a snapshot over a log that extends beyond the snapshot
// (hashicorp/raft issue 697); see nodeLog.DeleteRange. The node may then need a restart, and Run returns an error that
// says so.
//
// # Invariants and rules
//
// I1 (acknowledge only after apply), I6, C10, C18 (put again under the open epoch), C23 (rejected snapshots), C24
// (clock skew), C25 (activating a version).
package replica
