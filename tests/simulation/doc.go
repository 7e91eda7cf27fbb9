// Package simulation is a deterministic simulation test of a cluster, driven by one seed. It runs the production
// code that makes decisions: the replicated state machine on every node, and package leader with its scheduler on the
// leader. Everything else is simulated: the log, network, disks, lake, gates and workers, and clients that post, train,
// revoke, erase, steer and set budgets. Time is virtual and execution is single-threaded, so equal seeds give equal
// runs.
//
// # Fault injection
//
// Messages are dropped, delayed, duplicated and reordered. Nodes and workers crash before or after any step and restart
// from their disks; a node restores its own or a peer's snapshot and replays the rest of the log. A leader is paused or
// partitioned, and keeps acting as leader after a new election. Proposals are lost, answered late or never, and enter
// the log late, twice or out of order. That is worse than Raft's behaviour, but C10 requires every proposer to tolerate
// it. Workers lie about their output, gate machines die or pass or reject everything, and wall clocks jump.
// A server starts from a copy of a data directory. Each seed chooses which faults occur and how often. The
// faults then stop, and every campaign must finish.
//
// # Checked invariants
//
// After every entry and every response, the simulation checks I1 to I8 and the observable guarantees of C1 to C5, C8 to
// C11, C13 to C15, C17, C18, C20 to C22 and C24 to C26 and C29, against a ledger of acknowledgements and of the lake's
// contents. The ledger counts rows, not indices, and shares no code with package state. The leader's leases are checked
// against [leaseModel], a reference model of which worker has which sample. Charges (C14) are checked against the
// [books] that the generators keep, and leases against the budget (C36). A test requires that the faults actually
// occur.
//
// # Not covered
//
// The durability of committed log entries is left to the Raft library and to the tests with real processes. The
// coordinator drives the leader from many goroutines, and [term] reimplements that on one, so the coordinator's own
// tests must find bugs in its locks and queues.
package simulation
