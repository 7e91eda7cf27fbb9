// Package state is the replicated state machine: nodes that have applied the same Raft log hold the same state. The
// leader makes decisions and proposes them as commands. [State.Apply] validates and applies them deterministically on
// every node, and returns one [Event] per [Command].
//
// # Contents
//
// The state holds definitions (spaces, policies, campaigns, generators); rounds, with their reserved, committed and
// abandoned indices and each index's attempt (C1); the catalogue, a change feed that views consume (C20); idempotency
// keys (C22); model versions and their sealing order (C8); published dataset versions (C26); and the lake's garbage
// collection epoch (C18); tokens, owners and the audit log (C33); label requests and labels (C40);
// experiments and their verdicts (C41). Bulk data stays in the lake, the object store; the state only references it.
//
// The package is pure: no clock, I/O, goroutines or randomness. Apply never depends on map iteration order or on
// floating-point arithmetic (I6).
//
// One command imports external data, as parts plus a dataset version. Imported samples use the dataset's name as their
// campaign name, so no campaign may have that name.
//
// # Terms
//
// A campaign generates samples in rounds. A round has components, each with a quota of indices. An index is reserved
// before it is leased, and is then open until it is committed or abandoned; each rejection moves it to its next
// attempt. A delivered sample is fresh if its index is open at that attempt (see [Judgement]). To revoke, or withdraw,
// a committed sample reopens its index. The dataset versions that contain it keep it, and list it in their advisory.
//
// A sequence numbers the catalogue's changes. A part is a file of rows in the lake, and its reference is the sequence
// of the change that added it. A void row is still in its part, but no longer counts. A pack is an archive of samples'
// bytes, and a manifest lists a dataset version's samples. A view is a node's analytics database.
//
// A comparison such as s.version >= Halting tests the cluster's encoding version: each such constant is the version
// that added a feature, and older logs must replay as they were first applied. fault.Planted is true only in tests that
// inject that bug. Codes such as C10 and I6 name the rules in docs/rules.md.
//
// # Errors
//
// A command is atomic: either it takes full effect, or it has none and its event is a [Refused], which carries a
// [Reason] for the HTTP status and a *loop.Error for the user. A log entry is not atomic: its commands are applied in
// order, each sees the effects of the earlier ones, and rejecting one does not affect the others (C10). A duplicate,
// stale or closed delivery or post is a normal result, not a Refused.
//
// A command does all its checks before its first write, so [State.Check] can predict a rejection without a log entry.
// The functions named check… and admit… return a *Refused in place of an error, and nil if the command may proceed.
//
// Decoding a log entry or snapshot of an unknown encoding version returns a [*VersionError], and the node must stop
// (C25). A broken invariant panics, so that the node stops rather than diverge.
//
// # Concurrency
//
// A State has a single writer, and reads must not run concurrently with Apply. Getters return copies or immutable
// values, which stay valid. [State.Snapshot] is cheap and must not run concurrently with Apply; the [Snapshot] that it
// returns may be encoded while Apply continues. Neither has to copy large structures: index sets are copy-on-write per
// leaf, and the catalogue and the idempotency keys are append-only lists.
//
// Copy-on-write works by generation. Each snapshot starts a new generation, and a value is mutable, and may be modified
// in place, only if it belongs to the current one. The methods named mutable… copy a value first if necessary.
//
// # Invariants and rules enforced here
//
// Users can pause, resume, close and extend a campaign. Closing cuts its quotas to the reserved indices (C3). Indices
// that are still open are abandoned once no worker is generating them, and a revoke does not reopen any (C13). For a
// closed campaign I3 holds over the cut quotas, and the rest of the request is counted separately. Extending a campaign
// or adopting a policy version creates a new campaign version (C15). The latest version of a policy may be a canary,
// which runs alongside the version that a campaign follows; each round records the canary that it was decided with.
//
// Changing a campaign's gates also creates a new version, and deliveries checked by the old gates are not committed
// (I7). If the gates reject all of the first samples, or every sample of a dataset version, the commit that reveals
// this pauses ("halts") the campaign and refunds the attempts of the rejected samples (C4). The counters for this are
// replicated, so they survive a failover.
//
// I2, I3, I5, I6, I7 (commit and publish), I8 (references). C1 to C4, C8 (proposals; the end of a campaign), C10, C11,
// C13, C14 (usage meters), C15, C16 (object keys), C18 (the epoch rule), C20, C21 (idempotency keys), C22, C23, C24
// (monotonic time), C25 (version bytes; the active version), C26, C28 (no unchecked sample is published),
// C32 (verdicts; kept rejected samples), C35 (deletions), C40 (labels), C41 (experiments),
// C50 (expired rounds).
package state
