// Package coordinator runs on the leading node and executes the decisions of package leader: it dispatches units, judges
// deliveries, commits samples, decides rounds and publishes them.
//
// # Overview
//
//	httpapi ─────┐
//	ingest ──────┼─▶ replica.Node ═ Raft ═▶ state on every node ─▶ Changes ─▶ views
//	             │                            │ entries
//	workers ─────┼─▶ Coordinator ─▶ term ─▶ leader.Leader ─▶ leases, next steps
//	             │                     │
//	             └── commands ◀────────┴─ gates, parts, evidence, manifests
//
// Package replica owns the log and the state, and package leader makes the decisions. [Coordinator] owns the
// goroutines, the queues and all I/O: it runs deliveries through the gates, writes parts and manifests, reads
// evidence, and proposes commands. Each time its node becomes leader it runs one term, with a new leader.Leader that
// is discarded when the term ends.
//
// It does not serve HTTP: package httpapi handles requests and calls the coordinator for anything that needs the
// leader. Ingest and gpuworker use it through their own interfaces.
//
// # Model
//
// Only the state decides what counts (C10). The invariant is that nothing in a term needs to outlive it: a lease, a
// queued delivery or a half-made decision may be lost at any moment, and the next term repeats the work under the same
// names. Each stage therefore writes its objects first, then proposes one command, and acknowledges only after that
// command is applied (C17, C9).
//
// # Terms
//
// A sample is named by its round, component, index and attempt. An index is open until it is settled: committed, or
// abandoned for good. A worker leases a unit, which is a range of indices, and returns it as a delivery. The delivery's
// bytes are staged (kept in a temporary area) until the gates have judged them.
//
// The lake is the object store. It holds packs (archives of samples), parts (files of rows) and manifests (the sample
// lists of dataset versions). Objects are written under an epoch, a number that each garbage collection raises. A void
// row is still in its part, but no longer counts. The view is a node's analytics database; it follows the state, whose
// changes are numbered by a sequence. Codes such as C17 and I1 name the rules in docs/rules.md.
//
// # Subpackages
//
//   - [hone/coordinator/replica]: a Raft node: log, state replica and cluster membership
//   - [hone/coordinator/state]: the replicated state machine: commands, events and snapshots
//   - [hone/coordinator/leader]: the leader's decision logic, without I/O
//   - [hone/coordinator/schedule]: the scheduler, which assigns units to workers and sizes autoscaled pools
//   - [hone/coordinator/gate]: the quality gates, and the stage that judges and packs deliveries
//   - [hone/coordinator/publishing]: building dataset versions: rounds, subsets, mixtures and imports
//   - [hone/coordinator/upkeep]: the lake's garbage collection, compaction and snapshots, and deletions
//   - [hone/coordinator/health]: distinguishing faulty workers from hard samples
//   - [hone/coordinator/budget]: budgets: spending, reservations, admission and cost reports
//   - [hone/coordinator/fleet]: capacity planning: the real scheduler on a simulated fleet, in virtual time
//   - [hone/coordinator/operations]: long-running operations, which outlive their request
//   - [hone/coordinator/deletionlog]: the records of deletions in the lake, which a restore repeats
//   - [hone/coordinator/webhook]: notifying HTTP endpoints of items that need a user's attention
//
// # Failures
//
// A failed campaign step (a decision, a publication) is retried with backoff until the term ends. Meanwhile the error
// appears in the campaign's status.
//
// A campaign that a user paused gets no leases and no decisions, under any leader, until it is resumed. A closed
// campaign ends when its in-flight units are settled: the leader waits for them and for disconnected workers, and then
// gives up the remaining indices.
//
// A campaign none of whose samples pass its gates is paused by the commit that shows this (see package state); the
// leader logs the cause and a remedy. If the connected workers' declared outputs lack a member that a gate needs,
// nothing is leased at all.
//
// If the gates are [PooledGates], the number of batches in flight depends on the gate machines' slots. A campaign whose
// gates no machine offers gets no leases, and its deliveries wait. Samples that a held gate machine passed are
// withdrawn (C29).
//
// A campaign that decides by proposals never opens a round by itself. The proposal stays in state, across failovers,
// until users approve, amend or reject it; approval opens exactly the proposed bytes. A proposal whose inputs have
// changed cannot be opened and is replaced.
//
// Generator time is metered, including wasted work. If a campaign has a budget, leases reserve from it. When it is
// spent, leasing stops under any leader, and the campaign ends short with the samples that it has.
//
// # Invariants and rules
//
// I1 (C17: objects before references), I2 and I5 (Apply is the only judge, C10), I3 (in flight and pending from the
// schedule), I7 and I8 (publish, C26), C2 (blocks of reserved indices), C8 (advance sealed, decide auto and propose),
// C9 (staged, then committed; again), C14 (meters, a hard stop), C15, C18 (put again),
// C28 (duplicates are rejected before publishing).
package coordinator
