// Package leader is the decision logic of the leading node: which worker gets which unit, when the next round opens,
// and when a campaign ends. It is pure and deterministic. Time and the replicated state are arguments; commands,
// leases, responses and log lines are results. It has no goroutines, clock, locks or I/O.
//
// Two packages drive it: the coordinator, with real workers, gates and objects, and tests/simulation, with
// simulated ones, in virtual time and with fault injection. So the simulation tests the production code.
//
// # Overview
//
//	Begin, Rescan ────────────────▶ supply: open, reserved indices in state ─▶ schedule: which worker gets which unit
//	Join, RequestUnits, Dispatch ─▶ worker sessions ◀──────────────────────────── leases
//	Staged … Committed ───────────▶ the result of a delivery: settled, rejected by gates, requeued, refused as a whole
//	Fail, InDoubt ────────────────▶ failures: poison samples, faulty workers, unavailable gates
//	PendingMeters ────────────────▶ meters: generator time used, and each campaign's remaining budget
//	Reconciler.Next ──────────────▶ a campaign's next step: open, propose, deduplicate, publish, check for a stop, give up, wait
//	Stalled ──────────────────────▶ why a campaign makes no progress
//
// After each call the caller performs the actions in [Leader.TakeActions], and it calls [Leader.Tick] at the time given
// by [Leader.NextTick]. Functions that take a state but no leader ([Published], [Unsealed], [EvidenceQuery]) depend
// only on the state, so any node can call them.
//
// # Terms
//
// A campaign generates samples in rounds. A round has components, each with a quota of indices in one domain (training,
// evaluation or probe); a place identifies a component of a round. An index is open, or pending, until it is committed
// or abandoned, and a round without open indices is terminal. The leader reserves indices in the state, offers them to
// the schedule, and leases them to workers as units, which are ranges of indices. A finished unit is a delivery. A slot
// is the capacity of a worker, or of a gate, for one task at a time.
//
// A meter is a cumulative counter of what a process has spent on a campaign, and a reading is its value at one moment.
// To steer a campaign is to pause, resume or close it. Codes such as C2 and I3 name the rules in docs/rules.md.
//
// # Failures
//
// Each term starts with a new [Leader]; the previous leader's soft state is lost. Correctness does not depend on it:
// only the state machine decides what counts (C10), so missing knowledge causes duplicate work at worst.
//
// A disconnected worker keeps its leases for Options.ReconnectWindow, as do all workers after a failover. If a
// delivery cannot be judged, its worker keeps it and redelivers it. After several consecutive such failures, a circuit
// breaker suspends leasing for the campaign ([Timeouts]). A long queue at a slow gate suspends leasing too
// (backpressure, see [GateLoad]). A campaign whose generator fails every unit is paused ([Leader.PauseCommands]).
//
// # Rules guarded here
//
// C2 (reservations, and which workers may already hold reserved indices), C3 and C15 (the inputs of a round), C4 (a
// sample that cannot be generated is abandoned after a limited number of attempts), C8 (when a round is decided, and
// who opens it), C9 (the response Again), C14 (meters, budget), C28 (the pass that finds duplicates), C36
// (replacements wait for their budget), I3 (counts of in-flight and waiting samples).
package leader
