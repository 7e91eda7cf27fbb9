// Package simulation is a deterministic simulation test of a cluster, driven by one seed. It runs the production
// code that makes decisions: the replicated state machine on every node, and package leader with its scheduler on the
// leader. Everything else is simulated: the log, network, disks, lake, gates and workers, and clients that post, train,
// revoke, erase, steer, change the space and set budgets. Time is virtual and execution is single-threaded, so equal
// seeds give equal runs.
//
// # Structure
//
// [Run] builds a [world] from the seed, and pops events off one queue until all campaigns have finished (event.go).
// Nothing blocks: whatever takes time schedules a callback. Every random draw comes from the seed, so a change to the
// order of draws changes what each seed covers.
//
//   - The cluster: [node] applies the [log] and maintains a [view] of the [lake]. On the leader, [term] manages worker
//     sessions and deliveries, and a [campaignDriver] advances each campaign.
//   - Its users: [worker] generates and delivers units, and [client] sends all other requests.
//   - The checkers: [ledger], [leaseModel] and [books]. A failed check calls [violation], which ends the run.
//
// A name such as I2 or C18, in a comment or a violation, is a rule in docs/rules.md.
//
// # Terms
//
//   - A campaign generates samples in rounds. A round has components, each with a quota of sample indices.
//   - An index is reserved in the log before it is leased. It is then open until a sample is committed for it, or until
//     it is abandoned. A rejection or a revocation opens its next attempt.
//   - A unit is a range of indices that one worker leases, generates, uploads (stages) and delivers.
//   - Gates are the quality checks. A judge, which is the server or a gate machine, runs them.
//   - The lake is the object store. A pack holds the bytes of samples, and a part holds table rows.
//   - The catalogue is the list of changes to the set of parts, numbered by a sequence.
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
// C11, C13 to C15, C17, C18, C20 to C22, C24 to C26, C29, C46 and C47, against a ledger of acknowledgements and of the lake's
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
